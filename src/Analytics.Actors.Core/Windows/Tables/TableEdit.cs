using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Tables;

/// <summary>The items of a row that has ended, which a window with timers must retract.</summary>
/// <param name="RecordMs">The timestamp of the row's record, or null if the station no longer has the row.</param>
/// <param name="IsReplaced">True if a new version takes the row's place.</param>
internal readonly record struct EndedRow(ByteString Key, IReadOnlyList<ByteString> Items, long? RecordMs, bool IsReplaced);

/// <summary>
/// Applies the changes of one record to the rows behind one window, and collects what the windows must do to follow them.
/// </summary>
/// <remarks>Invariant <c>table-follows-source</c>: after <see cref="Refill"/>, the window equals one that has received only the present rows.</remarks>
/// <param name="window">The window before the changes.</param>
/// <param name="clockMs">The time of the window's group.</param>
internal sealed class TableEdit(TableState table, TopicWindow window, long clockMs)
{
    private static readonly ConditionalWeakTable<TopicConfiguration, FieldLocator> TimeFields = new();

    // The rows that the window shows although they have ended.
    private readonly List<RowState> stale = [];
    private RowState? lastPut;

    /// <summary>The new items, which the window receives like those of any record.</summary>
    public List<ReadOnlyMemory<byte>> Added { get; } = [];

    public List<EndedRow> Ended { get; } = [];

    /// <summary>The rows that are too old to matter. The actors of their keys can forget them.</summary>
    public List<RowState> Dropped { get; } = [];

    public List<(Rejection Reason, ReadOnlyMemory<byte> Item)> Rejected { get; } = [];

    /// <summary>True if the window needs <see cref="Reset"/> before it receives the new items, and <see cref="Refill"/> afterwards.</summary>
    public bool IsStale { get => field || stale.Count > 0; private set; }

    /// <summary>True after <see cref="Refill"/> if deletes alone have changed the window, and it still has data.</summary>
    public bool HasChangedInput { get; private set; }

    private WindowContext Context => window.Context;
    private TopicConfiguration Topic => window.Topic;

    /// <summary>Returns an item's event time, or null if it has none.</summary>
    public static long? EventTimeOf(TopicConfiguration topic, ReadOnlySpan<byte> item, Times.LocalClock clock) =>
        topic.TimeField is not null && TimeFields.GetValue(topic, static topic => new FieldLocator([topic.TimeField!])).First(item) is { HasValue: true } found
        && !EventTime.IsNone(found.Of(item)) && EventTime.TryRead(found.Of(item), clock, out var timeMs) ? timeMs : null;

    /// <summary>Takes over what the window has received without a key, such as the entries of an earlier pipeline.</summary>
    public void Adopt()
    {
        if (table.Rows.Count > 0 || !table.Base.IsEmpty || window.IsEmpty || !RowRetention.IsRebuilt(Topic)) return;
        if (Topic.Grid is not null) KeepAsBase();
        foreach (var (timeMs, item) in StoredItems.Of(window))
            table.Rows.Add(new RowState { Items = { item }, TimeMs = timeMs, Version = new RowVersion { TimestampMs = timeMs, Partition = -1 } });
    }

    /// <summary>Applies an item of the topic, which is a change, the removal of a device, or data without a key.</summary>
    public void Apply(ReadOnlyMemory<byte> item, RowVersion version, TableState truncated)
    {
        if (RowChanges.IsChange(item.Span))
        {
            var change = RowChanges.Read(item.Span);
            if (change.Items.Count == 0) Delete(change);
            else if (!truncated.IsTruncated(change.Table, version) && !table.IsSuperseded(change.Key, version)) Put(change, version);
            return;
        }

        if (DeviceCode.IsRemoval(item.Span))
        {
            table.RemoveAll(row => row.Items.Any(known => DeviceCode.Of(Topic, known.Span).SequenceEqual(DeviceCode.RemovedBy(item.Span))));
            Added.Add(item);
            return;
        }

        // The item of a dead letter is usually among the rows.
        var isKept = !RowRetention.IsRebuilt(Topic) || table.Rows.Any(row => row.Items.Any(known => known.Span.SequenceEqual(item.Span)));
        if (isKept) Added.Add(item);
        else Put(new RowChange { Items = { ByteString.CopyFrom(item.Span) } }, version);
    }

    /// <summary>Removes the rows whose ends other actors have reported, if they are due.</summary>
    public void RemoveEnded()
    {
        if (table.Ends.Count > 0) Remove(table.TakeEnded(clockMs));
    }

    /// <summary>Removes the rows that precede the truncations of their tables. The caller must clear the window and call <see cref="Refill"/>.</summary>
    public void Truncate(TableState truncated)
    {
        Remove(table.RemoveAll(row => truncated.IsTruncated(row.Table, row.Version)));
        table.Base = ByteString.Empty;
        stale.Clear();
        IsStale = true;
    }

