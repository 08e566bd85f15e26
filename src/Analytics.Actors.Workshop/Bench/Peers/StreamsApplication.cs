using Analytics.Actors.Core;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>One Kafka Streams job on the topics of a benchmark. Disposing it deletes its group and its internal topics, so stop its instances first.</summary>
internal sealed class StreamsApplication(
    JavaJobs java, string mainClass, BenchBroker broker, string input, IReadOnlyList<TopicPartition> outputs, IBenchProgress progress) : IAsyncDisposable
{
    // The internal topics of all Java jobs.
    private static readonly string[] InternalTopics = ["state-changelog", "batches-changelog", "events-repartition", "outcomes-repartition"];

    private string Id => $"{broker.GroupPrefix}-streams";

    /// <param name="instance">Selects the folder of the local state.</param>
    /// <param name="settings">Settings of Kafka Streams in the form KEY=VALUE, which replace those of the job.</param>
    public BenchProcess Start(int instance = 0, params IEnumerable<string> settings)
    {
        var guarantee = broker.IsExactlyOnce ? "exactly_once_v2" : "at_least_once";
        var topics = string.Join(',', outputs.Select(partition => partition.Topic).Distinct());
        return java.Start(mainClass, [broker.Kafka.BootstrapServers, Id, input, topics, guarantee, $"state.dir={java.StateFolderOf(instance)}", .. settings]);
    }

    // A failure is only reported, so that it does not hide why a run has failed.
    public async ValueTask DisposeAsync()
    {
        if (await DeleteStateAsync().ConfigureAwait(false) is { } reason)
            progress.Report($"The group {Id} or its internal topics may not have been deleted. Cause: {reason}");
    }

    private async Task<string?> DeleteStateAsync()
    {
        using var admin = new TopicAdmin(broker.Kafka);
        try
        {
            await admin.DeleteTopicsAsync([.. InternalTopics.Select(name => $"{Id}-{name}")], CancellationToken.None).ConfigureAwait(false);
            return await admin.DeleteGroupsAsync([Id]).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is TopicException or BrokerUnavailableException)
        {
            return failed.Message;
        }
    }
}
