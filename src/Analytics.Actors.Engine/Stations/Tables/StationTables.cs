using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations.Devices;
using Kind = Analytics.Actors.Core.Protocol.RowChange.Types.Kind;

namespace Analytics.Actors.Engine.Stations.Tables;

/// <summary>Applies the changes of tables to the actor of a delivery: a station, a device or the actor of a key. One instance serves a shard.</summary>
internal sealed class StationTables(ShardSettings settings, ShardOutputs outputs, DerivedItems delivery, DeviceDispatcher devices)
{
    private readonly Dictionary<string, (TopicConfiguration Rows, TopicConfiguration Keys)> windows = settings.Pipeline.DeviceWindows.Values
        .Where(window => window is { RowsOf: not null, IsKeyIndex: false })
        .ToDictionary(rows => rows.RowsOf!.Name, rows => (rows, settings.Pipeline.DeviceWindows[TableWindows.KeysName(rows.RowsOf!)]), StringComparer.Ordinal);

    private Station Actor => delivery.Actor;
    private ShardTables Shard => Actor.Context.Globals.Tables;
    private IDeviceOutput Output => devices;

    /// <summary>True if stations keep the rows of this declaration or lookup. Nodes of the previous release would let them become outdated.</summary>
    public bool KeepsRows(TopicConfiguration reader) => windows.Count > 0 && !settings.Pipeline.PrecedesUpgrade && windows.ContainsKey(reader.Name);

    /// <summary>Takes an item for the actor of a key, or a withdrawal from such an actor.</summary>
    public void Receive(TopicConfiguration window, ReadOnlyMemory<byte> item, in ItemOrigin origin)
    {
        var reader = window.RowsOf!;
        if (!window.IsKeyIndex)
        {
            if (reader.IsDeviceWindow) ReceiveEntry(reader, item, origin);
            else if (reader.Lookup is not null) devices.Route(reader, item.Span, origin);
            else delivery.AddCopy(reader, item.Span, origin);
            return;
        }

        var index = WindowOf(window);
        KeyIndex.Apply(index.Table, windows[reader.Name].Rows, RowChanges.Read(item.Span), origin, Output, ClockMs(index));
        Complete(index, hasData: index.Table.Rows.Count > 0);
    }

    /// <summary>Takes an item of a lookup whose source is a table. The device has the entry of its newest row.</summary>
    public void ReceiveEntry(TopicConfiguration lookup, ReadOnlyMemory<byte> item, in ItemOrigin origin)
    {
        if (!RowChanges.IsChange(item.Span))
        {
            // The key of a tombstone may equal the id of a device that another row assigns.
            var hasRows = KeepsRows(lookup) && Find(windows[lookup.Name].Rows) is { Table.Rows.Count: > 0 };
            devices.Receive(lookup, item.IsEmpty && hasRows ? LookupItems.EndOfList : item, origin);
            return;
        }

        var change = RowChanges.Read(item.Span);
        var version = ShardTables.VersionOf(lookup, origin);
        var rows = KeepsRows(lookup) ? WindowOf(windows[lookup.Name].Rows) : null;
        var table = rows?.Table ?? new TableState();
        var hasChanged = table.Rows.Count == 0 && change.Kind == Kind.Delete;
        if (change.Kind == Kind.Withdraw) table.Withdraw(change, delivery.NowMs, ClockMs(rows!));
        else hasChanged |= table.RemoveAll(row => row.Key == change.Key).Count > 0;
        if (change.Items.Count > 0 && !Shard.Of(lookup).IsTruncated(change.Table, version))
        {
            table.Rows.Add(new RowState { Key = change.Key, Table = change.Table, Items = { change.Items }, Version = version, IsIndexed = change.IsIndexed });
            hasChanged = true;
        }

        if (rows is not null) hasChanged |= table.TakeEnded(ClockMs(rows)).Count > 0;
        if (table.Rows.Count > RowRetention.Spare) ForgetKeys(lookup, table.RemoveAll(row => ReferenceEquals(row, table.Rows[0])), origin);
        if (hasChanged) Assign(lookup, table, origin);
        if (rows is not null) Complete(rows, hasData: table.Rows.Count > 0);
    }

