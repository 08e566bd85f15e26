using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// The timelines of the guns of one station. It triggers modules when a timeline changes and when a day ends. Older days keep only their
/// outages, so the size does not grow with the sessions.
/// </summary>
internal sealed class AvailabilityWindow(WindowContext context) : TopicWindow(context), IGunWindow
{
    private const long DetailMs = 8 * DayMs, RetainedMs = 400 * DayMs;
    private const int IntervalsMax = 5_000;

    // Sorted by name.
    private List<Gun> guns = [];

    // The stations of a shard share the context, which has this station's time zone only while the window is restored or receives items.
    private string timeZone = context.Times.Clock.Text;

    public override bool IsEmpty => guns.Count == 0;

    public override long? NewestTimeMs => IsEmpty ? null : guns.Max(gun => gun.AsOfMs);

    public override long SizeBytes => guns.Sum(gun => 100 + gun.Intervals.SizeBytes);

    public bool HasOwnGuns => guns.Exists(gun => GunNames.IsOwn(gun.Name));

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        var updates = Array.ConvertAll(items.ToArray(), ReliabilityJson.ReadAvailability);
        timeZone = Context.Times.Clock.Text;
        var dayMs = DayOf(NewestTimeMs);
        var triggers = false;
        foreach (var update in updates) triggers |= Apply(update) || update.IsStable;
        MarkChanged();
        return new WindowChange(true, []) { Triggers = triggers || DayOf(NewestTimeMs) != dayMs };
    }

    public override bool Expire(long nowMs) => false;

    public void Restore(WindowState saved) => guns =
    [
        .. (saved.Availability?.Guns ?? []).Select(gun => new Gun(gun.Gun, gun.Charger, gun.OrderedFromMs)
        {
            AsOfMs = gun.AsOfMs, Sequence = gun.Sequence, Basis = gun.Basis, Intervals = IntervalList.Of(gun.Intervals),
        }),
    ];

    /// <summary>Removes the guns of the charger that is this station, and returns the items that add them to another station.</summary>
    public List<AvailabilityItem> TakeOwnGuns()
    {
        var own = guns.FindAll(gun => GunNames.IsOwn(gun.Name));
        guns.RemoveAll(own.Contains);
        MarkChanged();
        return own.ConvertAll(gun => new AvailabilityItem(
            gun.Charger, gun.Name, gun.AsOfMs, gun.Sequence, gun.Intervals.ToMessages(), IsStable: false, IsRemoved: false));
    }

    private protected override void Save(StateWriter writer)
    {
        for (var index = guns.Count - 1; index >= 0; index--)
        {
            var gun = guns[index];
            var mark = writer.Length;
            if (gun.Basis is { } basis) writer.Message(GunAvailability.BasisFieldNumber, basis);
            writer.Number(GunAvailability.OrderedFromMsFieldNumber, gun.OrderedFromMs);
            writer.Number(GunAvailability.SequenceFieldNumber, gun.Sequence);
            gun.Intervals.Save(GunAvailability.IntervalsFieldNumber, writer);
            writer.Number(GunAvailability.AsOfMsFieldNumber, gun.AsOfMs);
            writer.Text(GunAvailability.ChargerFieldNumber, gun.Charger);
            writer.Text(GunAvailability.GunFieldNumber, gun.Name);
            writer.Close(AvailabilityState.GunsFieldNumber, mark);
        }

        writer.Close(WindowState.AvailabilityFieldNumber, 0);
    }

    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var change = Apply(input.Items, input.TimestampMs, nowMs);
        return change with { Triggers = change.Triggers && !input.IsWarm };
    }

    protected override InputFragment ShapeCore() => new AvailabilityFragment(
        Context.FieldNames, NewestTimeMs!.Value, timeZone,
        [.. guns.Select(gun => new AvailabilityTimeline(gun.Name, gun.Charger, gun.Intervals))]);

    private long? DayOf(long? timeMs) => timeMs is { } ms ? Context.Times.Clock.StartOfPeriod(ms, DayMs) : null;

    // Returns true if the timeline has changed.
    private bool Apply(AvailabilityItem update)
    {
        var index = 0;
        while (index < guns.Count && string.CompareOrdinal(guns[index].Name, update.Gun) < 0) index++;
        var isKnown = index < guns.Count && guns[index].Name == update.Gun;
        if (isKnown && update.IsRemoved && update.Sequence >= guns[index].Sequence) Remove(index);
        if (update.IsRemoved || update.Intervals is not [var first, ..]) return isKnown;
        if (update.UntilMs is not null) return isKnown && Correct(guns[index], update);
        if (!isKnown) guns.Insert(index, new Gun(update.Gun, update.Charger, first.StartMs));

        var gun = guns[index];
        if (update.Sequence < gun.Sequence) return FillIn(gun, update.Intervals);
        var isRepeat = update.Intervals.Count == 1 && gun.Intervals is [.., var last] && last.StartMs <= first.StartMs
            && (last.State, last.IsOnline) == (ReliabilityJson.NameOf(first.State), first.IsOnline)
            && first.ErrorCodes.All(last.ErrorCodes.Contains);
        var isNewDay = DayOf(gun.AsOfMs) != DayOf(update.AsOfMs);
        gun.Replace(update.Intervals, null);
        gun.Sequence = update.Sequence;
        gun.Basis = update.Basis ?? gun.Basis;
        gun.AsOfMs = Math.Max(update.AsOfMs, gun.Intervals[^1].StartMs);
        if (isNewDay || gun.Intervals.Count > IntervalsMax) Compact(gun);
        return !isRepeat;
    }

    // The intervals of a removed placeholder gun are copied to the charger's remaining guns, so that its outages still count.
    private void Remove(int index)
    {
        var removed = guns[index];
        guns.RemoveAt(index);
        if (!GunNames.IsPlaceholder(removed.Name)) return;
        foreach (var gun in guns.Where(other => other.Charger == removed.Charger)) FillIn(gun, removed.Intervals.ToMessages());
    }

    // The replay of a dead letter brings an item after newer ones.
    private static bool FillIn(Gun gun, IReadOnlyList<GunInterval> intervals)
    {
        if (intervals[0].StartMs >= gun.OrderedFromMs) return false;
        gun.Replace(intervals, gun.OrderedFromMs);
        return true;
    }

    // A charger that has moved has no history at its new station.
    private static bool Correct(Gun gun, AvailabilityItem update)
    {
        if (update.Intervals[0].StartMs < gun.Intervals[0].StartMs) return false;
        gun.Replace(update.Intervals, update.UntilMs);
        return true;
    }

    private static void Compact(Gun gun)
    {
        var all = gun.Intervals.ToMessages();
        List<GunInterval> kept = [];
        for (var index = all.Count > IntervalsMax ? IntervalsMax / 10 : 0; index < all.Count; index++)
        {
            var ageMs = index + 1 < all.Count ? gun.AsOfMs - all[index + 1].StartMs : 0;
            if (ageMs > DetailMs && all[index].State is Availability.Available or Availability.Occupied) all[index].State = Availability.Up;
            if (ageMs <= RetainedMs) GunIntervals.Set(kept, all[index]);
        }

        gun.Intervals = IntervalList.Of(kept);
    }

    /// <summary>The content of a <see cref="GunAvailability"/>, which documents the fields.</summary>
    private sealed class Gun(string name, string charger, long orderedFromMs)
    {
        public string Name => name;
        public string Charger => charger;
        public long OrderedFromMs => orderedFromMs;
        public long AsOfMs { get; set; }
        public long Sequence { get; set; }
        public UptimeBasis? Basis { get; set; }
        public IntervalList Intervals { get; set; } = IntervalList.Empty;

        /// <inheritdoc cref="GunIntervals.Replace"/>
        public void Replace(IReadOnlyList<GunInterval> intervals, long? untilMs) => Intervals = Intervals.Edit(
            Math.Min(intervals.Min(interval => interval.StartMs), untilMs ?? long.MaxValue),
            end => GunIntervals.Replace(end, intervals, untilMs));
    }
}
