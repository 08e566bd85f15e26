using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Hosting;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using CorePartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Testing;

/// <summary>
/// Runs a node in a test, with an in-memory broker and a temporary store. The node has one shard and each topic has one partition, so uploads keep their
/// order. The host reads no configuration file, and writes warnings to the console. Several hosts can run at the same time.
/// </summary>
public sealed class AnalyticsTestHost : IAsyncDisposable
{
    private const string Group = "analytics";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    private readonly DirectoryInfo folder;
    private readonly EmbeddedBroker broker;
    private readonly IProducer<byte[]?, byte[]?> producer;
    private IHost? host;
    private bool isDisposed;

    private AnalyticsTestHost(PipelineConfiguration pipeline)
    {
        string[] topics =
        [
            .. pipeline.SourceTopics.Select(topic => topic.Name), .. pipeline.Modules.Values.Select(module => module.OutputTopic),
            $"{Group}.dead-letters", $"{Group}.replays",
        ];
        broker = EmbeddedBroker.Start(topics: topics.Distinct().ToDictionary(topic => topic, _ => 1));
        broker.FormGroupsAtOnce();
        var options = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers);
        producer = new ProducerBuilder<byte[]?, byte[]?>(options.ForProducer("test")).SetLogHandler((_, _) => { }).Build();
        folder = Directory.CreateTempSubdirectory("analytics-test-");
    }

    /// <summary>Gets the services of the host.</summary>
    public IServiceProvider Services => host!.Services;

    /// <summary>Gets the client that asks the stations and reads the uploads.</summary>
    public IAnalyticsClient Client => Services.GetRequiredService<IAnalyticsClient>();

    /// <summary>Gets the address of the broker, for a Kafka client that sends binary values or headers.</summary>
    public string BootstrapServers => broker.BootstrapServers;

    private NodeHost Node => Services.GetRequiredService<AnalyticsService>().Node!;

    /// <summary>Starts a host, and waits until its node reads all source topics.</summary>
    /// <param name="pipelineFile">The path of the pipeline file. Its module code is loaded from the <c>modules</c> folder next to it.</param>
    /// <param name="configure">Registers the modules, the batch handlers, their services and the actors of the test.</param>
    /// <exception cref="BadArgumentsException">The pipeline or a setting is invalid.</exception>
    /// <exception cref="InvalidOperationException">The node cannot start.</exception>
    public static async Task<AnalyticsTestHost> StartAsync(
        string pipelineFile, Action<IServiceCollection>? configure = null, CancellationToken cancellation = default)
    {
        var test = new AnalyticsTestHost(InputFiles.Pipeline(pipelineFile));
        try
        {
            test.host = test.Build(Path.GetFullPath(pipelineFile), configure);
            // The synchronization context of a test must not flow into the node.
            await Task.Run(() => test.host.StartAsync(cancellation), cancellation).ConfigureAwait(false);
            await test.WaitAsync(test.Node.IsReadyAsync, cancellation).ConfigureAwait(false);
            return test;
        }
        catch
        {
            await test.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Sends a record, and waits until its stations have received it. The module calls that it triggers may still be running.</summary>
    /// <param name="topic">A Kafka topic that the pipeline reads.</param>
    /// <param name="value">The record's value, usually JSON. Null sends a tombstone.</param>
    /// <param name="key">The record's key, or null.</param>
    /// <param name="timestamp">The record's Kafka timestamp. The default is the current time.</param>
    /// <exception cref="ArgumentException">The pipeline does not read the topic.</exception>
    /// <exception cref="InvalidOperationException">The node has stopped.</exception>
    public async Task SendAsync(string topic, string? value, string? key = null, DateTimeOffset? timestamp = null, CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(isDisposed, this);
        var sources = Node.Pipeline.SourceTopics.Select(source => source.Name).ToList();
        if (!sources.Contains(topic))
            throw new ArgumentException($"The pipeline does not read the topic \"{topic}\". It reads {string.Join(", ", sources)}.", nameof(topic));
        var message = new Message<byte[]?, byte[]?>
        {
            Key = key is null ? null : Encoding.UTF8.GetBytes(key),
            Value = value is null ? null : Encoding.UTF8.GetBytes(value),
            Timestamp = timestamp is { } time ? new Timestamp(time) : Timestamp.Default,
        };
        var sent = await producer.ProduceAsync(topic, message, cancellation).ConfigureAwait(false);
        await WaitAsync(() => Node.Running!.Shards.AskShard(new(0), HasApplied), cancellation).ConfigureAwait(false);

        bool HasApplied(ReadOnlyShard? shard)
        {
            if (shard is not { ArrivalCount: 0 }) return false;
            var hasRead = shard.Positions.GetValueOrDefault(new CorePartition(topic, 0))?.Next > sent.Offset.Value;
            // A device forwards its items to their stations through the outbox.
            var isForwarding = shard.IsForwarding;
            return hasRead && !isForwarding;
        }
    }

    /// <summary>Stops the node and the broker, and deletes the store.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref isDisposed, true)) return;
        try
        {
            if (host is not null) await StopAsync(host).ConfigureAwait(false);
        }
        finally
        {
            producer.Dispose();
            broker.Dispose();
            folder.Delete(recursive: true);
        }
    }

    private static async Task StopAsync(IHost host)
    {
        await using var disposal = ((IAsyncDisposable)host).ConfigureAwait(false);
        await host.StopAsync().ConfigureAwait(false);
    }

    private IHost Build(string pipelineFile, Action<IServiceCollection>? configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = Path.GetDirectoryName(pipelineFile) });
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        // Neither a signal nor a failure of the node may end the process of the tests.
        builder.Services.AddSingleton<IHostLifetime, PassiveLifetime>();
        builder.Services.Configure<HostOptions>(options => options.BackgroundServiceExceptionBehavior = BackgroundServiceExceptionBehavior.Ignore);
        builder.Services.AddAnalytics();
        configure?.Invoke(builder.Services);
        // The test may share its registrations with the application, whose servers it must not reach.
        builder.Services.PostConfigure<AnalyticsOptions>(node => Isolate(node, pipelineFile));
        return builder.Build();
    }

    private void Isolate(AnalyticsOptions node, string pipelineFile)
    {
        string[] servers = ["kafka", "store", "history", "cluster", "notifications"];
        foreach (var key in node.Settings.Keys.Where(key => servers.Contains(key.Split('.')[0], StringComparer.OrdinalIgnoreCase)).ToList())
            node.Settings.Remove(key);
        node.File = null;
        node.Section = "AnalyticsTestHost";
        node.Serves = false;
        node.Settings["pipeline"] = pipelineFile;
        node.Settings["group"] = Group;
        node.Settings["roles"] = "shard,api";
        node.Settings["shards"] = "1";
        node.Settings["cluster.port"] = "0";
        node.Settings["store.path"] = Path.Combine(folder.FullName, "analytics.db");
        node.Settings["kafka.bootstrapServers"] = broker.BootstrapServers;
        // When a reader joins a group that has had members, this broker waits for almost the whole session timeout.
        node.Settings["kafka.consumer.session.timeout.ms"] = "3000";
        node.Settings["kafka.consumer.heartbeat.interval.ms"] = "300";
    }

    private async Task WaitAsync(Func<Task<bool>> condition, CancellationToken cancellation)
    {
        while (true)
        {
            var asking = condition();
            if (await Node.WatchAsync(asking).ConfigureAwait(false) is { } reason) throw new InvalidOperationException($"The node has stopped: {reason}");
            if (Node.IsStopping) throw new InvalidOperationException("The node has stopped. The console has its log.");
            if (await asking.ConfigureAwait(false)) return;
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    private sealed class PassiveLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
