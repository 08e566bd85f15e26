using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// Divides the events of one gun into attempts. An attempt lasts from a plug-in, an id or a start until the gun is free again.
/// </summary>
internal sealed class GunVisits
{
    public const double SuccessKwh = 0.1;

    // A driver who tries again within this time, without unplugging, continues the attempt.
    private const long RetryMs = 15 * MinuteMs;

    private readonly IList<ChargerEvent> events;
    private readonly string gun;
    private readonly long fromMs;
    private int index;

    // The gun's status, and its last status that was not down.
    private GunStatus status, usable;

    // Since when the gun and its charger have been faulted.
    private long? gunFaultMs, chargerFaultMs;
    private Visit visit;

    /// <param name="fromMs">Attempts that an earlier event has ended are left out.</param>
    public GunVisits(ReliabilityState charger, string gun, long fromMs)
    {
        events = charger.Events;
        this.gun = gun;
        this.fromMs = fromMs;
        for (; index < events.Count; index++) Apply(events[index]);
        if (!visit.Exists) return;
        var timeoutMs = visit.EndMs + ChargerIds.TimeoutMs;
        var waitsForPlug = visit is { HasOnlyId: true, IsDecided: false };
        if (waitsForPlug && timeoutMs > charger.IdsClockMs) IdsDueMs = timeoutMs;
        Close(isDecided: waitsForPlug ? IdsDueMs == 0 : visit.IsDecided);
    }

    /// <summary>
    /// The attempts whose outcome is known. They are a function of the events, so repeats and restarts do not change them.
    /// </summary>
    public List<ChargeAttempt> Decided { get; } = [];

    /// <summary>When an attempt that has only an id times out, or 0.</summary>
    public long IdsDueMs { get; }

    /// <summary>The start of the first attempt that is open, or that a change at the given time can reach.</summary>
    public long FirstStartMs { get; private set; } = long.MaxValue;

    private void Apply(ChargerEvent happened)
    {
        var isStatusOfCharger = happened is { Kind: ChargerEventKind.Status, Gun.Length: 0 };
        if (happened.Gun != gun && !isStatusOfCharger) return;
        if (happened.Kind == ChargerEventKind.Status) ApplyStatus(happened);
        else if (happened.Kind == ChargerEventKind.Id) ApplyId(happened);
        else if (happened is { Kind: ChargerEventKind.Transaction, IsBaseline: false }) ApplyTransaction(happened);
        if (happened.Kind != ChargerEventKind.Delivery && !(happened.Kwh >= SuccessKwh)) return;

        // Delivered energy ends a fault.
        gunFaultMs = null;
        chargerFaultMs = null;
        if (GunEvidence.IsDownStatus(status)) status = GunStatus.Unknown;
    }

    private void ApplyStatus(ChargerEvent change)
    {
        var previous = status;
        var lastUsable = usable;
        var timeMs = change.TimeMs;
        var isOwn = change.Gun.Length > 0;
        if (isOwn && change.Status == GunStatus.Unknown) return;
        if (isOwn) status = change.Status;
        if (isOwn && !GunEvidence.IsDownStatus(status)) usable = status;
        ref var faultMs = ref isOwn ? ref gunFaultMs : ref chargerFaultMs;
        faultMs = change.Status == GunStatus.Faulted ? faultMs ?? timeMs : null;
        var isRepeat = isOwn && status == previous;
        if (change.IsBaseline || isRepeat) return;
        if (isOwn && status is GunStatus.Available or GunStatus.Reserved)
        {
            Free(timeMs, wasDown: previous is GunStatus.Faulted or GunStatus.Unavailable);
            return;
        }

        CloseIfOver(timeMs);
        var isFinishing = isOwn && status == GunStatus.Finishing;
        if (isFinishing || GunEvidence.IsDownStatus(change.Status)) Interrupt(change);
        else if (isOwn) PlugIn(timeMs, lastUsable);
    }

    private void Free(long timeMs, bool wasDown)
    {
        if (!visit.Exists || visit.HasOnlyId) return;
        visit.IsPlugged = false;
        // The status can precede the stop, or stray into a transaction.
        if (timeMs < visit.BusyUntilMs) return;
        if (!wasDown) visit.EndMs = timeMs;
        Close();
    }

    private void Interrupt(ChargerEvent change)
    {
        var isAfterTransaction = visit.HasTransaction && change.TimeMs > visit.BusyUntilMs;
        if (!visit.Exists || isAfterTransaction) return;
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
        if (!visit.Exists && !isNew) return;
        if (!visit.Exists) visit = new Visit(timeMs);
        visit.IsPlugged = true;
        if (!visit.HasTransaction) visit.IsDecided = false;
        else if (timeMs > visit.BusyUntilMs && status == GunStatus.Preparing) visit.AgainMs ??= timeMs;
    }

    private void ApplyId(ChargerEvent id)
    {
        // A charger refuses a remote start while a transaction runs.
        if (id.IsRefused && id.TimeMs <= visit.BusyUntilMs) return;
        CloseIfOver(id.TimeMs);
        Begin(id.TimeMs, endsPrevious: visit is { IsSuccess: true } && id.TimeMs > visit.BusyUntilMs);
        visit.IsRejected = id.IsRejected;
        visit.IsDecided = id.IsRefused || visit is { IsDecided: true, HasOnlyId: false };
        visit.IdMs = id.TimeMs;
        if (!visit.HasTransaction && (gunFaultMs ?? chargerFaultMs) is { } sinceMs)
        {
            visit.HasFault = true;
            visit.ErrorsFromMs = Math.Min(visit.ErrorsFromMs, sinceMs - GunIntervals.ErrorSkewMs);
        }

        visit.EndMs = Math.Max(visit.EndMs, id.TimeMs);
    }

