using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>The newest attempts of one station, and the number of attempts per gun and day.</summary>
internal sealed class AttemptsWindow(WindowContext context) : TopicWindow(context), IGunWindow
{
    private const int DaysMax = 400;

    private AttemptsState state = new();

    public override bool IsEmpty => state.Guns.Count == 0;

    public override long? NewestTimeMs => IsEmpty ? null : state.NewestMs;

    public override long SizeBytes => state.CalculateSize();

    public bool HasOwnGuns => state.Guns.Any(gun => GunNames.IsOwn(gun.Gun));

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        foreach (var update in Array.ConvertAll(items.ToArray(), ReliabilityJson.ReadAttempt)) Apply(update);
        while (state.Recent.Count > Topic.Window) state.Recent.RemoveAt(0);
        state.NewestMs = Math.Max(state.NewestMs, recordTimeMs);
        MarkChanged();
        return new WindowChange(true, []);
    }

    public override bool Expire(long nowMs) => false;

    public void Restore(WindowState saved) => state = saved.Attempts ?? state;

    /// <summary>Removes the guns of the charger that is this station, and returns the items that add them to another station.</summary>
    public List<AttemptItem> TakeOwnGuns()
    {
        List<AttemptItem> items = [];
        foreach (var gun in state.Guns.Where(gun => GunNames.IsOwn(gun.Gun)).ToList())
        {
            var announcement = new AttemptItem(gun.Charger, gun.Gun, null, IsWithdrawn: false, IsRemoved: false);
            items.Add(announcement with { Counts = gun });
            items.AddRange(
                state.Recent.Where(known => known.Gun == gun.Gun).Select(known => announcement with { Attempt = known, IsCounted = true }));
            Remove(gun);
        }

        MarkChanged();
        return items;
    }

    private protected override void Save(StateWriter writer) => writer.Message(WindowState.AttemptsFieldNumber, state);

    // An attempt never changes after it was added, so the fragment can share it.
    protected override InputFragment ShapeCore()
    {
        ChargeAttempt[] recent = [.. state.Recent];
        GunAttempts[] guns = [.. state.Guns.Select(gun => gun.Clone())];
        const long TypicalBytes = 200;
        return new DeferredFragment(Context.FieldNames, TypicalBytes * (recent.Length + guns.Length), json => Write(json, recent, guns));
    }

    private static void Write(Utf8JsonWriter json, ChargeAttempt[] recent, GunAttempts[] guns)
    {
        json.WriteStartObject();
        json.WriteStartArray("recent"u8);
        foreach (var attempt in recent)
        {
            json.WriteStartObject();
            json.WriteString("gunNo"u8, attempt.Gun);
            json.WriteAttempt(attempt);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("guns"u8);
        foreach (var gun in guns) Write(json, gun);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, GunAttempts gun)
    {
        json.WriteStartObject();
        json.WriteString("gunNo"u8, gun.Gun);
        json.WriteString("charger"u8, gun.Charger);
        var firstDay = DateTime.UnixEpoch.AddDays(gun.FirstDay).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        json.WriteString("firstDay"u8, gun.Attempts.Count == 0 ? null : firstDay);
        json.WriteDays(gun);
        json.WriteEndObject();
    }

    private void Apply(AttemptItem update)
    {
        // The gun 0 stands for the charger only until another gun is announced, unless it has attempts.
        if (update is { Attempt: null, IsRemoved: false }
            && state.Guns.FirstOrDefault(known => known.Charger == update.Charger && IsPlaceholder(known)) is { } placeholder)
            state.Guns.Remove(placeholder);
        var index = 0;
        while (index < state.Guns.Count && string.CompareOrdinal(state.Guns[index].Gun, update.Gun) < 0) index++;
        if (index == state.Guns.Count || state.Guns[index].Gun != update.Gun)
            state.Guns.Insert(index, new GunAttempts { Gun = update.Gun, Charger = update.Charger });
        if (update.IsRemoved)
        {
            Remove(state.Guns[index]);
        }
        else if (update.Counts is { } counts)
        {
            foreach (var (offset, (attempts, failed)) in counts.Attempts.Zip(counts.Failed).Index())
                Count(state.Guns[index], counts.FirstDay + offset, attempts, failed);
        }
        else if (update.Attempt is { } attempt)
        {
            if (!update.IsCounted) Count(state.Guns[index], attempt, update.IsWithdrawn ? -1 : 1);
            if (update.IsWithdrawn) Withdraw(attempt);
            else state.Recent.Insert(state.Recent.Count(known => Precedes(known, attempt)), attempt);
        }
    }

    private void Remove(GunAttempts gun)
    {
        state.Guns.Remove(gun);
        foreach (var known in state.Recent.Where(known => known.Gun == gun.Gun).ToList()) state.Recent.Remove(known);
    }

    private static bool IsPlaceholder(GunAttempts gun) => gun.Attempts.Count == 0 && GunNames.IsPlaceholder(gun.Gun);

    private static bool Precedes(ChargeAttempt left, ChargeAttempt right) =>
        left.StartMs == right.StartMs ? string.CompareOrdinal(left.Gun, right.Gun) <= 0 : left.StartMs < right.StartMs;

    private void Withdraw(ChargeAttempt attempt)
    {
        if (state.Recent.LastOrDefault(known => known.Gun == attempt.Gun && known.StartMs == attempt.StartMs) is { } listed)
            state.Recent.Remove(listed);
    }

    private void Count(GunAttempts gun, ChargeAttempt attempt, int step) =>
        Count(gun, (int)(Context.Times.Clock.ToLocalMs(attempt.StartMs) / DayMs), step, attempt.Failure == AttemptFailure.None ? 0 : step);

    private static void Count(GunAttempts gun, int day, int attempts, int failed)
    {
        if (gun.Attempts.Count == 0) gun.FirstDay = day;
        if (day <= gun.FirstDay + gun.Attempts.Count - 1 - DaysMax) return;
        var firstDay = Math.Max(Math.Min(gun.FirstDay, day), day + 1 - DaysMax);
        var length = Math.Max(gun.FirstDay + gun.Attempts.Count, day + 1) - firstDay;
        foreach (var counts in (ReadOnlySpan<IList<int>>)[gun.Attempts, gun.Failed])
        {
            for (var shift = gun.FirstDay; shift > firstDay; shift--) counts.Insert(0, 0);
            for (var shift = gun.FirstDay; shift < firstDay && counts.Count > 0; shift++) counts.RemoveAt(0);
            while (counts.Count < length) counts.Add(0);
        }

        gun.FirstDay = firstDay;
        // A charger that has moved can withdraw an attempt that counted at its previous station.
        gun.Attempts[day - firstDay] = Math.Max(0, gun.Attempts[day - firstDay] + attempts);
        gun.Failed[day - firstDay] = Math.Max(0, gun.Failed[day - firstDay] + failed);
    }
}
