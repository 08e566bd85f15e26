using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>
/// Produces the records of the OCPP demo, and compares the acknowledged frames with the frames that the node has applied. It applies backpressure,
/// because the embedded broker discards old records.
/// </summary>
/// <param name="topic">The topic of the frames.</param>
internal sealed class OcppFeed(StationProducer producer, IDemoCluster cluster, string topic, InjectedFaults injected)
{
    // A frame has less than 1 KB on average, and the embedded broker retains 5 MB per partition.
    private const int BacklogMax = 1_000, CheckEvery = 250;

    // Every past hour triggers module calls. Without this limit, the calls would queue up beyond the deadline of their batches.
    private const int OpenBatchesMax = 300;

    private readonly ConcurrentDictionary<int, EventChecksum> acknowledged = new();
    private readonly ConcurrentQueue<string> failures = new();

    public long Records { get; private set; }
    public long Frames { get; private set; }

    /// <summary>The errors of records that the broker did not acknowledge.</summary>
    public IReadOnlyCollection<string> Failures => failures;

    /// <exception cref="TimeoutException">The node has stopped applying frames.</exception>
    public async Task SendAsync(IEnumerable<DemoRecord> records, CancellationToken cancellation)
    {
        foreach (var record in records)
        {
            producer.Send(record, (partition, outcome) => Acknowledge(record.Topic, partition, outcome));
            Records++;
            if (record.Topic == topic && ++Frames % CheckEvery == 0) await AwaitBacklogAsync(BacklogMax, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the broker has acknowledged all records and the node has applied all frames.</summary>
    /// <exception cref="TimeoutException">The broker or the node makes no progress.</exception>
    public Task FlushAsync(CancellationToken cancellation)
    {
        DemoFeed.Flush(producer);
        return AwaitBacklogAsync(0, cancellation);
    }

    /// <summary>Describes the partitions whose frames were not applied exactly once.</summary>
    public async Task<IReadOnlyList<string>> DifferencesAsync()
    {
        var applied = (await AppliedAsync().ConfigureAwait(false))
            .AggregateBy(mark => mark.Partition, default(EventChecksum), Add).ToDictionary();
        injected.ApplyTo(applied, partition => Enumerable.Range(0, (int)applied[partition].Count).Select(offset => new EventOffset(offset, 0, 0)));
        return [.. acknowledged.OrderBy(sent => sent.Key)
            .Select(sent => (Partition: sent.Key, Sent: sent.Value, Applied: applied.GetValueOrDefault(sent.Key)))
            .Where(both => both.Sent != both.Applied)
            .Select(both => $"{topic} partition {both.Partition} has {both.Sent.Count} frames, but the node applied "
                + (both.Sent.Count == both.Applied.Count ? "a different set of frames" : $"{both.Applied.Count}"))];

        static EventChecksum Add(EventChecksum sum, AppliedChecksum mark) => new(sum.Count + mark.Count, sum.Hash ^ mark.Hash);
    }

    private void Acknowledge(string name, int partition, SendOutcome outcome)
    {
        var place = new EventOffset(outcome.Offset, 0, 0);
        if (outcome.Result != SendResult.Sent) failures.Enqueue($"{name}: {outcome.Error ?? outcome.Result.ToString()}");
        else if (name == topic) acknowledged.AddOrUpdate(partition, default(EventChecksum).With(place), (_, sum) => sum.With(place));
    }

    private async Task AwaitBacklogAsync(int backlogMax, CancellationToken cancellation)
    {
        var monitor = new StallMonitor(TimeProvider.System);
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var applied = (await AppliedAsync().ConfigureAwait(false)).Sum(mark => mark.Count);
            var open = (await cluster.ReadAsync().ConfigureAwait(false)).OpenBatchesByModule.Values.Sum();
            if (Frames - applied <= backlogMax && open <= OpenBatchesMax) return;
            monitor.Observe(applied, $"the node applied only {applied} of {Frames} frames, and has {open} open batches");
            await Task.Delay(20, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<IEnumerable<AppliedChecksum>> AppliedAsync() =>
        (await cluster.ChecksumsAsync().ConfigureAwait(false)).Where(mark => mark.Topic == topic);
}
