using System.Globalization;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Receives the OCPP messages of one charger, corrects their times, and dispatches them. Messages may arrive in any order and repeatedly: a
/// message whose gun is unknown is held until another message names the gun, or until the gun has to be guessed.
/// </summary>
internal sealed class ChargerWindow(WindowContext context) : DeviceWindow(context)
{
    private const int HeldMax = 1_000, CallsToAssumeNoResults = 20;

    private readonly Charger charger = new(context);

    public override bool IsEmpty => State.CallsWithoutResult == 0 && State.Guns.Count == 0;

    public override long DueMs
    {
        get
        {
            var dueMs = Math.Min(charger.Timelines.DueMs, State.Unsynchronized is [.., var last] ? last.GuessMs : DueTimes.Never);
            for (var index = 0; index < State.Held.Count; index++) dueMs = Math.Min(dueMs, DueOf(State.Held[index]));
            return Math.Min(dueMs, charger.Reliability?.DueMs ?? DueTimes.Never);
        }
    }

    public override long FinalUntilMs => State.FinalUntilMs;

    private TrackedState State => charger.State;
    private OcppItems Items => charger.Items;
    private OcppMessage Message => charger.Message;

    // A message waits for half of the allowed lateness at most, so that its samples are still accepted afterwards.
    private long HoldMs => Math.Max(Charger.ReorderWaitMs, Topic.LatenessMs / 2);

    // A guess waits for messages that were overtaken. While history is replayed, the other chargers of a station could make its samples
    // late meanwhile.
    private bool MayGuessAtOnce =>
        Items.HasLookup && State.CallsWithoutResult == CallsToAssumeNoResults && !charger.Has(ChargerTraits.OutOfOrder);

    public override bool Receive(ReadOnlyMemory<byte> item, in ItemOrigin origin, IDeviceOutput output, long nowMs)
    {
        charger.Output = output;
        charger.NowMs = nowMs;
        if (State.Unsynchronized is [.., var last] && origin.TimestampMs > last.TimeMs) Synchronize();
        charger.Origin = origin;
        if (Items.Reader.Read(item.Span) is { } invalid)
        {
            output.Reject(Topic.Views[0].Name, invalid, item, origin);
            charger.Reliability?.Contacts.Receive();
            Finish();
            return true;
        }

        CountCallsAndResults();
        var previousOffsetMs = State.ClockOffsetMs;
        var offsetMs = new ChargerClock(charger).Correct();
        if (Message.TimeMs < State.NewestHourMs && Message.Action == OcppAction.StartTransaction) charger.Learn(ChargerTraits.OutOfOrder);
        var isUsed = charger.Reliability?.Contacts.Receive() == true;
        if (Message.Action == OcppAction.BootNotification && origin.TimestampMs > State.BootMs) State.BootMs = origin.TimestampMs;
        isUsed |= AwaitsOffset(item, previousOffsetMs) || Process(item, offsetMs);
        Finish();
        return isUsed;
    }

    public override void TimePassed(IDeviceOutput output, long nowMs)
    {
        charger.Output = output;
        charger.NowMs = nowMs;
        if (State.LastRecord is { } record) charger.Origin = ItemOrigin.Of(record);
        // Attempts must not depend on lag, so a wait then ends only after the shard has read the records that it waits for.
        var clockMs = charger.Reliability is null ? nowMs : Math.Min(nowMs, output.SourceClockMs(Topic));
        if (State.Unsynchronized is [.., var last] && last.GuessMs <= clockMs) Synchronize();
        foreach (var held in State.Held.Where(held => DueOf(held) <= clockMs).OrderBy(held => held.TimeMs).ToList())
            Resolve(held, isFinal: held.HeldMs + HoldMs <= clockMs);
        State.ExpireWaits(clockMs, long.MinValue, long.MinValue);
        charger.Reliability?.TimePassed(clockMs);
        Finish();
    }

    public override void Place(IDeviceHost host, long nowMs)
    {
        if (charger.Reliability is null) return;
        charger.Output = host;
        new ChargerMoves(charger, host, nowMs).Place();
        if (!State.IsChanged) return;
        State.EndChange(State.LastRecord is { } record ? ItemOrigin.Of(record) : charger.Origin);
        IsDirty = true;
    }

