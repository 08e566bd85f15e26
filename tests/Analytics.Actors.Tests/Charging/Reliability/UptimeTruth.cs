namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>What a gun really does in one minute. A gun without a backend is down, unless it delivers energy.</summary>
internal enum TrueState { Up, Charging, Down }

/// <summary>What the messages can show about one minute of a gun.</summary>
internal enum Visibility
{
    /// <summary>The messages show the true state.</summary>
    Shown,

    /// <summary>The minute is below the resolution of the messages. See <see cref="UptimeRule"/>.</summary>
    Tolerated,

    /// <summary>The charger sends no heartbeats, or its interval is long enough to hide this outage.</summary>
    HiddenByInterval,

    /// <summary>The charger boots again and again, and sends no status.</summary>
    HiddenByBootLoop,

    /// <summary>The last status is a down status, but a gun of the charger delivers energy in spite of that status.</summary>
    HiddenByDownStatus,

    /// <summary>A down status is so close to the end of a session that a lagging meter would send the same readings.</summary>
    HiddenByMeterLag,

    /// <summary>The input lacks the boot that the backend has accepted.</summary>
    HiddenByLostBoot,
}

/// <summary>A driver's visit. Times are minutes.</summary>
/// <param name="IsShown">False if the messages of a failed visit may have been lost.</param>
internal sealed record TrueVisit(int Gun, int Start, int End, bool Succeeds, bool IsShown = true);

/// <summary>The true timeline of a gun, with one element per minute.</summary>
internal sealed record TrueGun(int Number, TrueState[] States, Visibility[] Visibilities)
{
    public int DownMinutes => States.Count(state => state == TrueState.Down);

    public int Outages => States.Where((state, minute) => state == TrueState.Down && (minute == 0 || States[minute - 1] != state)).Count();
}

/// <param name="IntervalMinutes">The heartbeat interval that the charger keeps, or the announced one if it sends no heartbeats.</param>
internal sealed record UptimeTruth(IReadOnlyList<TrueGun> Guns, IReadOnlyList<TrueVisit> Visits, int IntervalMinutes)
{
    public bool HasHiddenMinutes => Guns.Any(gun => gun.Visibilities.Any(visibility => visibility > Visibility.Tolerated));
}
