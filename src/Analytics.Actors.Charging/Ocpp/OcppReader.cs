using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Charging.Ocpp;

/// <summary>
/// Parses an OCPP-J frame of version 1.6, 2.0.1 or 2.1 in one pass. The versions name their fields differently, so no version has to be
/// known. The instance is reused.
/// </summary>
internal sealed class OcppReader
{
    public const string InvalidCode = "bad-ocpp";
    private const int Call = 2, CallResult = 3, CallError = 4, Send = 6;

    private static readonly (byte[] Name, OcppAction Action)[] Actions =
        [.. Enum.GetValues<OcppAction>().Where(action => action > OcppAction.Result).Select(action => (Encoding.UTF8.GetBytes(action.ToString()), action))];

    private static readonly string[] StatusComponents = ["Connector", "EVSE", "ChargingStation"],
        FaultFlags = ["Problem", "Tripped", "Overload", "Fallback"];

    private readonly MeterValueReader meterValues = new();
    private bool hasSnakeCase;

    public OcppMessage Message { get; } = new();

    /// <summary>True if the frame is a call that the backend has sent. It reads only the action.</summary>
    public static bool IsBackendCall(ReadOnlySpan<byte> frame)
    {
        try
        {
            var reader = new Utf8JsonReader(frame);
            var isCall = reader.Read() && reader.Read() && reader.ValueSpan.SequenceEqual("2"u8) && reader.Read() && reader.Read();
            return isCall && reader.ValueSpan is { IsEmpty: false } name && ActionOf(name) == OcppAction.Other
                && !OcppCalls.IsFromCharger(name);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Returns null if <see cref="Message"/> holds the frame, or else why the frame cannot be used.</summary>
    public Rejection? Read(ReadOnlySpan<byte> frame)
    {
        try
        {
            ReadFrame(frame);
            // A field that a gateway has added beside the standard fields must not replace them.
            if (hasSnakeCase && Message is { TransactionId.IsEmpty: true, Statuses: [], Events: [] }
                && (Message.Gun is null || Message.Action == OcppAction.TransactionEvent))
            {
                ReadFrame(SnakeCase.ToCamelCase(frame));
            }

            return FindMissingField() is { } field ? new Rejection(InvalidCode, $"The {Message.Action} message has no {field}.") : null;
        }
        catch (OcppFormatException invalid)
        {
            return new Rejection(InvalidCode, invalid.Message);
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException)
        {
            return new Rejection("not-json", $"The OCPP frame is not valid JSON: {cause.Message}");
        }
    }

    private void ReadFrame(ReadOnlySpan<byte> frame)
    {
        Message.Clear();
        hasSnakeCase = false;
        var reader = new Utf8JsonReader(frame);
        var isArray = reader.Read() && reader.TokenType == JsonTokenType.StartArray;
        var type = isArray && reader.Read() ? OcppValues.Number(reader.Scalar()) : 0;
        var hasSecondElement = type is >= Call and <= Send && reader.Read();
        if (!hasSecondElement || reader.TokenType is not (JsonTokenType.String or JsonTokenType.Number))
            throw new OcppFormatException("The value is not an OCPP-J frame such as [2, \"id\", \"MeterValues\", {...}].");
        var id = reader;
        Message.IdHash = Checksum.Of(id.ValueSpan) | 1;
        if (type == CallError)
        {
            Message.Action = OcppAction.Error;
            Message.MessageId = id.Text();
        }

        if (type is not (Call or CallResult or Send)) return;
        Message.Action = type == CallResult ? OcppAction.Result : OcppAction.Other;
        if (type != CallResult && reader.Read()) ReadAction(ref reader);
        if (Message.Action is OcppAction.Other or OcppAction.Heartbeat or OcppAction.BootNotification) return;

        // Some gateways add the action to a result.
        if (reader.Read() && type == CallResult && reader.TokenType == JsonTokenType.String) reader.Read();
        if (reader.TokenType == JsonTokenType.StartObject) ReadPayload(ref reader, frame);
        else if (type != CallResult) throw new OcppFormatException($"The payload of the {Message.Action} message is not an object.");
        var isResultOfStart = type == CallResult && Message.TransactionId.Length > 0;
        if (Message.Action == OcppAction.StartTransaction || isResultOfStart) Message.MessageId = id.Text();
    }

    private void ReadAction(ref Utf8JsonReader reader)
    {
        var name = reader.Scalar();
        Message.Action = ActionOf(name);
        Message.Sender = Message.Action != OcppAction.Other || OcppCalls.IsFromCharger(name) ? OcppSender.Charger : OcppSender.Backend;
        if (Message.Action != OcppAction.Other) return;
        var isRemoteStart = OcppCalls.IsRemoteStart(name);
        Message.IsAuthorization = isRemoteStart || name.SequenceEqual("Authorize"u8);
        if (isRemoteStart) Message.Gun = OcppCalls.GunOfRemoteStart(reader);
        if (name.SequenceEqual("ChangeConfiguration"u8) || name.SequenceEqual("SetVariables"u8))
            Message.HeartbeatMs = OcppCalls.HeartbeatOf(reader);
    }

    private static OcppAction ActionOf(ReadOnlySpan<byte> name)
    {
        if (name.IsEmpty) throw new OcppFormatException("The OCPP call has no action.");
        foreach (var known in Actions)
            if (name.SequenceEqual(known.Name)) return known.Action;
        return OcppAction.Other;
    }

    private void ReadPayload(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        var message = Message;
        int? connector = null;
        var result = default(OcppCalls.ResultFields);
        while (reader.NextField(out var name))
        {
            var isObject = reader.TokenType == JsonTokenType.StartObject;
            if (name.SequenceEqual("transactionId"u8)) message.SetTransactionId(KnownId(reader.ShortScalar()));
            else if (name.SequenceEqual("currentTime"u8)) message.CurrentTimeMs = reader.Time(json);
            else if (message.Action == OcppAction.Result && !SnakeCase.IsKnownField(name)) result.Read(ref reader, name);
            else if (name.SequenceEqual("meterValue"u8) || name.SequenceEqual("transactionData"u8))
                meterValues.Read(ref reader, json, message);
            else if (name.SequenceEqual("connectorId"u8)) connector = reader.GunNumber();
            else if (name.SequenceEqual("evseId"u8)) message.Gun = reader.GunNumber();
            else if (name.SequenceEqual("timestamp"u8) || name.SequenceEqual("generatedAt"u8)) ReadTime(ref reader, json);
            else if (name.SequenceEqual("meterStart"u8) || name.SequenceEqual("meterStop"u8)) message.MeterKwh = KwhOf(reader.Scalar());
            else if (name.SequenceEqual("eventType"u8)) message.EventType = EventTypeOf(reader.Scalar());
            else if (name.SequenceEqual("status"u8) || name.SequenceEqual("connectorStatus"u8)) message.Status = reader.Text();
            else if (name.SequenceEqual("errorCode"u8)) message.ErrorCode = reader.Text();
            else if (name.SequenceEqual("reason"u8)) message.StopReason = reader.Text();
            else if (name.SequenceEqual("idTag"u8)) message.IdTag = reader.Text();
            else if (isObject && name.SequenceEqual("evse"u8)) (message.Gun, connector) = ReadEvse(ref reader);
            else if (isObject && (name.SequenceEqual("transactionInfo"u8) || name.SequenceEqual("idToken"u8)))
                ReadTransactionInfo(ref reader);
            else if (name.SequenceEqual("eventData"u8) && reader.TokenType == JsonTokenType.StartArray) ReadEvents(ref reader, json);
            else Skip(ref reader, name);
        }

        message.RejectsId = result.RejectsId;
        message.IsRefusal = result.IsRefused == true;
        message.IsBootResult = result.IsRefused is not null && message.CurrentTimeMs is not null;
        if (message.CurrentTimeMs is not null) message.HeartbeatMs = result.HeartbeatMs;
        // In OCPP 2, the connectors of one EVSE exclude each other, so the EVSE is the gun.
        (message.Gun, message.Connector) = message.Gun is null ? (connector, null) : (message.Gun, connector);
    }

    private void ReadTime(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        Message.HasLocalTime |= reader.IsLocalTime();
        Message.TimeMs = reader.Time(json);
    }

    private void Skip(ref Utf8JsonReader reader, scoped ReadOnlySpan<byte> name)
    {
        hasSnakeCase |= SnakeCase.IsKnownField(name);
        reader.Skip();
    }

    private void ReadTransactionInfo(ref Utf8JsonReader reader)
    {
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("transactionId"u8)) Message.SetTransactionId(reader.ShortScalar());
            else if (name.SequenceEqual("stoppedReason"u8)) Message.StopReason = reader.Text();
            else if (name.SequenceEqual("chargingState"u8)) Message.ChargingState = reader.Text();
            else if (name.SequenceEqual("idToken"u8)) Message.IdTag = reader.Text();
            else reader.Skip();
        }
    }