    public override bool TryRedirect(
        TopicConfiguration view, ReadOnlyMemory<byte> item, in ItemOrigin origin, bool isReplayed, IDeviceOutput output)
    {
        charger.Output = output;
        return new ChargerViews(charger, origin).TryRedirect(view, item, isReplayed);
    }

    public override void Forget(IDeviceHost host, long nowMs)
    {
        if (charger.Reliability is null) return;
        charger.Output = host;
        new ChargerMoves(charger, host, nowMs).Forget();
    }

    public override void Restore(WindowState saved)
    {
        if (saved.Charger is not { } stored) return;
        if (!stored.Transactions.All(ChargerUpgrade.IsReconciled)) ChargerUpgrade.Adopt(stored);
        // Events that ended when the views were removed would look like a silence if the views were added again.
        if (charger.Reliability is null) stored.Reliability = null;
        if (stored.Reliability is { Basis: null } earlier)
        {
            ChargerIds.Upgrade(earlier, stored.Guns);
            new OfflineLimit(earlier, null).Upgrade();
        }

        charger.State = new TrackedState(stored, charger);
    }

    public override void LimitTimers(long nowMs) => State.LimitTimers(nowMs);

    public override void Skip(BacklogGap gap) => IsDirty |= State.Skip(gap);

    public override byte[] Save() => State.Save(Context.Writer);

    private long DueOf(HeldItem held) => Math.Min(held.HeldMs + HoldMs, held.GuessMs == 0 ? long.MaxValue : held.GuessMs);

    private void Finish()
    {
        if (!State.IsChanged) return;
        charger.Reliability?.Commit();
        State.EndChange(charger.Origin);
        IsDirty = true;
    }

    private void RejectValue(string problem, ReadOnlyMemory<byte> item, in ItemOrigin origin) => charger.Output.Reject(
        Topic.Views[0].Name, new Rejection(OcppReader.InvalidCode, $"{problem} The other values of the message were used."), item, origin);

    private void RejectFurtherGun(int number, ReadOnlyMemory<byte> frame, in ItemOrigin origin) => charger.Output.Reject(
        Topic.Views[0].Name,
        new Rejection(
            "too-many-guns", FormattableString.Invariant($"The message names connector {number}, but charger \"{charger.Output.Device}\" ")
            + $"already has {Charger.GunsMax} connectors. Only the data of those connectors was used. "
            + "Check that the record key names one charger."),
        frame, origin);

    private void CountCallsAndResults()
    {
        var calls = Message.Action == OcppAction.Result || charger.HasResults ? Charger.ResultSeen
            : Math.Min(State.CallsWithoutResult + 1, CallsToAssumeNoResults);
        if (calls != State.CallsWithoutResult) State.CallsWithoutResult = calls;
    }

    // The message that reveals a wrong clock may be the oldest of a queue. The newest message of that queue gives the offset for all of
    // them.
    private bool AwaitsOffset(ReadOnlyMemory<byte> frame, long previousOffsetMs)
    {
        var waiting = State.Unsynchronized;
        var changeMs = State.ClockOffsetMs == 0 ? 0 : State.ClockOffsetMs - previousOffsetMs;
        var revealsWrongClock = changeMs != 0 && Message.IsMetering;
        var beginsWait = revealsWrongClock && !new ChargerClock(charger).IsSendingBacklog;
        if (waiting.Count == 0 && !beginsWait) return false;

        var added = charger.Origin.Hold(Topic.Views[0].Name, frame.Span, charger.NowMs);
        added.ClockOffsetMs = Message.OffsetMs;
        added.GuessMs = changeMs == 0 ? waiting[^1].GuessMs : charger.NowMs + Charger.ReorderWaitMs;
        added.TimeMs = changeMs == 0 ? waiting[^1].TimeMs : charger.RecordMs + Charger.ReorderWaitMs;
        for (var index = 0; index < waiting.Count && changeMs is < 0 and > -ChargerClock.QueueMaxMs; index++)
            if (waiting[index].ClockOffsetMs + changeMs == added.ClockOffsetMs) waiting[index].ClockOffsetMs += changeMs;
        waiting.Add(added);
        if (waiting.Count == HeldMax) Synchronize();
        return true;
    }