    private void ApplyTransaction(ChargerEvent transaction)
    {
        CloseIfOver(transaction.TimeMs);
        var isRetry = visit is { IsSuccess: false, IsDecided: true, IsPlugged: true };
        Begin(transaction.TimeMs, endsPrevious: visit.HasTransaction && !isRetry);
        visit.IsDecided = transaction.UntilMs > 0;
        visit.BusyUntilMs = visit.IsDecided ? transaction.UntilMs : long.MaxValue;
        visit.EndMs = Math.Max(transaction.TimeMs, transaction.UntilMs);
        visit.AgainMs = null;
        var wasOwnIdRejected = visit.IsRejected && visit.IdMs == transaction.TimeMs;
        visit.IsRejected = wasOwnIdRejected || transaction is { IsRejected: true } or { Code: "DeAuthorized" };
        if (!visit.IsDecided) return;

        if (transaction.HasKwh) visit.Kwh = (visit.Kwh ?? 0) + transaction.Kwh;
        var endsInFault = IsFaultReason(transaction.Code) || IsFaultedAtEnd(transaction);
        visit.HasFault |= endsInFault;
        // A session whose energy is unknown has its own warning.
        var mayHaveDelivered = !transaction.HasKwh || transaction.Kwh >= SuccessKwh;
        visit.IsSuccess = mayHaveDelivered && !endsInFault;
    }

    private void Begin(long timeMs, bool endsPrevious)
    {
        if (endsPrevious)
        {
            timeMs = visit.AgainMs ?? timeMs;
            Close();
        }

        if (visit.Exists) return;
        visit = new Visit(timeMs) { IsPlugged = status is GunStatus.Preparing or GunStatus.Occupied or GunStatus.Charging };
    }

    private static bool IsFaultReason(string reason) =>
        reason is "EmergencyStop" or "PowerLoss" or "GroundFault" or "OvercurrentFault" or "PowerQuality"
        or "Reboot" or "HardReset" or "SoftReset" or "ImmediateReset";

    private bool IsFaultedAtEnd(ChargerEvent transaction)
    {
        var isGunFaulted = false;
        var isChargerFaulted = false;
        for (var next = ChargerEvents.IndexFrom(events, transaction.TimeMs, index); next < events.Count; next++)
        {
            var change = events[next];
            var isOwnDelivery = change.Kind == ChargerEventKind.Delivery && change.Gun == gun;
            if (isOwnDelivery && change.TimeMs < transaction.UntilMs) isGunFaulted = isChargerFaulted = false;
            if (change.TimeMs - transaction.UntilMs > GunIntervals.ErrorSkewMs) break;
            if (change.Kind != ChargerEventKind.Status || !GunIntervals.Concerns(change, gun)) continue;
            var afterMs = change.TimeMs - transaction.UntilMs;
            var isOwn = change.Gun.Length > 0;
            var hasMovedOn = afterMs >= 0 && change.Status is not (GunStatus.Faulted or GunStatus.Finishing);
            if (isOwn && hasMovedOn) break;
            var endsFault = isOwn ? change.Status is GunStatus.Charging or GunStatus.Occupied : afterMs < -GunIntervals.ErrorSkewMs;
            ref var isFaulted = ref isOwn ? ref isGunFaulted : ref isChargerFaulted;
            if (change.Status == GunStatus.Faulted) isFaulted = true;
            else if (endsFault) isFaulted = false;
        }

        return isGunFaulted || isChargerFaulted;
    }

    private void CloseIfOver(long timeMs)
    {
        if (!visit.Exists || timeMs <= visit.BusyUntilMs) return;
        var idleMs = timeMs - visit.EndMs;
        var isTooLateToRetry = visit.IsDecided && idleMs > RetryMs;
        var isOver = visit.HasOnlyId ? idleMs > ChargerIds.TimeoutMs : !visit.IsPlugged || isTooLateToRetry;
        if (isOver) Close();
    }

    private void Close(bool? isDecided = null)
    {
        if (index == events.Count || events[index].TimeMs >= fromMs)
        {
            var isFinished = isDecided ?? visit.BusyUntilMs < long.MaxValue;
            if (!isFinished || visit.EndMs >= fromMs) FirstStartMs = Math.Min(FirstStartMs, visit.StartMs);
            if (isFinished) Decided.Add(ToAttempt());
        }

        visit = default;
    }

    private ChargeAttempt ToAttempt()
    {
        var attempt = new ChargeAttempt { Gun = gun, StartMs = visit.StartMs, EndMs = visit.EndMs, Failure = visit.Failure };
        if (visit.Kwh is { } kwh) attempt.Kwh = Math.Round(kwh, 6);
        var errorsUntilMs = attempt.EndMs + (attempt.Failure == AttemptFailure.Fault ? GunIntervals.ErrorSkewMs : 0);
        attempt.ErrorCodes.AddRange(GunIntervals.ErrorCodesOf(events, gun, visit.ErrorsFromMs, errorsUntilMs));
        return attempt;
    }

    private struct Visit(long startMs)
    {
        public bool Exists { get; } = true;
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

        public readonly bool HasTransaction => BusyUntilMs > 0;
        public readonly bool HasOnlyId => !IsPlugged && !HasTransaction;

        public readonly AttemptFailure Failure => this switch
        {
            { IsSuccess: true } => AttemptFailure.None,
            { HasFault: true } => AttemptFailure.Fault,
            { IsRejected: true } => AttemptFailure.NotAuthorized,
            { HasTransaction: true } => AttemptFailure.NoEnergy,
            _ => AttemptFailure.NoTransaction,
        };
    }
}
