using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Tables;
using Google.Protobuf;
using Kind = Analytics.Actors.Core.Protocol.RowChange.Types.Kind;
using StationItem = (System.ReadOnlyMemory<byte> Station, System.ReadOnlyMemory<byte> Item);
using Target = (System.ReadOnlyMemory<byte> Station, Analytics.Actors.Core.Protocol.RowChange Change);

namespace Analytics.Actors.Engine.Routing.Tables;

/// <summary>What <see cref="TableSplitter"/> needs from the splitter of its source.</summary>
internal interface IRowSplitter
{
    /// <summary>Returns the items that the current reader derives from a row, or null if it has rejected the row.</summary>
    /// <param name="isQuiet">True to write no dead letter, because the row is not the data of the record.</param>
    List<StationItem>? ItemsOf(ReadOnlyMemory<byte> row, bool isQuiet);

    void Add(string window, ReadOnlyMemory<byte> actor, ReadOnlyMemory<byte> item);

    /// <summary>Sends an item to every shard.</summary>
    void Broadcast(string window, ReadOnlyMemory<byte> item);

    void RejectRecord(Rejection reason);
}

/// <summary>
/// Turns the change of a row into a <see cref="RowChange"/> for each station that the record names. If the row can have another station, the actor of its
/// key gets a change too.
/// </summary>
/// <remarks>A key that is only the station id does not identify a row, because a connector can be set to use that key for any table.</remarks>
/// <param name="keepsRows">False while nodes of the previous release run, which cannot read changes.</param>
internal sealed class TableSplitter(TopicConfiguration reader, bool isKeyedByStation, bool keepsRows, IRowSplitter splitter)
{
    private static readonly ByteString OfStation = ByteString.CopyFromUtf8("{}");

    private static readonly Rejection TruncatedInUpgrade =
        new(DeadLetter.DeleteFailed, "A table cannot be truncated during an upgrade. Replay this dead letter afterwards.");

    private static readonly Rejection DeletedInUpgrade = new(DeadLetter.DeleteFailed,
        "During an upgrade, the node cannot find a row by its primary key. Take a snapshot of the table afterwards.");

    private readonly string keysName = TableWindows.KeysName(reader);
    private readonly bool keepsHistory = RowRetention.KeepsHistory(reader);
    private readonly bool isSeries = TableWindows.IsSeries(reader);
    private readonly byte[][] stationColumns = [.. reader.StationPaths.Select(JsonBuilder.Quote)];

    private bool IsGlobal => reader.Scope == TopicScope.Global;

    /// <summary>Splits the unwrapped value of a record.</summary>
    public void Split(in Unwrapping.Content content, ReadOnlyMemory<byte> recordKey)
    {
        if (content is { Rows: null, Removes: true }) SplitTombstone(recordKey);
        // A value without an envelope is the row itself.
        else foreach (var row in content.Rows ?? [new RowEvent(RowOperation.Update, default, content.Value)]) Split(row, recordKey);
    }

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private void Split(in RowEvent change, ReadOnlyMemory<byte> recordKey)
    {
        var key = RowKey.Of((change.Key ?? recordKey).Span);
        if (change.Operation == RowOperation.Truncate) Truncate(change.Table);
        else if (change.Operation == RowOperation.Delete) Delete(Kind.Delete, change, key);
        else if (!change.After.IsEmpty) Put(change, key);
        else splitter.RejectRecord(new Rejection("no-values", "The update has no new row. Set the connector to send the full document or row."));
    }

    private void SplitTombstone(ReadOnlyMemory<byte> recordKey)
    {
        var key = RowKey.Of(recordKey.Span);
        Delete(Kind.Tombstone, new RowEvent(RowOperation.Delete, default, default), key);
        // A lookup that was filled before it kept rows has entries without rows, which this key may name or list.
        if (reader.IsDeviceWindow && RecordKey.Station(reader, recordKey) is { } owner) splitter.Add(reader.Name, owner, default);
    }

    private void Truncate(string table)
    {
        if (keepsRows) splitter.Broadcast(TableWindows.RowsName(reader), RowChanges.ToItem(new RowChange { Kind = Kind.Truncate, Table = table }));
        else splitter.RejectRecord(TruncatedInUpgrade);
    }

