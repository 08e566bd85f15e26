using System.Diagnostics.CodeAnalysis;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// Divides the events of one gun into attempts. An attempt lasts from a plug-in, an id or a start until the gun is free again.
/// </summary>
/// <param name="events">The events of the gun and of its charger, in time order.</param>
internal sealed class GunVisits(ChargerAttempts result, string gun, List<ChargerEvent> events)
{
    private const double SuccessKwh = 0.1;

    // A driver who tries again within this time, without unplugging, continues the attempt.
    private const long RetryMs = 15 * MinuteMs;

    private readonly List<ChargerEvent> errors = events.FindAll(happened => happened.Kind == ChargerEventKind.Error);

    // The gun's status, and its last status that was not down.
    private GunStatus status, usable;

    // Since when the gun and its charger have been faulted.
    private long? gunFaultMs, chargerFaultMs;
    private Visit? visit;

    /// <param name="idsClockMs">The time up to which presented ids have timed out.</param>
    public void Read(long idsClockMs)
    {
        foreach (var happened in events)
        {
            if (happened.Kind == ChargerEventKind.Status) TakeStatus(happened);
            else if (happened.Kind == ChargerEventKind.Transaction) TakeTransaction(happened);
            else if (happened.Kind == ChargerEventKind.Id) TakeId(happened);
        }

        if (visit is null) return;
        var timeoutMs = visit.EndMs + ChargerAttempts.IdTimeoutMs;
        var waitsForPlug = visit is { HasOnlyId: true, IsDecided: false };
        if (waitsForPlug && timeoutMs > idsClockMs && !(result.IdsDueMs > 0 && result.IdsDueMs < timeoutMs)) result.IdsDueMs = timeoutMs;
        Close(isDecided: waitsForPlug ? timeoutMs <= idsClockMs : visit.IsDecided);
    }

    private void TakeStatus(ChargerEvent change)
    {
        var previous = status;
        var lastUsable = usable;
        var timeMs = change.TimeMs;
        var isOwn = change.Gun.Length > 0;
        if (isOwn) status = change.Status;
        if (status is not (GunStatus.Faulted or GunStatus.Unavailable)) usable = status;
        ref var faultMs = ref isOwn ? ref gunFaultMs : ref chargerFaultMs;
        faultMs = change.Status == GunStatus.Faulted ? faultMs ?? timeMs : null;
        if (change.IsBaseline || (isOwn && status == previous)) return;
        if (isOwn && status is GunStatus.Available or GunStatus.Reserved)
        {
            Free(timeMs, wasDown: previous is GunStatus.Faulted or GunStatus.Unavailable);
            return;
        }

        CloseIfOver(timeMs);
        if (change.Status is GunStatus.Faulted or GunStatus.Unavailable || (isOwn && status == GunStatus.Finishing)) Interrupt(change);
        else if (isOwn && status != GunStatus.Unknown) PlugIn(timeMs, lastUsable);
    }

    private void Free(long timeMs, bool wasDown)
    {
        if (visit is null or { HasOnlyId: true }) return;
        visit.IsPlugged = false;
        // The status can precede the stop, or stray into a transaction.
        if (timeMs < visit.BusyUntilMs) return;
        if (!wasDown) visit.EndMs = timeMs;
        Close();
    }

    private void Interrupt(ChargerEvent change)
    {
        if (visit is null || (visit.HasTransaction && change.TimeMs > visit.BusyUntilMs)) return;
        visit.HasFault |= change.Status == GunStatus.Faulted;
        if (visit.HasTransaction) return;
        visit.EndMs = change.TimeMs;
        visit.IsDecided = true;
    }

    private void PlugIn(long timeMs, GunStatus previous)
    {
        // After a reboot or a fault, the status of a parked vehicle is repeated.
        var isNew = previous is GunStatus.Available or GunStatus.Reserved
            || (previous == GunStatus.Unknown && status != GunStatus.Charging);
        if (visit is null && !isNew) return;
        visit ??= new Visit(timeMs);
        visit.IsPlugged = true;
        if (!visit.HasTransaction) visit.IsDecided = false;
        else if (timeMs > visit.BusyUntilMs && status == GunStatus.Preparing) visit.AgainMs ??= timeMs;
    }

    private void TakeId(ChargerEvent id)
    {
        CloseIfOver(id.TimeMs);
        Begin(id.TimeMs, endsPrevious: visit is { IsSuccess: true } && id.TimeMs > visit.BusyUntilMs);
        visit.IsRejected = result.IsRejected(id);
        visit.IdMs = id.TimeMs;
        if (!visit.HasTransaction && (gunFaultMs ?? chargerFaultMs) is { } sinceMs)
        {
            visit.HasFault = true;
            visit.ErrorsFromMs = Math.Min(visit.ErrorsFromMs, sinceMs - GunIntervals.ErrorSkewMs);
        }

        visit.EndMs = Math.Max(visit.EndMs, id.TimeMs);
    }

