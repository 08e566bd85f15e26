using Analytics.Actors.Core.Charging.Metering;
using Analytics.Actors.Core.Charging.Ocpp;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Samples;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Chargers;

/// <summary>
/// Records a charger's boots, statuses, ids, transactions, energy and errors as the events from which its views are derived.
/// </summary>
internal sealed class ChargerObservations(Charger charger, ChargerReliability views)
{
    private const long StatusAfterBootMs = 5 * MinuteMs, BootLoopMs = 30 * MinuteMs;
    private const int BootsInLoop = 4, IdsPerTimeoutMax = 4, ReassignedIdsMax = 16;

    // Few guns deliver more, so more energy than this power allows before a status must have flowed after it.
    private const double UsualPowerMaxKw = 400;

    private ReliabilityState State => views.State;
    private ChargerEvents Events => new(State);
    private OcppMessage Message => charger.Message;

    private bool IsBootRefused => Events.Newest(ChargerEventKind.Registration, "") is { Status: GunStatus.Unavailable };

    // True for a record that is read again, or that a newer record has overtaken.
    private bool IsOldRecord => charger.RecordMs < State.LastMs;

    /// <param name="previousMs">The record timestamp of the previous boot.</param>
    public void Boot(long previousMs)
    {
        var state = views.Edit();
        var bootMs = charger.RecordMs;
        if (bootMs > previousMs) state.BootCount = bootMs - previousMs <= BootLoopMs ? state.BootCount + 1 : 1;
        if (state.BootCount >= BootsInLoop)
        {
            views.Warn(ChargerWarningKind.BootLoop, "", bootMs,
                $"The charger has booted {state.BootCount} times in short succession. It may not work although it sends messages.");
        }

        if (state.UnreportedDueMs == 0) state.UnreportedSinceMs = charger.PresentMs;
        state.Unreported.Clear();
        state.Unreported.AddRange(state.Events.Where(known => known.Kind == ChargerEventKind.Status).Select(known => known.Gun).Distinct());
        if (state.UnreportedDueMs == 0 && state.Unreported.Count > 0) state.UnreportedDueMs = bootMs + StatusAfterBootMs;
    }

    /// <summary>Ends the up statuses that the charger has not reported again after its boot. Down statuses stay.</summary>
    public void ForgetUnreported()
    {
        views.Edit().UnreportedDueMs = 0;
        foreach (var gun in State.Unreported)
        {
            var newest = Events.Newest(ChargerEventKind.Status, gun);
            if (newest is null or { Status: GunStatus.Faulted or GunStatus.Unavailable or GunStatus.Unknown }) continue;
            if (charger.State.Faults.Any(known => known.Gun == gun && known.RecordMs >= charger.State.BootMs)) continue;
            Insert(new ChargerEvent { Gun = gun, Status = GunStatus.Unknown, TimeMs = Math.Max(State.UnreportedSinceMs, newest.TimeMs) });
        }
    }

    /// <param name="gun">Empty for the charger itself.</param>
    /// <param name="ownMs">The time in the message.</param>
    /// <param name="orderedMs">The time that keeps the statuses in the order of their arrival.</param>
    public void Status(string gun, string status, long ownMs, long orderedMs)
    {
        if (StatusOf(status) is not { } known) return;
        // A record that is read again must not replace the statuses that followed it.
        var timeMs = IsOldRecord ? ownMs : AfterClockStep(gun, ownMs, orderedMs);
        if (charger.RecordMs >= charger.State.BootMs) timeMs = AfterBoot(gun, timeMs);
        var added = new ChargerEvent { Gun = gun, Status = known, TimeMs = timeMs, ShiftMs = timeMs - ownMs, Message = Message.IdHash };
        if (!Add(added) || !GunEvidence.IsDownStatus(known) || !ReferenceEquals(Events.Newest(ChargerEventKind.Status, gun), added)) return;
        // The readings that end the status can arrive before it.
        if (Events.Newest(ChargerEventKind.Delivery, gun) is { } delivery && delivery.TimeMs >= timeMs)
            WarnOfDelivery(gun, delivery.TimeMs, known == GunStatus.Faulted ? Availability.Faulted : Availability.Unavailable);
    }

