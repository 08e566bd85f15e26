using System.Collections;
using Akka.Hosting;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Tests.Node.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Node.Embedding;

/// <summary>
/// Tests a node embedded in an application. The node shares the host's lifetime and logging, and notifies the application when it cannot continue.
/// </summary>
[Trait("Tier", "Component")]
public sealed class EmbeddedNodeTests : IDisposable
{
    private const string Pipeline = """{ "topics": { "METERS": { "envelope": "list" } }, "modules": { "known": { "topics": ["METERS"] } } }""";

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-embedding-").FullName;
    private readonly LogLines log = new();

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task An_invalid_configuration_fails_the_start_and_names_the_valid_values()
    {
        using var host = Build("127.0.0.1:9", node => node.Settings["shards"] = "none");
        var wrong = await Should.ThrowAsync<BadArgumentsException>(() => host.StartAsync());
        wrong.Message.ShouldBe("AnalyticsOptions.Settings: shards: value \"none\": must be an integer from 1 to 4096");
    }

    [Fact]
    public async Task A_node_starts_and_stops_with_the_host_and_uses_the_services_of_the_application()
    {
        using var broker = StartBroker();
        var extended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var host = Build(broker.BootstrapServers, node => node.Akka = (akka, services) =>
        {
            services.GetRequiredService<AppService>();
            akka.WithTestTimeouts().WithActors((_, _) => extended.TrySetResult());
        });
        await host.StartAsync();
        var node = host.Services.GetRequiredService<AnalyticsService>().Node!;
        // The actor system starts concurrently with the rest of the node.
        await extended.Task.EventuallyAsync();
        await log.WaitFor("ModuleNotDeclared: Module stranger ");
        node.Context.Modules.IsInstalled("known").ShouldBeTrue();
        // The log that the node exposes contains no entries of the application.
        host.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Application").LogInformation("a secret of the application");
        var shown = node.Context.Log.Take(null, 1_000, LogLevel.Trace, null);
        shown.ShouldContain(line => line.Message.StartsWith("NodeStarted", StringComparison.Ordinal));
        shown.ShouldNotContain(line => line.Message.Contains("secret", StringComparison.Ordinal));
        // The node does not listen unless the application enables it.
        node.ListeningAt.ShouldBeNull();

        await host.StopAsync();
        log.All.ShouldContain(line => line.StartsWith("NodeStopped", StringComparison.Ordinal));
        var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        health.Entries["analytics"].Status.ShouldBe(HealthStatus.Unhealthy);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_shutdown_does_not_wait_beyond_its_deadline_for_queries_to_the_brokers()
    {
        using var broker = StartBroker();
        using var host = Build(broker.BootstrapServers, node => node.Settings["stopDeadlineSeconds"] = "2");
        await host.StartAsync();
        var lookup = host.Services.GetRequiredService<AnalyticsService>().Node!.Connections!.Lookup;
        // A slow broker would also delay earlier steps, and the shutdown would then skip the lookup.
        using var partitions = new BlockingPartitions();
        var query = lookup.CommittedAsync(partitions);
        await partitions.Blocked.EventuallyAsync();
        await host.StopAsync().EventuallyAsync();
        query.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task The_node_listens_if_the_application_enables_it()
    {
        using var broker = StartBroker();
        using var host = Build(broker.BootstrapServers, node =>
        {
            node.Serves = true;
            foreach (var port in new[] { "http.port", "metrics.port", "grpc.port" }) node.Settings[port] = "0";
        });
        await host.StartAsync();
        using var http = new HttpClient { BaseAddress = host.Services.GetRequiredService<AnalyticsService>().Node!.ListeningAt };
        (await http.GetStringAsync("/health/live")).ShouldContain("true");
        await host.StopAsync();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task An_application_changes_its_number_of_shards_with_its_own_modules()
    {
        using var broker = StartBroker();
        using (var running = Build(broker.BootstrapServers))
        {
            await running.StartAsync();
            (await Should.ThrowAsync<InvalidOperationException>(() => running.ReshardAnalyticsAsync(8))).Message.ShouldContain("node");
            await running.StopAsync();
        }

        using var stopped = Build(broker.BootstrapServers);
        (await stopped.ReshardAnalyticsAsync(8)).ShouldBe(4);
        using var after = Build(broker.BootstrapServers, node => node.Settings["shards"] = "8");
        await after.StartAsync();
        await after.StopAsync();
    }

    [Fact]
    public async Task The_application_stops_when_its_node_is_asked_to_leave()
    {
        using var broker = StartBroker();
        using var host = Build(broker.BootstrapServers);
        var stopping = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(stopping.SetResult);
        await host.StartAsync();
        host.Services.GetRequiredService<AnalyticsService>().Node!.Leave("a test");
        await stopping.Task.EventuallyAsync();
        log.All.ShouldContain(line => line.StartsWith("NodeStopped", StringComparison.Ordinal));
        await host.StopAsync();
    }

    [Fact]
    public async Task An_application_can_keep_running_after_its_node_has_failed()
    {
        using var broker = StartBroker();
        using var host = Build(broker.BootstrapServers, behavior: BackgroundServiceExceptionBehavior.Ignore);
        await host.StartAsync();
        var node = host.Services.GetRequiredService<AnalyticsService>().Node!;
        // Simulate the state just after the start, when the node is not registered yet.
        await node.Connections!.Registrar.Store.ForgetNodeAsync(node.Options.NodeId, CancellationToken.None);
        await node.Connections.DownAsync(node.Options.NodeId, "a test", CancellationToken.None);
        await log.WaitFor("EmbeddedNodeFailed");
        log.All.ShouldContain(line => line.Contains("The node stopped because of a failure: ", StringComparison.Ordinal));
        host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested.ShouldBeFalse();
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status.ShouldBe(HealthStatus.Unhealthy);
        await host.StopAsync();
    }

    private static EmbeddedBroker StartBroker() =>
        EmbeddedBroker.Start(
            topics: new Dictionary<string, int> { ["METERS"] = 2, ["MODULE-OUTPUT-KNOWN"] = 2, ["embedded.dead-letters"] = 2, ["embedded.replays"] = 2 });

    private IHost Build(
        string brokers, Action<AnalyticsOptions>? configure = null, BackgroundServiceExceptionBehavior behavior = BackgroundServiceExceptionBehavior.StopHost)
    {
        File.WriteAllText(Path.Combine(folder, "pipeline.json"), Pipeline);
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = folder });
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Analytics:Group"] = "embedded", ["Analytics:Kafka:BootstrapServers"] = brokers, ["Analytics:Store:Path"] = "node.db", ["Analytics:Shards"] = "4",
            ["Analytics:Cluster:Port"] = "0",
        });
        builder.Logging.AddProvider(log);
        builder.Services.Configure<HostOptions>(options => options.BackgroundServiceExceptionBehavior = behavior);
        builder.Services.AddAnalytics(node =>
        {
            node.Akka = (akka, _) => akka.WithTestTimeouts();
            configure?.Invoke(node);
        });
        builder.Services.AddSingleton<AppService>();
        builder.Services.AddSingleton<IModule>(services => new Module("known", services.GetRequiredService<AppService>()));
        builder.Services.AddSingleton<IModule>(services => new Module("stranger", services.GetRequiredService<AppService>()));
        return builder.Build();
    }

    private sealed class AppService;

    /// <summary>Blocks the query that enumerates it until it is disposed.</summary>
    private sealed class BlockingPartitions : IReadOnlyCollection<TopicPartition>, IDisposable
    {
        private readonly TaskCompletionSource blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource released = new();

        public Task Blocked => blocked.Task;

        public int Count => 1;

        public IEnumerator<TopicPartition> GetEnumerator()
        {
            blocked.TrySetResult();
            released.Task.Wait();
            yield return new TopicPartition("METERS", 0);
        }

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

        public void Dispose() => released.TrySetResult();
    }

    private sealed class Module(string name, AppService service) : SynchronousModule
    {
        public override string Name => name;

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
            service is null ? throw new InvalidOperationException() : ModuleResult.Nothing;
    }
}
