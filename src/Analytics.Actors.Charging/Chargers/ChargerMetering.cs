using System.Runtime.InteropServices;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Protocol;
using static System.FormattableString;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Turns transaction messages and meter values into the points of a gun. A method returns false if the gun is not known yet.
/// </summary>
internal readonly struct ChargerMetering(Charger charger)
{
    // Meters send the highest 32-bit numbers in Wh for an invalid value.
    private const double SignedMaxKwh = int.MaxValue / 1000.0, UnsignedMaxKwh = uint.MaxValue / 1000.0, RegisterMaxKwh = 1e11;

    private OcppMessage Message => charger.Message;
    private ChargerTransactions Transactions => charger.Transactions;
    private bool IsStop => Message.Action == OcppAction.StopTransaction || Message.EventType == TransactionEventType.Ended;
    private bool IsStart => Message.EventType == TransactionEventType.Started;
    private string? NamedGun => Message.Gun > 0 ? charger.UseGun(Message.Gun.Value) : null;

    public void OnStart()
    {
        if ((NamedGun ?? charger.UseOnlyGun()) is not { } gun)
        {
            charger.Warn(
                ChargerWarningKind.UnusedReading, Charger.NoGun, "A start names connector 0 of a charger with several connectors, and was ignored.");
            return;
        }

        if (Transactions.StartBefore(gun, charger.TimeMs) is { } running && IsRetryOf(running, Message.MeterKwh))
            Message.TimeMs = running.StartMs;
        var started = Transactions.Start(gun, charger.TimeMs, Message.MessageId);
        // A gateway may have merged the result into the call.
        var id = Message.TransactionId.IsEmpty ? Transactions.TakeEarlyResult(Message.MessageId) : Message.TransactionId.ToString();
        if (id is not null) Transactions.Identify(started, id, isEarly: Message.TransactionId.IsEmpty);
        NoteStart(started, new MeterReading(charger.TimeMs, Message.MeterKwh));
    }

    /// <summary>Applies the result of <c>StartTransaction</c>.</summary>
    public void OnResult()
    {
        var id = Message.TransactionId.ToString();
        if (Transactions.MatchResult(Message.MessageId, id) is { } started) Transactions.Identify(started, id);
    }

    public bool TryStop(bool mayGuess)
    {
        if (new StopMatcher(charger).Find(NamedGun, mayGuess) is not { } stopped) return false;
        var last = new MeterReading(charger.TimeMs);
        foreach (var reading in Message.Readings)
        {
            if (reading.TimeMs >= last.TimeMs) last = reading with { TimeMs = last.TimeMs };
            else Add(stopped.Gun, stopped, PointKind.Reading,
                reading.TimeMs <= stopped.StartMs ? reading with { EnergyKwh = double.NaN } : reading);
        }

        var isMeasured = Message.MeterKwh > 0 && Message.MeterKwh != stopped.StartKwh;
        NoteStop(stopped, isMeasured || !last.HasRegister ? last with { EnergyKwh = Message.MeterKwh } : last);
        return true;
    }

    /// <summary>Applies <c>MeterValues</c> or <c>TransactionEvent</c>.</summary>
    public bool TryMeter(bool mayGuess)
    {
        var timeMs = charger.TimeMs;
        var gun = NamedGun;
        var isEvent = Message.Action == OcppAction.TransactionEvent;
        var transaction = Transactions.Find(Message.TransactionId, timeMs, gun);
        if (Message.Gun == 0 && !isEvent)
        {
            // Connector 0 is the meter of the whole charger. It stands for a gun only if that gun has no readings of its own.
            if (charger.Has(ChargerTraits.MetersOnGuns) || !HasValue()) return true;
            if (transaction is null && !charger.Has(ChargerTraits.MetersOnConnectorZero)) return false;
            gun = transaction?.Gun ?? charger.UseOnlyGun();
            if (gun is null)
            {
                if (!charger.State.Guns.All(charger.IsIdle))
                    charger.Warn(ChargerWarningKind.UnusedReading, Charger.NoGun,
                        "Only connector 0 has readings, and they cannot be divided between the charger's connectors.");
                return true;
            }
        }
        else
        {
            gun ??= transaction?.Gun;
            var isReading = Message.EventType == TransactionEventType.Updated && HasValue();
            if (gun is not null && isReading) charger.Learn(ChargerTraits.MetersOnGuns);
        }

        if (mayGuess) gun ??= GuessGun();
        if (gun is null) return false;
        var isRetry = IsRetriedEvent(transaction);
        if (isRetry && IsStart) return true;
        var isKnown = isRetry || IsCurrent(transaction);
        if (!isKnown && !Message.TransactionId.IsEmpty) transaction = Transactions.Add(Message.TransactionId.ToString(), gun, timeMs);
        if (!IsStart && !IsStop) WarnOfUnusedRegister(gun);
        if (isEvent) OnTransactionEvent(charger.State.Edit(transaction!));
        else foreach (var reading in Message.Readings) Add(gun, transaction, PointKind.Reading, reading);
        return true;
    }

    private string? GuessGun() => !IsStart && HasValue() ? new StopMatcher(charger).GuessGun(Message.Readings[^1].EnergyKwh) : null;

    // False if the id is new, or has been reused for a later transaction.
    private bool IsCurrent(TransactionState? named)
    {
        if (named is null) return false;
        return IsStart ? !named.StartsBefore(charger.TimeMs) : !Transactions.IsReused(named, charger.TimeMs);
    }

    private bool IsRetriedEvent(TransactionState? named)
    {
        if (Message.Readings is not [.., { EnergyKwh: > 0 and var kwh }]) return false;
        return IsStart ? IsRetryOf(named, kwh) : IsStop && kwh == named?.StopKwh;
    }

    // Some chargers give each retry of a start a new timestamp. A held stop may show that the first start was aborted instead.
    private bool IsRetryOf(TransactionState? running, double kwh)
    {
        if (running is not { HasStartMs: true, StartKwh: > 0 } || running.StartKwh != kwh) return false;
        var timeMs = charger.TimeMs;
        var followsSoon = timeMs - running.StartMs is > 0 and < 60_000;
        if (!followsSoon || running.StopsBefore(timeMs + 1)) return false;
        return !charger.State.Held.Where(held => held.IsStop).Any(stop => stop.TimeMs >= running.StartMs && stop.TimeMs <= timeMs);
    }

    private void WarnOfUnusedRegister(string gun)
    {
        if (Message.UnusedValue is { } why && !Message.Readings.Exists(static reading => reading.HasRegister))
            charger.Warn(ChargerWarningKind.UnusedReading, gun, $"The only register of a message {why}, and was ignored.");
    }

    private bool HasValue() => Message.Readings.Exists(static reading => reading.HasValue);

    private void OnTransactionEvent(TransactionState transaction)
    {
        var timeMs = charger.TimeMs;
        var type = Message.EventType;
        var readings = CollectionsMarshal.AsSpan(Message.Readings);
        var edge = new MeterReading(timeMs);
        if (transaction.IdTagHash == 0) NoteIdTag(transaction);

        // The first or last reading carries the start or stop itself, unless it was taken later or earlier than the event.
        if (type == TransactionEventType.Started && readings.Length > 0 && readings[0].TimeMs <= timeMs)
        {
            edge = readings[0] with { TimeMs = timeMs };
            readings = readings[1..];
        }
        else if (type == TransactionEventType.Ended && readings.Length > 0 && readings[^1].TimeMs >= timeMs)
        {
            edge = readings[^1] with { TimeMs = timeMs };
            readings = readings[..^1];
        }

        // The register of the start may come with any event.
        if (!double.IsNaN(Message.BeginKwh) && !transaction.HasStartKwh)
        {
            transaction.StartKwh = Message.BeginKwh;
            if (transaction.HasStartMs)
                Add(transaction.Gun, transaction, PointKind.Start, new MeterReading(transaction.StartMs, Message.BeginKwh));
        }

        if (type == TransactionEventType.Started)
            NoteStart(transaction, edge.HasRegister || !transaction.HasStartKwh ? edge : edge with { EnergyKwh = transaction.StartKwh });
        if (type != TransactionEventType.Ended && Message.ChargingState.Length > 0)
            charger.NoteStatus(transaction.Gun, Message.ChargingState, timeMs);
        foreach (var reading in readings) Add(transaction.Gun, transaction, PointKind.Reading, reading);
        if (type == TransactionEventType.Ended) NoteStop(transaction, edge);
    }

    private void NoteStart(TransactionState transaction, in MeterReading first)
    {
        transaction.StartMs = first.TimeMs;
        transaction.ReconciledMs = Math.Max(transaction.StartMs, transaction.StopMs);
        if (first.HasRegister) transaction.StartKwh = first.EnergyKwh;
        NoteIdTag(transaction);
        charger.Observations?.RecordStart(transaction);
        Add(transaction.Gun, transaction, PointKind.Start, first);
    }

    private void NoteIdTag(TransactionState transaction)
    {
        if (Message.IdTag.Length == 0) return;
        transaction.IdTagHash = ChargerTransactions.HashOf(Message.IdTag);
        if (charger.Items.IncludesIdTag && !transaction.IsReported) transaction.IdTag = Message.IdTag;
    }

    private void NoteStop(TransactionState transaction, in MeterReading last)
    {
        if (!transaction.HasStopMs)
        {
            new ChargerIntervals(charger).AddOfStop(transaction);
            transaction.ReconciledMs = transaction.StopMs = Math.Max(last.TimeMs, transaction.StartMs);
            if (!transaction.IsReported) transaction.StopReason = Message.StopReason;
            if (last.HasRegister) transaction.StopKwh = last.EnergyKwh;
            if (last.TimeMs < transaction.StartMs)
                charger.Warn(ChargerWarningKind.WrongClock, transaction.Gun,
                    "A stop has an earlier time than its start, and was given the time of the start.");
        }
        else if (last.TimeMs > transaction.StopMs && last.EnergyKwh == transaction.StopKwh)
        {
            // Some chargers give each retry a new timestamp.
            return;
        }

        Add(transaction.Gun, transaction, PointKind.Stop, last);
    }

    /// <param name="named">The transaction whose id the message has, or null.</param>
    private void Add(string gun, TransactionState? named, PointKind kind, in MeterReading reading)
    {
        // Some chargers keep sending the id of a transaction that has stopped.
        if (named is { HasStopMs: true } && reading.TimeMs > named.StopMs) named = null;
        if (reading.HasInterval && !IsStop)
            new ChargerIntervals(charger).Add(gun, named ?? Transactions.RunningOn(gun, reading.TimeMs), reading);

        var point = charger.Reconciler.Pool.Rent(kind, reading.TimeMs);
        point.HasInterval = reading.HasInterval && !(reading.EnergyKwh > 0);
        if (named is not null && kind != PointKind.Start)
        {
            point.IdHash = ChargerTransactions.HashOf(named.Id) | 1;
            point.StartMs = named.StartMs;
        }

        if (IsRegister(gun, reading.EnergyKwh)) point.Kwh = reading.EnergyKwh;
        if (IsRegister(gun, reading.ExportKwh)) point.ExportKwh = reading.ExportKwh;
        if (IsPower(gun, reading.PowerKw)) point.Kw = reading.PowerKw;
        if (IsPower(gun, reading.ExportKw)) point.ExportKw = reading.ExportKw;
        if (reading.Soc is >= 0 and <= 100) point.Soc = reading.Soc;
        charger.Add(gun, point);
    }

    private bool IsRegister(string gun, double kwh)
    {
        if (kwh is not (< 0 or SignedMaxKwh or UnsignedMaxKwh or > RegisterMaxKwh)) return !double.IsNaN(kwh);
        charger.Warn(
            ChargerWarningKind.InvalidReading, gun, Invariant($"The register of {kwh} kWh is an error code. The reading was ignored."));
        return false;
    }

    private bool IsPower(string gun, double kw)
    {
        var maxKw = charger.Reconciler.Limits.MaxPowerKw;
        if (!(kw > maxKw)) return !double.IsNaN(kw);
        charger.Warn(ChargerWarningKind.InvalidReading, gun,
            Invariant($"The power sample of {kw} kW exceeds \"maxPower\" ({maxKw} kW), and was ignored."));
        return false;
    }
}
