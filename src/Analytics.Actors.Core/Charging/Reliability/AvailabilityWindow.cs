using System.Text.Json;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// The timelines of the guns of one station. It triggers modules when a timeline changes and when a day ends. Older days keep only their
/// outages, so the size does not grow with the sessions.
/// </summary>
internal sealed class AvailabilityWindow(WindowContext context) : TopicWindow(context), IViewWindow
{
    private const long DetailMs = 8 * DayMs, RetainedMs = 400 * DayMs;
    private const int IntervalsMax = 5_000;

    private AvailabilityState state = new();

    /// <summary>The guns, sorted by name. The caller must not change them.</summary>
    public IReadOnlyList<GunAvailability> Guns => state.Guns;

    public override bool IsEmpty => state.Guns.Count == 0;

    public override long? NewestTimeMs => state.Guns.Max(gun => (long?)gun.AsOfMs);

    public override long SizeBytes => state.CalculateSize();

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        var updates = Array.ConvertAll(items.ToArray(), ReliabilityJson.ReadAvailability);
        var dayMs = DayOf(NewestTimeMs);
        var triggers = false;
        foreach (var update in updates) triggers |= Apply(update) || update.IsStable;
        MarkChanged();
        return new WindowChange(true, []) { Triggers = triggers || DayOf(NewestTimeMs) != dayMs };
    }

    public override bool Expire(long nowMs) => false;

    public void Restore(WindowState saved) => state = saved.Availability ?? state;

    private protected override void Save(StateWriter writer) => writer.Message(WindowState.AvailabilityFieldNumber, state);

    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var change = Apply(input.Items, input.TimestampMs, nowMs);
        return change with { Triggers = change.Triggers && !input.IsWarm };
    }

    protected override InputFragment ShapeCore()
    {
        using var buffer = new PooledBuffer();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteTime("asOf"u8, NewestTimeMs!.Value);
            json.WriteString("timeZone"u8, Context.Times.Clock.Text);
            json.WriteStartArray("guns"u8);
            foreach (var gun in state.Guns) Write(json, gun);
            json.WriteEndArray();
            json.WriteEndObject();
        }

        return new JsonFragment(Context.FieldNames, [buffer.ToArray()]);
    }

    private static void Write(Utf8JsonWriter json, GunAvailability gun)
    {
        var current = gun.Intervals[^1];
        json.WriteStartObject();
        json.WriteString("gunNo"u8, gun.Gun);
        json.WriteString("charger"u8, gun.Charger);
        json.WriteString("state"u8, ReliabilityJson.NameOf(current.State));
        json.WriteTime("since"u8, current.StartMs);
        json.WriteErrorCodes(current.ErrorCodes);
        json.WriteIntervals(gun.Intervals);
        json.WriteEndObject();
    }

    private long? DayOf(long? timeMs) => timeMs is { } ms ? Context.Times.Clock.StartOfPeriod(ms, DayMs) : null;

    // Returns true if the timeline has changed.
    private bool Apply(AvailabilityItem update)
    {
        var index = 0;
        while (index < state.Guns.Count && string.CompareOrdinal(state.Guns[index].Gun, update.Gun) < 0) index++;
        var isKnown = index < state.Guns.Count && state.Guns[index].Gun == update.Gun;
        if (isKnown && update.IsRemoved && update.Sequence >= state.Guns[index].Sequence) Remove(index);
        if (update.IsRemoved || update.Intervals is not [var first, ..]) return isKnown;
        if (update.UntilMs is not null) return isKnown && Correct(state.Guns[index], update);
        if (!isKnown)
            state.Guns.Insert(index, new GunAvailability { Gun = update.Gun, Charger = update.Charger, OrderedFromMs = first.StartMs });

        var gun = state.Guns[index];
        if (update.Sequence < gun.Sequence) return FillIn(gun, update.Intervals);
        var isRepeat = update.Intervals.Count == 1 && gun.Intervals is [.., var last] && last.HasStateOf(first)
            && last.StartMs <= first.StartMs
            && !first.ErrorCodes.Except(last.ErrorCodes).Any();
        var isNewDay = DayOf(gun.AsOfMs) != DayOf(update.AsOfMs);
        foreach (var interval in update.Intervals) GunIntervals.Set(gun.Intervals, interval);
        gun.Sequence = update.Sequence;
        gun.Basis = update.Basis ?? gun.Basis;
        gun.AsOfMs = Math.Max(update.AsOfMs, gun.Intervals[^1].StartMs);
        if (isNewDay || gun.Intervals.Count > IntervalsMax) Compact(gun);
        return !isRepeat;
    }

    // The gun that has stood for its charger leaves its outages to the guns that replace it.
    private void Remove(int index)
    {
        var removed = state.Guns[index];
        state.Guns.RemoveAt(index);
        foreach (var heir in state.Guns.Where(gun => gun.Charger == removed.Charger)) FillIn(heir, removed.Clone().Intervals);
    }

    // The replay of a dead letter brings an item after newer ones.
    private static bool FillIn(GunAvailability gun, IReadOnlyList<GunInterval> intervals)
    {
        if (intervals[0].StartMs >= gun.OrderedFromMs) return false;
        GunIntervals.Replace(gun.Intervals, intervals, gun.OrderedFromMs);
        return true;
    }

    // A charger that has moved has no history at its new station.
    private static bool Correct(GunAvailability gun, AvailabilityItem update)
    {
        if (update.Intervals[0].StartMs < gun.Intervals[0].StartMs) return false;
        GunIntervals.Replace(gun.Intervals, update.Intervals, update.UntilMs);
        return true;
    }

    private static void Compact(GunAvailability gun)
    {
        List<GunInterval> all = [.. gun.Intervals];
        gun.Intervals.Clear();
        for (var index = all.Count > IntervalsMax ? IntervalsMax / 10 : 0; index < all.Count; index++)
        {
            var ageMs = index + 1 < all.Count ? gun.AsOfMs - all[index + 1].StartMs : 0;
            if (ageMs > DetailMs && all[index].State is Availability.Available or Availability.Occupied) all[index].State = Availability.Up;
            if (ageMs <= RetainedMs) GunIntervals.Set(gun.Intervals, all[index]);
        }
    }
}
