using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Shards.Waits;

/// <summary>
/// Searches the events that a shard has relayed to itself, and that batches wait for. A source that feeds a lookup is read ahead of the stations, so the
/// shard has already passed the records of these events. An instance is valid until the shard's outputs change.
/// </summary>
/// <remarks>The oldest events usually answer a search, so the channel is parsed only as far as necessary, and at most once.</remarks>
internal sealed class RelayedEvents(ShardOutputs outputs) : IDisposable
{
    private readonly IEnumerator<RecordEvents> unparsed = Read(outputs).Where(record => record.Batches.Count > 0).GetEnumerator();
    private readonly Dictionary<SourcePartition, long> lowestOffsets = [];

    public bool HasAnyOf(string topic) => HasAny((source, _) => source.Topic == topic);

    /// <summary>Returns true if an event is from one of these records, or from an earlier record of their partitions.</summary>
    public bool HasAnyUpTo(string topic, IEnumerable<RecordPlace> places) =>
        HasAny((source, offset) => places.Any(place => source == new SourcePartition(topic, place.Incarnation, place.Partition) && offset <= place.Offset));

    public void Dispose() => unparsed.Dispose();

    private static IEnumerable<RecordEvents> Read(ShardOutputs outputs)
    {
        var shard = outputs.Shard.Value;
        var entries = outputs.Outbox.PendingFor(to => to.Partition == shard && to.Topic.StartsWith(MessageChannel.Events, StringComparison.Ordinal));
        return entries.SelectMany(entry => WireMessages.Read(EventsEnvelope.Parser, entry.Value, out _)?.Records ?? []).Concat(outputs.QueuedEventsFor(shard));
    }

    private bool HasAny(Func<SourcePartition, long, bool> matches)
    {
        if (lowestOffsets.Any(lowest => matches(lowest.Key, lowest.Value))) return true;
        while (unparsed.MoveNext())
        {
            var record = unparsed.Current;
            var source = new SourcePartition(record.Topic, record.Incarnation, record.Partition);
            lowestOffsets[source] = Math.Min(record.Offset, lowestOffsets.GetValueOrDefault(source, long.MaxValue));
            if (matches(source, record.Offset)) return true;
        }

        return false;
    }
}
