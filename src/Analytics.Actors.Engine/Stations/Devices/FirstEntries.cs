using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Stations.Devices;

/// <summary>An entry of a device in a lookup, which the shard has read ahead of its position.</summary>
internal sealed record FirstEntry(TopicConfiguration Lookup, byte[] Item, ItemOrigin Origin);

/// <summary>
/// The first unread lookup entry of each device of one shard. A device without an entry takes that entry early, because a compacted lookup is often
/// newer than the records of its devices. All later entries keep their place in the merge.
/// </summary>
/// <remarks>The entries are not stored. The next owner of the shard reads ahead again.</remarks>
internal sealed class FirstEntries(ShardSettings settings, ShardId shard)
{
    private readonly Dictionary<string, List<FirstEntry>> byDevice = new(StringComparer.Ordinal);
    private readonly RoutedRecord routed = new();

    /// <summary>Reads the records of a run from an offset on.</summary>
    public void Read(RoutedRun run, long fromOffset)
    {
        foreach (var row in run.RowsOf(shard.Value))
            if (run.Events.Records[row].Offset >= fromOffset) Read(run.Events, run.Events.Records[row]);
        foreach (ref readonly var record in run.Opening.Reader is null ? [] : run.Records)
            if (record.Offset >= fromOffset) Read(record, run.Opening.Incarnation);
    }

    /// <summary>Reads a record that has not been split.</summary>
    public void Read(in LogRecord record, int incarnation)
    {
        Routing.Route(record, incarnation, routed);
        foreach (ref readonly var row in routed.Events.Records.Span)
            if (row.Shard == shard.Value) Read(routed.Events, row);
        routed.Clear();
    }

    /// <summary>Removes the entries of a device. Returns null if there are none.</summary>
    public List<FirstEntry>? Take(string device) => byDevice.Count > 0 && byDevice.Remove(device, out var entries) ? entries : null;

    public void Remove(TopicPartition partition)
    {
        foreach (var (device, entries) in byDevice)
        {
            entries.RemoveAll(entry => (entry.Origin.Source.Topic, entry.Origin.Source.Partition) == (partition.Topic, partition.Partition));
            if (entries.Count == 0) byDevice.Remove(device);
        }
    }

    private RecordRouting Routing => field ??= new RecordRouting(settings);

    private void Read(RoutedEvents events, in RoutedEvents.Record record)
    {
        var source = new SourcePartition(record.Topic, record.Incarnation, record.Partition);
        foreach (ref readonly var routedEvent in events.Events.Of(record.Events))
        {
            if (routedEvent is not { Rejected: null, ItemTopics: { } topics }) continue;
            var items = events.Items.Of(routedEvent.Items);
            for (var index = 0; index < items.Length; index++)
            {
                if (settings.Pipeline.DeviceWindows.GetValueOrDefault(topics[index]) is not { Lookup: not null } lookup) continue;
                var item = RowChanges.FirstOf(items[index]);
                if (LookupItems.Read(item).Station.Length == 0) continue;
                var origin = new ItemOrigin(source, record.Offset, routedEvent.Index, RecordTimestamp.Read(record.TimestampMs), record.IsWarm);
                Add(Encoding.UTF8.GetString(routedEvent.Station.Span), new FirstEntry(lookup, item.ToArray(), origin));
            }
        }
    }

    private void Add(string device, FirstEntry entry)
    {
        if (!byDevice.TryGetValue(device, out var entries)) byDevice.Add(device, entries = new List<FirstEntry>(1));
        var index = entries.FindIndex(known => known.Lookup.Name == entry.Lookup.Name);
        if (index < 0) entries.Add(entry);
        else if (Precedes(entry.Origin, entries[index].Origin)) entries[index] = entry;
    }

    // Each partition is read in offset order, but partitions arrive in any order.
    private static bool Precedes(in ItemOrigin entry, in ItemOrigin known) =>
        entry.Source != known.Source && (entry.TimestampMs, entry.Source.Partition).CompareTo((known.TimestampMs, known.Source.Partition)) < 0;
}
