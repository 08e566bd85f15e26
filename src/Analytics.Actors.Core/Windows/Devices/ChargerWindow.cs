using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Ocpp;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// The OCPP protocol state of one charger. It turns the charger's messages into the items of the views. Messages may arrive in any order and
/// repeatedly: a message of an unknown transaction is held until another message names its gun.
/// </summary>
/// <remarks>An ordinary meter value does not change the state, so it does not cause a write of this row.</remarks>
internal sealed class ChargerWindow(WindowContext context) : DeviceWindow(context)
{
    private const int HeldMax = 1_000, FaultsMax = 200, HasResults = -1, CallsToAssumeNoResults = 20;
    private const long ResultWaitMs = 10_000;

    private ChargerState state = new();

    // The message being processed.
    private ItemOrigin origin;
    private IDeviceOutput output = null!;

    public override bool IsEmpty => state.CallsWithoutResult == 0 && state.Guns.Count == 0;
    public override long SizeBytes => state.CalculateSize();

    public override long DueMs
    {
        get
        {
            var dueMs = DueTimes.Never;
            for (var index = 0; index < state.Held.Count; index++) dueMs = Math.Min(dueMs, DueOf(state.Held[index]));
            return dueMs;
        }
    }

    private OcppItems Items => Context.Ocpp;
    private OcppMessage Message => Items.Reader.Message;
    private ChargerTransactions Transactions => new(state);

    public override bool Receive(ReadOnlyMemory<byte> item, in ItemOrigin origin, IDeviceOutput output, long nowMs)
    {
        (this.origin, this.output) = (origin, output);
        if (Items.Reader.Read(item.Span) is { } invalid)
        {
            output.Reject(Topic.OcppViews[0].Name, invalid, item, origin);
            return true;
        }

        var (itemCount, transactionId) = (Items.Count, Message.TransactionId);
        CountCallsAndResults();
        CorrectTimes();
        var isProcessed = TryProcess(mayGuess: state.CallsWithoutResult == CallsToAssumeNoResults);
        ReportIdleGuns();
        if (!isProcessed) Hold(item, nowMs);
        else if (state.Held.Count > 0) RetryHeld();
        return Items.Count > itemCount || transactionId.Length > 0;
    }

    public override void TimePassed(IDeviceOutput output, long nowMs)
    {
        this.output = output;
        foreach (var held in state.Held.Where(held => DueOf(held) <= nowMs).ToList()) Resolve(held);
    }

    internal void Restore(ChargerState stored) => state = stored;

    internal override void LimitTimers(long nowMs)
    {
        foreach (var held in state.Held) held.HeldMs = Math.Min(held.HeldMs, nowMs);
    }

    private protected override void Save(StateWriter writer) => writer.Raw(new WindowState { Charger = state }.ToByteArray());

    // Without results on the topic, waiting cannot link a stop to its start. Otherwise a message waits for half of the allowed lateness, so that its
    // samples are still accepted afterwards.
    private long DueOf(HeldItem held) =>
        held.HeldMs + (held.IsStop && state.CallsWithoutResult != HasResults ? ResultWaitMs : Math.Max(ResultWaitMs, Topic.LatenessMs / 2));

    private void CountCallsAndResults()
    {
        var calls = Message.Action == OcppAction.Result || state.CallsWithoutResult == HasResults ? HasResults
            : Math.Min(state.CallsWithoutResult + 1, CallsToAssumeNoResults);
        IsDirty |= calls != state.CallsWithoutResult;
        state.CallsWithoutResult = calls;
    }

    private void CorrectTimes()
    {
        var newestMs = NewestTimeOfMessage();
        var isChanged = false;
        var offsetMs = newestMs == long.MinValue ? 0 : ChargerClock.OffsetOf(state, newestMs, origin.TimestampMs, ref isChanged);
        IsDirty |= isChanged;
        if (offsetMs != 0) Context.Times.Warn().WrongClock++;
        ShiftTimes(offsetMs);
    }

    private long NewestTimeOfMessage()
    {
        var newestMs = Message.TimeMs ?? long.MinValue;
        foreach (var reading in Message.Readings) newestMs = Math.Max(newestMs, reading.TimeMs);
        return newestMs;
    }

