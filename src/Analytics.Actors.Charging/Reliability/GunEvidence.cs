using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>What the events of a charger have shown about one gun so far. This is the only place that ranks the evidence.</summary>
internal struct GunEvidence(string gun)
{
    // The gun's own status is null until it has reported one. The status of its charger applies until then.
    private GunStatus? own;
    private GunStatus whole;
    private bool isBootRefused;

    // The end of the newest transaction, of the newest delivery, and of the time that a delivery makes the gun occupied.
    private long sessionUntilMs, deliveredUntilMs, busyUntilMs;

    private readonly bool IsDown => isBootRefused || IsDownStatus(own) || IsDownStatus(whole);

    public static bool IsDownStatus(GunStatus? status) => status is GunStatus.Faulted or GunStatus.Unavailable;

    /// <summary>Returns the state of a gun just before a time, and until when it was last up. Silences are ignored.</summary>
    public static (Availability State, long UpUntilMs) Before(IList<ChargerEvent> events, string gun, long timeMs)
    {
        var evidence = new GunEvidence(gun);
        var upUntilMs = 0L;
        for (var index = 0; index < events.Count && events[index].TimeMs < timeMs; index++)
        {
            upUntilMs = Math.Max(upUntilMs, evidence.UpUntil(events[index].TimeMs));
            evidence.Apply(events, index);
        }

        return (evidence.StateAt(timeMs - 1, null), Math.Max(upUntilMs, evidence.UpUntil(timeMs)));
    }

    /// <summary>True if a down status with the time of a transaction's start has arrived after that start, and still stands.</summary>
    public static bool IsInterruptedAtStart(IList<ChargerEvent> events, string gun, long startMs)
    {
        var evidence = new GunEvidence(gun);
        var hasStartedWhileUp = false;
        for (var index = 0; index < events.Count && events[index].TimeMs <= startMs; index++)
        {
            var isStart = (events[index].Kind, events[index].Gun, events[index].TimeMs) == (ChargerEventKind.Transaction, gun, startMs);
            if (isStart) hasStartedWhileUp = !evidence.IsDown;
            evidence.Apply(events, index);
        }

        return hasStartedWhileUp && evidence.IsDown;
    }

    /// <param name="silence">The state that a silence of the charger gives at this time, or null.</param>
    public readonly Availability StateAt(long timeMs, Availability? silence)
    {
        if (silence is { } silent) return timeMs < deliveredUntilMs ? Availability.Occupied : silent;
        if (isBootRefused) return Availability.Unavailable;
        if (own == GunStatus.Faulted || whole == GunStatus.Faulted) return Availability.Faulted;
        if (IsDown) return Availability.Unavailable;
        return timeMs < busyUntilMs ? Availability.Occupied : (own ?? whole) switch
        {
            GunStatus.Available => Availability.Available,
            GunStatus.Unknown => Availability.Unknown,
            _ => Availability.Occupied,
        };
    }

    /// <summary>Returns the next time at which the state can change without an event.</summary>
    public readonly long NextChangeAfter(long timeMs) =>
        Math.Min(deliveredUntilMs > timeMs ? deliveredUntilMs : long.MaxValue, busyUntilMs > timeMs ? busyUntilMs : long.MaxValue);

    /// <summary>Applies the next event. It may concern another gun.</summary>
    public void Apply(IList<ChargerEvent> events, int index)
    {
        var happened = events[index];
        if (!GunIntervals.Concerns(happened, gun)) return;
        ApplyStatus(happened);
        if (happened.Kind == ChargerEventKind.Delivery)
        {
            deliveredUntilMs = Math.Max(deliveredUntilMs, happened.UntilMs);
            Occupy(Math.Max(happened.UntilMs, sessionUntilMs));
        }
        else if (happened.Kind == ChargerEventKind.Transaction)
        {
            sessionUntilMs = happened.UntilMs == 0 ? long.MaxValue : happened.UntilMs;
            if (happened.Kwh < GunVisits.SuccessKwh) return;
            var staysDown = IsDown && (happened.MayCatchUp || RecoversDuring(events, index));
            if (!staysDown) Occupy(happened.UntilMs);
        }
    }

    private readonly long UpUntil(long timeMs)
    {
        if (StateAt(timeMs - 1, null) is Availability.Available or Availability.Occupied) return timeMs;
        return IsDown ? 0 : busyUntilMs;
    }

    private void ApplyStatus(ChargerEvent happened)
    {
        if (happened.Kind == ChargerEventKind.Registration) isBootRefused = happened.Status == GunStatus.Unavailable;
        if (happened.Kind != ChargerEventKind.Status) return;
        if (happened.Gun.Length == 0)
        {
            whole = happened.Status;
        }
        else
        {
            own = happened.Status;
            busyUntilMs = 0;
        }
    }

    // Delivered energy ends every earlier reason to be down, but only for this gun.
    private void Occupy(long untilMs)
    {
        if (IsDownStatus(own)) own = GunStatus.Unknown;
        if (IsDownStatus(whole)) whole = GunStatus.Unknown;
        isBootRefused = false;
        busyUntilMs = untilMs;
    }

    // The energy of such a transaction may have flowed only after the recovery.
    private readonly bool RecoversDuring(IList<ChargerEvent> events, int index)
    {
        var later = this;
        for (var next = index + 1; later.IsDown && next < events.Count && events[next].TimeMs < events[index].UntilMs; next++)
        {
            if (GunIntervals.Concerns(events[next], gun)) later.ApplyStatus(events[next]);
        }

        return !later.IsDown;
    }
}