    // The schema declares the names and instances of components and variables as case-insensitive.
    private void ReadEvents(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        while (reader.NextObject())
        {
            Named component = Named.None, variable = Named.None;
            string value = "", monitor = "";
            bool isAlert = false, isCleared = false;
            long? timeMs = null;
            while (reader.NextField(out var name))
            {
                var isObject = reader.TokenType == JsonTokenType.StartObject;
                if (isObject && name.SequenceEqual("component"u8)) component = ReadNamed(ref reader);
                else if (isObject && name.SequenceEqual("variable"u8)) variable = ReadNamed(ref reader);
                else if (name.SequenceEqual("actualValue"u8)) value = Encoding.UTF8.GetString(reader.Scalar());
                else if (name.SequenceEqual("variableMonitoringId"u8)) monitor = reader.Text();
                else if (name.SequenceEqual("trigger"u8)) isAlert = reader.Scalar().SequenceEqual("Alerting"u8);
                else if (name.SequenceEqual("cleared"u8) && !isObject) isCleared = reader.TokenType == JsonTokenType.True;
                else if (name.SequenceEqual("timestamp"u8)) timeMs = reader.Time(json);
                else reader.Skip();
            }

            if (variable.Name.Equals("AvailabilityState", StringComparison.OrdinalIgnoreCase) && value.Length is > 0 and <= 64
                && StatusComponents.Contains(component.Name, StringComparer.OrdinalIgnoreCase))
            {
                Message.Statuses.Add(new ConnectorEvent(component.Evse, component.Connector, value, timeMs));
                continue;
            }

            var isFlag = FaultFlags.Contains(variable.Name, StringComparer.OrdinalIgnoreCase);
            if (!isFlag && !isAlert && !isCleared) continue;
            // A flag that is off has no fault, whichever monitor has reported it.
            var isOff = isFlag && !value.Equals("true", StringComparison.OrdinalIgnoreCase);
            var instance = FormattableString.Invariant($"{component.Connector}\n{component.Instance}\n{variable.Instance}");
            Message.Events.Add(
                new ComponentEvent(
                    component.Evse, $"{component.Name}.{variable.Name}", instance, isOff ? "" : monitor, !isCleared && !isOff, timeMs));
        }
    }