    // Afterwards the message and all of its readings have a time, and the readings are in time order.
    private void ShiftTimes(long offsetMs)
    {
        Message.TimeMs = (Message.TimeMs ?? (NewestTimeOfMessage() is > long.MinValue and var newestMs ? newestMs : null)) + offsetMs;
        var timeMs = Message.TimeMs ?? origin.TimestampMs;
        var readings = CollectionsMarshal.AsSpan(Message.Readings);
        foreach (ref var reading in readings) reading = reading with { TimeMs = reading.TimeMs == long.MinValue ? timeMs : reading.TimeMs + offsetMs };
        if (readings.Length > 1) readings.Sort(static (left, right) => left.TimeMs.CompareTo(right.TimeMs));
    }

    // Returns false if the message must wait, because its gun is unknown.
    private bool TryProcess(bool mayGuess)
    {
        var timeMs = Message.TimeMs ?? origin.TimestampMs;
        switch (Message.Action)
        {
            case OcppAction.StartTransaction when Message.Gun > 0:
                StartTransaction(timeMs);
                return true;
            case OcppAction.Result when Message.TransactionId.Length > 0:
                if (Transactions.MatchResult(Message.MessageId, Message.TransactionId) is { } started) Identify(started, Message.TransactionId);
                IsDirty = true;
                return true;
            case OcppAction.StopTransaction:
                return TryStopTransaction(timeMs, mayGuess);
            case OcppAction.MeterValues or OcppAction.TransactionEvent:
                return TryMeter(timeMs);
            case OcppAction.StatusNotification:
                Status(timeMs);
                return true;
            case OcppAction.NotifyEvent:
                var isChanged = false;
                foreach (var fault in Message.Events)
                    isChanged |= SetFault(fault.Evse, fault.Component, fault.IsFault ? fault.Component : "", fault.TimeMs + state.ClockOffsetMs ?? timeMs);
                if (isChanged) Items.Errors(state.Faults, origin, output);
                return true;
            default:
                return true;
        }
    }

    private void StartTransaction(long timeMs)
    {
        var started = Transactions.Start(UseGun(Message.Gun!.Value), timeMs, Message.MessageId);
        NoteStart(started, timeMs, Message.MeterKwh);
        Items.Power(started.Gun, new MeterReading(timeMs, Message.MeterKwh, double.NaN), SamplePhase.Start, origin, output);
        // A gateway may have merged the result into the call.
        if ((Message.TransactionId.Length > 0 ? Message.TransactionId : Transactions.TakeEarlyResult(Message.MessageId)) is { } id) Identify(started, id);
    }

    private void Identify(TransactionState started, string id)
    {
        var wasComplete = started.HasStopMs;
        Transactions.Identify(started, id);
        if (!wasComplete && started.HasStopMs) Items.Session(started, Context.Times.Clock, origin, output);
    }

    private bool TryStopTransaction(long timeMs, bool mayGuess)
    {
        var id = Message.TransactionId;
        var stopped = Transactions.Find(id, timeMs) ?? (Message.Gun > 0 && id.Length > 0 ? Transactions.Add(id, UseGun(Message.Gun.Value), timeMs) : null);
        // With a known gun, the start is the latest one there. Otherwise a result that is still on its way is more reliable than a guess.
        var isGuessed = stopped is null ? mayGuess || id.Length == 0 : !stopped.HasStartMs && state.CallsWithoutResult != HasResults;
        if (isGuessed && Transactions.Guess(Message, timeMs, stopped?.Gun) is { } started)
        {
            if (id.Length > 0) Transactions.Identify(started, id);
            stopped = started;
        }

        if (stopped is null) return false;
        foreach (var reading in Message.Readings)
            if (reading.TimeMs < timeMs && !(stopped.HasStartMs && reading.TimeMs <= stopped.StartMs)) Power(stopped.Gun, reading, SamplePhase.Active);
        var meterKwh = double.IsNaN(Message.MeterKwh) && Message.Readings is [.., var last] ? last.EnergyKwh : Message.MeterKwh;
        Stop(stopped, new MeterReading(timeMs, meterKwh, double.NaN), meterKwh);
        return true;
    }

