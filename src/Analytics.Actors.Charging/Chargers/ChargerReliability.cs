using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Devices;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Keeps the views <c>availability</c> and <c>attempts</c> equal to what the charger's recent events and silences show. It derives the
/// affected guns before and after each change, and sends the difference to the station.
/// </summary>
internal sealed class ChargerReliability(Charger charger)
{
    // Modules are called again this long after an outage has begun or ended, so that they can end the suppression of alerts.
    private const long StableMs = HourMs;
    private const int CorrectableSilencesMax = 200, SilencesMax = 2_000;

    private ItemOrigin? timerOrigin;
    private bool isStable, hasNewWarning;

    public ReliabilityState State => charger.State.Reliability;

    public OfflineLimit Limit => new(State, charger.Items.OfflineAfterMs);

    public ChargerContacts Contacts => new(charger, this);

    public ChargerObservations Observations => new(charger, this);

    public ChargerBoots Boots => new(charger, this);

    public ChargerDeliveries Deliveries => new(charger, this);

    public EventRecorder Recorder => new(charger, this);

    public ChargerEvents Events => new(State);

    /// <summary>The guns that the views know. Until a message names a connector, the charger stands for its guns.</summary>
    public List<string> Guns => charger.State.Guns is { Count: > 0 } all ? [.. all] : [ChargerIds.WholeCharger];

    /// <summary>True for a record that is read again, or that a newer record has overtaken.</summary>
    public bool IsOldRecord => charger.RecordMs < State.LastMs;

    /// <summary>When the next timer is due, as a record timestamp.</summary>
    public long DueMs => State.FirstMs == 0 ? DueTimes.Never : Math.Min(
        Math.Min(Contacts.DueMs, Math.Min(OrNever(State.DayEndMs), OrNever(State.UnreportedDueMs))),
        Math.Min(OrNever(State.StableDueMs), OrNever(State.IdsDueMs)));

    // All items are attributed to the partition of the first record, so that they reach a station in order.
    private ItemOrigin Origin =>
        timerOrigin ?? charger.Origin with { Source = new SourcePartition(State.Source, charger.Origin.Source.Incarnation, State.Partition) };

    public static long OrNever(long dueMs) => dueMs == 0 ? DueTimes.Never : dueMs;

    /// <summary>Returns the origin of items that no record has caused.</summary>
    public ItemOrigin OriginAt(long clockMs) =>
        new(new SourcePartition(State.FirstMs == 0 ? charger.Context.Topic.SourceName : State.Source, 0, State.Partition), -1, 0, clockMs);

    public AvailabilityItem ItemOf(string gun, List<GunInterval> intervals)
    {
        State.Sequence = Math.Max(State.Sequence + 1, State.LastMs);
        return new AvailabilityItem(charger.Output.Device, gun, State.AsOfMs, State.Sequence, intervals, IsStable: false, IsRemoved: false);
    }

    public AttemptItem ItemOf(string gun, ChargeAttempt? attempt, bool isWithdrawn) =>
        new(charger.Output.Device, gun, attempt, isWithdrawn, IsRemoved: false);

    /// <summary>Returns the state for a change that affects neither the timelines nor the attempts.</summary>
    public ReliabilityState Edit() => charger.State.Edit(State);

    /// <summary>Applies a change of an event, and sends its effects.</summary>
    public void Change(ChargerEvent changed, long fromMs, Action edit)
    {
        var part = new TimelinePart(State.FloorMs, fromMs - GunIntervals.ErrorSkewMs);
        if (changed.Kind is not (ChargerEventKind.Id or ChargerEventKind.Rejection))
            ChangeAttempts(GunsOf(changed.Gun, withPlaceholder: true), part.FromMs, () => ChangeTimelines(changed.Gun, part, edit));
        else
            ChangeAttempts(changed.Gun.Length == 0 ? [] : GunsOf(changed.Gun, withPlaceholder: true), part.FromMs, edit);
    }

    /// <param name="gun">Empty for all guns.</param>
    public void ChangeTimelines(string gun, TimelinePart part, Action edit)
    {
        var guns = charger.Items.HasAvailability ? GunsOf(gun, withPlaceholder: false) : [];
        var before = guns.ConvertAll(name => GunIntervals.Of(State, name, part));
        Edit();
        edit();
        foreach (var (name, old) in guns.Zip(before))
        {
            var timeline = GunIntervals.Of(State, name, part);
            if (GunIntervals.FirstChange(old, timeline) is not (>= 0 and var first)) continue;
            var wasDown = old.FindLast(interval => interval.State != Availability.Unknown)?.State.IsDown() == true;
            if (wasDown || timeline[first..].Exists(interval => interval.State.IsDown())) State.StableDueMs = State.AsOfMs + StableMs;
            Send(ItemOf(name, timeline[first..]) with { UntilMs = part.UntilMs == long.MaxValue ? null : part.UntilMs });
        }
    }