    public void Error(string gun, string code, long timeMs)
    {
        if (code is "" or "Faulted") return;
        var isOfStatus = Message.Action == OcppAction.StatusNotification;
        if (isOfStatus) timeMs = IsOldRecord ? charger.TimeMs : Math.Max(timeMs, State.FloorMs);
        var error = new ChargerEvent { Kind = ChargerEventKind.Error, Gun = gun, Code = code, TimeMs = timeMs };
        if (!isOfStatus || !Events.IsRepeatedError(error)) Add(error);
    }

    /// <summary>Takes an id from the current message, or the result for an id or a boot.</summary>
    public void Authorization()
    {
        if (Message.IsBootResult) BootResult();
        else if (Message.RejectsId || Message.IsRefusal) Refusal();
        else if (Message.PresentsId) Id();
    }

    public void Start(TransactionState transaction)
    {
        var gun = transaction.Gun;
        var timeMs = transaction.StartMs;
        var isEnded = State.Events.Any(known => known.Kind == ChargerEventKind.Transaction && known.Gun == gun && known.UntilMs > timeMs
            && known.TimeMs - timeMs < Plausibility.DenseMs);
        if (transaction.IsReported || isEnded) return;
        // The id of an OCPP 2 start is an event of its own.
        var message = Message.Action == OcppAction.StartTransaction ? Message.IdHash : 0;
        Add(new ChargerEvent { Kind = ChargerEventKind.Transaction, Gun = gun, TimeMs = timeMs, Message = message });
    }

    /// <param name="whole">The ids and the stop reason of the session's transaction.</param>
    public void Session(string gun, EndedSession session, double kwh, TransactionState whole)
    {
        var ended = new ChargerEvent
        {
            Kind = ChargerEventKind.Transaction, Gun = gun, TimeMs = session.State.BeginMs, UntilMs = session.EndMs,
            Code = whole.StopReason,
        };
        if (!double.IsNaN(kwh)) ended.Kwh = kwh + (session.ExportKwh > 0 ? session.ExportKwh : 0);
        // An OCPP 2 transaction can begin at the plug-in. Without an id and without the state Charging, it has delivered nothing.
        else if (session.State is { HasStart: true, ChargingMs: 0, HasReadings: false } && whole.IdTagHash == 0) ended.Kwh = 0;
        if (ended.Kwh >= GunVisits.SuccessKwh) EndDownState(gun, ended.TimeMs, ended.UntilMs);

        var events = Events;
        var starts = events.StartsOf(ended);
        var own = starts.Find(start => start.TimeMs == ended.TimeMs);
        ended.Message = own?.Message ?? 0;
        ended.IsRejected = own?.IsRejected == true;
        Apply(ended, Math.Min(ended.TimeMs, starts.FirstOrDefault()?.TimeMs ?? ended.TimeMs), () =>
        {
            // The position among the events of the same time must not change.
            if (own is not null) State.Events[State.Events.IndexOf(own)] = ended;
            foreach (var start in starts.Where(start => !ReferenceEquals(start, own))) events.Remove(start);
            if (!events.Contains(ended)) events.Insert(ended);
        });
    }

    /// <summary>Takes a sample of the corrected register, and notes energy that the gun delivered while it did not count as up.</summary>
    public void Sample(string gun, in GridSample sample)
    {
        if (!charger.Items.HasAvailability || sample.Kwh == SampleLayout.Withdrawn) return;
        var isStart = sample.Phase == SamplePhase.Start;
        // The start of the export register can follow the first readings of the import register.
        var isImportStart = isStart && double.IsNaN(sample.ExportKwh);
        if (double.IsNaN(sample.Kwh) && double.IsNaN(sample.IntervalKwh) && (!isImportStart || sample.TimeMs == LastSampleOf(gun).TimeMs))
            return;
        var last = LastSampleOf(gun);
        if (!isStart && sample.TimeMs <= last.TimeMs) return;

        var stepMs = sample.TimeMs - last.TimeMs;
        var kwh = double.IsNaN(sample.Kwh) ? sample.IntervalKwh : sample.Kwh - last.Kwh;
        // The samples of a queue can alternate with those of a newer session.
        var isSameSession = !isStart && last.TimeMs >= charger.Timelines.Find(gun, sample.TimeMs - 1)?.State.StartMs;
        var kw = isSameSession && last.TimeMs > 0 ? kwh * HourMs / stepMs : double.NaN;
        if (!(last.Kw >= MeteringLimits.ChargingKw))
        {
            last.ActiveFromMs = last.TimeMs;
            last.NotUpKwh = 0;
        }

        // After a power failure, the stop has the energy of the few minutes before the failure.
        var untilMs = stepMs > Plausibility.DenseMs && kw < last.Kw / 2 ? last.TimeMs + (long)(kwh / last.Kw * HourMs)
            : kw >= MeteringLimits.ChargingKw ? sample.TimeMs : 0;
        if (untilMs > last.TimeMs) NoteDelivery(last, untilMs, kwh);

        // A status can end a session before an offline queue brings its remaining readings.
        if (sample.Phase == SamplePhase.Stop) return;
        last.TimeMs = sample.TimeMs;
        last.Kwh = sample.Kwh;
        last.Kw = kw;
    }