    private void Put(in RowEvent change, RowKey key)
    {
        var row = change.After;
        if (UnavailableValues.AreIn(row.Span)) row = UnavailableValues.Restore(row.Span, change.Before);
        if (splitter.ItemsOf(row, isQuiet: false) is not { } items || !KeepsPlaceholders(row.Span, items)) return;
        if (!keepsRows)
        {
            foreach (var (station, item) in items) splitter.Add(reader.Name, station, item);
            return;
        }

        var isOwn = IsOwn(key, items);
        // The updates of a station's only row are its history.
        var needsBefore = !change.Before.IsEmpty && !(isOwn && !key.IsEmpty && keepsHistory) && key.IsExceededBy(change.Before.Span);
        var before = needsBefore ? splitter.ItemsOf(change.Before, isQuiet: true) ?? [] : [];
        var isIndexed = !isOwn && NeedsIndex(key) && !isSeries;
        var targets = Group(items, before, isOwn ? null : key);
        // An update that the transform skips ends the row.
        var hasEnded = targets.Count == 0 && change.Operation == RowOperation.Update && (IsGlobal || (isOwn && !key.IsEmpty));
        if (hasEnded && !keepsHistory) targets.Add((StationOf(key) ?? default, new RowChange { Key = isOwn ? OfStation : Wrap(key.Json) }));
        foreach (var (station, target) in targets)
        {
            target.Kind = target.Items.Count > 0 ? Kind.Put : Kind.Delete;
            target.Table = change.Table;
            target.IsIndexed = isIndexed;
            splitter.Add(reader.Name, station, RowChanges.ToItem(target));
        }

        var mayHaveLeft = isOwn && items.Count == 0 && !key.IsEmpty && !key.HasNames && !isSeries;
        if (isIndexed || mayHaveLeft) Index(Kind.Put, key, change.Table, targets);
    }

    private void Delete(Kind kind, in RowEvent change, RowKey key)
    {
        var isWhole = change.Before.Span.StartsWith("\""u8) || key.IsExceededBy(change.Before.Span);
        var row = isWhole ? change.Before : key.HasNames ? key.Json : change.Before;
        var items = row.IsEmpty ? null : splitter.ItemsOf(row, isQuiet: true);
        var isSkipped = isWhole && items is [];
        if (IsGlobal && !key.IsEmpty) Remove(default, new RowChange { Kind = kind, Key = Wrap(key.Json), Table = change.Table });
        else if (IsGlobal && (items is not [_, ..] || !keepsHistory)) splitter.Add(reader.Name, default, default);
        else DeleteOfStation(kind, change.Table, key, isSkipped, items ?? []);
    }

    private void DeleteOfStation(Kind kind, string table, RowKey key, bool isSkipped, List<StationItem> items)
    {
        var named = StationOf(key);
        var isOwn = IsOwn(key, items);
        if (isOwn) DeleteOwn(kind, named, isSkipped, items);
        // Only the row shows whether a text without a name is its station or a key of its own.
        var isUncertain = named is not null && !key.HasNames && items.Count == 0 && !(isSeries && kind == Kind.Tombstone);
        if (!isOwn || isUncertain) DeleteKeyed(kind, table, key, isSkipped, items);
    }

    private bool IsOwn(RowKey key, List<StationItem> items) =>
        key.IsEmpty || (StationOf(key) is { } id && items.TrueForAll(entry => entry.Station.Span.SequenceEqual(id.Span)));

    // Without a key of its own, a row is found by its device or its content. Otherwise the station has only that row.
    private void DeleteOwn(Kind kind, ReadOnlyMemory<byte>? named, bool isSkipped, List<StationItem> items)
    {
        if (isSkipped) return;
        var targets = Group([], kind == Kind.Delete ? items : [], null);
        if (targets.Count == 0 && named is { } id) targets.Add((id, new RowChange { Key = OfStation }));
        if (targets.Count == 0 && kind == Kind.Delete)
            splitter.RejectRecord(new Rejection(DeadLetter.DeleteFailed, $"The delete has neither a key nor a station. {RowChanges.ReplicaIdentityRemedy}"));
        foreach (var (station, target) in targets)
        {
            target.Kind = kind;
            var hasContent = target.Before is [var row, ..] && (named is null ? RowMatch.HasColumns(reader, row.Span, row.Span) == true : HasTime(row.Memory));
            var namesRow = target.Key.IsEmpty ? hasContent : target.Key != OfStation;
            if (namesRow || reader.Lookup is not null) Remove(station, target);
            else splitter.Add(reader.Name, station, default);
        }
    }

    private void DeleteKeyed(Kind kind, string table, RowKey key, bool isSkipped, List<StationItem> items)
    {
        var targets = Group([], isSeries ? items.FindAll(entry => HasTime(entry.Item)) : items, key);
        foreach (var (station, target) in targets)
        {
            target.Kind = kind;
            target.Table = table;
            Remove(station, target);
        }

        if (isSkipped) targets.Add((default, new RowChange()));
        if (keepsRows && (isSeries || NeedsIndex(key))) Index(kind, key, table, targets);
        else if (!keepsRows && targets.Count == 0 && kind == Kind.Delete) splitter.RejectRecord(DeletedInUpgrade);
    }

