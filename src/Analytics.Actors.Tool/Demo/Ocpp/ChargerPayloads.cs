using System.Globalization;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>An OCPP call before it has a message id.</summary>
/// <param name="Result">The payload of the central system's answer, or null for an empty one.</param>
internal sealed record OcppCall(string Action, JsonObject Payload, JsonObject? Result = null);

/// <summary>The status of a simulated gun, with the names of OCPP 1.6.</summary>
internal enum SimulatedStatus { Available, Preparing, Charging, Faulted, Unavailable }

/// <summary>A transaction of a simulated charger.</summary>
/// <param name="EndMs">The time at which the driver leaves.</param>
/// <param name="PeakKw">The highest power that the car accepts.</param>
internal sealed record ChargerSession(int Id, int Gun, string IdTag, double StartWh, long EndMs, double PeakKw)
{
    /// <summary>The power since <see cref="MeteredMs"/>. It changes only at meter readings, so the readings determine the energy of every hour.</summary>
    public double PowerKw { get; set; }
    public long MeteredMs { get; set; }
    public int EventCount { get; set; }

    /// <summary>True if a ground fault ends the session, and leaves the gun faulted.</summary>
    public bool EndsInFault { get; init; }

    /// <summary>Runs after the stop.</summary>
    public required Action Ended { get; init; }
}

/// <summary>Builds the calls of one charger in its OCPP version. Times are given in true time and written as the charger's clock shows them.</summary>
internal sealed class ChargerPayloads(ChargerModel model, long clockErrorMs)
{
    private const string ImportRegister = "Energy.Active.Import.Register", ActivePower = "Power.Active.Import";
    private const string Begin = "Transaction.Begin", Periodic = "Sample.Periodic", End = "Transaction.End";

    private bool Is16 => model.Version == OcppVersion.V16;

    public static string Time(long timeMs) => DateTime.UnixEpoch.AddMilliseconds(timeMs).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    public static OcppCall Heartbeat(long timeMs) => new("Heartbeat", [], new() { ["currentTime"] = Time(timeMs) });

    public OcppCall Boot(long timeMs) => new("BootNotification",
        Is16 ? new() { ["chargePointVendor"] = "Demo", ["chargePointModel"] = "DC" }
            : new() { ["reason"] = "PowerUp", ["chargingStation"] = new JsonObject { ["vendorName"] = "Demo", ["model"] = "DC" } },
        new() { ["status"] = "Accepted", ["currentTime"] = Time(timeMs), ["interval"] = SimulatedCharger.HeartbeatMs / 1_000 });

    public OcppCall Authorize(string idTag, bool isAccepted) =>
        new("Authorize", Is16 ? new() { ["idTag"] = idTag } : new() { ["idToken"] = IdToken(idTag) }, IdInfo(isAccepted ? "Accepted" : "Blocked"));

    public OcppCall Status(int gun, SimulatedStatus status, long timeMs)
    {
        var name = !Is16 && status is (SimulatedStatus.Preparing or SimulatedStatus.Charging) ? "Occupied" : status.ToString();
        return Status(gun, name, status == SimulatedStatus.Faulted ? "GroundFailure" : "NoError", timeMs);
    }

    /// <summary>Reports that the charger is too hot, or that it has cooled down.</summary>
    public OcppCall Overheating(bool isActive, long timeMs) => Is16
        ? Status(0, isActive ? "Faulted" : "Available", isActive ? "HighTemperature" : "NoError", timeMs)
        : new("NotifyEvent", new()
        {
            ["generatedAt"] = Clock(timeMs),
            ["seqNo"] = 0,
            ["eventData"] = new JsonArray(new JsonObject
            {
                ["eventId"] = timeMs / 1_000 % int.MaxValue,
                ["timestamp"] = Clock(timeMs),
                ["trigger"] = "Delta",
                ["actualValue"] = isActive ? "true" : "false",
                ["eventNotificationType"] = "HardWiredNotification",
                ["component"] = new JsonObject { ["name"] = "TemperatureSensor" },
                ["variable"] = new JsonObject { ["name"] = "Problem" },
            }),
        });

    public OcppCall MainMeter(double wh, long timeMs) =>
        new("MeterValues", new() { [Is16 ? "connectorId" : "evseId"] = 0, ["meterValue"] = MeterValue(timeMs, Energy(wh, "Sample.Clock")) });

    public OcppCall Start(ChargerSession session, long timeMs)
    {
        if (!Is16) return Event(session, "Started", "Authorized", timeMs, Energy(session.StartWh, Begin));
        var result = IdInfo("Accepted");
        result["transactionId"] = session.Id;
        return new("StartTransaction",
            new() { ["connectorId"] = session.Gun, ["idTag"] = session.IdTag, ["meterStart"] = Whole(session.StartWh), ["timestamp"] = Clock(timeMs) }, result);
    }

    public OcppCall Meter(ChargerSession session, double wh, long timeMs)
    {
        List<JsonObject> values = model.Has(ChargerQuirks.BeginRegister) ? [Value(Whole(session.StartWh), ImportRegister, "Wh", Begin)] : [];
        values.AddRange([.. Energy(wh, Periodic), .. Power(session.PowerKw)]);
        if (!Is16) return Event(session, "Updated", "MeterValuePeriodic", timeMs, values);
        var payload = new JsonObject { ["connectorId"] = session.Gun, ["meterValue"] = MeterValue(timeMs, values) };
        if (!model.Has(ChargerQuirks.IdOnlyInResult)) payload["transactionId"] = session.Id;
        return new("MeterValues", payload);
    }

