using System.Globalization;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Ocpp;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Receives the OCPP messages of one charger, corrects their times, and dispatches them. Messages may arrive in any order and repeatedly: a message
/// whose gun is unknown is held until another message names the gun, or until the gun has to be guessed.
/// </summary>
/// <remarks>An ordinary meter value allocates nothing, and does not cause a write of this row.</remarks>
internal sealed class ChargerWindow(WindowContext context) : DeviceWindow(context)
{
    private const int HeldMax = 1_000, CallsToAssumeNoResults = 20;

    // How long readings of connector 0 wait for a reading of a gun.
    private const long ConnectorZeroWaitMs = 15 * 60_000;

    private readonly Charger charger = new(context);

    public override bool IsEmpty => State.CallsWithoutResult == 0 && State.Guns.Count == 0;

    public override long DueMs
    {
        get
        {
            var dueMs = Sessions.DueMs;
            for (var index = 0; index < State.Held.Count; index++) dueMs = Math.Min(dueMs, DueOf(State.Held[index]));
            return dueMs;
        }
    }

    private ChargerState State => charger.State;
    private OcppItems Items => charger.Items;
    private OcppMessage Message => charger.Message;
    private ChargerSessions Sessions => new(charger);

    // A message waits for half of the allowed lateness at most, so that its samples are still accepted afterwards.
    private long HoldMs => Math.Max(Charger.ReorderWaitMs, Topic.LatenessMs / 2);

    // A guess waits for messages that were overtaken. While history is replayed, the other chargers of a station could make its samples late meanwhile.
    private bool MayGuessAtOnce => Items.HasLookup && State.CallsWithoutResult == CallsToAssumeNoResults && !charger.Has(ChargerTraits.OutOfOrder);

    public override bool Receive(ReadOnlyMemory<byte> item, in ItemOrigin origin, IDeviceOutput output, long nowMs)
    {
        (charger.Origin, charger.Output, charger.NowMs) = (origin, output, nowMs);
        if (Items.Reader.Read(item.Span) is { } invalid)
        {
            output.Reject(Topic.OcppViews[0].Name, invalid, item, origin);
            return true;
        }

        CountCallsAndResults();
        var offsetMs = CorrectTimes();
        if (Message.TimeMs is { } timeMs) ResolveBefore(timeMs - HoldMs, item.Span, offsetMs);
        var (itemCount, problem) = (Items.Count, Message.Problem);
        var isProcessed = TryProcess(MayGuessAtOnce);
        ReportIdleGuns();
        var isUsed = !isProcessed || problem is not null || Items.Count > itemCount || !Message.TransactionId.IsEmpty;
        if (problem is not null) RejectValue(problem, item, origin);
        if (!isProcessed) Hold(item, offsetMs);
        else if (State.Held.Count > 0 && charger.IsChanged) RetryHeld();
        Finish();
        return isUsed;
    }

    public override void TimePassed(IDeviceOutput output, long nowMs)
    {
        (charger.Output, charger.NowMs) = (output, nowMs);
        foreach (var held in State.Held.Where(held => DueOf(held) <= nowMs).OrderBy(held => held.TimeMs).ToList())
            Resolve(held, isFinal: held.HeldMs + HoldMs <= nowMs);
        Sessions.Complete(nowMs, long.MinValue);
        Finish();
    }

    public override void Restore(WindowState saved)
    {
        if (saved.Charger is not { } stored) return;
        charger.State = stored;
        foreach (var transaction in stored.Transactions)
            if (transaction.IsLastVolatile) transaction.ClearLastKwh();
    }

    public override void LimitTimers(long nowMs)
    {
        foreach (var held in State.Held.Concat(State.Transactions.Select(transaction => transaction.Pending).OfType<HeldItem>()))
            (held.HeldMs, held.GuessMs) = (Math.Min(held.HeldMs, nowMs), Math.Min(held.GuessMs, nowMs + ChargerIntervals.AlignedWaitMs));
    }

    public override byte[] Save() => new WindowState { Charger = State }.ToByteArray();

    private long DueOf(HeldItem held) => Math.Min(held.HeldMs + HoldMs, held.GuessMs == 0 ? long.MaxValue : held.GuessMs);

    private void Finish()
    {
        if (!charger.IsChanged) return;
        (IsDirty, charger.IsChanged) = (true, false);
    }