    private void BootResult()
    {
        // A charger may send a status without waiting for the result. That status did not show an accepted boot.
        if (Message.IsRefusal && !IsOldRecord && Events.Newest(ChargerEventKind.Registration, "") is { Status: GunStatus.Available } assumed
            && assumed.TimeMs >= charger.State.BootMs)
            views.Change(assumed, assumed.TimeMs, () => Events.Remove(assumed));
        if (Message.IsRefusal || IsBootRefused) Register(Message.IsRefusal ? GunStatus.Unavailable : GunStatus.Available);
    }

    private void Register(GunStatus status)
    {
        Add(new ChargerEvent { Kind = ChargerEventKind.Registration, Status = status, TimeMs = charger.PresentMs, Message = Message.IdHash });
        // A charger that is not accepted must repeat its boot.
        if (!IsOldRecord) State.BootCount = 0;
    }

    private void Id()
    {
        var transaction = charger.Transactions.Find(Message.TransactionId, charger.TimeMs);
        // Some chargers repeat the id in every event of its transaction.
        if (transaction is not null && transaction.IdTagHash == ChargerTransactions.HashOf(Message.IdTag)) return;
        var gun = Message.Gun > 0 ? Charger.NameOf(Message.Gun.Value) : transaction?.Gun ?? "";
        var id = new ChargerEvent { Kind = ChargerEventKind.Id, Gun = gun, IsUnaddressed = gun.Length == 0, TimeMs = charger.TimeMs, Message = Message.IdHash };
        if (!Add(id)) return;

        // A card that lies on the reader is presented every few seconds. The first ids and the newest one show the attempt.
        // A status or a transaction between two ids can separate two attempts.
        var alike = ChargerIds.Near(State.Events, id.TimeMs).Where(known => known.Gun == id.Gun).ToList();
        alike.RemoveRange(0, alike.FindLastIndex(known => known.Kind is ChargerEventKind.Status or ChargerEventKind.Transaction) + 1);
        alike.RemoveAll(known => known.Kind != ChargerEventKind.Id);
        if (alike.Count <= IdsPerTimeoutMax || !alike.Contains(id)) return;
        var dropped = ReferenceEquals(alike[^1], id) ? alike[^2] : id;
        views.Change(dropped, alike[0].TimeMs, () => Events.Remove(dropped));
    }

    // The backend has rejected an id, or the charger has refused a call, which may be a remote start.
    private void Refusal()
    {
        var isRejection = Message.RejectsId;
        if (ChargerIds.CallOf(State.Events, Message.IdHash, charger.TimeMs) is { } call)
        {
            if (isRejection) Apply(call, call.TimeMs, () => call.IsRejected = true);
            else if (call.Kind == ChargerEventKind.Id) Apply(call, call.TimeMs, () => call.IsRefused = true);
        }
        else if (isRejection && State.LastMs - charger.RecordMs <= ChargerIds.TimeoutMs)
        {
            Add(new ChargerEvent { Kind = ChargerEventKind.Rejection, TimeMs = charger.TimeMs, Message = Message.IdHash });
        }
    }

    // A status that is ordered after its own arrival shows that the clock was ahead. The statuses that are still in the future move back.
    private long AfterClockStep(string gun, long ownMs, long orderedMs)
    {
        var timeMs = Math.Max(ownMs, charger.RecordMs);
        if (orderedMs <= timeMs) return orderedMs;
        var later = State.Events.Skip(ChargerEvents.IndexFrom(State.Events, timeMs + 1)).Where(known => known.Gun == gun);
        foreach (var early in later.Where(known => known.Kind is ChargerEventKind.Status or ChargerEventKind.Error).ToList())
        {
            var shiftMs = timeMs - Math.Max(orderedMs, early.TimeMs);
            views.Change(early, early.TimeMs + shiftMs, () =>
            {
                Events.Remove(early);
                Events.Insert(new ChargerEvent(early) { TimeMs = early.TimeMs + shiftMs, ShiftMs = early.ShiftMs + shiftMs });
            });
        }

        return timeMs;
    }