    public void TimePassed(long clockMs)
    {
        if (DueMs > clockMs) return;
        // The timers concern the present, even if the charger's last record was history.
        timerOrigin = OriginAt(clockMs);
        try
        {
            State.AsOfMs = Math.Max(clockMs, State.LastMs);
            Contacts.TimePassed(clockMs);
            Advance(State.AsOfMs, clockMs);
            Commit();
        }
        finally
        {
            timerOrigin = null;
        }
    }

    /// <summary>
    /// Notes whether the current message is history. The first live message calls the modules, so that they see a running outage.
    /// </summary>
    public void NoteWarm(bool isWarm)
    {
        isStable |= State.IsWarm && !isWarm;
        State.IsWarm = isWarm;
    }

    /// <summary>Handles what is due until a record timestamp.</summary>
    /// <param name="presentMs">The same moment in the charger's time, which differs while a log is replayed.</param>
    public void Advance(long recordMs, long presentMs)
    {
        if (OrNever(State.UnreportedDueMs) <= recordMs) Boots.ForgetUnreported();
        if (OrNever(State.StableDueMs) <= recordMs)
        {
            Edit().StableDueMs = 0;
            isStable = true;
        }

        if (OrNever(State.IdsDueMs) <= presentMs) ChangeAttempts(GunsWithPendingIds(), State.IdsDueMs, () => State.IdsClockMs = presentMs);
    }

    /// <summary>
    /// Drops what no message within the allowed lateness can change. Only the charger's messages may move the floor, not timers.
    /// </summary>
    public void Trim()
    {
        var silences = State.Silences;
        var floorMs = (charger.IsTimeUnknown ? 0 : charger.PresentMs) - charger.Context.Topic.LatenessMs;
        var hasTooManySilences = silences.Count > CorrectableSilencesMax && silences[^CorrectableSilencesMax].FromMs > State.FloorMs;
        if (floorMs - State.FloorMs < HourMs && !hasTooManySilences) return;
        // An offline queue covers the whole silence before it.
        floorMs = Math.Min(floorMs, silences.FirstOrDefault(silence => silence.UntilMs > floorMs)?.FromMs ?? floorMs);
        if (hasTooManySilences && silences[^CorrectableSilencesMax].FromMs > floorMs)
            floorMs = silences[^(CorrectableSilencesMax / 2)].FromMs;
        else if (floorMs - State.FloorMs < HourMs)
            return;

        var unfinished = charger.Items.HasAttempts ? GunsOf(Charger.NoGun, withPlaceholder: true) : [];
        new ChargerEvents(Edit()).Drop(
            floorMs, unfinished.ToDictionary(gun => gun, gun => new GunVisits(State, gun, floorMs).FirstStartMs));
        List<ChargerSilence> kept = [.. silences.Where(silence => silence.UntilMs > State.FloorMs || silence.DueMs > 0)];
        if (kept.Count > SilencesMax)
        {
            Warn(ChargerWarningKind.TooManyEvents, Charger.NoGun, kept[0].FromMs,
                $"More than {SilencesMax} silences of the charger wait for other partitions of the topic. The oldest ones stay unknown.");
        }

        silences.Clear();
        silences.AddRange(kept.TakeLast(SilencesMax));
    }

    /// <summary>Returns the earliest time at which a warning of a kind can be raised.</summary>
    public long NextWarningMs(ChargerWarningKind kind)
    {
        for (var index = 0; index < State.Basis?.Warnings.Count; index++)
            if (State.Basis.Warnings[index] is var known && known.Kind == ChargerWarning.NameOf(kind)) return known.TimeMs + DayMs;
        return long.MinValue;
    }

    /// <summary>
    /// Raises a warning that affects the uptime, at most once per kind and day. The station stores it with the timelines.
    /// </summary>
    public void Warn(ChargerWarningKind kind, string gun, long timeMs, string text)
    {
        if (timeMs < NextWarningMs(kind)) return;
        var warning = new ChargerWarning(kind, gun, timeMs, text);
        var warnings = (Edit().Basis ??= new UptimeBasis()).Warnings;
        if (warnings.FirstOrDefault(known => known.Kind == warning.Name) is { } earlier) earlier.TimeMs = timeMs;
        else warnings.Add(new UptimeWarning { Kind = warning.Name, TimeMs = timeMs });
        hasNewWarning = true;
        charger.Warn(warning);
    }

    /// <summary>
    /// Ends a message or timer. The station hears of each gun at least once a day, and when the basis of its uptime changes.
    /// </summary>
    public void Commit()
    {
        if (State.FirstMs == 0) return;
        AnnounceGuns();
        var isNewDay = State.AsOfMs >= State.DayEndMs || State.AsOfMs < State.DayEndMs - DayMs - 2 * HourMs;
        var hasNewLimit = State.Basis?.OfflineAfterMs != Limit.Ms || State.Basis.Source != Limit.Source;
        var hasNewBasis = hasNewLimit || hasNewWarning;
        var isDue = isNewDay || isStable;
        if (!isDue && !hasNewBasis) return;
        var clock = charger.Context.Times.Clock;
        Edit().DayEndMs = clock.EndOfPeriod(clock.StartOfPeriod(State.AsOfMs, DayMs), DayMs);
        foreach (var gun in charger.Items.HasAvailability ? GunsOf(Charger.NoGun, withPlaceholder: false) : [])
            Send(ItemOf(gun,
                GunIntervals.Of(State, gun, new TimelinePart(State.FloorMs, long.MaxValue))) with { IsStable = isStable, Basis = Basis() });
        Basis();
        isStable = false;
        hasNewWarning = false;
    }