    private void RejectValue(string problem, ReadOnlyMemory<byte> item, in ItemOrigin origin) => charger.Output.Reject(
        Topic.OcppViews[0].Name, new Rejection(OcppReader.InvalidCode, $"{problem} The other values of the message were used."), item, origin);

    private void CountCallsAndResults()
    {
        var calls = Message.Action == OcppAction.Result || charger.HasResults ? Charger.ResultSeen
            : Math.Min(State.CallsWithoutResult + 1, CallsToAssumeNoResults);
        charger.IsChanged |= calls != State.CallsWithoutResult;
        State.CallsWithoutResult = calls;
    }

    // Returns the offset that was added.
    private long CorrectTimes()
    {
        var (recordMs, isChanged) = (charger.Origin.TimestampMs, Message.Action == OcppAction.BootNotification && ChargerClock.Reboot(State));
        var (mayBeReplay, presentMs) = (ChargerClock.MayBeReplay(State, recordMs), charger.PresentMs);
        // Chargers report their status before they have set their clock. That time must not make the record timestamp the charger's present.
        var isUnset = mayBeReplay && Message is { Action: OcppAction.StatusNotification, TimeMs: { } ownMs } && ChargerClock.IsUnset(ownMs, recordMs);
        if (isUnset) Message.TimeMs = null;
        var newestMs = Message.NewestMs;
        var offsetMs = newestMs == long.MinValue ? 0 : ChargerClock.OffsetOf(State, newestMs, recordMs, presentMs, ref isChanged);
        // An old time of the central system shows that a log is replayed.
        if (Message is { Action: OcppAction.Result, CurrentTimeMs: { } serverMs } && ChargerClock.IsOld(serverMs, recordMs)
            && !ChargerClock.IsUnset(serverMs, recordMs))
        {
            isChanged |= ChargerClock.Note(State, newestMs = serverMs, recordMs);
        }

        if (newestMs > long.MinValue) charger.NewestMs = Math.Max(charger.NewestMs, newestMs + offsetMs);
        else if (mayBeReplay && State.FirstUntimedMs == 0) (State.FirstUntimedMs, isChanged) = (recordMs, true);
        if (mayBeReplay && newestMs > long.MinValue && ChargerClock.IsOld(newestMs + offsetMs, recordMs)) new ChargerStatuses(charger).ForgetTimes();
        charger.IsChanged |= isChanged;
        if (offsetMs != 0 || isUnset) Context.Times.Warn().WrongClock++;
        Message.ShiftTimes(offsetMs, presentMs);
        if (Message.TimeMs < State.NewestHourMs && Message.Action == OcppAction.StartTransaction) charger.Learn(ChargerTraits.OutOfOrder);
        return offsetMs;
    }

    // Returns false if the message must wait, because its gun is unknown.
    private bool TryProcess(bool mayGuess)
    {
        var metering = new ChargerMetering(charger);
        switch (Message.Action)
        {
            case OcppAction.MeterValues or OcppAction.TransactionEvent:
                return metering.TryMeter();
            case OcppAction.StopTransaction:
                return metering.TryStop(mayGuess);
            case OcppAction.StartTransaction:
                metering.Start();
                break;
            case OcppAction.Result when !Message.TransactionId.IsEmpty:
                metering.Result();
                break;
            case OcppAction.Error:
                charger.IsChanged |= charger.Transactions.Refuse(Message.MessageId);
                break;
            case OcppAction.StatusNotification:
                new ChargerStatuses(charger).StatusNotification();
                break;
            case OcppAction.NotifyEvent:
                new ChargerStatuses(charger).NotifyEvent();
                break;
            default:
                break;
        }

        return true;
    }

    // A charger that sends anything is alive, so its guns without a transaction draw 0 kW. Reporting a slot again after a restart is harmless.
    private void ReportIdleGuns()
    {
        var recordMs = charger.Origin.TimestampMs;
        var hasOwnTime = Message.TimeMs is not null || Message.CurrentTimeMs is not null;
        var mayBeFromServer = charger.HasResults && Message.Action is OcppAction.Result or OcppAction.Error or OcppAction.Other;
        if ((!hasOwnTime && mayBeFromServer) || charger.IsTimeUnknown) return;
        var timeMs = Math.Min(Message.TimeMs ?? Math.Min(Message.CurrentTimeMs ?? recordMs, charger.PresentMs), recordMs);
        var slot = timeMs / Items.AliveIntervalMs;
        if (slot == State.AliveSlot || State.Guns.Count == 0 || State.NewestHourMs - timeMs > HoldMs) return;
        State.AliveSlot = slot;
        for (var index = 0; index < State.Guns.Count; index++) charger.ReportIfIdle(State.Guns[index], timeMs);
    }