    /// <summary>Returns the window without the ended rows. It may lack other rows too.</summary>
    public TopicWindow Reset(TopicWindow current)
    {
        if (Topic.Shape != ShapeKind.Devices || stale.Count == 0) return TopicWindows.Create(Context);
        foreach (var code in StaleDevices()) current.Apply([DeviceCode.RemovalOf(code)], clockMs, clockMs);
        return current;
    }

    /// <summary>Returns the window with all rows in their order. Their problems were reported when they arrived.</summary>
    public TopicWindow Refill(TopicWindow current)
    {
        if (table is { Rows: [var only], Base.IsEmpty: true } && ReferenceEquals(only, lastPut)) return current;
        var before = Added.Count == 0 ? current.Save() : null;
        var devices = Topic.Shape == ShapeKind.Devices && stale.Count > 0 ? StaleDevices() : null;
        var filled = table.Base.IsEmpty ? Reset(current) : TopicWindows.Load(Context, table.Base.Span);
        foreach (var row in RowRetention.Shown(Topic, table.Rows))
        {
            var items = row.Items.Where(item => devices is null || IsAmong(devices, item)).Select(item => item.Memory).ToArray();
            if (items.Length > 0) filled.Receive(new WindowEvent(items, row.Version.TimestampMs) { IsWarm = true }, clockMs);
        }

        Context.Times.TakeWarnings();
        HasChangedInput = before is not null && !filled.IsEmpty && !before.AsSpan().SequenceEqual(filled.Save());
        return filled;
    }

    private void Put(RowChange change, RowVersion version)
    {
        var index = table.IndexOf(change.Key);
        if (index < 0) index = IndexOfMatch(change);
        var old = index < 0 ? null : table.Rows[index];
        if (!TryRestoreUnavailable(change, old ?? (change.Key.IsEmpty ? table.Rows.LastOrDefault() : null))) return;

        var timeMs = EventTimeOf(Topic, change.Items[0].Span, Context.Times.Clock) ?? version.TimestampMs;
        lastPut = new RowState { Key = change.Key, Table = change.Table, Items = { change.Items }, Version = version, IsIndexed = change.IsIndexed };
        lastPut.TimeMs = Math.Min(timeMs, Math.Max(version.TimestampMs, Context.GroupClock.RealTimeMs));
        // A table that holds the latest reading of each meter is updated in place. Its earlier readings remain valid.
        var oldMs = old?.TimeMs ?? (change.Before is [var before, ..] ? EventTimeOf(Topic, before.Span, Context.Times.Clock) : null);
        var isNewReading = Topic is { IdField: null, Mode: not UpdateMode.Second } && (oldMs < timeMs || Topic.TimeField is null);
        if (!isNewReading && (old is not null || change.Before.Count > 0))
            Ended.Add(new EndedRow(change.Key, old?.Items ?? change.Before, old?.Version.TimestampMs, IsReplaced: true));

        var keepsOld = old is null || (isNewReading && Topic.Grid is { IsSampled: false });
        if (keepsOld) table.Rows.Add(lastPut);
        else table.Rows[index] = lastPut;
        if (!keepsOld && RowRetention.IsRebuilt(Topic)) stale.Add(old!);
        // The device has sent these samples by themselves, with what a move between stations needs.
        if (Topic is not { Lookup: not null, Grid.IsSampled: true }) Added.AddRange(change.Items.Select(item => item.Memory));
        if (keepsOld) DropOldest();
    }

    private int IndexOfMatch(RowChange change)
    {
        if (change.Key.IsEmpty && change.Before.Count == 0) return -1;
        var index = table.Rows.Count - 1;
        while (index >= 0 && !(table.Rows[index].Key.IsEmpty && Names(change, table.Rows[index]) == true)) index--;
        return index;
    }

    private bool? Names(RowChange change, RowState row) => RowMatch.Names(Topic, change, row.Items[0].Span);

    private void Delete(RowChange change)
    {
        // A row that a filter no longer selects may share its key with a row of another table.
        var removed = table.RemoveAll(row => !change.Key.IsEmpty && row.Key == change.Key && TableRows.IsSameTable(row.Table, change.Table));
        if (removed.Count == 0 && change.Key.IsEmpty && IndexOfMatch(change) is >= 0 and var index)
        {
            removed.Add(table.Rows[index]);
            table.Rows.RemoveAt(index);
        }
        else if (!change.Key.IsEmpty)
        {
            removed.AddRange(table.RemoveAll(row => row.Key.IsEmpty && Names(change, row) == true));
        }

        if (removed.Count > 0)
        {
            Remove(removed);
            return;
        }

        var isRepeat = change.Kind == RowChange.Types.Kind.Tombstone && Topic.IsTable;
        if (!isRepeat || !RowRetention.IsRebuilt(Topic)) Ended.Add(new EndedRow(change.Key, change.Before, null, IsReplaced: false));
        if (!isRepeat && ExplainMiss(change) is { } detail)
            Rejected.Add((new Rejection(DeadLetter.DeleteFailed, detail), (change.Before.FirstOrDefault() ?? change.Key).Memory));
    }