    private bool TryMeter(long timeMs)
    {
        var id = Message.TransactionId;
        var transaction = Transactions.Find(id, timeMs);
        var gun = Message.Gun > 0 ? UseGun(Message.Gun.Value) : transaction?.Gun;
        // Connector 0 is the meter of the whole charger, so its energy is already in the guns.
        if (gun is null) return Message.Gun == 0 && Message.Action == OcppAction.MeterValues;
        if (id.Length > 0 && transaction?.Gun != gun) (transaction, IsDirty) = (Transactions.Add(id, gun, timeMs), true);
        if (Message.Action == OcppAction.TransactionEvent)
        {
            TransactionEvent(transaction!, timeMs);
            return true;
        }

        // Some chargers keep sending the id of a transaction that has stopped.
        foreach (var reading in Message.Readings)
            Power(gun, reading, transaction is null || (transaction.HasStopMs && reading.TimeMs > transaction.StopMs) ? SamplePhase.None : SamplePhase.Active);
        return true;
    }

    private void TransactionEvent(TransactionState transaction, long timeMs)
    {
        var readings = CollectionsMarshal.AsSpan(Message.Readings);
        var (wasComplete, edge) = (transaction is { HasStartMs: true, HasStopMs: true }, new MeterReading(timeMs, double.NaN, double.NaN));
        var (first, last) = (Message.Readings.FindIndex(HasEnergy), Message.Readings.FindLastIndex(HasEnergy));
        if (first >= 0) NoteFirstReading(transaction, readings[first]);
        if (Message.IdTag.Length > 0 && transaction.IdTagHash == 0) NoteIdTag(transaction);
        var (type, lastKwh) = (Message.EventType, last < 0 ? double.NaN : readings[last].EnergyKwh);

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
            if (!(transaction.HasStopMs && reading.TimeMs > transaction.StopMs)) Power(transaction.Gun, reading, SamplePhase.Active);
        if (type == TransactionEventType.Ended) Stop(transaction, edge, lastKwh);
        if (type != TransactionEventType.Started) return;
        NoteStart(transaction, edge.TimeMs, double.NaN);
        Power(transaction.Gun, edge, SamplePhase.Start);
        if (!wasComplete && transaction.HasStopMs) Items.Session(transaction, Context.Times.Clock, origin, output);

        static bool HasEnergy(MeterReading reading) => !double.IsNaN(reading.EnergyKwh);
    }

    private void NoteStart(TransactionState transaction, long timeMs, double meterKwh)
    {
        (transaction.StartMs, IsDirty) = (timeMs, true);
        if (!double.IsNaN(meterKwh)) NoteFirstReading(transaction, new MeterReading(timeMs, meterKwh, double.NaN));
        if (Message.IdTag.Length > 0) NoteIdTag(transaction);
        Transactions.Trim(Topic.LatenessMs);
    }

    private void NoteFirstReading(TransactionState transaction, in MeterReading reading)
    {
        if (transaction.HasStartKwh && transaction.StartKwhMs <= reading.TimeMs) return;
        (transaction.StartKwh, transaction.StartKwhMs, IsDirty) = (reading.EnergyKwh, reading.TimeMs, true);
    }

    private void NoteIdTag(TransactionState transaction) =>
        (transaction.IdTagHash, transaction.IdTag, IsDirty) = (ChargerTransactions.HashOf(Message.IdTag), Items.IncludesIdTag ? Message.IdTag : "", true);

    private void Stop(TransactionState transaction, in MeterReading last, double meterKwh)
    {
        Power(transaction.Gun, last, SamplePhase.Stop);
        if (transaction.HasStopMs && transaction.StopMs == last.TimeMs) return;
        var isFirst = !transaction.HasStopMs;
        (transaction.StopMs, transaction.StopReason, IsDirty) = (last.TimeMs, Message.StopReason, true);
        if (!double.IsNaN(meterKwh)) transaction.StopKwh = meterKwh;
        if (isFirst && transaction.HasStartMs) Items.Session(transaction, Context.Times.Clock, origin, output);
    }

    private void Power(string gun, in MeterReading reading, SamplePhase phase) => Items.Power(gun, reading, phase, origin, output);

    private void Status(long timeMs)
    {
        var number = Message.Gun!.Value;
        if (number > 0)
        {
            var gun = UseGun(number);
            Items.Status(gun, Message.Status, timeMs, origin, output);
            if (!Transactions.IsCharging(gun)) Power(gun, new MeterReading(timeMs, double.NaN, double.NaN), SamplePhase.None);
        }

        var code = Message.ErrorCode is not ("" or "NoError") ? Message.ErrorCode : Message.Status == "Faulted" ? Message.Status : "";
        if (SetFault(number, "", code, timeMs)) Items.Errors(state.Faults, origin, output);
    }

