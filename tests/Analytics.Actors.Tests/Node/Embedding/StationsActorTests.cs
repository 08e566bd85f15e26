using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Tests.Node.Http;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static Analytics.Actors.Tests.Node.Embedding.ClientFixture;

namespace Analytics.Actors.Tests.Node.Embedding;

/// <summary>Asks stations from the actors of an application.</summary>
[Trait("Tier", "Component")]
public sealed class StationsActorTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-actors-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task The_actor_replies_in_the_system_of_the_application_and_in_that_of_the_node()
    {
        var inNode = new TaskCompletionSource<IActorRef>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var test = await StartAsync(configure: services => services
            .AddAkka("shop", akka => akka.AddHocon(TestActorSystem.Hocon, HoconAddMode.Prepend).WithAnalytics()
                .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory()))
            .AddAnalytics(node => node.Akka += (akka, _) => akka.WithAnalytics().WithActors((_, registry) => inNode.SetResult(registry.Get<StationsActor>()))));
        await test.SendAsync(("S1", 10));
        await test.SettledAsync("S1");

        var own = await test.Host.Services.GetRequiredService<IRequiredActor<StationsActor>>().GetAsync(test.Timeout);
        foreach (var stations in new[] { own, await inNode.Task.EventuallyAsync() })
        {
            (await stations.Ask<StationSnapshot>(new GetStation("S1"), test.Timeout)).GetState<Running>("total")!.Kw.ShouldBe(10);
            (await stations.Ask<object>(new GetStation("S9"), test.Timeout)).ShouldBe(new StationNotFound("S9"));
            await Should.ThrowAsync<ArgumentNullException>(() => stations.Ask<StationSnapshot>(new GetStation(null!), test.Timeout));
        }

        // An application whose own actor system is a cluster sends the reply to another machine.
        var snapshot = await own.Ask<StationSnapshot>(new GetStation("S1"), test.Timeout);
        var serializer = test.Host.Services.GetRequiredService<ActorSystem>().Serialization.FindSerializerFor(snapshot);
        var copy = ((Akka.Serialization.SerializerWithStringManifest)serializer).FromBinary(serializer.ToBinary(snapshot), nameof(StationSnapshot));
        JsonSerializer.Serialize(copy).ShouldBe(JsonSerializer.Serialize(snapshot));
        copy.ShouldBeOfType<StationSnapshot>().GetResult<Misspelled>("total").ShouldBe(new Misspelled());
        await Waiting.UntilAsync(
            () => Task.FromResult(test.Log.All.Any(line => line.Contains("optional property TotlKw"))), () => Task.FromResult("a warning about the copy"));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task An_application_without_shards_waits_for_a_node_and_keeps_its_reference_after_a_rejoin()
    {
        using var broker = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["METERS"] = 1 });
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, "pipeline.json"), Meters);
        using var application = Build(broker, "application", "api", services =>
            services.AddAkka("shop", akka => akka.AddHocon(TestActorSystem.Hocon, HoconAddMode.Prepend).WithAnalytics()));
        await application.StartAsync();
        var stations = application.Services.GetRequiredService<IRequiredActor<StationsActor>>().ActorRef;
        var impatient = new GetStation("S1") { Timeout = TimeSpan.FromMilliseconds(300) };
        await Should.ThrowAsync<TimeoutException>(() => stations.Ask<StationSnapshot>(impatient, Waiting.Timeout));
        var waiting = AskAsync();

        using var worker = Build(broker, "worker", "shard", services => services.AddModule<Total>("total"));
        await worker.StartAsync();
        (await waiting).ShouldBe(new StationNotFound("S1"));
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = broker.BootstrapServers }).Build();
        await producer.ProduceAsync("METERS", new Message<Null, string> { Value = """[{"stationId": "S1", "kw": 10}]""" });
        var client = application.Services.GetRequiredService<IAnalyticsClient>();
        await client.ReadUploadsAsync<Sum>("total", "test").FirstAsync().AsTask().EventuallyAsync();
        (await AskAsync()).ShouldBeOfType<StationSnapshot>().Node.ShouldBe("worker");

        await NodeOf(application).Connections!.Membership.Current!.Actors.Terminate();
        (await AskAsync()).ShouldBeOfType<StationSnapshot>().GetState<Running>("total")!.Kw.ShouldBe(10);

        // A question without an owner must neither delay the shutdown nor outlive it.
        await worker.StopAsync();
        var unanswered = client.GetStationAsync("S1");
        (await NodeOf(application).StopAsync()).ShouldBeEmpty();
        await application.StopAsync();
        await Should.ThrowAsync<StationUnavailableException>(() => unanswered.EventuallyAsync());

        Task<object> AskAsync() => stations.Ask<object>(new GetStation("S1") { Timeout = Waiting.Timeout }).EventuallyAsync();
    }

    private static NodeHost NodeOf(IHost host) => host.Services.GetRequiredService<AnalyticsService>().Node!;

    private IHost Build(EmbeddedBroker broker, string name, string roles, Action<IServiceCollection> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = folder.FullName });
        builder.Logging.AddProvider(new LogLines(name));
        builder.Services.AddAnalytics(node =>
        {
            node.Akka = (akka, _) => akka.WithTestTimeouts();
            node.Settings["nodeId"] = name;
            node.Settings["roles"] = roles;
            node.Settings["shards"] = "2";
            node.Settings["cluster.port"] = "0";
            node.Settings["store.path"] = "cluster.db";
            node.Settings["kafka.bootstrapServers"] = broker.BootstrapServers;
        });
        configure(builder.Services);
        return builder.Build();
    }
}
