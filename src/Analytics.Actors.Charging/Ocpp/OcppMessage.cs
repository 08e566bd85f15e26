using System.Runtime.InteropServices;
using System.Text;

namespace Analytics.Actors.Charging.Ocpp;

/// <summary>The OCPP messages that the views use. <see cref="Other"/> is any other call, or an error about a result.</summary>
internal enum OcppAction
{
    Other, Error, Result, Heartbeat, BootNotification, MeterValues, StartTransaction, StopTransaction, TransactionEvent,
        StatusNotification, NotifyEvent,
}

/// <summary>Who has sent a call. The sender of a result or an error is unknown.</summary>
internal enum OcppSender { Unknown, Charger, Backend }

/// <summary>The <c>eventType</c> of an OCPP 2 transaction event.</summary>
internal enum TransactionEventType { Updated, Started, Ended }

/// <summary>The values of one <c>meterValue</c>. NaN means that the value is absent.</summary>
/// <param name="EnergyKwh">The import register.</param>
/// <param name="IntervalKwh">The energy of the periodic or final interval that ends at this time.</param>
/// <param name="AlignedKwh">The energy of the clock-aligned interval that starts or ends at this time.</param>
/// <param name="IsFinal">True if <paramref name="IntervalKwh"/> has the context <c>Transaction.End</c>.</param>
internal readonly record struct MeterReading(
    long TimeMs, double EnergyKwh = double.NaN, double PowerKw = double.NaN, double IntervalKwh = double.NaN,
    double AlignedKwh = double.NaN,
    bool IsFinal = false, double ExportKwh = double.NaN, double ExportKw = double.NaN, double Soc = double.NaN)
{
    public bool HasRegister => !double.IsNaN(EnergyKwh);
    public bool HasInterval => !double.IsNaN(IntervalKwh) || !double.IsNaN(AlignedKwh);
    public bool HasValue => HasRegister || !double.IsNaN(PowerKw) || HasInterval;
}

/// <summary>
/// The <c>AvailabilityState</c> of a connector from a <c>NotifyEvent</c>, which replaces <c>StatusNotification</c> in OCPP 2.1.
/// </summary>
internal readonly record struct ConnectorEvent(int Evse, int Connector, string Status, long? TimeMs);

/// <summary>A fault of a component, or its end, from an OCPP 2 <c>NotifyEvent</c>.</summary>
/// <param name="Evse">0 for the charger itself.</param>
/// <param name="Component">The names of the component and its variable, as <c>COMPONENT.VARIABLE</c>.</param>
/// <param name="Instance">The connector and the instances of the component and the variable.</param>
/// <param name="MonitorId">Empty if the event applies to all monitors of the variable.</param>
internal readonly record struct ComponentEvent(int Evse, string Component, string Instance, string MonitorId, bool IsFault, long? TimeMs);

/// <summary>The fields of one OCPP-J message that the views use, for all versions. The instance is reused for the next message.</summary>
internal sealed class OcppMessage
{
    // 2001-01-01. Clocks that were never set count from 1970 or 2000.
    private const long UnsetBeforeMs = 978_307_200_000;

    private readonly char[] transactionId = new char[OcppValues.TextBytesMax];
    private int transactionIdLength;

    public OcppAction Action { get; set; }

    /// <summary>The message id. It is read only for <c>StartTransaction</c>, for errors, and for results that name a transaction.</summary>
    public string MessageId { get; set; } = "";

    /// <summary>A checksum of the message id.</summary>
    public uint IdHash { get; set; }

    public OcppSender Sender { get; set; }

    /// <summary>True for <c>Authorize</c> and for a remote start.</summary>
    public bool IsAuthorization { get; set; }

    /// <summary>
    /// True if a driver has presented an id to begin charging. The id of an OCPP 1.6 start is part of its transaction instead.
    /// </summary>
    public bool PresentsId =>
        IsAuthorization || (Action == OcppAction.TransactionEvent && IdTag.Length > 0 && EventType != TransactionEventType.Ended);

    /// <summary>True for a result that does not accept the id of its call.</summary>
    public bool RejectsId { get; set; }

    /// <summary>True for a result whose <c>status</c> is not <c>Accepted</c>.</summary>
    public bool IsRefusal { get; set; }

    public bool IsBootResult { get; set; }

    /// <summary>
    /// The heartbeat interval in a result that accepts a <c>BootNotification</c> or in a change of the configuration, or 0.
    /// </summary>
    public long HeartbeatMs { get; set; }

