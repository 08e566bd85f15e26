using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Creates benchmark topics on the user's brokers. Workloads use topic names that may also exist in production, so each topic gets a prefix
/// unique to this run and is deleted afterwards. The exception is <see cref="Uc2Workload.Topic"/>, which is also used to measure other
/// programs. It keeps its name and its records until the next run re-creates it.
/// </summary>
internal sealed class ExternalTopics : IBenchTopics
{
    private const int OutputPartitions = 4;

    private readonly string run = "bench-" + Guid.NewGuid().ToString("N")[..8];
    private readonly Action<string> reportLeftover;
    private readonly TemporaryTopics topics;
    private TemporaryTopics? ofGroup;
    private Func<Task>? endNode;

    /// <param name="reportLeftover">Receives a message about anything that could not be deleted.</param>
    public ExternalTopics(string bootstrapServers, Action<string> reportLeftover)
    {
        this.reportLeftover = reportLeftover;
        Kafka = new KafkaClientOptions { BootstrapServers = bootstrapServers };
        topics = new TemporaryTopics(Kafka, reportLeftover);
    }

    public KafkaClientOptions Kafka { get; }

    public string GroupPrefix => run;

    public string NameOf(string topic) => topic == Uc2Workload.Topic ? topic : $"{run}.{topic}";

    public async Task CreateAsync(string topic, int partitions, CancellationToken cancellation)
    {
        if (topic != Uc2Workload.Topic)
        {
            await topics.EnsureAsync(NameOf(topic), partitions, cancellation).ConfigureAwait(false);
            return;
        }

        await topics.Admin.DeleteTopicsAsync([topic], cancellation).ConfigureAwait(false);
        await topics.Admin.EnsureInternalTopicAsync(topic, partitions, cancellation).ConfigureAwait(false);
    }

    public async Task CreateGroupAsync(string group, int shards, Func<Task> endNode, CancellationToken cancellation)
    {
        await EndGroupAsync().ConfigureAwait(false);
        ofGroup = new TemporaryTopics(Kafka, reportLeftover);
        this.endNode = endNode;
        foreach (var topic in (string[])["dead-letters", "replays"])
            await ofGroup.EnsureAsync($"{group}.{topic}", OutputPartitions, cancellation).ConfigureAwait(false);
        await ofGroup.RequireAclsAsync([group, $"{group}.router"], [$"{group}.replays"], $"{group}.dead-letters").ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await EndGroupAsync().ConfigureAwait(false);
        await topics.DisposeAsync().ConfigureAwait(false);
    }

    // Stop the node first, because a running node would make the brokers create its topics again.
    private async Task EndGroupAsync()
    {
        if (endNode is not null) await endNode().ConfigureAwait(false);
        if (ofGroup is not null) await ofGroup.DisposeAsync().ConfigureAwait(false);
        ofGroup = null;
        endNode = null;
    }
}
