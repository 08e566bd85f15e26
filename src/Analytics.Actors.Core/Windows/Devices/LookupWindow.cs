using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Tables;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// The entry of one device in a lookup, and the items that wait for it. An item goes to the station that the device belonged to at the
/// timestamp of its record, or else to the next station that it was assigned to.
/// </summary>
/// <remarks>Invariant: every item is forwarded, held or rejected, and only one of these. An assignment without a station is a removal. A
/// removal with an owner comes from the tombstone of a list, and removes only an entry of that list. It arrives by message, so it can
/// precede or follow any other record of the list.</remarks>
/// <seealso cref="LookupItems"/>
internal sealed class LookupWindow(WindowContext context) : DeviceWindow(context)
{
    private const int AssignmentsMax = 32, ListedMax = 100_000, HeldBytesMax = 16 * 1024 * 1024;

    // A table changes only with the pipeline, which does not wake all passivated devices.
    private const long TableCheckMs = 30_000;

    private static readonly ConditionalWeakTable<TopicConfiguration, FieldLocator> DeviceFields = new();

    private LookupState state = new();
    private long checkedMs, heldBytes;

    public override bool IsEmpty => state.Assignments.Count + state.Held.Count + state.Routes.Count + state.Listed.Count == 0;

    public override long DueMs => state.Held is not [var oldest, ..] ? DueTimes.Never
        : Math.Min(oldest.HeldMs + Lookup.HoldMs,
            Lookup.Entries is null ? DueTimes.Never : Math.Max(checkedMs, oldest.HeldMs) + TableCheckMs);

    public int HeldCount => state.Held.Count;

    public bool WasAssigned => state.Assignments.Any(known => known.Station.Length > 0);

    private LookupConfiguration Lookup => Topic.Lookup!;

    /// <summary>Returns the station for a record with this timestamp, or null if the device has no entry for it.</summary>
    public string? StationAt(string device, long timestampMs)
    {
        if (Lookup.Entries is { } table) return table.GetValueOrDefault(device);
        AssignmentState? entry = null;
        for (var index = 0; index < state.Assignments.Count; index++)
        {
            var next = state.Assignments[index];
            if (next.FromMs > timestampMs && entry is not null) break;
            if (next.Station.Length > 0) entry = next;
            else if (next.Owner.Length == 0 || next.Owner == entry?.Owner) entry = null;
        }

        return entry?.Station;
    }

    /// <summary>Forwards an item of a declaration to the device's station, or holds it.</summary>
    public void Route(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin, IDeviceOutput output, long nowMs)
    {
        if (StationAt(output.Device, origin.TimestampMs) is { } station)
        {
            // The table may have received the entry since the timer last fired. Earlier items go first.
            if (Lookup.Entries is not null) Release(output);
            Forward(station, topic, item, origin, output);
            return;
        }

        state.Held.Add(origin.Hold(topic.Name, item, nowMs));
        heldBytes += item.Length;
        Context.Times.Warn().Held++;
        IsDirty = true;
        while (state.Held.Count > Lookup.HoldItems) RejectOldest($"More than {Lookup.HoldItems} items were waiting for it", output);
        while (heldBytes > HeldBytesMax) RejectOldest($"More than {HeldBytesMax} bytes were waiting for it", output);
    }

    public override bool Receive(ReadOnlyMemory<byte> item, in ItemOrigin origin, IDeviceOutput output, long nowMs)
    {
        var entry = LookupItems.Read(item);
        if (entry.Listed.Count > 0) List(entry.Listed);
        else if (item.Span.SequenceEqual(LookupItems.EndOfList)) RemoveListed(origin, output);
        else if (item.IsEmpty) RemoveAll(origin, output);
        else if (entry.IsConditional) Assign("", entry.Owner, origin.TimestampMs);
        else Assign(entry.Station, entry.Station.Length > 0 ? entry.Owner : "", StartOf(entry.Owner, origin, output.Device));
        StateRoutes.Follow(state.Routes, StationAt(output.Device, long.MaxValue) ?? "", origin, output);
        IsDirty |= ListRoutes.Leave(state.Routes, StationAt(output.Device, long.MaxValue), origin, output);
        Release(output);
        SuspendLeft(origin, output);
        return true;
    }