    private void Remove(ReadOnlyMemory<byte> station, RowChange change)
    {
        var isForwarded = reader is { Lookup: not null, IsDeviceWindow: false };
        if (keepsRows || !isForwarded) splitter.Add(reader.Name, station, RowChanges.ToItem(change));
    }

    private void Index(Kind kind, RowKey key, string table, List<Target> targets)
    {
        var change = new RowChange { Kind = kind, Key = Wrap(key.Json), Table = table };
        foreach (var (station, target) in targets) (target.Items.Count > 0 ? change.Items : change.Before).Add(Wrap(station));
        splitter.Add(keysName, key.ActorId, RowChanges.ToItem(change, isForKey: true));
    }

    /// <param name="key">Null if the rows have no key of their own.</param>
    private List<Target> Group(List<StationItem> items, List<StationItem> before, RowKey? key)
    {
        List<Target> targets = [];
        var known = items.Count + before.Count > 1 ? new Dictionary<(ByteString, ByteString), RowChange>() : null;
        foreach (var (station, item) in items) TargetOf(station, item).Items.Add(Wrap(item));
        foreach (var (station, item) in before) TargetOf(station, item).Before.Add(Wrap(item));
        return targets;

        RowChange TargetOf(ReadOnlyMemory<byte> station, ReadOnlyMemory<byte> item)
        {
            var identity = key is { } own ? Wrap(own.Json) : IdentityOf(item.Span);
            if (known?.GetValueOrDefault((Wrap(station), identity)) is { } change) return change;
            targets.Add((station, change = new RowChange { Key = identity }));
            known?.Add((Wrap(station), identity), change);
            return change;
        }
    }

    private ByteString IdentityOf(ReadOnlySpan<byte> item)
    {
        if (keepsHistory) return ByteString.Empty;
        var hasDevices = reader is { Shape: ShapeKind.Devices, Envelope: [{ Kind: EnvelopeKind.Object }, ..] };
        if (!hasDevices || DeviceCode.Of(reader, item) is not { IsEmpty: false } code) return OfStation;
        return Wrap(new JsonBuilder().StartObject().Name("\"__device\""u8).Value(JsonBuilder.Quote(RowJson.TextOf(code))).EndObject().ToArray());
    }

    // Returns the station if the key is nothing else. An integer without a name is more likely a surrogate key.
    private ReadOnlyMemory<byte>? StationOf(RowKey key)
    {
        if (key.ColumnCount != 1 || reader.Lookup is not null || IsGlobal) return null;
        var column = new ItemFields(key.Json.Span);
        while (column.MoveNext() && !RowKey.IsOfRow(column.Name)) { }
        var isNumber = !column.Value.Trim((byte)'"').ContainsAnyExceptInRange((byte)'0', (byte)'9');
        var isStation = key.HasNames ? IsStationColumn(column.Name) : isKeyedByStation || !isNumber && !Guid.TryParse(RowJson.TextOf(column.Value), out _);
        if (!isStation || StationIds.ReadStation(column.Value, JsonScanner.Kind(column.Value[0]), reader.AllowsZeroId, out var id) is not null) return null;
        return StationIds.InCase(id.ToArray().AsMemory(), reader.IdCase);
    }

    // A transform can move a row to any station, or skip it.
    private bool NeedsIndex(RowKey key)
    {
        if (IsGlobal) return false;
        if (reader.Transform is not null || reader.Envelope is not [{ Kind: EnvelopeKind.Object }, ..]) return true;
        for (var column = new ItemFields(key.Json.Span); column.MoveNext();)
            if (IsStationColumn(column.Name)) return false;
        return true;
    }

    private bool IsStationColumn(ReadOnlySpan<byte> name)
    {
        foreach (var column in stationColumns)
            if (ItemFields.IsSameName(column, name)) return true;
        return false;
    }

    private bool HasTime(ReadOnlyMemory<byte> item) => TableEdit.EventTimeOf(reader, item.Span, LocalClock.Utc) is not null;

    // A station restores a placeholder from the previous item, which is impossible if the transform has computed something from it.
    private bool KeepsPlaceholders(ReadOnlySpan<byte> row, List<StationItem> items)
    {
        if (reader.Transform is not { } text || !UnavailableValues.AreIn(row) || items.Exists(entry => UnavailableValues.AreIn(entry.Item.Span))) return true;
        if (UnavailableValues.ColumnsOf(row).Find(name => text.Contains(name, StringComparison.Ordinal)) is not { } column) return true;
        splitter.RejectRecord(UnavailableValues.Reject(column));
        return false;
    }
}