    // Returns true if the list of errors must be reported: it has changed, or the charger has never reported it.
    private bool SetFault(int number, string component, string code, long timeMs)
    {
        var gun = number == 0 ? "" : NameOf(number);
        var fault = state.Faults.FirstOrDefault(known => known.Gun == gun && known.Component == component);
        if (fault?.TimeMs > timeMs || (fault is null && state.Faults.Count == FaultsMax)) return false;
        var isReported = state.Faults.Count == 0 || code != (fault?.Code ?? "");
        if (fault is null) state.Faults.Add(fault = new FaultState { Gun = gun, Component = component });
        (fault.Code, fault.TimeMs, IsDirty) = (code, timeMs, true);
        return isReported;
    }

    // A charger that sends anything is alive, so its guns without a transaction draw 0 kW.
    private void ReportIdleGuns()
    {
        var hasOwnTime = Message.TimeMs is not null || Message.CurrentTimeMs is not null;
        if (!hasOwnTime && (state.CallsWithoutResult == HasResults && Message.Action is OcppAction.Result or OcppAction.Other
            || ChargerClock.IsSendingBacklog(state, origin.TimestampMs))) return;
        var timeMs = Math.Min(Message.TimeMs ?? Message.CurrentTimeMs ?? origin.TimestampMs, origin.TimestampMs);
        var slot = timeMs / Items.AliveIntervalMs;
        if (slot == state.AliveSlot || state.Guns.Count == 0 || state.NewestHourMs - timeMs > Topic.LatenessMs) return;
        (state.AliveSlot, IsDirty) = (slot, true);
        foreach (var gun in state.Guns)
            if (!Transactions.IsCharging(gun)) Power(gun, new MeterReading(timeMs, double.NaN, double.NaN), SamplePhase.None);
    }

    private void Hold(ReadOnlyMemory<byte> frame, long nowMs)
    {
        IsDirty = true;
        if (state.Held.Any(held => held.Item.Span.SequenceEqual(frame.Span))) return;
        var added = origin.Hold(Topic.OcppViews[0].Name, frame.Span, nowMs);
        (added.Transaction, added.IsStop, added.ClockOffsetMs) = (Message.TransactionId, Message.Action == OcppAction.StopTransaction, state.ClockOffsetMs);
        state.Held.Add(added);
        if (state.Held.Count > HeldMax) Resolve(state.Held[0]);
    }

    // Only a message that has changed the state can have introduced a transaction.
    private void RetryHeld()
    {
        var (id, isStart) = (Message.TransactionId, Message.Action == OcppAction.StartTransaction);
        foreach (var held in state.Held.Where(held => isStart || held.Transaction == id).ToList())
        {
            if (held.Transaction.Length > 0 && Transactions.Find(held.Transaction, 0) is null) continue;
            Reload(held);
            if (TryProcess(mayGuess: false)) IsDirty |= state.Held.Remove(held);
        }
    }

    // The last attempt for a held message. A charger with one gun leaves no doubt.
    private void Resolve(HeldItem held)
    {
        IsDirty |= state.Held.Remove(held);
        Reload(held);
        if (TryProcess(mayGuess: true)) return;
        if (state.Guns is [var only] && !(state.NewestHourMs - Message.TimeMs > Topic.LatenessMs))
        {
            Message.Gun = int.Parse(only, CultureInfo.InvariantCulture);
            if (TryProcess(mayGuess: true)) return;
        }

        var detail = $"No message of charger \"{output.Device}\" has named the connector or EVSE of transaction \"{held.Transaction}\". "
            + "Send the message that starts the transaction, then replay this dead letter.";
        output.Reject(held.Topic, new Rejection("unknown-transaction", detail), held.Item.Memory, origin);
    }

    private void Reload(HeldItem held)
    {
        origin = ItemOrigin.Of(held);
        Items.Reader.Read(held.Item.Span);
        ShiftTimes(held.ClockOffsetMs);
    }

    private string UseGun(int number)
    {
        var gun = NameOf(number);
        if (state.Guns.Contains(gun)) return gun;
        state.Guns.Add(gun);
        IsDirty = true;
        return gun;
    }

    private static string NameOf(int gun) => gun.ToString(CultureInfo.InvariantCulture);
}
