using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Sources;
using Google.Protobuf;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// Feeds the <see cref="SourceActivity"/> of each source that has the view <c>availability</c> or <c>attempts</c>. Every shard sees the records of all
/// shards in a run, so shards need no messages to agree. In a keyed topic, a shard sees only its own partition.
/// </summary>
/// <remarks>Invariant: each checkpoint holds the activity of at least the records before its positions.</remarks>
internal sealed class SourceActivities(ShardSettings settings, ShardOutputs outputs)
{
    private readonly TrackedSource[] sources =
        [.. settings.Pipeline.DeviceWindows.Values.Where(protocol => protocol.HasReliability).Select(protocol => new TrackedSource(protocol))];

    public IReadOnlyList<TrackedSource> All => sources;

    public TrackedSource Of(TopicConfiguration protocol) => Array.Find(sources, source => source.Protocol.Name == protocol.Name)!;

    /// <summary>Takes the records of a run that the shard has not seen yet.</summary>
    /// <param name="fromOffset">The shard's position in the run.</param>
    public void Observe(RoutedRun run, long fromOffset, long nowMs)
    {
        foreach (var source in sources)
        {
            if (source.Protocol.SourceName != run.Partition.Topic) continue;
            var partition = source.Activity.Begin(run.Partition.Partition, run.Opening.Incarnation, fromOffset);
            if (partition.NextOffset >= run.To) continue;
            var newestMs = source.Activity.State.NewestMs;
            if (run.Opening.Reader is null) ObserveEvents(source, partition, run.Events, nowMs);
            else ObserveRecords(source, partition, run, nowMs);
            partition.NextOffset = run.To;
            source.IsDirty = true;
            if (source.Activity.State.NewestMs > newestMs) source.ArrivedMs = nowMs;
        }
    }

    /// <summary>Judges the gaps of a source up to a time, and reports its silences.</summary>
    public void Settle(TrackedSource source, long clockMs)
    {
        if (clockMs == long.MinValue) return;
        var state = source.Activity.State;
        source.Activity.Settle(clockMs, gap => Report(source, gap.FromMs, gap.UntilMs));
        source.SilentSinceMs = source.Activity.IsSilentAt(clockMs) ? state.NewestMs : null;
        if (source.SilentSinceMs is not { } sinceMs || sinceMs == state.ReportedMs) return;
        state.ReportedMs = sinceMs;
        source.IsDirty = true;
        Report(source, sinceMs, null);
    }

    public void Restore(EntityState row)
    {
        if (Array.Find(sources, source => source.Protocol.Name == row.Key) is { } found)
            found.Activity = new SourceActivity(SourceActivityState.Parser.ParseFrom(row.State));
    }

    /// <summary>Adds the changed rows to a checkpoint. They cause no checkpoint themselves, because the records can be read again.</summary>
    public void TakeChanged(List<EntityState> entities)
    {
        foreach (var source in sources)
        {
            if (source.IsDirty && settings.HasStore)
                entities.Add(new EntityState(EntityKind.Global, source.Protocol.Name, source.Activity.State.ToByteArray()));
            source.IsDirty = false;
        }
    }

    private void Report(TrackedSource source, long fromMs, long? untilMs)
    {
        var topic = source.Protocol.SourceName;
        if (outputs.Shard.Value == 0 || settings.IsKeyed(topic)) outputs.Raise(new SourceSilent(outputs.Shard, topic, fromMs, untilMs));
    }

    private void ObserveEvents(TrackedSource source, PartitionActivity partition, RoutedEvents routed, long nowMs)
    {
        var latestMs = settings.LatestMsOf(source.Protocol.SourceName, nowMs);
        foreach (ref readonly var record in routed.Records.Span)
        {
            if (record.Offset < partition.NextOffset) continue;
            foreach (ref readonly var routedEvent in routed.Events.Of(record.Events))
            {
                if (routedEvent.Rejected is not null || Array.IndexOf(routedEvent.ItemTopics ?? [], source.Protocol.Name) is not (>= 0 and var item)) continue;
                var timeMs = RecordTimestamp.ReadOr(record.TimestampMs, latestMs, nowMs);
                source.Activity.Observe(partition, Checksum.Of(routedEvent.Station.Span), routed.Items.Of(routedEvent.Items)[item].Span, timeMs);
            }
        }
    }

    private void ObserveRecords(TrackedSource source, PartitionActivity partition, RoutedRun run, long nowMs)
    {
        var latestMs = settings.LatestMsOf(source.Protocol.SourceName, nowMs);
        foreach (ref readonly var record in run.Records)
        {
            if (record.Offset < partition.NextOffset) continue;
            var timeMs = RecordTimestamp.ReadOr(record.TimestampMs, latestMs, nowMs);
            source.Activity.Observe(partition, Checksum.Of(record.Key.GetValueOrDefault().Span), record.Value.Span, timeMs);
        }
    }
}

/// <summary>The activity of the source of one OCPP protocol, as one shard has seen it.</summary>
internal sealed class TrackedSource(TopicConfiguration protocol)
{
    public TopicConfiguration Protocol => protocol;

    public SourceActivity Activity { get; set; } = new(new SourceActivityState());

    public bool IsDirty { get; set; }

    /// <summary>When the newest record arrived at this owner of the shard, or 0.</summary>
    public long ArrivedMs { get; set; }

    /// <summary>The timestamp of the newest record if the whole source is silent, or else null.</summary>
    public long? SilentSinceMs { get; set; }
}
