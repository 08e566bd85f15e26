using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Devices;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Chargers;

/// <summary>
/// Keeps the views <c>availability</c> and <c>attempts</c> equal to what the charger's recent events and silences show. After a change, it
/// derives the timelines and the attempts again, and sends the difference to the station.
/// </summary>
internal sealed class ChargerReliability(Charger charger)
{
    /// <summary>The views follow this many guns of a charger.</summary>
    public const int GunsMax = 100;

    // Modules are called again this long after an outage has begun or ended, so that they can end the suppression of alerts.
    private const long StableMs = HourMs;

    // What the station holds from the events as they were before the current change.
    private Derived? before;

    // The last derivation, until the events change or are trimmed. It saves one of the two derivations per change.
    private Derived? latest;
    private bool isStable;

    public ReliabilityState State => charger.State.Reliability;

    public ChargerContacts Contacts => new(charger, this);

    public ChargerObservations Observations => field ??= new ChargerObservations(charger, this);

    /// <summary>When the next timer is due, as a record timestamp.</summary>
    public long DueMs => State.FirstMs == 0 ? DueTimes.Never
        : Math.Min(Math.Min(Contacts.DueMs, OrNever(State.DayEndMs)), Math.Min(OrNever(State.StableDueMs), OrNever(State.IdsDueMs)));

    /// <summary>Returns the state for a change that affects neither the events nor the silences.</summary>
    public ReliabilityState Edit() => charger.State.Edit(State);

    /// <summary>Returns the state for a change of the events or silences.</summary>
    public ReliabilityState BeginChange()
    {
        before ??= latest ?? Derive();
        return Edit();
    }

    public void TimePassed(long nowMs)
    {
        if (DueMs > nowMs) return;
        var clockMs = charger.Output.SourceClockMs(charger.Context.Topic);
        if (DueMs > clockMs) return;
        Contacts.TimePassed(clockMs);
        Advance(Math.Max(clockMs, State.LastMs), clockMs);
        // The timers concern the present, even if the charger's last record was history.
        Commit(new ItemOrigin(new SourcePartition(State.Source, 0, State.Partition), -1, 0, clockMs));
    }

    /// <summary>
    /// Notes whether the current message is history. The first live message calls the modules, so that they see an outage that is running.
    /// </summary>
    public void NoteWarm(bool isWarm)
    {
        isStable |= State.IsWarm && !isWarm;
        State.IsWarm = isWarm;
    }

    /// <summary>Moves the time up to which the states are known.</summary>
    /// <param name="presentMs">The same moment in the charger's time, which differs while a log is replayed.</param>
    public void Advance(long recordMs, long presentMs)
    {
        State.AsOfMs = recordMs;
        if (OrNever(State.StableDueMs) <= recordMs)
        {
            State.StableDueMs = 0;
            isStable = true;
        }

        if (OrNever(State.IdsDueMs) > presentMs) return;
        BeginChange().IdsClockMs = presentMs;
    }

    /// <summary>Sends the changes to the station. It must be called before the charger's state is saved.</summary>
    public void Commit(in ItemOrigin cause)
    {
        var isNewDay = State.AsOfMs >= State.DayEndMs || State.AsOfMs < State.DayEndMs - DayMs - 2 * HourMs;
        var gunCount = Math.Min(charger.State.Guns.Count, GunsMax);
        if (State.FirstMs == 0 || (before is null && !isNewDay && !isStable && gunCount == State.GunCount)) return;
        BeginChange().GunCount = gunCount;
        State.Sequence = Math.Max(State.Sequence + 1, State.LastMs);
        var old = before!;
        var after = Derive();
        var origin = cause with { Source = new SourcePartition(State.Source, cause.Source.Incarnation, State.Partition) };
        SendTimelines(old, after, sendsAll: isNewDay || isStable, origin);
        SendAttempts(old, after, origin);

        var clock = charger.Context.Times.Clock;
        State.DayEndMs = clock.EndOfPeriod(clock.StartOfPeriod(State.AsOfMs, DayMs), DayMs);
        State.IdsDueMs = after.Attempts?.IdsDueMs ?? 0;
        before = null;
        latest = after;
        isStable = false;
        // Only a message moves the floor, so that it does not depend on timers. In a replayed log, the charger's present precedes the
        // record timestamps.
        if (cause.Offset < 0 || charger.RecordMs < State.LastMs) return;
        var horizonMs = (charger.IsTimeUnknown ? 0 : charger.PresentMs) - charger.Context.Topic.LatenessMs;
        if (new ChargerEvents(State).Trim(horizonMs, after.Attempts)) latest = null;
    }

    private static long OrNever(long dueMs) => dueMs == 0 ? DueTimes.Never : dueMs;

    // Until a message names a connector, the charger itself stands for its guns.
    private Derived Derive()
    {
        if (State.FirstMs == 0) return new Derived([], [], null);
        List<string> guns = State.GunCount == 0 ? [ChargerAttempts.WholeCharger] : [.. charger.State.Guns.Take(State.GunCount)];
        return new Derived(guns, charger.Items.HasAvailability ? guns.ConvertAll(gun => GunIntervals.Of(State, gun)) : [],
            charger.Items.HasAttempts ? new ChargerAttempts(State, guns) : null);
    }

    private void SendTimelines(Derived old, Derived after, bool sendsAll, in ItemOrigin origin)
    {
        foreach (var (index, timeline) in after.Timelines.Index())
        {
            var known = old.Guns.IndexOf(after.Guns[index]);
            var first = GunIntervals.FirstChange(known < 0 ? [] : old.Timelines[known], timeline);
            var wasDown = known >= 0
                && old.Timelines[known].FindLast(interval => interval.State != Availability.Unknown)?.State.IsDown() == true;
            if (first >= 0 && (wasDown || timeline[first..].Exists(interval => interval.State.IsDown())))
                State.StableDueMs = State.AsOfMs + StableMs;
            if (first >= 0 || sendsAll)
                Send(after.Guns[index], timeline[(first < 0 ? timeline.Count - 1 : first)..], isRemoved: false, origin);
        }

        foreach (var gun in old.Guns.Except(after.Guns)) Send(gun, [], isRemoved: true, origin);
    }

    private void Send(string gun, List<GunInterval> intervals, bool isRemoved, in ItemOrigin origin) => charger.Items.Availability(
        new AvailabilityItem(charger.Output.Device, gun, State.AsOfMs, State.Sequence, intervals, isStable, isRemoved), origin,
        charger.Output);

    private void SendAttempts(Derived old, Derived after, in ItemOrigin origin)
    {
        var isNewView = !State.HasAttempts;
        State.HasAttempts = after.Attempts is not null;
        if (after.Attempts is not { Decided: var decided }) return;
        var sent = isNewView ? [] : old.Attempts?.Decided ?? [];
        // An announcement gives the view data, so that a module that requires it does not wait for the first attempt.
        foreach (var gun in after.Guns.Except(isNewView ? [] : old.Guns))
            charger.Items.Attempt(gun, null, isWithdrawn: false, origin, charger.Output);
        if (sent.SequenceEqual(decided)) return;
        foreach (var attempt in sent.Except(decided))
            charger.Items.Attempt(attempt.Gun, attempt, isWithdrawn: true, origin, charger.Output);
        foreach (var attempt in decided.Except(sent))
            charger.Items.Attempt(attempt.Gun, attempt, isWithdrawn: false, origin, charger.Output);
    }

    /// <param name="Timelines">One per gun, or none if the view <c>availability</c> is not declared.</param>
    private sealed record Derived(List<string> Guns, List<List<GunInterval>> Timelines, ChargerAttempts? Attempts);
}
