using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Google.Protobuf;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// All chargers of a source have fallen silent together. A live silence is reported when it is recognized, and every silence is reported
/// after its end.
/// </summary>
/// <param name="UntilMs">Null while the silence lasts.</param>
internal sealed record SourceSilent(ShardId Shard, string Topic, long FromMs, long? UntilMs) : ShardEvent(Shard);

/// <summary>Feeds the <see cref="SourceActivity"/> of a source that has the view <c>availability</c> or <c>attempts</c>.</summary>
internal sealed class ChargerSource(TopicConfiguration protocol, ShardSettings settings, ShardOutputs outputs) : ISourceObserver
{
    // Copying the witnesses costs about as much as observing this many records.
    private const int SummarizedRecordsMin = 16;

    private SourceActivity activity = new(new SourceActivityState());
    private bool isDirty;

    public TopicConfiguration Topic => protocol;
    public SourceActivityState State => activity.State;
    public long ArrivedMs { get; private set; }
    public long? SilentSinceMs { get; private set; }

    /// <summary>Returns the activity of the source that a device window reads.</summary>
    public static SourceActivity ActivityOf(TopicConfiguration protocol, IDeviceOutput output) =>
        ((ChargerSource)output.SourceOf(protocol)).activity;

    public PartitionActivity? Find(int partition) => activity.Find(partition);

    public void Observe(RoutedRun run, long fromOffset, long nowMs)
    {
        if (protocol.SourceName != run.Partition.Topic) return;
        var partition = activity.Begin(run.Partition.Partition, run.Opening.Incarnation, fromOffset);
        if (partition.NextOffset >= run.To) return;
        var newestMs = State.NewestMs;
        if (run.Opening.Reader is not null) ObserveRecords(partition, run, nowMs);
        else if (run.Records.Length < SummarizedRecordsMin || settings.ShardCount == 1) ObserveEvents(activity, partition, run.Events, nowMs, times: null);
        else activity.Apply(partition, ActivityIn(run, partition, nowMs));
        partition.NextOffset = run.To;
        isDirty = true;
        if (State.NewestMs > newestMs) ArrivedMs = nowMs;
    }

    public void Settle(long clockMs)
    {
        if (clockMs == long.MinValue) return;
        activity.Settle(clockMs, gap => Report(gap.FromMs, gap.UntilMs));
        SilentSinceMs = activity.IsSilentAt(clockMs) ? State.NewestMs : null;
        if (SilentSinceMs is not { } sinceMs || sinceMs == State.ReportedMs) return;
        State.ReportedMs = sinceMs;
        isDirty = true;
        Report(sinceMs, null);
    }

    public void Restore(byte[] state) => activity = new SourceActivity(SourceActivityState.Parser.ParseFrom(state));

    public byte[]? TakeChanged()
    {
        var state = isDirty && settings.HasStore ? State.ToByteArray() : null;
        isDirty = false;
        return state;
    }

    private void Report(long fromMs, long? untilMs)
    {
        var topic = protocol.SourceName;
        if (outputs.Shard.Value == 0 || settings.IsKeyed(topic)) outputs.Raise(new SourceSilent(outputs.Shard, topic, fromMs, untilMs));
    }

    // Another shard has usually summarized the run already.
    private RunActivity ActivityIn(RoutedRun run, PartitionActivity partition, long nowMs)
    {
        var latestMs = settings.LatestMsOf(protocol.SourceName, nowMs);
        if (run.Summary is RunActivity known && known.Topic == protocol.Name && known.NewestMs <= latestMs && known.Before.Equals(partition)) return known;
        var after = new SourceActivity(new SourceActivityState { Partitions = { partition.Clone() } });
        List<long> times = new(run.Records.Length);
        var newestMs = ObserveEvents(after, after.State.Partitions[0], run.Events, nowMs, times);
        var summary = new RunActivity(protocol.Name, partition.Clone(), after.State, RunActivity.SpansOf(times), newestMs);
        run.Summary = summary;
        return summary;
    }

    /// <param name="times">Receives the times of the activity, which then leave the gaps unchanged. Null to update the gaps.</param>
    /// <returns>See <see cref="RunActivity.NewestMs"/>.</returns>
    private long ObserveEvents(SourceActivity target, PartitionActivity partition, RoutedEvents routed, long nowMs, List<long>? times)
    {
        var (latestMs, newestMs) = (settings.LatestMsOf(protocol.SourceName, nowMs), long.MinValue);
        foreach (ref readonly var record in routed.Records.Span)
        {
            if (record.Offset < partition.NextOffset) continue;
            foreach (ref readonly var routedEvent in routed.Events.Of(record.Events))
            {
                var item = routedEvent.Rejected is null ? Array.IndexOf(routedEvent.ItemTopics ?? [], protocol.Name) : -1;
                if (item < 0) continue;
                var timeMs = RecordTimestamp.ReadOr(record.TimestampMs, latestMs, nowMs);
                newestMs = Math.Max(newestMs, RecordTimestamp.ReadOr(record.TimestampMs, latestMs, long.MaxValue));
                var charger = Checksum.Of(routedEvent.Station.Span);
                var frame = routed.Items.Of(routedEvent.Items)[item].Span;
                if (times is null) target.Observe(partition, charger, frame, timeMs);
                else if (target.ObserveInPartition(partition, charger, frame, timeMs)) times.Add(timeMs);
            }
        }

        return newestMs;
    }

    private void ObserveRecords(PartitionActivity partition, RoutedRun run, long nowMs)
    {
        var latestMs = settings.LatestMsOf(protocol.SourceName, nowMs);
        foreach (ref readonly var record in run.Records)
        {
            if (record.Offset < partition.NextOffset) continue;
            var timeMs = RecordTimestamp.ReadOr(record.TimestampMs, latestMs, nowMs);
            activity.Observe(partition, Checksum.Of(record.Key.GetValueOrDefault().Span), record.Value.Span, timeMs);
        }
    }
}