    private void Hold(ReadOnlyMemory<byte> frame, long offsetMs)
    {
        if (State.Held.Any(held => held.Item.Span.SequenceEqual(frame.Span))) return;
        var added = charger.Origin.Hold(Topic.OcppViews[0].Name, frame.Span, charger.NowMs);
        (added.Transaction, added.IsStop) = (Message.TransactionId.ToString(), Message.Action == OcppAction.StopTransaction);
        (added.ClockOffsetMs, added.TimeMs, charger.IsChanged) = (offsetMs, charger.TimeMs, true);
        if (added.IsStop) added.GuessMs = GuessMsOf(added);
        else if (IsOfConnectorZero) added.GuessMs = charger.NowMs + ConnectorZeroWaitMs;
        State.Held.Add(added);
        if (State.Held.Count > HeldMax) Resolve(State.Held[0], isFinal: true);
    }

    private bool IsOfConnectorZero => Message is { Action: OcppAction.MeterValues, Gun: 0 };

    private long GuessMsOf(HeldItem stop) => charger.NowMs + (stop.Transaction.Length == 0 ? Charger.ReorderWaitMs : charger.GuessWaitMs);

    private void RetryHeld()
    {
        var (id, isStart) = (Message.TransactionId.ToString(), Message.Action == OcppAction.StartTransaction);
        foreach (var held in State.Held.Where(held => isStart || held.Transaction == id).OrderBy(held => held.TimeMs).ToList())
        {
            if (isStart && held is { IsStop: true, GuessMs: 0 }) held.GuessMs = GuessMsOf(held);
            if (charger.Transactions.Find(held.Transaction, 0) is null) continue;
            Reload(held);
            if (TryProcess(mayGuess: false)) State.Held.Remove(held);
        }
    }

    // When history is replayed, event time passes much faster than the timers. What waits is resolved before the current message makes it late.
    private void ResolveBefore(long beforeMs, ReadOnlySpan<byte> frame, long offsetMs)
    {
        var origin = charger.Origin;
        if (State.Held.Count > 0 && ResolveHeldBefore(beforeMs))
        {
            charger.Origin = origin;
            Items.Reader.Read(frame);
            Message.ShiftTimes(offsetMs, origin.TimestampMs);
        }

        Sessions.Complete(long.MinValue, beforeMs);
        if (charger.IsChanged) charger.Transactions.Trim(Topic.LatenessMs);
    }

    private bool ResolveHeldBefore(long beforeMs)
    {
        // A guess is made after half of the allowed lateness, and the last attempt after all of it.
        var old = State.Held.Where(held => held.TimeMs < beforeMs - (held.GuessMs == 0 ? HoldMs : 0)).OrderBy(held => held.TimeMs).ToList();
        foreach (var held in old) Resolve(held, isFinal: beforeMs - held.TimeMs > HoldMs);
        return old.Count > 0;
    }

    private void Resolve(HeldItem held, bool isFinal)
    {
        (held.GuessMs, charger.IsChanged) = (0, true);
        Reload(held);
        if (IsOfConnectorZero) charger.Learn(ChargerTraits.MetersOnConnectorZero);
        var isProcessed = TryProcess(mayGuess: true);
        if (isProcessed || isFinal) State.Held.Remove(held);
        if (isProcessed || !isFinal) return;

        // An OCPP 2 transaction has no EVSE if no cable was plugged in. For other messages, a charger with one gun leaves no doubt.
        if (Message is { Action: OcppAction.TransactionEvent, Readings: [] }) return;
        if (State.Guns is [var only])
        {
            Message.Gun = int.Parse(only, CultureInfo.InvariantCulture);
            if (TryProcess(mayGuess: true)) return;
        }

        var detail = $"No message of charger \"{charger.Output.Device}\" has named the connector or EVSE of transaction \"{held.Transaction}\". "
            + "Send the message that starts the transaction, then replay this dead letter.";
        charger.Output.Reject(held.Topic, new Rejection("unknown-transaction", detail), held.Item.Memory, charger.Origin);
    }

    private void Reload(HeldItem held)
    {
        charger.Origin = ItemOrigin.Of(held);
        Items.Reader.Read(held.Item.Span);
        Message.ShiftTimes(held.ClockOffsetMs, held.TimestampMs);
    }
}