    public override void TimePassed(IDeviceOutput output, long nowMs)
    {
        checkedMs = nowMs;
        Release(output);
        while (state.Held is [var oldest, ..] && oldest.HeldMs + Lookup.HoldMs <= nowMs)
            RejectOldest($"The item waited for {DurationText.Of(Lookup.HoldMs)}", output);
    }

    /// <inheritdoc cref="IDeviceHost.FollowEntry"/>
    public void FollowEntry(TopicConfiguration view, in ItemOrigin origin, IDeviceOutput output)
    {
        var station = StationAt(output.Device, long.MaxValue) ?? "";
        List<SeriesRouteState> behind = [.. state.Routes.Where(route => route.Topic == view.Name && route.Steps[0].Station != station)];
        StateRoutes.Follow(behind, station, origin, output);
        IsDirty |= behind.Count > 0;
    }

    /// <summary>Forgets the newest and the held items of a view, whose state the device sends again.</summary>
    public void DropItems(TopicConfiguration view)
    {
        var count = state.Routes.Count + state.Held.Count;
        foreach (var route in state.Routes.Where(route => route.Topic == view.Name).ToList()) state.Routes.Remove(route);
        foreach (var held in state.Held.Where(held => held.Topic == view.Name).ToList()) state.Held.Remove(held);
        heldBytes = state.Held.Sum(held => (long)held.Item.Length);
        IsDirty |= state.Routes.Count + state.Held.Count < count;
    }

    public override void Forget(IDeviceHost host, long nowMs)
    {
        foreach (var route in state.Routes)
        {
            if (host.FindTopic(route.Topic) is not { View.HasTimers: true } topic) continue;
            StateRoutes.Follow([route], "", new ItemOrigin(new SourcePartition(topic.SourceName, 0, 0), -1, 0, nowMs), host);
        }
        ListRoutes.Leave(state.Routes, null, new ItemOrigin(new SourcePartition(Topic.SourceName, 0, 0), -1, 0, nowMs), host);
    }

    public override void Restore(WindowState saved)
    {
        if (saved.Lookup is not { } stored) return;
        state = stored;
        heldBytes = stored.Held.Sum(held => (long)held.Item.Length);
    }

    public override void LimitTimers(long nowMs)
    {
        checkedMs = Math.Min(checkedMs, nowMs);
        foreach (var held in state.Held) held.HeldMs = Math.Min(held.HeldMs, nowMs);
    }

    public override void Skip(BacklogGap gap)
    {
        foreach (var held in state.Held) held.HeldMs = gap.Skip(held.HeldMs);
        IsDirty |= state.Held.Count > 0;
    }

    public override byte[] Save() => new WindowState { Lookup = state }.ToByteArray();

    // Records with the same key are in order, even if the clock of their producer goes back. A replayed dead letter keeps its place in the
    // history.
    private long StartOf(string key, in ItemOrigin origin, string device)
    {
        if (key.Length == 0 || origin.Source.Topic != Topic.SourceName) return origin.TimestampMs;
        var previous = state.Assignments.LastOrDefault(
            known => known.Station.Length > 0 ? known.Owner == key : known.Owner.Length == 0 && key == device);
        return Math.Max(origin.TimestampMs, previous?.FromMs ?? long.MinValue);
    }

    private void Assign(string station, string owner, long fromMs)
    {
        var assignments = state.Assignments;
        // The tombstone of a list precedes entries with the same timestamp, because producers delete and re-create a record in quick
        // succession.
        var latestBeforeMs = station.Length == 0 && owner.Length > 0 ? fromMs - 1 : fromMs;
        var index = assignments.Count;
        while (index > 0 && assignments[index - 1].FromMs > latestBeforeMs) index--;
        // Of a run of equal entries, the first and the last are kept. A removal that is still in flight may belong between them.
        if (index >= 2 && IsEqual(assignments[index - 1]) && IsEqual(assignments[index - 2])) assignments.RemoveAt(--index);
        assignments.Insert(index, new AssignmentState { FromMs = fromMs, Station = station, Owner = owner });
        if (assignments.Count > AssignmentsMax) assignments.RemoveAt(0);
        IsDirty = true;

        bool IsEqual(AssignmentState known) => known.Station == station && known.Owner == owner;
    }

