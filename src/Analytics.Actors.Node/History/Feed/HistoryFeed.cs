using Akka.Actor;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>
/// The work of the one node that feeds the history. It follows the partitions of the output topics, restarts the stream from the committed offsets
/// after a failure, and runs the retention sweep. It has its own Kafka clients and database connections, so processing never waits for it.
/// </summary>
internal sealed class HistoryFeed(HistoryContext context, JournalDatabase database, HistoryJournal journal, ActorSystem system)
{
    private const string Unaffected = "Results are still uploaded, and the history catches up from Kafka afterwards.";

    private static readonly TimeSpan LookupInterval = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan SweepIntervalMin = TimeSpan.FromSeconds(10), SweepIntervalMax = TimeSpan.FromHours(1);

    private readonly FeedStatus status = context.Status;
    private readonly FeedOffsets offsets = new(database);
    private FeedStream? stream;
    private PositionLookup? lookup;
    private Task sweep = Task.CompletedTask;
    private long? sweptAt;

    /// <summary>Runs until it is cancelled. It reports its failures and does not throw.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        context.Logger.HistoryFeedStarted(string.Join(", ", Topics()));
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                await MaintainAsync(cancellation).ConfigureAwait(false);
            }
            catch (BrokerUnavailableException)
            {
                // The node's health already reports unreachable brokers.
                status.Count(HistoryOperation.Read);
            }
            catch (Exception failure)
            {
                if (!cancellation.IsCancellationRequested)
                    status.Failed(HistoryOperation.Start, $"The result history cannot start; retrying. {Unaffected} Cause: {failure.Message}");
            }

            await Task.Delay(TimerAlignment.Until(LookupInterval), cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (stream is not null) await stream.DisposeAsync().ConfigureAwait(false);
        status.Clear();
        lookup?.Dispose();
    }

    private List<string> Topics() => [.. context.Modules.Select(module => module.OutputTopic).Distinct()];

    private async Task MaintainAsync(CancellationToken cancellation)
    {
        if (stream is { Failure.IsCompleted: true } failed)
        {
            stream = null;
            await failed.DisposeAsync().ConfigureAwait(false);
            var cause = await failed.Failure.ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            status.Failed(HistoryOperation.Store, $"The result history cannot store results; retrying. {Unaffected} Cause: {cause.Message}");
        }

        lookup ??= new PositionLookup(context.Kafka, context.Group, context.KafkaLog);
        // Before the journal is used, so that the lag keeps growing while the journal is unreachable.
        var partitions = await FindPartitionsAsync(lookup).ConfigureAwait(false);
        if (stream is null)
        {
            await journal.PrepareAsync(cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            var stored = await offsets.LoadAsync(cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            stream = new FeedStream(context, new OutputReader(context, lookup, stored), journal.Writer, offsets, system, cancellation);
        }

        await stream.Reader.AssignAsync(partitions).ConfigureAwait(false);
        status.Succeeded(HistoryOperation.Start);
        if (status.Lag().All(lag => lag.Records == 0)) status.Succeeded(HistoryOperation.Store);
        ReportDenials(lookup.Denials, partitions);
        if (sweep.IsCompleted && IsSweepDue()) sweep = SweepAsync(cancellation);
    }

    private async Task<List<TopicPartition>> FindPartitionsAsync(PositionLookup brokers)
    {
        var counts = await brokers.PartitionCountsAsync().ConfigureAwait(false);
        List<TopicPartition> partitions =
            [.. Topics().SelectMany(topic => Enumerable.Range(0, counts.GetValueOrDefault(topic)).Select(number => new TopicPartition(topic, number)))];
        var ends = partitions.Count == 0 ? new Dictionary<TopicPartition, long>() : await brokers.EndsAsync(partitions).ConfigureAwait(false);
        status.SetEnds(partitions.ToDictionary(partition => partition, partition => ends.TryGetValue(partition, out var end) ? end : (long?)null));
        return partitions;
    }

    private void ReportDenials(AclErrors denials, List<TopicPartition> partitions)
    {
        var topics = partitions.Where(partition => denials.All.ContainsKey(partition.ToString())).Select(partition => partition.Topic).Distinct().ToList();
        if (topics.Count == 0)
        {
            status.Succeeded(HistoryOperation.Read);
            return;
        }

        status.Failed(
            HistoryOperation.Read,
            $"The result history is not authorized to read {string.Join(", ", topics)}. Grant the nodes the Read ACL on each of these topics, or remove "
            + $"\"history\" from the module. {Unaffected}");
    }

    // Expired results then occupy at most a tenth more space than the retention needs.
    private bool IsSweepDue()
    {
        var shortestMs = context.Modules.Min(module => module.HistoryMs) ?? long.MaxValue;
        var intervalMs = Math.Clamp(shortestMs / 10.0, SweepIntervalMin.TotalMilliseconds, SweepIntervalMax.TotalMilliseconds);
        return sweptAt is not { } last || context.Time.GetElapsedTime(last).TotalMilliseconds >= intervalMs;
    }

    private async Task SweepAsync(CancellationToken cancellation)
    {
        try
        {
            await journal.SweepAsync(cancellation).ConfigureAwait(false);
            sweptAt = context.Time.GetTimestamp();
            status.Succeeded(HistoryOperation.Retention);
        }
        catch (Exception failure)
        {
            if (!cancellation.IsCancellationRequested)
                status.Failed(HistoryOperation.Retention, $"The result history cannot delete expired results; retrying. Cause: {failure.Message}");
        }
    }
}
