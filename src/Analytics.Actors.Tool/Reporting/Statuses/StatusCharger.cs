using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>Turns the statuses of one charger into the timelines of its connectors. The statuses must arrive in time order.</summary>
internal sealed class StatusCharger(string id, IReadOnlyList<GunReport> guns)
{
    // As for OCPP 2 messages, an EVSE has the state of its connector that comes last here.
    private static readonly Availability[] Precedence =
    [
        Availability.Unknown, Availability.Offline, Availability.Unavailable, Availability.Faulted, Availability.Available,
        Availability.Occupied,
    ];

    private readonly Dictionary<string, Dictionary<string, Current>> plugsByGun = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (string Code, long TimeMs)> lastErrors = new(StringComparer.Ordinal);

    public IReadOnlyList<GunReport> Guns => guns;

    public void Apply(StatusContent content, long timeMs)
    {
        var gun = content.Subject.Gun;
        Set(content.Subject, new Current(content.State, content.ErrorCode, timeMs));
        if (content.ErrorCode.Length > 0) lastErrors[gun] = (content.ErrorCode, timeMs);
        // A charger that reports a connector is online again, even if no row says so.
        var isBack = gun.Length > 0 && content.State != Availability.Offline
            && CurrentOf("") is { State: Availability.Offline } whole && whole.TimeMs < timeMs;
        if (isBack) plugsByGun.Remove("");
        Update(isBack ? "" : gun, timeMs);
    }

    /// <summary>Ends a polled status, because the next poll is missing.</summary>
    public void Expire(StatusSubject subject, long timeMs)
    {
        Set(subject, new Current(Availability.Unknown, "", timeMs) { IsExpired = true });
        Update(subject.Gun, timeMs);
    }

    private static ChargerEvent EventOf(string gun, Availability state) => new()
    {
        Kind = ChargerEventKind.Status,
        Gun = gun,
        Status = state switch
        {
            Availability.Available => GunStatus.Available,
            Availability.Occupied => GunStatus.Occupied,
            Availability.Faulted => GunStatus.Faulted,
            Availability.Unavailable => GunStatus.Unavailable,
            _ => GunStatus.Unknown,
        },
    };

    private void Set(StatusSubject subject, Current current)
    {
        if (!plugsByGun.TryGetValue(subject.Gun, out var plugs)) plugsByGun.Add(subject.Gun, plugs = new(StringComparer.Ordinal));
        plugs[subject.Plug] = current;
    }

    // An EVSE is down if its own status is down, or if all its connectors are. Its own status also replaces an older up status.
    private Current? CurrentOf(string gun)
    {
        if (!plugsByGun.TryGetValue(gun, out var plugs)) return null;
        var own = plugs.GetValueOrDefault("");
        var best = plugs.Where(plug => plug.Key.Length > 0).Select(plug => plug.Value).MaxBy(plug => Array.IndexOf(Precedence, plug.State));
        if (own is null || best is null) return own ?? best;
        var replacesUpStatus = !own.IsExpired && !best.State.IsDown() && plugs.Values.Count(plug => plug.TimeMs >= own.TimeMs) == 1;
        return own.State.IsDown() || replacesUpStatus ? own : best;
    }

    /// <param name="changed">Empty if the status of the charger itself has changed.</param>
    private void Update(string changed, long timeMs)
    {
        foreach (var gun in guns.Where(gun => changed.Length == 0 || gun.Gun == changed))
        {
            gun.Timeline!.Apply(
                new AvailabilityItem(id, gun.Gun!, timeMs, 0, [IntervalOf(gun.Gun!, timeMs)], IsStable: true, IsRemoved: false));
            gun.Timeline.Settle(timeMs);
        }
    }

    private GunInterval IntervalOf(string gun, long timeMs)
    {
        var whole = CurrentOf("");
        var own = CurrentOf(gun);
        var evidence = new GunEvidence(gun);
        if (whole is not null) evidence.Apply([EventOf("", whole.State)], 0);
        if (own is not null) evidence.Apply([EventOf(gun, own.State)], 0);
        var isOffline = whole?.State == Availability.Offline || own?.State == Availability.Offline;
        var state = evidence.StateAt(timeMs, isOffline ? Availability.Offline : null);
        // A gap between polls is a silent source, which does not end an outage.
        var interval = new GunInterval
        {
            StartMs = timeMs, State = state, IsOnline = state == Availability.Unknown && (own ?? whole)?.IsExpired != true,
        };
        if (state is Availability.Faulted or Availability.Unavailable)
        {
            var codes = new[] { RecentError(gun), RecentError(""), own?.ErrorCode, whole?.ErrorCode };
            interval.ErrorCodes.AddRange(codes.OfType<string>().Where(code => code.Length > 0).Distinct());
        }

        return interval;

        string? RecentError(string of) =>
            lastErrors.TryGetValue(of, out var error) && timeMs - error.TimeMs <= GunIntervals.ErrorSkewMs ? error.Code : null;
    }

    private sealed record Current(Availability State, string ErrorCode, long TimeMs)
    {
        public bool IsExpired { get; init; }
    }
}