    private void List(IReadOnlyList<string> devices)
    {
        var all = state.Listed.Union(devices, StringComparer.Ordinal).ToList();
        if (all.Count == state.Listed.Count) return;
        state.Listed.Clear();
        state.Listed.AddRange(all.TakeLast(ListedMax));
        IsDirty = true;
    }

    // A tombstone names only its key, which is either a device or the owner of a list of devices.
    private void RemoveAll(in ItemOrigin origin, IDeviceOutput output)
    {
        // The id of a list can equal the id of a device that another list has assigned.
        if (state.Listed.Count == 0 || state.Assignments.LastOrDefault(known => known.Station.Length > 0)?.Owner == output.Device)
            Assign("", "", StartOf(output.Device, origin, output.Device));
        RemoveListed(origin, output);
    }

    private void RemoveListed(in ItemOrigin origin, IDeviceOutput output)
    {
        foreach (var device in state.Listed) output.Forward(device, Topic, LookupItems.Removal(output.Device), origin);
        IsDirty |= state.Listed.Count > 0;
        state.Listed.Clear();
    }

    private void Release(IDeviceOutput output)
    {
        if (state.Held.Count == 0) return;
        var waiting = state.Held.ToList();
        state.Held.Clear();
        foreach (var held in waiting)
        {
            if (output.FindTopic(held.Topic) is { } topic && StationAt(output.Device, held.TimestampMs) is { } station)
                Forward(station, topic, held.Item.Span, ItemOrigin.Of(held), output);
            else
                state.Held.Add(held);
        }

        IsDirty |= state.Held.Count < waiting.Count;
        heldBytes = state.Held.Sum(held => (long)held.Item.Length);
    }

    private void Forward(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin, IDeviceOutput output)
    {
        if (RowChanges.IsChange(item))
        {
            ForwardChange(station, topic, RowChanges.Read(item), origin, output);
            return;
        }

        if (topic is { View: null, Grid: not null }) item = WithDevice(topic, item, output.Device);
        if (topic.Grid is { IsSampled: true })
        {
            new SeriesRoutes(state.Routes, topic, origin, output).Forward(station, topic.TimeZone ?? Context.Clock, item, Context.GroupClock.RealTimeMs);
            if (state.Assignments is [.., var last] && last.Station != station) SuspendLeft(origin, output);
            IsDirty = true;
        }
        else if (topic.View is { IsState: true })
        {
            var present = StationAt(output.Device, long.MaxValue);
            StateRoutes.Forward(state.Routes, present ?? station, topic, item, origin, output);
            if (present is null) StateRoutes.Follow(state.Routes, "", origin, output);
            IsDirty = true;
        }
        else if (topic.Shape == ShapeKind.Devices && !Context.PrecedesUpgrade)
        {
            IsDirty |= ListRoutes.Forward(state.Routes, station, StationAt(output.Device, long.MaxValue), topic, item, origin, output);
        }
        else
        {
            output.Forward(station, topic, item, origin);
        }
    }

    private void ForwardChange(string station, TopicConfiguration topic, RowChange change, in ItemOrigin origin, IDeviceOutput output)
    {
        foreach (var versions in topic.Grid is null ? [] : new[] { change.Items, change.Before })
            for (var index = 0; index < versions.Count; index++) versions[index] = ByteString.CopyFrom(WithDevice(topic, versions[index].Span, output.Device));
        var item = RowChanges.ToItem(change);
        if (topic.Shape != ShapeKind.Devices || change.Items.Count == 0) output.Forward(station, topic, item, origin);
        else IsDirty |= ListRoutes.Forward(state.Routes, station, StationAt(output.Device, long.MaxValue), topic, item, origin, output);
        foreach (var sample in topic.Grid is { IsSampled: true } ? change.Items : []) Forward(station, topic, sample.Span, origin, output);

        // The row may have arrived while the device belonged to another station. The readings of a grid stay there when their row is updated.
        if (change.Key.IsEmpty || (change.Items.Count > 0 && topic.Grid is not null)) return;
        var end = change.Kind == RowChange.Types.Kind.Withdraw ? change
            : new RowChange { Kind = RowChange.Types.Kind.Tombstone, Key = change.Key, Table = change.Table, Before = { change.Before } };
        foreach (var other in state.Assignments.Select(known => known.Station).Distinct().Except([station, ""]))
            output.Forward(other, topic, RowChanges.ToItem(end), origin);
    }