    private void Synchronize()
    {
        var waiting = State.Unsynchronized.ToList();
        State.Unsynchronized.Edit().Clear();
        foreach (var held in waiting)
        {
            Reload(held);
            Process(held.Item.Memory, held.ClockOffsetMs);
        }
    }

    // Returns false if no view needs the message.
    private bool Process(ReadOnlyMemory<byte> frame, long offsetMs)
    {
        var origin = charger.Origin;
        ResolveBefore(Message.TimeMs - HoldMs ?? 0, frame.Span, offsetMs);
        var itemCount = Items.Count;
        var problem = Message.Problem;
        charger.Observations?.RecordAuthorization();
        charger.FurtherGun = null;
        var isProcessed = TryProcess(MayGuessAtOnce && Message.Action == OcppAction.StopTransaction);
        if (charger.FurtherGun is { } further) RejectFurtherGun(further, frame, origin);
        ReportIdleGuns();
        var isRejected = problem is not null || charger.FurtherGun is not null;
        var isHeldOrEmitted = !isProcessed || Items.Count > itemCount;
        var isUsed = isRejected || isHeldOrEmitted || ConcernsSession();
        if (problem is not null) RejectValue(problem, frame, origin);
        if (!isProcessed) Hold(frame, offsetMs);
        else if (State.Held.Count > 0 && State.IsChanged) RetryHeld();
        charger.Origin = origin;
        return isUsed;
    }

    private bool ConcernsSession()
    {
        if (Message is { TransactionId.IsEmpty: false } or { IsMetering: true, Gun: not 0 }) return true;
        return Items.HasAttempts && Message is { PresentsId: true } or { RejectsId: true };
    }

    // Returns false if the message must wait, because its gun is unknown.
    private bool TryProcess(bool mayGuess)
    {
        var isProcessed = TryDispatch(mayGuess);
        if (State.IsChanged) charger.Timelines.Commit();
        return isProcessed;
    }

    private bool TryDispatch(bool mayGuess)
    {
        if (Message is { Action: not OcppAction.Other, Gun: { } number } && !charger.HasCapacityFor(number)) return true;
        var metering = new ChargerMetering(charger);
        switch (Message.Action)
        {
            case OcppAction.MeterValues or OcppAction.TransactionEvent:
                return metering.TryMeter(mayGuess);
            case OcppAction.StopTransaction:
                return metering.TryStop(mayGuess);
            case OcppAction.StartTransaction:
                metering.OnStart();
                break;
            case OcppAction.Result when !Message.TransactionId.IsEmpty:
                metering.OnResult();
                break;
            case OcppAction.Error:
                charger.Transactions.Refuse(Message.MessageId);
                break;
            case OcppAction.StatusNotification:
                new ChargerStatuses(charger).OnStatusNotification();
                break;
            case OcppAction.NotifyEvent:
                new ChargerStatuses(charger).OnNotifyEvent();
                break;
            default:
                break;
        }

        return true;
    }

    // A charger that sends anything is alive, so its guns without a transaction draw 0 kW.
    private void ReportIdleGuns()
    {
        var recordMs = charger.Origin.TimestampMs;
        var hasOwnTime = Message.TimeMs is not null || Message.CurrentTimeMs is not null;
        var mayBeFromServer = charger.HasResults && Message.Action is OcppAction.Result or OcppAction.Error or OcppAction.Other;
        var showsActivity = hasOwnTime || !mayBeFromServer;
        if (!showsActivity || charger.IsTimeUnknown) return;
        var timeMs = Math.Min(Message.TimeMs ?? Math.Min(Message.CurrentTimeMs ?? recordMs, charger.PresentMs), recordMs);
        // Any other message may belong to an offline queue that also has the missing readings.
        if (Message.Action == OcppAction.Heartbeat || Message is { CurrentTimeMs: not null, HeartbeatMs: 0 }) charger.CheckOverdue(timeMs);
        var slot = timeMs / Items.AliveIntervalMs;
        if (slot == State.AliveSlot || State.Guns.Count == 0 || State.NewestHourMs - timeMs > HoldMs) return;
        State.AliveSlot = slot;
        for (var index = 0; index < State.Guns.Count; index++) charger.ReportIfIdle(State.Guns[index], timeMs);
    }

