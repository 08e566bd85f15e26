using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Records whether the backend has accepted a charger's boot, and ends the statuses that the boot has outdated.</summary>
internal readonly struct ChargerBoots(Charger charger, ChargerReliability views)
{
    private const long StatusAfterBootMs = 5 * MinuteMs, BootLoopMs = 30 * MinuteMs;
    private const int BootsInLoop = 4;

    private ReliabilityState State => views.State;
    private ChargerEvents Events => views.Events;
    private ChargerEvent? Registration => Events.Newest(ChargerEventKind.Registration, Charger.NoGun);
    private bool IsRefused => Registration is { Status: GunStatus.Unavailable };

    /// <param name="previousMs">The record timestamp of the previous boot.</param>
    public void OnBoot(long previousMs)
    {
        var state = views.Edit();
        var bootMs = charger.RecordMs;
        if (bootMs > previousMs) state.BootCount = bootMs - previousMs <= BootLoopMs ? state.BootCount + 1 : 1;
        if (state.BootCount >= BootsInLoop)
        {
            views.Warn(ChargerWarningKind.BootLoop, Charger.NoGun, bootMs,
                $"The charger has booted {state.BootCount} times in short succession. It may not work although it sends messages.");
        }

        state.Unreported.Clear();
        state.Unreported.AddRange(state.Events.Where(known => known.Kind == ChargerEventKind.Status).Select(known => known.Gun).Distinct());
        var awaitsStatuses = state.UnreportedDueMs != 0;
        if (awaitsStatuses) return;
        state.UnreportedSinceMs = charger.PresentMs;
        if (state.Unreported.Count > 0) state.UnreportedDueMs = bootMs + StatusAfterBootMs;
    }

    public void OnResult()
    {
        if (charger.Message.IsRefusal)
        {
            if (!views.IsOldRecord) WithdrawAssumedAcceptance();
            Register(GunStatus.Unavailable);
        }
        else if (IsRefused)
        {
            Register(GunStatus.Available);
        }
    }

    /// <summary>Applies a call other than a boot. A charger that is not accepted should only repeat its boot.</summary>
    public void OnOtherCall()
    {
        if (charger.RecordMs - charger.State.BootMs <= StatusAfterBootMs || !IsRefused) return;
        views.Warn(ChargerWarningKind.BootNotAccepted, Charger.NoGun, charger.RecordMs,
            "The charger keeps sending messages, but its last boot in the input was not accepted, so it counts as unavailable. "
            + "If the charger works, trigger a BootNotification.");
    }

    /// <summary>Applies a status that has arrived after the last boot.</summary>
    public void OnStatus(string gun, long timeMs)
    {
        // A charger reports after its boot is accepted, so the input lacks that result.
        if (State.BootCount > 0 && IsRefused) Register(GunStatus.Available);
        if (State.Unreported.Count == 0) return;
        var unreported = views.Edit().Unreported;
        unreported.Remove(gun);
        if (unreported.Remove(Charger.NoGun)) EndDownStatusOfCharger(timeMs);
        if (unreported.Count == 0) State.UnreportedDueMs = 0;
    }

    /// <summary>Ends the up statuses that the charger has not reported again after its boot. Down statuses stay.</summary>
    public void ForgetUnreported()
    {
        views.Edit().UnreportedDueMs = 0;
        var bootMs = charger.State.BootMs;
        foreach (var gun in State.Unreported)
        {
            var newest = Events.Newest(ChargerEventKind.Status, gun);
            if (newest is null or { Status: GunStatus.Faulted or GunStatus.Unavailable or GunStatus.Unknown }) continue;
            if (charger.State.Faults.Any(known => known.Gun == gun && known.RecordMs >= bootMs)) continue;
            var timeMs = Math.Max(State.UnreportedSinceMs, newest.TimeMs);
            views.Recorder.TryInsert(new ChargerEvent { Gun = gun, Status = GunStatus.Unknown, TimeMs = timeMs }, mayBeOld: true);
        }
    }

    // A charger need not report connector 0 again after a boot.
    private void EndDownStatusOfCharger(long timeMs)
    {
        if (Events.Newest(ChargerEventKind.Status, Charger.NoGun) is { } stale && GunEvidence.IsDownStatus(stale.Status))
            views.Recorder.TryAdd(new ChargerEvent { Status = GunStatus.Unknown, TimeMs = Math.Max(timeMs, stale.TimeMs) });
    }

    // A charger may send a status without waiting for the result. That status did not show an accepted boot.
    private void WithdrawAssumedAcceptance()
    {
        if (Registration is { Status: GunStatus.Available } assumed && assumed.TimeMs >= charger.State.BootMs)
            views.Recorder.Remove(assumed, assumed.TimeMs);
    }

    private void Register(GunStatus status)
    {
        views.Recorder.TryAdd(new ChargerEvent
        {
            Kind = ChargerEventKind.Registration, Status = status, TimeMs = charger.PresentMs, Message = charger.Message.IdHash,
        });
        // A charger that is not accepted must repeat its boot.
        if (!views.IsOldRecord) State.BootCount = 0;
    }
}