    // Returns null if the row is certainly not in the window.
    private string? ExplainMiss(RowChange change)
    {
        var isAmbiguous = table.Rows.Any(row => row.Key.IsEmpty && Names(change, row) is null);
        var rowMs = change.Before is [var before, ..] ? EventTimeOf(Topic, before.Span, Context.Times.Clock) : null;
        var mayBeInBase = !table.Base.IsEmpty && !(rowMs > table.BaseNewestMs) && !(rowMs < table.BaseNewestMs - Topic.Window * Topic.PeriodMs);
        if (!isAmbiguous && !mayBeInBase) return null;
        return Topic.IsTable
            ? "The window has data whose primary keys the node does not know, so it cannot remove the row. "
                + "Send a tombstone whose key is only the station id, and then take a new snapshot of the table."
            : "The key of the tombstone names one row of the station, but the window cannot tell its rows apart. "
                + "Declare the topic as a table with \"unwrap\": \"debezium\", or use only the station id as the key to clear the window.";
    }

    private void Remove(List<RowState> rows)
    {
        foreach (var row in rows) Ended.Add(new EndedRow(row.Key, row.Items, row.Version.TimestampMs, IsReplaced: false));
        if (RowRetention.IsRebuilt(Topic)) stale.AddRange(rows);
    }

    private bool TryRestoreUnavailable(RowChange change, RowState? old)
    {
        for (var index = 0; index < change.Items.Count; index++)
        {
            if (!UnavailableValues.AreIn(change.Items[index].Span)) continue;
            var item = UnavailableValues.Restore(change.Items[index].Span, old?.Items.ElementAtOrDefault(index)?.Memory ?? default);
            change.Items[index] = UnsafeByteOperations.UnsafeWrap(item);
            if (UnavailableValues.ColumnsOf(item).Find(ReadFields.Of(Topic).Contains) is not { } column) continue;
            Rejected.Add((UnavailableValues.Reject(column), item));
            return false;
        }

        return true;
    }

    private void DropOldest()
    {
        if (Topic.Shape == ShapeKind.Devices && table.Rows.Count > RowRetention.Spare) DropOldestOfDevice();
        var retention = Context.Retention;
        if (table.Rows.Count <= retention.Count && table.Base.IsEmpty) return;
        var sinceMs = Math.Min(table.Rows.Max(row => row.TimeMs), Math.Max(clockMs, lastPut!.Version.TimestampMs)) - retention.SpanMs;
        if (table.BaseNewestMs < sinceMs) table.Base = ByteString.Empty;
        var countMax = Math.Max(retention.Count, RowRetention.RowsMax);
        if (table.Rows.Count > countMax && Topic.Grid is { IsSampled: false } && !IsStale)
        {
            KeepAsBase();
            Dropped.AddRange(table.RemoveAll(row => !ReferenceEquals(row, lastPut)));
        }

        while (table.Rows.Count > retention.Count)
        {
            if (RowRetention.FindDroppable(Topic, table.Rows, retention.Count) is not { } oldest) return;
            if (retention.SpanMs > 0 && oldest.TimeMs >= sinceMs && table.Rows.Count <= countMax) return;
            Drop(oldest);
        }
    }

    private void DropOldestOfDevice()
    {
        List<byte[]> device = [DeviceCode.Of(Topic, lastPut!.Items[0].Span).ToArray()];
        var rows = table.Rows.Where(row => device[0].Length == 0 ? DeviceCode.Of(Topic, row.Items[0].Span).IsEmpty : IsAmong(device, row.Items[0])).ToList();
        if (rows.Count > RowRetention.Spare && RowRetention.FindDroppable(Topic, rows, RowRetention.Spare) is { } oldest) Drop(oldest);
    }

    private void Drop(RowState row) => Dropped.AddRange(table.RemoveAll(other => ReferenceEquals(other, row)));

    private void KeepAsBase()
    {
        table.Base = UnsafeByteOperations.UnsafeWrap(window.Save());
        table.BaseNewestMs = window.NewestTimeMs ?? 0;
    }

    private List<byte[]> StaleDevices() =>
    [
        .. stale.SelectMany(row => row.Items).Select(item => item.Memory).Concat(Added)
            .Select(item => DeviceCode.Of(Topic, item.Span).ToArray()).Where(code => code.Length > 0),
    ];

    private bool IsAmong(List<byte[]> devices, ByteString item)
    {
        var code = DeviceCode.Of(Topic, item.Span);
        foreach (var device in devices)
            if (!code.IsEmpty && DeviceCode.Compare(code, device) == 0) return true;
        return false;
    }
}
