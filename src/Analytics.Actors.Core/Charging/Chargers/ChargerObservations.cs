using Analytics.Actors.Core.Charging.Metering;
using Analytics.Actors.Core.Charging.Ocpp;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Samples;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Chargers;

/// <summary>
/// Records the statuses, ids, transactions and errors of a charger as the events from which its availability and its attempts are derived.
/// </summary>
internal sealed class ChargerObservations(Charger charger, ChargerReliability views)
{
    private ReliabilityState State => views.State;
    private ChargerEvents Events => new(State);
    private OcppMessage Message => charger.Message;

    public void Boot()
    {
        State.Unreported.Clear();
        State.Unreported.AddRange(State.Events.Where(known => known.Kind == ChargerEventKind.Status).Select(known => known.Gun).Distinct());
    }

    /// <param name="gun">Empty for the charger itself.</param>
    /// <param name="orderedMs">The time that keeps statuses with and without a time in the order of their arrival.</param>
    public void Status(string gun, string status, long orderedMs)
    {
        var ownMs = Message.Action == OcppAction.StatusNotification ? charger.TimeMs : orderedMs;
        // A record that is read again must not replace the statuses that followed it.
        var timeMs = charger.RecordMs < State.LastMs ? ownMs : AfterBoot(gun, orderedMs);
        Add(new ChargerEvent { Gun = gun, Status = StatusOf(status), TimeMs = timeMs, ShiftMs = timeMs - ownMs, Message = Message.IdHash });
    }

    public void Error(string gun, string code, long timeMs)
    {
        if (code is "" or "Faulted") return;
        if (Message.Action == OcppAction.StatusNotification && charger.RecordMs < State.LastMs) timeMs = charger.TimeMs;
        Add(new ChargerEvent { Kind = ChargerEventKind.Error, Gun = gun, Code = code, TimeMs = timeMs });
    }

    /// <summary>Takes an id or its rejection from the current message.</summary>
    public void Authorization()
    {
        if (!Message.PresentsId && !Message.RejectsId) return;
        var transaction = Message.RejectsId ? null : charger.Transactions.Find(Message.TransactionId, charger.TimeMs);
        // Some chargers repeat the id in every event of its transaction.
        if (transaction is not null && transaction.IdTagHash == ChargerTransactions.HashOf(Message.IdTag)) return;
        var gun = Message.Gun > 0 ? Charger.NameOf(Message.Gun.Value) : transaction?.Gun ?? "";
        Add(new ChargerEvent
        {
            Kind = Message.RejectsId ? ChargerEventKind.Rejection : ChargerEventKind.Id, Gun = gun, TimeMs = charger.TimeMs,
            Message = Message.IdHash,
        });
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

    public void Session(string gun, EndedSession session, double kwh, string stopReason)
    {
        if (!IsFollowed(gun)) return;
        var ended = new ChargerEvent
        {
            Kind = ChargerEventKind.Transaction, Gun = gun, TimeMs = session.State.BeginMs, UntilMs = session.EndMs, Code = stopReason,
        };
        if (!double.IsNaN(kwh)) ended.Kwh = kwh + (session.ExportKwh > 0 ? session.ExportKwh : 0);
        new ChargerEvents(views.BeginChange()).End(ended);
    }

    /// <summary>
    /// Takes a sample of the corrected register, and notes the energy that the gun delivered while the charger was silent.
    /// </summary>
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
        // After a power failure, the stop has the energy of the few minutes before the failure.
        if (stepMs > Plausibility.DenseMs && kw < last.Kw / 2) NoteDelivery(gun, last.TimeMs, last.TimeMs + (long)(kwh / last.Kw * HourMs));
        else if (kw >= MeteringLimits.ChargingKw) NoteDelivery(gun, last.TimeMs, sample.TimeMs);
        last.TimeMs = sample.TimeMs;
        last.Kwh = sample.Phase == SamplePhase.Stop ? double.NaN : sample.Kwh;
        last.Kw = kw;
    }

    // A boot can set the clock back, and a charger need not report connector 0 again. Returns the time of the gun's status.
    private long AfterBoot(string gun, long timeMs)
    {
        if (State.Unreported.Count == 0) return timeMs;
        var unreported = views.Edit().Unreported;
        if (unreported.Remove(gun) && NewestStatusOf(gun)?.TimeMs is { } newestMs && newestMs > timeMs)
            timeMs = Math.Max(newestMs, charger.PresentMs);
        if (unreported.Remove("") && NewestStatusOf("") is { Status: GunStatus.Faulted or GunStatus.Unavailable } stale)
            Add(new ChargerEvent { Status = GunStatus.Unknown, TimeMs = Math.Max(timeMs, stale.TimeMs) });
        return timeMs;
    }

    private ChargerEvent? NewestStatusOf(string gun) =>
        State.Events.LastOrDefault(known => known.Kind == ChargerEventKind.Status && known.Gun == gun);

    private RegisterSample LastSampleOf(string gun)
    {
        for (var index = 0; index < State.Samples.Count; index++)
            if (State.Samples[index].Gun == gun) return State.Samples[index];
        State.Samples.Add(new RegisterSample { Gun = gun });
        return State.Samples[^1];
    }

    private void NoteDelivery(string gun, long fromMs, long untilMs)
    {
        var isInSilence = false;
        for (var index = 0; index < State.Silences.Count; index++)
            isInSilence |= State.Silences[index].FromMs < untilMs && State.Silences[index].UntilMs > fromMs;
        if (!isInSilence || untilMs <= fromMs) return;
        views.BeginChange();
        if (State.Events.LastOrDefault(
            known => known.Kind == ChargerEventKind.Delivery && known.Gun == gun && known.UntilMs == fromMs) is { } previous)
            previous.UntilMs = untilMs;
        else
            Add(new ChargerEvent { Kind = ChargerEventKind.Delivery, Gun = gun, TimeMs = fromMs, UntilMs = untilMs });
    }

    private void Add(ChargerEvent added)
    {
        // An older event may be a repeat of a dropped one. A charger also reports a lasting status again with the time at which it began.
        added.IsBaseline = Math.Max(added.TimeMs, added.UntilMs) < State.FloorMs;
        if ((added.IsBaseline && added.Kind != ChargerEventKind.Status) || Events.Contains(added) || !IsFollowed(added.Gun)) return;
        new ChargerEvents(views.BeginChange()).Insert(added);
    }

    private bool IsFollowed(string gun)
    {
        if (charger.State.Guns.IndexOf(gun) < ChargerReliability.GunsMax) return true;
        charger.Warn(ChargerWarningKind.UnusedReading, gun,
            $"The views availability and attempts follow only {ChargerReliability.GunsMax} guns of a charger.");
        return false;
    }

    private static GunStatus StatusOf(string status) => status.ToUpperInvariant() switch
    {
        "AVAILABLE" => GunStatus.Available,
        "RESERVED" => GunStatus.Reserved,
        "PREPARING" => GunStatus.Preparing,
        "OCCUPIED" => GunStatus.Occupied,
        "CHARGING" or "SUSPENDEDEV" or "SUSPENDEDEVSE" => GunStatus.Charging,
        "FINISHING" => GunStatus.Finishing,
        "FAULTED" => GunStatus.Faulted,
        "UNAVAILABLE" => GunStatus.Unavailable,
        _ => GunStatus.Unknown,
    };
}