    private void Hold(ReadOnlyMemory<byte> frame, long offsetMs)
    {
        if (State.Held.Any(held => held.Item.Span.SequenceEqual(frame.Span))) return;
        var added = charger.Origin.Hold(Topic.Views[0].Name, frame.Span, charger.NowMs);
        added.Transaction = Message.TransactionId.ToString();
        added.IsStop = Message.Action == OcppAction.StopTransaction;
        added.ClockOffsetMs = offsetMs;
        added.TimeMs = charger.TimeMs;
        added.GuessMs = added.IsStop ? GuessMsOf(added) : charger.NowMs + Charger.ResultWaitMs;
        State.Held.Add(added);
        if (State.Held.Count > HeldMax) Resolve(State.Held[0], isFinal: true);
    }

    private bool IsOfConnectorZero => Message is { Action: OcppAction.MeterValues, Gun: 0 };

    private long GuessMsOf(HeldItem stop) => charger.NowMs + (stop.Transaction.Length == 0 ? Charger.ReorderWaitMs : charger.GuessWaitMs);

    private void RetryHeld()
    {
        var id = Message.TransactionId.ToString();
        var isStart = Message.Action == OcppAction.StartTransaction;
        foreach (var held in State.Held.Where(held => isStart || held.Transaction == id).OrderBy(held => held.TimeMs).ToList())
        {
            if (isStart && held is { IsStop: true, GuessMs: 0 }) State.Edit(held).GuessMs = GuessMsOf(held);
            if (charger.Transactions.Find(held.Transaction, 0) is null) continue;
            Reload(held);
            if (TryProcess(mayGuess: false)) State.Held.Remove(held);
        }
    }

    // When history is replayed, event time passes much faster than the timers. What waits is resolved before the current message makes it
    // late.
    private void ResolveBefore(long beforeMs, ReadOnlySpan<byte> frame, long offsetMs)
    {
        var origin = charger.Origin;
        if (State.Held.Count > 0 && ResolveHeldBefore(beforeMs))
        {
            charger.Origin = origin;
            Items.Reader.Read(frame);
            Message.ShiftTimes(offsetMs, origin.TimestampMs);
        }

        State.ExpireWaits(long.MinValue, origin.TimestampMs, beforeMs);
        if (!State.IsChanged) return;
        charger.Timelines.Trim(State.NewestHourMs - Topic.LatenessMs);
        charger.Transactions.Trim(Topic.LatenessMs);
    }

    private bool ResolveHeldBefore(long beforeMs)
    {
        // A guess is made after half of the allowed lateness at the latest, and the last attempt after all of it.
        var arrivedBeforeMs = charger.RecordMs - Charger.ResultWaitMs;
        var old = State.Held.Where(
            held => held.GuessMs == 0 ? held.TimeMs < beforeMs - HoldMs : held.TimeMs < beforeMs || held.TimestampMs < arrivedBeforeMs)
            .OrderBy(held => held.TimeMs).ToList();
        foreach (var held in old) Resolve(held, isFinal: beforeMs - held.TimeMs > HoldMs);
        return old.Count > 0;
    }

    private void Resolve(HeldItem held, bool isFinal)
    {
        State.Edit(held).GuessMs = 0;
        Reload(held);
        if (IsOfConnectorZero) charger.Learn(ChargerTraits.MetersOnConnectorZero);
        var isProcessed = TryProcess(mayGuess: true);
        if (isProcessed || isFinal)
        {
            State.Held.Remove(held);
        }
        else if (held.IsStop || Message.Readings.Count > 0)
        {
            charger.Warn(held.IsStop ? ChargerWarningKind.UnmatchedStop : ChargerWarningKind.UnusedReading, Charger.NoGun,
                $"A message of transaction \"{held.Transaction}\" fits no connector. "
                + "The message is held, and its energy is not counted so far.");
        }

        if (isProcessed || !isFinal) return;

        // An OCPP 2 transaction has no EVSE if no cable was plugged in. For other messages, a charger with one gun leaves no doubt.
        if (Message is { Action: OcppAction.TransactionEvent, Readings: [] }) return;
        if (State.Guns is [var only])
        {
            Message.Gun = int.Parse(only, CultureInfo.InvariantCulture);
            if (TryProcess(mayGuess: true)) return;
        }

        var detail =
            $"No message of charger \"{charger.Output.Device}\" has named the connector or EVSE of transaction \"{held.Transaction}\". "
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