    private static Named ReadNamed(ref Utf8JsonReader reader)
    {
        string text = "", instance = "";
        (int? Id, int? Connector) evse = default;
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("name"u8)) text = reader.Text();
            else if (name.SequenceEqual("instance"u8)) instance = reader.Text();
            else if (name.SequenceEqual("evse"u8) && reader.TokenType == JsonTokenType.StartObject) evse = ReadEvse(ref reader);
            else reader.Skip();
        }

        return new Named(text, instance, evse.Id ?? 0, evse.Connector ?? 0);
    }

    private static (int? Id, int? Connector) ReadEvse(ref Utf8JsonReader reader)
    {
        int? id = null, connector = null;
        while (reader.NextField(out var name))
        {
            if (name.SequenceEqual("id"u8)) id = reader.GunNumber();
            else if (name.SequenceEqual("connectorId"u8)) connector = reader.GunNumber();
            else reader.Skip();
        }

        return (id, connector);
    }

    // OCPP 1.6 chargers send -1 or 0 for a transaction whose id they have not received.
    private static ReadOnlySpan<byte> KnownId(ReadOnlySpan<byte> id) => id.SequenceEqual("-1"u8) || id.SequenceEqual("0"u8) ? [] : id;

    private static double KwhOf(ReadOnlySpan<byte> wh) => OcppValues.Scale(OcppValues.Number(wh), -3);

    private static TransactionEventType EventTypeOf(ReadOnlySpan<byte> name) =>
        name.SequenceEqual("Started"u8) ? TransactionEventType.Started
        : name.SequenceEqual("Ended"u8) ? TransactionEventType.Ended : TransactionEventType.Updated;

    private string? FindMissingField() => Message switch
    {
        { Action: OcppAction.StartTransaction or OcppAction.StatusNotification, Gun: null } => "connectorId or evseId",
        { Action: OcppAction.MeterValues, Gun: null, TransactionId.IsEmpty: true } => "connectorId or evseId",
        { Action: OcppAction.StatusNotification, Status: "" } => "status",
        { Action: OcppAction.TransactionEvent, TransactionId.IsEmpty: true } => "transactionInfo.transactionId",
        _ => null,
    };

    /// <summary>A component or a variable.</summary>
    private readonly record struct Named(string Name, string Instance, int Evse, int Connector)
    {
        public static Named None => new("", "", 0, 0);
    }
}
