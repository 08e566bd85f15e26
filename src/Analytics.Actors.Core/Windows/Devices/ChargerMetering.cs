using System.Runtime.InteropServices;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Ocpp;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>Turns transaction messages and meter values into the samples of a gun. A method returns false if the gun is not known yet.</summary>
internal readonly struct ChargerMetering(Charger charger)
{
    // A reading this close to the end of an OCPP 2 transaction is its final register.
    private const long FinalReadingMs = 60_000;

    private OcppMessage Message => charger.Message;
    private ChargerTransactions Transactions => charger.Transactions;
    private ChargerSessions Sessions => new(charger);
    private ChargerRegisters Registers => new(charger);
    private ChargerIntervals Intervals => new(charger);
    private bool IsStop => Message.Action == OcppAction.StopTransaction || Message.EventType == TransactionEventType.Ended;
    private string? NamedGun => Message.Gun > 0 ? charger.UseGun(Message.Gun.Value) : null;

    public void Start()
    {
        if ((NamedGun ?? charger.UseOnlyGun()) is not { } gun) return;
        var started = Transactions.Start(gun, charger.TimeMs, Message.MessageId);
        NoteStart(started, new MeterReading(charger.TimeMs, Message.MeterKwh));
        // A gateway may have merged the result into the call.
        var id = Message.TransactionId.IsEmpty ? Transactions.TakeEarlyResult(Message.MessageId) : Message.TransactionId.ToString();
        if (id is not null) Transactions.Identify(started, id, isEarly: Message.TransactionId.IsEmpty);
        Sessions.Update(started);
        if (started.Id.Length == 0) Sessions.Started(started);
    }

    /// <summary>Takes the result of <c>StartTransaction</c>.</summary>
    public void Result()
    {
        var id = Message.TransactionId.ToString();
        charger.IsChanged = true;
        if (Transactions.MatchResult(Message.MessageId, id) is not { } started) return;
        Transactions.Identify(started, id);
        Sessions.Update(started);
    }

    public bool TryStop(bool mayGuess)
    {
        var (id, timeMs, gun) = (Message.TransactionId.ToString(), charger.TimeMs, NamedGun);
        var stopped = Transactions.Find(id, timeMs, gun);
        if (stopped is not null && Transactions.MayBeReused(stopped, timeMs)) stopped = null;
        if (stopped is null && gun is not null && id.Length > 0) stopped = Transactions.Add(id, gun, timeMs);
        if (stopped is null && mayGuess)
        {
            stopped = Transactions.Guess(timeMs, Message.MeterKwh, Message.IdTag, id.Length > 0, gun);
            if (stopped is not null && id.Length > 0) Transactions.Identify(stopped, id);
        }

        if (stopped is null) return false;
        if (id.Length > 0 && id == stopped.FormerId && !stopped.IsReported) (stopped.Id, stopped.FormerId) = (id, stopped.Id);
        var last = new MeterReading(timeMs);
        foreach (var reading in Message.Readings)
        {
            if (reading.TimeMs >= timeMs) last = reading with { TimeMs = timeMs };
            else if (!(stopped.HasStartMs && reading.TimeMs <= stopped.StartMs)) Sample(stopped.Gun, stopped, reading, SamplePhase.Active);
        }

        // A stop that repeats the register of the start, although the register has grown, is no more a measurement than 0 is.
        var meterKwh = Message.MeterKwh == stopped.StartKwh && stopped.LastKwh > stopped.StartKwh + 0.001 ? 0 : Message.MeterKwh;
        if (meterKwh > 0 || !last.HasRegister) last = last with { EnergyKwh = meterKwh };
        NoteStop(stopped, last, last.EnergyKwh);
        return true;
    }

    /// <summary>Takes <c>MeterValues</c> or <c>TransactionEvent</c>.</summary>
    public bool TryMeter()
    {
        var (timeMs, gun, isEvent) = (charger.TimeMs, NamedGun, Message.Action == OcppAction.TransactionEvent);
        var transaction = Transactions.Find(Message.TransactionId, timeMs, gun);
        if (Message.Gun == 0 && !isEvent)
        {
            // Connector 0 is the meter of the whole charger. It stands for a gun only if that gun has no readings of its own.
            if (charger.Has(ChargerTraits.MetersOnGuns) || (transaction is null && charger.State.Guns.Count > 1) || !HasValue()) return true;
            if (transaction is null && !charger.Has(ChargerTraits.MetersOnConnectorZero)) return false;
            gun = transaction?.Gun ?? charger.UseOnlyGun();
        }
        else if ((gun ??= transaction?.Gun) is not null && Message.EventType == TransactionEventType.Updated && HasValue())
        {
            charger.Learn(ChargerTraits.MetersOnGuns);
        }

        if (gun is null) return false;
        if (transaction is null && !Message.TransactionId.IsEmpty)
            (transaction, charger.IsChanged) = (Transactions.Add(Message.TransactionId.ToString(), gun, timeMs), true);
        if (isEvent) TransactionEvent(transaction!);
        else MeterValues(gun, transaction);
        return true;
    }

    private bool HasValue() => Message.Readings.Exists(static reading => reading.HasValue);

    private void MeterValues(string gun, TransactionState? named)
    {
        foreach (var reading in Message.Readings)
        {
            // Clock-aligned readings name no transaction, and some chargers keep sending the id of a transaction that has stopped.
            var transaction = named ?? Transactions.LatestOn(gun, reading.TimeMs);
            if (transaction is { HasStopMs: true } && reading.TimeMs > transaction.StopMs) transaction = null;
            // A reading from the time of the start belongs to the transaction, also without its id, unless the start has its own register.
            var isActive = transaction is not null
                && (named is not null || (!(reading.HasRegister && transaction.HasStartKwh) && reading.TimeMs == transaction.StartMs));
            Sample(gun, transaction, reading, isActive ? SamplePhase.Active : SamplePhase.None);
        }
    }

    private void TransactionEvent(TransactionState transaction)
    {
        var (timeMs, type) = (charger.TimeMs, Message.EventType);
        var readings = CollectionsMarshal.AsSpan(Message.Readings);
        var edge = new MeterReading(timeMs);
        if (Message.IdTag.Length > 0 && transaction.IdTagHash == 0) NoteIdTag(transaction);

        // The first or last reading carries the start or stop itself, unless it was taken later or earlier than the event.
        if (type == TransactionEventType.Started && readings.Length > 0 && readings[0].TimeMs <= timeMs)
        {
            edge = readings[0];
            readings = readings[1..];
        }
        else if (type == TransactionEventType.Ended && readings.Length > 0 && readings[^1].TimeMs >= timeMs)
        {
            edge = readings[^1];
            readings = readings[..^1];
        }

        foreach (var reading in readings)
            if (!(transaction.HasStopMs && reading.TimeMs > transaction.StopMs)) Sample(transaction.Gun, transaction, reading, SamplePhase.Active);

        // The register of the start may come with a later event.
        if (!double.IsNaN(Message.BeginKwh) && !transaction.HasStartKwh)
        {
            (transaction.StartKwh, charger.IsChanged) = (Message.BeginKwh, true);
            if (transaction.HasStartMs) charger.Power(transaction.Gun, new MeterReading(transaction.StartMs, Message.BeginKwh), SamplePhase.Start);
        }

        if (type == TransactionEventType.Started)
        {
            NoteStart(transaction, edge.HasRegister || !transaction.HasStartKwh ? edge : edge with { EnergyKwh = transaction.StartKwh });
            Sessions.Update(transaction);
        }
        else if (type == TransactionEventType.Ended)
        {
            var at = Message.Readings.FindLastIndex(static reading => reading.HasRegister);
            NoteStop(transaction, edge, at >= 0 && Message.Readings[at].TimeMs >= timeMs - FinalReadingMs ? Message.Readings[at].EnergyKwh : double.NaN);
        }
    }

    private void NoteStart(TransactionState transaction, in MeterReading first)
    {
        transaction.StartMs = charger.TimeMs;
        if (first.HasRegister) transaction.StartKwh = first.EnergyKwh;
        if (Message.IdTag.Length > 0) NoteIdTag(transaction);
        Sample(transaction.Gun, transaction, first, SamplePhase.Start);
    }

    private void NoteIdTag(TransactionState transaction)
    {
        (transaction.IdTagHash, charger.IsChanged) = (ChargerTransactions.HashOf(Message.IdTag), true);
        if (charger.Items.IncludesIdTag && !transaction.IsReported) transaction.IdTag = Message.IdTag;
    }

    // A charger without a meter sends 0 as its register. That must not hide the power samples or look like a reset.
    private void NoteStop(TransactionState transaction, in MeterReading last, double meterKwh)
    {
        var lastKwh = last.EnergyKwh == 0 ? double.NaN : Registers.OfStop(transaction, charger.TimeMs, last.EnergyKwh);
        Sample(transaction.Gun, transaction, last with { EnergyKwh = lastKwh }, SamplePhase.Stop);
        if (transaction.HasStopMs && transaction.StopMs == charger.TimeMs) return;
        Intervals.AddOfStop(transaction);
        transaction.StopMs = charger.TimeMs;
        if (!transaction.IsReported) transaction.StopReason = Message.StopReason;
        if (!double.IsNaN(meterKwh)) transaction.StopKwh = Registers.OfStop(transaction, charger.TimeMs, meterKwh);
        if (meterKwh > 0) charger.Learn(ChargerTraits.StopsWithRegister);
        else if (transaction.LastKwh > 0 || transaction.IsLastVolatile) charger.Learn(ChargerTraits.StopsWithoutRegister);
        Sessions.Update(transaction);
    }

    private void Sample(string gun, TransactionState? transaction, MeterReading reading, SamplePhase phase)
    {
        if (transaction is not null && phase == SamplePhase.Active) reading = reading with { EnergyKwh = Registers.OfReading(transaction, reading) };
        if (transaction is not null && phase == SamplePhase.None) reading = reading with { EnergyKwh = Registers.OfUnnamedReading(transaction, reading) };
        if (reading.HasInterval && !IsStop) Intervals.Add(gun, transaction, reading);
        charger.Power(gun, reading with { IntervalKwh = double.NaN }, phase);
        if (transaction is not { IsReported: false } || !charger.Items.HasSessions) return;

        var mayStopWithoutRegister = Message.Action != OcppAction.MeterValues || transaction is { HasStartMs: true, HasStartKwh: false };
        var isDurable = charger.Has(ChargerTraits.StopsWithoutRegister) || transaction.HasStopMs
            || (mayStopWithoutRegister && !charger.Has(ChargerTraits.StopsWithRegister));
        if (reading.HasRegister && (phase != SamplePhase.Start || reading.EnergyKwh > 0))
            charger.IsChanged |= ChargerEnergy.NoteRegister(transaction, reading, isDurable);
        else
            charger.IsChanged |= ChargerEnergy.NotePower(transaction, reading);
    }
}