    /// <summary>The connector in OCPP 1.6, or the EVSE in OCPP 2. 0 is the charger as a whole.</summary>
    public int? Gun { get; set; }

    /// <summary>The connector within the EVSE in OCPP 2. It is null in OCPP 1.6.</summary>
    public int? Connector { get; set; }

    /// <summary>Empty if the message names no transaction. It is a span, so that a meter value allocates nothing.</summary>
    public ReadOnlySpan<char> TransactionId => transactionId.AsSpan(0, transactionIdLength);
    public TransactionEventType EventType { get; set; }

    /// <summary>The charger's time of the message.</summary>
    public long? TimeMs { get; set; }

    /// <summary>The central system's time in the result of a heartbeat or boot notification.</summary>
    public long? CurrentTimeMs { get; set; }

    /// <summary>The value of <c>meterStart</c> or <c>meterStop</c>, or NaN.</summary>
    public double MeterKwh { get; set; }

    /// <summary>The register in a sampled value with the context <c>Transaction.Begin</c>, or NaN.</summary>
    public double BeginKwh { get; set; }

    /// <summary>Why a meter value was left out, or null. The rest of the message is valid.</summary>
    public string? Problem { get; set; }

    /// <summary>Why a register that is valid OCPP was left out, worded to follow its subject, or null.</summary>
    public string? UnusedValue { get; set; }

    /// <summary>True if a time of the charger has no offset. It was read as UTC.</summary>
    public bool HasLocalTime { get; set; }

    /// <summary>What was added to the times of the message.</summary>
    public long OffsetMs { get; private set; }

    /// <summary>True for the messages that a charger queues while it is offline.</summary>
    public bool IsMetering => Action is >= OcppAction.MeterValues and <= OcppAction.TransactionEvent;

    /// <summary>The <c>chargingState</c> of an OCPP 2 transaction.</summary>
    public string ChargingState { get; set; } = "";
    public string IdTag { get; set; } = "";
    public string Status { get; set; } = "";
    public string ErrorCode { get; set; } = "";
    public string StopReason { get; set; } = "";
    public List<MeterReading> Readings { get; } = [];
    public List<ComponentEvent> Events { get; } = [];
    public List<ConnectorEvent> Statuses { get; } = [];

    /// <summary>The time of the message or of its newest reading, or <see cref="long.MinValue"/>.</summary>
    public long NewestMs
    {
        get
        {
            var newestMs = TimeMs ?? long.MinValue;
            foreach (var reading in Readings) newestMs = Math.Max(newestMs, reading.TimeMs);
            return newestMs;
        }
    }

    public void SetTransactionId(ReadOnlySpan<byte> id) => transactionIdLength = Encoding.UTF8.GetChars(id, transactionId);

    /// <summary>
    /// Adds an offset to all times, and sorts the readings. A reading without a time gets the time of the message or of its record.
    /// </summary>
    public void ShiftTimes(long offsetMs, long recordMs)
    {
        OffsetMs = offsetMs;
        // A time that is still unset after the correction was taken before the clock was set.
        if (TimeMs + offsetMs < UnsetBeforeMs) TimeMs = null;
        TimeMs = (TimeMs ?? (NewestMs is > long.MinValue and var newestMs ? newestMs : null)) + offsetMs;
        var readings = CollectionsMarshal.AsSpan(Readings);
        foreach (ref var reading in readings)
            reading = reading with { TimeMs = reading.TimeMs == long.MinValue ? TimeMs ?? recordMs : reading.TimeMs + offsetMs };
        if (readings.Length > 1) readings.Sort(static (left, right) => left.TimeMs.CompareTo(right.TimeMs));
        Readings.RemoveAll(static reading => reading.TimeMs < UnsetBeforeMs);
    }

    public void Clear()
    {
        Action = OcppAction.Other;
        Gun = null;
        EventType = TransactionEventType.Updated;
        TimeMs = null;
        CurrentTimeMs = null;
        MeterKwh = double.NaN;
        Connector = null;
        BeginKwh = double.NaN;
        Problem = null;
        transactionIdLength = 0;
        MessageId = IdTag = Status = ErrorCode = StopReason = ChargingState = "";
        UnusedValue = null;
        HasLocalTime = IsAuthorization = RejectsId = IsRefusal = IsBootResult = false;
        IdHash = 0;
        Sender = OcppSender.Unknown;
        HeartbeatMs = 0;
        Readings.Clear();
        Events.Clear();
        Statuses.Clear();
    }
}

/// <summary>A message violates OCPP in a field that a view needs.</summary>
internal sealed class OcppFormatException(string message) : Exception(message);