    // A boot can set the clock back, and a charger need not report connector 0 again. Returns the time of the gun's status.
    private long AfterBoot(string gun, long timeMs)
    {
        // A charger reports after its boot is accepted, so the input lacks that result.
        if (State.BootCount > 0 && IsBootRefused) Register(GunStatus.Available);
        if (Events.Newest(ChargerEventKind.Status, gun) is { Status: GunStatus.Unknown } ended) timeMs = Math.Max(timeMs, ended.TimeMs);
        if (State.Unreported.Count == 0) return timeMs;
        var unreported = views.Edit().Unreported;
        if (unreported.Remove(gun) && Events.Newest(ChargerEventKind.Status, gun)?.TimeMs is { } newestMs && newestMs > timeMs)
            timeMs = Math.Max(newestMs, charger.PresentMs);
        if (unreported.Remove("") && Events.Newest(ChargerEventKind.Status, "") is { } stale && GunEvidence.IsDownStatus(stale.Status))
            Add(new ChargerEvent { Status = GunStatus.Unknown, TimeMs = Math.Max(timeMs, stale.TimeMs) });
        if (unreported.Count == 0) State.UnreportedDueMs = 0;
        return timeMs;
    }

    private RegisterSample LastSampleOf(string gun)
    {
        views.Edit();
        for (var index = 0; index < State.Samples.Count; index++)
            if (State.Samples[index].Gun == gun) return State.Samples[index];
        State.Samples.Add(new RegisterSample { Gun = gun });
        return State.Samples[^1];
    }

    private void NoteDelivery(RegisterSample last, long untilMs, double kwh)
    {
        // A status between two readings may have ended the charging, unless the energy cannot have flowed before it.
        var maxKw = Math.Max(UsualPowerMaxKw, last.Kw > 0 ? Plausibility.PowerMargin * last.Kw : 0);
        var (state, upUntilMs) = GunEvidence.Before(State.Events, last.Gun, untilMs);
        last.NotUpKwh = upUntilMs >= untilMs ? 0
            : upUntilMs <= last.TimeMs ? last.NotUpKwh + kwh : Math.Max(0, kwh - maxKw * (upUntilMs - last.TimeMs) / HourMs);
        // A meter still counts a few watt-hours after a fault.
        if (last.NotUpKwh >= GunVisits.SuccessKwh)
        {
            last.NotUpKwh = 0;
            var fromMs = Math.Max(last.ActiveFromMs, upUntilMs);
            EndDownState(last.Gun, fromMs, untilMs);
            var continues = !state.IsDown() && Events.Newest(ChargerEventKind.Delivery, last.Gun)?.UntilMs == upUntilMs;
            if (continues) ExtendDelivery(last.Gun, fromMs, untilMs);
            else AddDelivery(last.Gun, fromMs, untilMs);
            return;
        }

        // A boot between two distant readings can follow a power failure, which leaves the time of the energy unknown.
        var bootMs = charger.State.BootMs;
        if (double.IsNaN(last.Kw) && untilMs - last.TimeMs > Plausibility.DenseMs && bootMs > last.TimeMs && bootMs <= untilMs + MinuteMs)
            return;

        var silentFromMs = long.MaxValue;
        for (var index = State.Silences.Count - 1; index >= 0 && State.Silences[index].UntilMs > last.TimeMs; index--)
            silentFromMs = State.Silences[index].FromMs;
        // A clock that is ahead dates the last reading before a silence into that silence.
        var isAhead = last.ActiveFromMs <= silentFromMs && last.TimeMs - silentFromMs is > 0 and <= ChargerClock.ToleranceMs;
        if (silentFromMs < untilMs) ExtendDelivery(last.Gun, isAhead ? silentFromMs : last.TimeMs, untilMs);
    }

    private void AddDelivery(string gun, long fromMs, long untilMs) =>
        Insert(new ChargerEvent { Kind = ChargerEventKind.Delivery, Gun = gun, TimeMs = fromMs, UntilMs = untilMs }, mayBeOld: false);

