using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>Passes a changed max.message.bytes of the output topics to the running shards, so that an operator can raise it without a restart.</summary>
internal sealed class TopicLimits(NodeContext context, CurrentSettings settings, ShardRouter shards, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private long? refreshedAt;

    /// <summary>Each request opens connections to the brokers, so a node sends none until an operator has a reason to change a topic.</summary>
    public Task RefreshIfDueAsync()
    {
        var expectsChange = context.Observer.HasLargeOutputs || context.OutputTopics.CompactionWarnings.Count > 0;
        var isRecent = refreshedAt is { } last && time.GetElapsedTime(last) < Interval;
        if (!expectsChange || isRecent) return Task.CompletedTask;
        refreshedAt = time.GetTimestamp();
        return RefreshAsync();
    }

    public async Task RefreshAsync()
    {
        var current = settings.Value;
        List<string> topics =
            [.. current.PartitionCounts.Keys.Where(topic => context.OutputTopics.IsWritten(topic, current.Pipeline)).Except(context.MissingTopics.All.Keys)];
        if (topics.Count == 0) return;
        try
        {
            var limits = await context.OutputTopics.ReadSizeLimitsAsync(current.Pipeline, topics).ConfigureAwait(false);
            if (limits.Count > 0) shards.Post(new TopicLimitsSeen(limits));
        }
        catch (BrokerUnavailableException)
        {
            // The health check reports the outage, and the known limits stay.
        }
    }
}