    /// <summary>Applies the items of one record to the station's rows, and takes the ended rows out of its windows.</summary>
    /// <returns>The edit, whose added items the station must apply.</returns>
    public TableEdit Edit(TopicConfiguration topic, ReadOnlySpan<ReadOnlyMemory<byte>> items, in ItemOrigin origin)
    {
        var rows = KeepsRows(topic) ? WindowOf(windows[topic.Name].Rows) : null;
        var table = rows?.Table ?? new TableState();
        var window = Actor.Windows.Of(Actor, topic);
        var clockMs = window.Context.GroupClock.At(delivery.NowMs);
        Actor.Windows.UseClock(Actor, window.Context);
        var edit = new TableEdit(table, window, clockMs);
        edit.Adopt();
        foreach (var item in items)
        {
            if (RowChanges.AreSilent([item]) && RowChanges.Read(item.Span) is { Kind: Kind.Withdraw } end)
                table.Withdraw(end, delivery.NowMs, clockMs);
            else
                edit.Apply(item, ShardTables.VersionOf(topic, origin), Shard.Of(topic));
        }

        edit.RemoveEnded();
        Follow(window, edit, origin);
        // A withdrawal can arrive after later rows. Its result must not seem older than theirs.
        if (edit.HasChangedInput && !origin.IsWarm)
            delivery.AddRemoval(topic, origin with { TimestampMs = table.Rows.Select(row => row.Version.TimestampMs).Append(origin.TimestampMs).Max() });
        if (rows is not null) Complete(rows, hasData: edit.Added.Count > 0 || !Actor.Windows.Of(Actor, topic).IsEmpty);
        return edit;
    }

    /// <summary>Drops the rows of a window that has been cleared.</summary>
    public void Clear(TopicConfiguration reader, in ItemOrigin origin)
    {
        if (!KeepsRows(reader) || Actor.Device is null) return;
        var rows = WindowOf(windows[reader.Name].Rows);
        ForgetKeys(reader, rows.Table.TakeAll(), origin);
        Complete(rows, hasData: false);
    }

    /// <summary>Applies the ends of rows that are due, and drops the rows of a window that has exceeded its ttl.</summary>
    public void TimePassed()
    {
        foreach (var rows in Actor.Device!.All.Values.Where(window => window.Topic.RowsOf is not null).ToList())
        {
            var clockMs = rows.Context.GroupClock.TimersAt(delivery.NowMs);
            if (rows.DueMs > clockMs) continue;
            var reader = rows.Topic.RowsOf!;
            var origin = OriginAt(reader, clockMs);
            if (rows.Topic.IsKeyIndex || reader.IsDeviceWindow)
            {
                if (rows.Table.TakeEnded(clockMs).Count > 0 && !rows.Topic.IsKeyIndex) Assign(reader, rows.Table, origin);
                Complete(rows, hasData: rows.Table.Rows.Count > 0);
                continue;
            }

            Edit(reader, [], origin);
            if (rows.Table.ExpiresMs(reader.TtlMs) > clockMs) continue;
            Actor.Windows.Expire(delivery.NowMs);
            Clear(reader, origin);
            Complete(rows, hasData: !Actor.Windows.Of(Actor, reader).IsEmpty);
        }
    }

    /// <summary>Applies the truncations that the actor has not seen.</summary>
    public void Truncate()
    {
        foreach (var (rowsWindow, keysWindow) in windows.Values)
        {
            var reader = rowsWindow.RowsOf!;
            var truncated = Shard.Of(reader);
            if (truncated.TruncationCount == 0 || reader.Scope == TopicScope.Global) continue;
            if (Find(keysWindow) is { IsEmpty: false } index && index.Table.TruncationCount < truncated.TruncationCount)
            {
                index.Table.RemoveAll(row => truncated.IsTruncated(row.Table, row.Version));
                Complete(index, hasData: index.Table.Rows.Count > 0);
            }

            var hasData = reader.IsDeviceWindow ? Actor.Device?.EntryOf(reader, Actor.Id) is not null : Actor.Windows.Find(reader.Name) is { IsEmpty: false };
            var isBehind = Find(rowsWindow) is { IsEmpty: false } rows ? rows.Table.TruncationCount < truncated.TruncationCount : hasData;
            if (isBehind) Truncate(reader, WindowOf(rowsWindow), truncated);
        }
    }