    private void ExtendDelivery(string gun, long fromMs, long untilMs)
    {
        if (Events.Newest(ChargerEventKind.Delivery, gun) is not { } previous || previous.TimeMs > fromMs || previous.UntilMs < fromMs)
            AddDelivery(gun, fromMs, untilMs);
        else if (previous.UntilMs < untilMs)
            views.Change(previous, fromMs, () => previous.UntilMs = untilMs);
    }

    private void EndDownState(string gun, long fromMs, long untilMs)
    {
        var state = GunEvidence.Before(State.Events, gun, fromMs + 1).State;
        if (!state.IsDown() || GunEvidence.Before(State.Events, gun, untilMs).UpUntilMs > fromMs) return;
        new ChargerStatuses(charger).ForgetOwnStatusOfEvse(gun, fromMs + 1);
        WarnOfDelivery(gun, fromMs, state);
    }

    private void WarnOfDelivery(string gun, long timeMs, Availability state) => views.Warn(ChargerWarningKind.ChargingWhileDown, gun, timeMs,
        $"The connector delivered energy while it was {ReliabilityJson.NameOf(state)}. That state has ended. "
        + "The connector counts as occupied, and afterwards as unknown until it reports a status.");

    // Returns false for a repeat, and for an event that is too old to change anything.
    private bool Add(ChargerEvent added)
    {
        if (Events.Contains(added)) return false;
        // A result can overtake its call.
        added.IsRejected = added.Kind is ChargerEventKind.Id or ChargerEventKind.Transaction && ChargerIds.Near(State.Events, added.TimeMs)
            .Any(known => known.Kind == ChargerEventKind.Rejection && known.Message == added.Message);
        // An older event may be a repeat of a dropped one. A charger also reports a lasting status again with the time at which it began.
        return Insert(added, mayBeOld: added.Kind == ChargerEventKind.Status && !IsOldRecord);
    }

    private bool Insert(ChargerEvent added, bool mayBeOld = true)
    {
        added.IsBaseline = Math.Max(added.TimeMs, added.UntilMs) < State.FloorMs;
        if (added.IsBaseline && !mayBeOld) return false;
        Apply(added, added.TimeMs, () => Events.Insert(added));
        return true;
    }

    private void Apply(ChargerEvent changed, long fromMs, Action edit)
    {
        views.Change(changed, fromMs, edit);
        if (changed.Kind is ChargerEventKind.Status or ChargerEventKind.Transaction or ChargerEventKind.Id) AssignIds(fromMs);
        if (!Events.IsFull) return;
        Events.Drop(State.Events[State.Events.Count / 2].TimeMs + 1, []);
        views.Warn(ChargerWarningKind.TooManyEvents, "", State.FloorMs,
            $"The charger has too many events to keep. Late messages cannot correct the time before {RecordTimestamp.Format(State.FloorMs)}.");
    }

    // A change can give another gun to the recent ids that name none.
    private void AssignIds(long fromMs)
    {
        var first = ChargerEvents.IndexFrom(State.Events, Math.Max(State.FloorMs, fromMs - ChargerIds.TimeoutMs));
        foreach (var id in State.Events.Skip(first).Where(known => known.IsUnaddressed).TakeLast(ReassignedIdsMax).ToList())
        {
            var gun = ChargerIds.GunOf(State.Events, id, charger.State.Guns);
            if (gun == id.Gun) continue;
            views.Change(id, id.TimeMs, () => id.Gun = "");
            views.Change(new ChargerEvent { Kind = ChargerEventKind.Id, Gun = gun }, id.TimeMs, () => id.Gun = gun);
        }
    }

    private static GunStatus? StatusOf(string status) => status.ToUpperInvariant() switch
    {
        "AVAILABLE" => GunStatus.Available,
        "RESERVED" => GunStatus.Reserved,
        "PREPARING" => GunStatus.Preparing,
        "OCCUPIED" => GunStatus.Occupied,
        "CHARGING" or "SUSPENDEDEV" or "SUSPENDEDEVSE" => GunStatus.Charging,
        "FINISHING" => GunStatus.Finishing,
        "FAULTED" => GunStatus.Faulted,
        "UNAVAILABLE" => GunStatus.Unavailable,
        _ => null,
    };
}