    private UptimeBasis Basis()
    {
        var basis = State.Basis ??= new UptimeBasis();
        basis.OfflineAfterMs = Limit.Ms;
        basis.Source = Limit.Source;
        return basis;
    }

    /// <summary>
    /// Returns the guns that the views know, or one of them. Until a message names a connector, the charger stands for its guns.
    /// </summary>
    /// <param name="withPlaceholder">True to include that gun in any case, because attempts without a connector count for it.</param>
    private List<string> GunsOf(string gun, bool withPlaceholder)
    {
        if (State.FirstMs == 0) return [];
        AnnounceGuns();
        var guns = charger.State.Guns;
        var hasPlaceholder = withPlaceholder || guns.Count == 0;
        if (gun.Length == 0) return hasPlaceholder ? [.. guns, ChargerIds.WholeCharger] : [.. guns];
        var isPlaceholder = hasPlaceholder && gun == ChargerIds.WholeCharger;
        return isPlaceholder || guns.Contains(gun) ? [gun] : [];
    }

    private void AnnounceGuns()
    {
        var all = charger.State.Guns;
        var isFirst = State.Sequence == 0;
        var isUnchanged = all.Count == State.GunCount && State.HasAttempts == charger.Items.HasAttempts;
        if (!isFirst && isUnchanged) return;
        var guns = Guns;
        var added = isFirst ? guns : [.. all.Skip(State.GunCount)];
        Edit().Sequence = Math.Max(State.Sequence, 1);
        foreach (var gun in charger.Items.HasAvailability ? added : [])
            Send(ItemOf(gun, GunIntervals.Of(State, gun, new TimelinePart(State.FloorMs, long.MinValue))) with { Basis = State.Basis });
        var hadPlaceholder = !isFirst && State.GunCount == 0;
        if (hadPlaceholder && all.Count > 0) Send(ItemOf(ChargerIds.WholeCharger, []) with { IsRemoved = true });

        if (charger.Items.HasAttempts)
        {
            // An announcement gives the view data, so that a module that requires it does not wait for the first attempt.
            foreach (var gun in State.HasAttempts ? added : guns) Send(ItemOf(gun, null, isWithdrawn: false));
            foreach (var gun in State.HasAttempts ? added : guns.Union([ChargerIds.WholeCharger]))
                SendAttempts([], new GunVisits(State, gun, long.MinValue));
        }

        State.GunCount = all.Count;
        State.HasAttempts = charger.Items.HasAttempts;
    }

    private void ChangeAttempts(List<string> guns, long fromMs, Action edit)
    {
        var before = charger.Items.HasAttempts ? guns.ConvertAll(gun => new GunVisits(State, gun, fromMs)) : [];
        Edit();
        edit();
        foreach (var (gun, old) in guns.Zip(before)) SendAttempts(old.Decided, new GunVisits(State, gun, fromMs));
        if (State.IdsDueMs > State.IdsClockMs && !before.Exists(old => old.IdsDueMs == State.IdsDueMs)) return;
        State.IdsDueMs = GunsWithPendingIds().Select(gun => new GunVisits(State, gun, long.MaxValue).IdsDueMs).Where(dueMs => dueMs > 0)
            .DefaultIfEmpty().Min();
    }

    private List<string> GunsWithPendingIds() => State.IdsDueMs == 0 || !charger.Items.HasAttempts ? [] :
    [
        .. State.Events.Skip(ChargerEvents.IndexFrom(State.Events, State.IdsDueMs - ChargerIds.TimeoutMs))
            .Where(known => known is { Kind: ChargerEventKind.Id, Gun.Length: > 0 }).Select(id => id.Gun).Distinct()
            .SelectMany(gun => GunsOf(gun, withPlaceholder: true)),
    ];

    private void SendAttempts(List<ChargeAttempt> sent, GunVisits after)
    {
        if (after.IdsDueMs > 0) State.IdsDueMs = Math.Min(after.IdsDueMs, OrNever(State.IdsDueMs));
        if (sent.SequenceEqual(after.Decided)) return;
        foreach (var attempt in sent.Except(after.Decided)) Send(ItemOf(attempt.Gun, attempt, isWithdrawn: true));
        foreach (var attempt in after.Decided.Except(sent)) Send(ItemOf(attempt.Gun, attempt, isWithdrawn: false));
    }

    private void Send(AvailabilityItem item) => new ChargerViews(charger, Origin).Send(item);

    private void Send(AttemptItem item) => new ChargerViews(charger, Origin).Send(item);
}