    /// <summary>Lets the actors of the keys forget a station that is about to be deleted.</summary>
    public void Forget()
    {
        foreach (var (rows, _) in windows.Values) Clear(rows.RowsOf!, OriginAt(rows.RowsOf!, delivery.NowMs));
    }

    private static ItemOrigin OriginAt(TopicConfiguration reader, long timeMs) => new(new SourcePartition(reader.SourceName, 0, 0), -1, 0, timeMs);

    private void Truncate(TopicConfiguration reader, DeviceWindow rows, TableState truncated)
    {
        var table = rows.Table;
        var origin = OriginAt(reader, truncated.Truncations[^1].Version.TimestampMs);
        // A topic can carry several tables, of which the declaration reads others.
        var isAffected = table.Rows.Count == 0 || table.Rows.Any(row => truncated.IsTruncated(row.Table, row.Version));
        if (reader.IsDeviceWindow)
        {
            table.RemoveAll(row => truncated.IsTruncated(row.Table, row.Version));
            if (isAffected) Assign(reader, table, origin);
            Complete(rows, hasData: table.Rows.Count > 0);
            return;
        }

        if (isAffected)
        {
            var window = Actor.Windows.Of(Actor, reader);
            var edit = new TableEdit(table, window, ClockMs(rows));
            edit.Truncate(truncated);
            Actor.Remove(reader, default, delivery.NowMs);
            Follow(Actor.Windows.Of(Actor, reader), edit, origin);
        }

        Complete(rows, hasData: !Actor.Windows.Of(Actor, reader).IsEmpty);
    }

    private void Follow(TopicWindow window, TableEdit edit, in ItemOrigin origin)
    {
        var topic = window.Topic;
        if (edit.Ended.Count > 0) Retractions.Apply(Actor, window, edit, window.Context.GroupClock.At(delivery.NowMs), delivery.NowMs);
        if (edit.IsStale) Actor.Windows.Replace(Actor, edit.Added.Count > 0 ? edit.Reset(window) : edit.Refill(window));
        var hasRemoved = edit.Added.Count == 0 && (edit.IsStale || edit.Ended.Exists(row => row.RecordMs is not null));
        if (hasRemoved) Actor.DataRemoved(delivery.NowMs);
        if (hasRemoved && !origin.IsWarm) ObsoleteResults.Delete(Actor, topic, delivery.NowMs);
        if (hasRemoved && settings.DetailedEvents) outputs.Raise(new RowRemoved(outputs.Shard, Actor.Id, topic.Name));
        foreach (var (reason, item) in edit.Rejected) delivery.Reject(topic.Name, reason, item, origin);
        ForgetKeys(topic, edit.Dropped, origin);
    }

    private void Assign(TopicConfiguration lookup, TableState table, in ItemOrigin origin) =>
        devices.Receive(lookup, table.Rows is [.., var newest] ? newest.Items[^1].Memory : LookupItems.Assignment("", ""), origin);

    private void ForgetKeys(TopicConfiguration reader, List<RowState> rows, in ItemOrigin origin)
    {
        foreach (var row in rows)
        {
            if (!row.IsIndexed) continue;
            var actor = System.Text.Encoding.UTF8.GetString(new RowKey(row.Key.Memory).ActorId.Span);
            var change = new RowChange { Kind = Kind.Withdraw, Key = row.Key, Version = row.Version };
            Output.Forward(actor, windows[reader.Name].Keys, RowChanges.ToItem(change, isForKey: true), origin);
        }
    }

    // An actor without data needs no count, because no truncation can affect it.
    private void Complete(DeviceWindow rows, bool hasData)
    {
        rows.Table.TruncationCount = hasData ? Shard.Of(rows.Topic.RowsOf!).TruncationCount : 0;
        rows.IsDirty = true;
        Actor.Timers.Wake(Actor, rows.Context.GroupClock, rows.DueMs);
    }

    private DeviceWindow? Find(TopicConfiguration window) => Actor.Device?.All.TryGetValue(window.Name, out var found) == true ? found : null;

    private DeviceWindow WindowOf(TopicConfiguration window) => (Actor.Device ??= new DeviceWindows(Actor.Context.WindowContexts)).Of(window);

    private long ClockMs(DeviceWindow rows) => rows.Context.GroupClock.At(delivery.NowMs);
}