    public OcppCall Stop(ChargerSession session, double wh, long timeMs) => Is16
        ? new("StopTransaction", new()
        {
            ["transactionId"] = session.Id,
            ["meterStop"] = Whole(wh),
            ["timestamp"] = Clock(timeMs),
            ["reason"] = session.EndsInFault ? "Other" : "EVDisconnected",
            ["transactionData"] = MeterValue(timeMs, Energy(wh, End)),
        })
        : Event(session, "Ended", session.EndsInFault ? "AbnormalCondition" : "EVDeparted", timeMs, Energy(wh, End));

    private OcppCall Status(int gun, string status, string errorCode, long timeMs) => new("StatusNotification", Is16
        ? new() { ["connectorId"] = gun, ["errorCode"] = errorCode, ["status"] = status, ["timestamp"] = Clock(timeMs) }
        : new() { ["timestamp"] = Clock(timeMs), ["connectorStatus"] = status, ["evseId"] = gun, ["connectorId"] = 1 });

    private OcppCall Event(ChargerSession session, string type, string trigger, long timeMs, List<JsonObject> values)
    {
        var isFirst = session.EventCount == 0;
        var transaction = new JsonObject { ["transactionId"] = FormattableString.Invariant($"tx-{session.Id}") };
        if (type == "Ended") transaction["stoppedReason"] = session.EndsInFault ? "GroundFault" : "EVDisconnected";
        var payload = new JsonObject
        {
            ["eventType"] = type, ["timestamp"] = Clock(timeMs), ["triggerReason"] = trigger, ["seqNo"] = session.EventCount++,
            ["transactionInfo"] = transaction, ["meterValue"] = MeterValue(timeMs, values),
        };
        if (isFirst) payload["idToken"] = IdToken(session.IdTag);
        if (isFirst || !model.Has(ChargerQuirks.EvseOnlyInFirstEvent)) payload["evse"] = new JsonObject { ["id"] = session.Gun, ["connectorId"] = 1 };
        return new("TransactionEvent", payload);
    }

    private List<JsonObject> Energy(double exactWh, string context)
    {
        var wh = Whole(exactWh);
        if (model.Has(ChargerQuirks.Defaults)) return [new JsonObject { ["value"] = Number(wh) }];
        List<JsonObject> values = model.Has(ChargerQuirks.ExportRegister) ? [Value(Math.Floor(wh / 50), "Energy.Active.Export.Register", "Wh", context)] : [];
        values.AddRange(model.Has(ChargerQuirks.Phases) ? Phases(wh, ImportRegister, "kWh", context) : [Value(wh, ImportRegister, "Wh", context)]);
        if (!model.Has(ChargerQuirks.SignedValues)) return values;

        var signed = FormattableString.Invariant($"OCMF|{{\"RD\":[{{\"RV\":{wh},\"RU\":\"Wh\"}}]}}|{{\"SD\":\"3045022100\"}}");
        if (Is16) values.Insert(0, new JsonObject { ["value"] = signed, ["format"] = "SignedData", ["measurand"] = ImportRegister, ["context"] = context });
        else values[^1]["signedMeterValue"] = new JsonObject
        {
            ["signedMeterData"] = Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(signed)),
            ["signingMethod"] = "ECDSA-secp256r1-SHA256", ["encodingMethod"] = "OCMF", ["publicKey"] = "",
        };
        return values;
    }

    private List<JsonObject> Power(double kw) =>
        model.Has(ChargerQuirks.Defaults) ? []
        : model.Has(ChargerQuirks.Phases) ? Phases(Whole(kw * 1_000), ActivePower, "kW", Periodic)
        : [Value(Whole(kw * 1_000), ActivePower, "W", Periodic), Value(400, "Voltage", "V", Periodic)];

    // The three values add up to the total exactly.
    private List<JsonObject> Phases(decimal total, string measurand, string kiloUnit, string context) => [.. Enumerable.Range(0, 3).Select(phase =>
    {
        var value = Value(Math.Floor((total + phase) / 3) / 1_000, measurand, kiloUnit, context);
        value["phase"] = FormattableString.Invariant($"L{phase + 1}");
        return value;
    })];

    private JsonObject Value(decimal number, string measurand, string unit, string context)
    {
        var isScaled = model.Has(ChargerQuirks.Multiplier);
        var value = new JsonObject { ["value"] = Number(isScaled ? number / 100 : number), ["measurand"] = measurand, ["context"] = context };
        if (Is16) value["unit"] = unit;
        else value["unitOfMeasure"] = new JsonObject { ["unit"] = unit, ["multiplier"] = isScaled ? 2 : 0 };
        return value;
    }

    private JsonValue Number(decimal number) => Is16 ? JsonValue.Create(number.ToString(CultureInfo.InvariantCulture)) : JsonValue.Create(number);

    private JsonArray MeterValue(long timeMs, List<JsonObject> values) =>
        new(new JsonObject { ["timestamp"] = Clock(timeMs), ["sampledValue"] = new JsonArray([.. values]) });

    private JsonObject IdInfo(string status) => new() { [Is16 ? "idTagInfo" : "idTokenInfo"] = new JsonObject { ["status"] = status } };

    private string Clock(long timeMs) => Time(timeMs + clockErrorMs);

    private static JsonObject IdToken(string idTag) => new() { ["idToken"] = idTag, ["type"] = "ISO14443" };

    private static decimal Whole(double value) => (long)Math.Round(value);
}
