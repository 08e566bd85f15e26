namespace Analytics.Actors.Core.Records.Ocpp;

/// <summary>The OCPP messages that the views use. <see cref="Other"/> is any other call or error.</summary>
internal enum OcppAction
{
    Other, Result, Heartbeat, BootNotification, MeterValues, StartTransaction, StopTransaction, TransactionEvent, StatusNotification, NotifyEvent,
}

/// <summary>The <c>eventType</c> of an OCPP 2 transaction event.</summary>
internal enum TransactionEventType { Updated, Started, Ended }

/// <summary>The energy register and the power of one <c>meterValue</c>. NaN means that the value is absent.</summary>
internal readonly record struct MeterReading(long TimeMs, double EnergyKwh, double PowerKw);

/// <summary>A fault of a component, or its end, from an OCPP 2 <c>NotifyEvent</c>.</summary>
/// <param name="Evse">0 for the charger itself.</param>
internal readonly record struct ComponentEvent(int Evse, string Component, bool IsFault, long? TimeMs);

/// <summary>The fields of one OCPP-J message that the views use, for all versions. The instance is reused for the next message.</summary>
internal sealed class OcppMessage
{
    public OcppAction Action { get; set; }

    /// <summary>The message id. It is read only for <c>StartTransaction</c> and for results that name a transaction.</summary>
    public string MessageId { get; set; } = "";

    /// <summary>The connector in OCPP 1.6, or the EVSE in OCPP 2. 0 is the charger as a whole.</summary>
    public int? Gun { get; set; }

    /// <summary>Empty if the message names no transaction.</summary>
    public string TransactionId { get; set; } = "";
    public TransactionEventType EventType { get; set; }

    /// <summary>The charger's time of the message.</summary>
    public long? TimeMs { get; set; }

    /// <summary>The central system's time in the result of a heartbeat or boot notification.</summary>
    public long? CurrentTimeMs { get; set; }

    /// <summary>The value of <c>meterStart</c> or <c>meterStop</c>, or NaN.</summary>
    public double MeterKwh { get; set; }
    public string IdTag { get; set; } = "";
    public string Status { get; set; } = "";
    public string ErrorCode { get; set; } = "";
    public string StopReason { get; set; } = "";
    public List<MeterReading> Readings { get; } = [];
    public List<ComponentEvent> Events { get; } = [];

    public void Clear()
    {
        (Action, Gun, EventType, TimeMs, CurrentTimeMs, MeterKwh) = (OcppAction.Other, null, TransactionEventType.Updated, null, null, double.NaN);
        MessageId = TransactionId = IdTag = Status = ErrorCode = StopReason = "";
        Readings.Clear();
        Events.Clear();
    }
}

/// <summary>A message violates OCPP in a field that a view needs.</summary>
internal sealed class OcppFormatException(string message) : Exception(message);