    private void SuspendLeft(in ItemOrigin origin, IDeviceOutput output)
    {
        var present = StationAt(output.Device, long.MaxValue);
        foreach (var route in state.Routes)
        {
            var station = route.Steps[^1].Station;
            if (station == present || output.FindTopic(route.Topic) is not { Grid.IsSampled: true } topic) continue;
            if (state.Assignments.Reverse().TakeWhile(known => known.Station != station).LastOrDefault() is { } next)
                new SeriesRoutes(state.Routes, topic, origin, output).Suspend(route, next.FromMs);
        }
    }

    // A grid tells devices apart by a field of the item, but the id may have come from the enclosing record or the record key.
    private static ReadOnlySpan<byte> WithDevice(TopicConfiguration topic, ReadOnlySpan<byte> item, string device)
    {
        var found = DeviceFields.GetValue(topic, static topic => new FieldLocator(topic.StationPaths)).First(item);
        if (found.HasValue || item.Trim(" \t\r\n"u8) is not [(byte)'{', .. var fields] || !fields.Contains((byte)':')) return item;
        byte[] value = [.. JsonBuilder.Quote(device)];
        if (found.IsPresent) return WithValue(item, found, value);
        var names = topic.StationPaths[0].Split('.');
        for (var index = names.Length - 1; index > 0; index--)
            value = [(byte)'{', .. JsonBuilder.Quote(names[index]), (byte)':', .. value, (byte)'}'];
        return WithField([.. JsonBuilder.Quote(names[0]), (byte)':', .. value], item);
    }

    private void RejectOldest(string why, IDeviceOutput output)
    {
        var held = state.Held[0];
        state.Held.RemoveAt(0);
        heldBytes -= held.Item.Length;
        IsDirty = true;
        var detail =
            $"Lookup \"{Lookup.Name}\" has no entry for device \"{output.Device}\". {why}. Add the entry, then replay this dead letter.";
        output.Reject(held.Topic, new Rejection("unknown-device", detail), held.Item.Memory, ItemOrigin.Of(held));
    }
}

/// <summary>
/// Writes and reads the items that a <see cref="LookupWindow"/> receives. An empty item is a tombstone of the device's id.
/// </summary>
internal static class LookupItems
{
    /// <summary>Removes the entries that records with the actor's id as their key have listed, but not the entry of a device with that id.</summary>
    public static readonly byte[] EndOfList = Write("unlist", []);

    /// <summary>Assigns the device to a station, or removes its entry if the station is empty.</summary>
    /// <param name="owner">The key of the lookup record.</param>
    public static byte[] Assignment(string station, string owner) => Write("assign", [station, owner]);

    /// <summary>Removes the entry if it still comes from a record with this key.</summary>
    public static byte[] Removal(string owner) => Write("remove", [owner]);

    /// <summary>Tells the actor of a record key which devices the record has assigned.</summary>
    public static byte[] Listing(IEnumerable<string> devices) => Write("list", devices);

    public static (string Station, string Owner, bool IsConditional, IReadOnlyList<string> Listed) Read(ReadOnlyMemory<byte> item)
    {
        List<string> words = [];
        for (var reader = new Utf8JsonReader(item.Span); !item.IsEmpty && reader.Read();)
            if (reader.TokenType == JsonTokenType.String) words.Add(reader.GetString()!);
        return words switch
        {
            ["assign", var station, var owner] => (station, owner, false, []),
            ["remove", var owner] => ("", owner, true, []),
            ["list", .. var devices] => ("", "", false, devices),
            _ => ("", "", false, []),
        };
    }

    private static byte[] Write(string operation, IEnumerable<string> arguments)
    {
        var list = new JsonBuilder().StartList();
        foreach (var word in arguments.Prepend(operation)) list.Value(JsonBuilder.Quote(word));
        return list.EndList().ToArray();
    }
}