    private void TakeTransaction(ChargerEvent transaction)
    {
        CloseIfOver(transaction.TimeMs);
        Begin(transaction.TimeMs,
            endsPrevious: visit is { HasTransaction: true } && (visit.IsSuccess || !visit.IsDecided || !visit.IsPlugged));
        visit.IsDecided = transaction.UntilMs > 0;
        visit.BusyUntilMs = visit.IsDecided ? transaction.UntilMs : long.MaxValue;
        visit.EndMs = Math.Max(transaction.TimeMs, transaction.UntilMs);
        visit.AgainMs = null;
        visit.IsRejected = transaction.Code == "DeAuthorized" || result.IsRejected(transaction)
            || (visit.IsRejected && visit.IdMs == transaction.TimeMs);
        if (!visit.IsDecided) return;

        if (transaction.HasKwh) visit.Kwh = (visit.Kwh ?? 0) + transaction.Kwh;
        var endsInFault = IsFaultReason(transaction.Code) || IsFaultedAtEnd(transaction);
        visit.HasFault |= endsInFault;
        // A session whose energy is unknown has its own warning.
        visit.IsSuccess = !endsInFault && (!transaction.HasKwh || transaction.Kwh >= SuccessKwh);
    }

    [MemberNotNull(nameof(visit))]
    private void Begin(long timeMs, bool endsPrevious)
    {
        if (endsPrevious)
        {
            timeMs = visit!.AgainMs ?? timeMs;
            Close();
        }

        visit ??= new Visit(timeMs) { IsPlugged = status is GunStatus.Preparing or GunStatus.Occupied or GunStatus.Charging };
    }

    private static bool IsFaultReason(string reason) =>
        reason is "EmergencyStop" or "PowerLoss" or "GroundFault" or "OvercurrentFault" or "PowerQuality"
        or "Reboot" or "HardReset" or "SoftReset" or "ImmediateReset";

    private bool IsFaultedAtEnd(ChargerEvent transaction)
    {
        var isGunFaulted = false;
        var isChargerFaulted = false;
        foreach (var change in events)
        {
            if (change.Kind != ChargerEventKind.Status || change.TimeMs < transaction.TimeMs) continue;
            var afterMs = change.TimeMs - transaction.UntilMs;
            var isOwn = change.Gun.Length > 0;
            var isFault = change.Status == GunStatus.Faulted;
            if (afterMs > GunIntervals.ErrorSkewMs || (afterMs >= 0 && isOwn && !isFault && change.Status != GunStatus.Finishing)) break;
            if (isOwn) isGunFaulted = isFault || (isGunFaulted && change.Status is not (GunStatus.Charging or GunStatus.Occupied));
            else isChargerFaulted = isFault || (isChargerFaulted && afterMs >= -GunIntervals.ErrorSkewMs);
        }

        return isGunFaulted || isChargerFaulted;
    }

    private void CloseIfOver(long timeMs)
    {
        if (visit is null || timeMs < visit.BusyUntilMs) return;
        var idleMs = timeMs - visit.EndMs;
        if (visit.HasOnlyId ? idleMs > ChargerAttempts.IdTimeoutMs : !visit.IsPlugged || (visit.IsDecided && idleMs > RetryMs)) Close();
    }

    private void Close(bool? isDecided = null)
    {
        var attempt = new ChargeAttempt { Gun = gun, StartMs = visit!.StartMs, EndMs = visit.EndMs, Failure = visit.Failure };
        if (visit.Kwh is { } kwh) attempt.Kwh = Math.Round(kwh, 6);
        var errorsUntilMs = attempt.EndMs + (attempt.Failure == AttemptFailure.Fault ? GunIntervals.ErrorSkewMs : 0);
        if (errors.Count > 0) attempt.ErrorCodes.AddRange(GunIntervals.ErrorCodesOf(errors, gun, visit.ErrorsFromMs, errorsUntilMs));
        (isDecided ?? visit.BusyUntilMs < long.MaxValue ? result.Decided : result.Open).Add(attempt);
        visit = null;
    }

    private sealed class Visit(long startMs)
    {
        public long StartMs { get; } = startMs;
        public long EndMs { get; set; } = startMs;
        public long ErrorsFromMs { get; set; } = startMs;

        /// <summary>The time of the last id. The id in the start of an OCPP 2 transaction has the time of that start.</summary>
        public long IdMs { get; set; }

        /// <summary>
        /// The end of the last transaction: 0 without one, and <see cref="long.MaxValue"/> until its session is reported.
        /// </summary>
        public long BusyUntilMs { get; set; }

        /// <summary>When the gun was preparing again after the last transaction.</summary>
        public long? AgainMs { get; set; }
        public double? Kwh { get; set; }
        public bool IsPlugged { get; set; }
        public bool IsDecided { get; set; }
        public bool IsSuccess { get; set; }
        public bool IsRejected { get; set; }
        public bool HasFault { get; set; }

        public bool HasTransaction => BusyUntilMs > 0;
        public bool HasOnlyId => !IsPlugged && !HasTransaction;

        public AttemptFailure Failure => this switch
        {
            { IsSuccess: true } => AttemptFailure.None,
            { HasFault: true } => AttemptFailure.Fault,
            { IsRejected: true } => AttemptFailure.NotAuthorized,
            { HasTransaction: true } => AttemptFailure.NoEnergy,
            _ => AttemptFailure.NoTransaction,
        };
    }
}
