namespace Analytics.Actors.Tool.Suggest;

/// <summary>The vocabulary of charging telemetry: guns, power, energy, states and sessions.</summary>
internal static class ChargingHints
{
    private static readonly string[] Guns = ["connector", "gun", "evse", "socket", "plug", "outlet", "port", "枪", "枪号"];
    private static readonly string[] Chargers =
        ["chargepoint", "chargingpoint", "chargebox", "charger", "chargingstation", "station", "cp", "cs", "pile", "wallbox", "equipment", "device", "client"];
    private static readonly string[] IdSuffixes =
        ["", "id", "no", "nr", "num", "number", "code", "uid", "index", "idx", "identity", "identifier", "serial", "sn"];
    private static readonly string[] Powers = ["power", "kw", "w", "watt", "watts", "kilowatts", "load", "leistung", "puissance", "potencia", "功率"];
    private static readonly string[] Energies = ["energy", "kwh", "wh", "mwh", "electricity", "consumption", "register", "energie", "energia", "电量"];

    // These words mark a limit, a price, or a flow other than the one into the vehicle.
    private static readonly string[] OtherQuantities =
    [
        "limit", "rated", "rating", "nominal", "capacity", "offered", "available", "setpoint", "target", "requested", "remaining", "min", "reactive",
        "apparent", "factor", "export", "exported", "pv", "solar", "battery", "storage", "price", "cost", "fee", "per", "num", "count", "id", "unit", "type",
        "time",
    ];
    private static readonly string[] ChargingStates = ["charging", "occupied", "inuse", "busy", "charge", "active", "充电中", "充电"];
    private static readonly string[] IdleStates = ["available", "idle", "free", "preparing", "finishing", "faulted", "unavailable", "空闲"];

    public static bool IsGun(string path) => FieldNameHints.Words(path) is var words
        && (IdSuffixes.Contains(words[^1]) ? words.Count > 1 && Guns.Contains(words[^2]) : Guns.Any(gun => IsId(words[^1], gun)));

    /// <summary>Returns a positive rank if the field may identify a charger. A higher rank is more likely.</summary>
    public static int ChargerRank(string path)
    {
        var words = FieldNameHints.Words(path);
        var endings = Enumerable.Range(0, words.Count).Select(skipped => string.Concat(words.Skip(skipped))).ToList();
        var index = Array.FindIndex(Chargers, noun => endings.Exists(ending => IsId(ending, noun)));
        return index >= 0 ? 100 - index : words[^1] is "identity" or "subject" ? 1 : 0;
    }

    public static bool IsPower(string path) => !IsEnergy(path) && !Has(path, OtherQuantities) && (Has(path, Powers) || HasUnitSuffix(path, "kw"));

    public static bool IsEnergy(string path) => !Has(path, "mw") && FieldNameHints.Words(FieldNameHints.Last(path)) is var words
        && !words.Exists(word => word != "min" && OtherQuantities.Contains(word))
        && (words.Exists(Energies.Contains) || HasUnitSuffix(path, "kwh") || (words.Contains("meter") && !words.Exists(Powers.Contains)
            && words.TrueForAll(word => word is "meter" or "value" or "reading" or "total" or "start" or "begin" or "stop" or "end")));

    public static bool IsPeak(string path) => Has(path, "max", "peak", "maximum");

    public static bool IsPhase(string path) => Has(path, "l1", "l2", "l3", "phase", "phase1", "phase2", "phase3");

    public static bool IsCumulative(string path) => Has(path, "total", "register", "meter", "counter", "cumulative", "lifetime", "reading", "accumulated");

    public static bool IsPerInterval(string path) => Has(path, "interval", "delta", "hourly", "increment", "period");

    /// <summary>True for numbers that grow without being a measurement.</summary>
    public static bool IsBookkeeping(string path) =>
        FieldNameHints.IsTime(path) || Has(path, "id", "no", "seq", "sequence", "serial", "offset", "version", "uptime", "duration", "elapsed", "seconds",
            "minutes", "soc", "temperature", "temp", "cost", "price", "amount");

    public static bool IsStatus(string path) => Has(path, "status", "state", "状态");

    public static bool IsChargingState(string value) => ChargingStates.Contains(FieldNameHints.Plain(value));

    public static bool IsGunState(string value) => IsChargingState(value) || IdleStates.Contains(FieldNameHints.Plain(value));

    public static bool IsType(string name) => FieldNameHints.Words(name)[^1]
        is "type" or "kind" or "event" or "action" or "metric" or "measurand" or "measurement" or "name" or "cmd" or "command" or "method" or "msg"
            or "category";

    public static bool IsStart(string name) => FieldNameHints.Words(name).Exists(word =>
        word is "start" or "started" or "begin" or "began" or "from" or "connection" or "connect" or "connected" or "arrival" or "arrived" or "in");

    public static bool IsStop(string name) => FieldNameHints.Words(name).Exists(word => word is "end" or "ended" or "stop" or "stopped" or "finish"
        or "finished" or "until" or "to" or "done" or "completed" or "disconnect" or "disconnected" or "departure" or "departed" or "out" or "unplugged");

    /// <summary>Returns the factor that converts the unit in a name to kW or kWh, or null if the name has no unit.</summary>
    public static double? ScaleOf(string path) =>
        Has(path, "kwh", "kw", "kilowatts", "kilowatt") || HasUnitSuffix(path, "kwh") || HasUnitSuffix(path, "kw") ? 1
        : Has(path, "wh", "w", "watt", "watts") ? 0.001
        : Has(path, "mwh") ? 1000
        : null;

    public static bool Has(string path, params string[] any) => FieldNameHints.Words(FieldNameHints.Last(path)).Exists(any.Contains);

    private static bool HasUnitSuffix(string path, string unit) =>
        FieldNameHints.Words(FieldNameHints.Last(path))[^1].EndsWith(unit, StringComparison.Ordinal);

    private static bool IsId(string word, string noun) => word.StartsWith(noun, StringComparison.Ordinal) && IdSuffixes.Contains(word[noun.Length..]);
}
