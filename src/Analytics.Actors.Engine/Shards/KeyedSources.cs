using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Splits the records of a shard's own partitions of topics that are keyed by station. Events for the shard's own stations are applied immediately
/// and deduplicated per partition. Misplaced events and batch manifests for other shards are sent through the outbox.
/// </summary>
/// <remarks>Invariant: forwarded data is committed in the same checkpoint as the position after its record.</remarks>
internal sealed class KeyedSources(ShardId shard, ShardSettings settings, PartitionCursors cursors)
{
    private RecordRouting? routing;

    /// <summary>Splits a record of a topic that is keyed by station.</summary>
    public void Read(in LogRecord record, int incarnation, Arrival into)
    {
        into.ReadSource(record, routing ??= new RecordRouting(settings), incarnation, shard);
        // The other shards do not read this partition, so they cannot detect reprocessing themselves.
        if (!cursors.IsReprocessed(new SourcePartition(record.Partition.Topic, incarnation, record.Partition.Partition), record.Offset)) return;
        foreach (ref var routed in into.Routed.Events.Records.Span) routed.IsReprocessed = true;
    }

    /// <summary>Forwards a keyed record's events and manifests that belong to other shards. Returns this shard's manifest, if there is one.</summary>
    public Manifest? Forward(Arrival arrival, ShardOutputs outputs)
    {
        Manifest? own = null;
        foreach (var (to, manifest) in arrival.Routed.Manifests)
        {
            if (to == shard.Value) own = manifest;
            else outputs.Announce(to, manifest);
        }

        ForwardEvents(arrival, outputs);
        return own;
    }

    private void ForwardEvents(Arrival arrival, ShardOutputs outputs)
    {
        var routed = arrival.Routed.Events;
        var forwarded = 0;
        // Nearly all records are in the correct partition.
        if (routed.Records.Count > arrival.Own.Length)
        {
            foreach (ref readonly var record in routed.Records.Span)
            {
                if (record.Shard == shard.Value) continue;
                foreach (ref readonly var routedEvent in routed.Events.Of(record.Events))
                    if (!IsSilent(routed, routedEvent)) forwarded++;
                // Forwarded events outlive the fetch buffer, so they get their own copy of the bytes.
                foreach (var piece in RecordPieces.Split(EventMessages.Of(routed, record), settings.EnvelopeBytesMax - ShardOutputs.PieceOverhead))
                    outputs.Forward(record.Shard, piece);
            }
        }

        if (forwarded > 0 || IsWronglyKeyed(arrival)) outputs.Raise(new RecordMisplaced(shard, arrival.Record.Partition, arrival.Record.Offset, forwarded));
    }

    // The removals of a table and the actors of its keys belong to any shard.
    private static bool IsSilent(RoutedEvents routed, in RoutedEvents.Event routedEvent) => RowChanges.AreSilent(routed.Items.Of(routedEvent.Items));

    // If the key matches none of the record's stations, the partition is correct only by chance. Without a key, the producer chose the partition.
    private bool IsWronglyKeyed(Arrival arrival)
    {
        if (arrival.Record.Key is not { } key) return false;
        var topic = settings.Pipeline.FindKafkaTopic(arrival.Record.Partition.Topic);
        key = StationIds.InCase(BinaryText.DecodeKey(topic?.KeyFormat ?? KeyFormat.Unstated, key) ?? key, settings.Pipeline.IdCase);
        var hasStations = false;
        foreach (ref readonly var record in arrival.Own)
        {
            foreach (ref readonly var routedEvent in arrival.Routed.Events.Events.Of(record.Events))
            {
                if (!Arrival.NeedsStation(record, routedEvent) || IsSilent(arrival.Routed.Events, routedEvent)) continue;
                if (routedEvent.Station.Span.SequenceEqual(key.Span)) return false;
                hasStations = true;
            }
        }

        return hasStations;
    }
}
