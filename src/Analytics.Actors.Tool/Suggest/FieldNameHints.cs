using System.Globalization;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>
/// Guesses the meaning of a field from its name, using the vocabulary of stations, chargers and meters. Value ranges and counts are
/// stronger evidence than names.
/// </summary>
internal static partial class FieldNameHints
{
    private const string Serial = "serial";

    // In order of likelihood, for records that contain several of these words.
    private static readonly string[] Places =
        ["station", "chargepoint", "chargingpoint", "chargebox", "location", "site", "depot", "plant", "charger", "cpid", "站"];
    private static readonly string[] Devices =
    [
        "connector", "gun", "evse", "socket", "plug", "storage", "battery", "module", "host", "cabinet", "pile", "meter", "device",
        "pv", "inverter",
        "gateway", "sensor", "machine", "asset", "unit", "枪", "桩",
    ];
    private static readonly string[] Sessions = ["transaction", "session", "order", "cdr", Serial];
    private static readonly string[] Ids =
        ["id", "ids", "code", "no", "key", "uid", "uuid", "number", "identity", "identifier", "sn", "编号", "编码"];
    private static readonly string[] Starts = ["start", "begin", "began", "from"],
        Ends = ["end", "stop", "finish", "until", "expire", "valid", "plan", "next"];
    private static readonly string[] EventWords =
        ["send", "sent", "report", "event", "sample", "sampled", "measured", "collect", "updated", "timestamp", "ts"];
    private static readonly string[] TimeWords =
        ["time", "timestamp", "ts", "t", "at", "date", "datetime", "updated", "when", "hour", "epoch", "时间"];

    /// <summary>A field with a rank up to this value may identify something other than a station.</summary>
    public const int Unlikely = 50;

    /// <summary>The rank of a field that is only called <c>id</c> or <c>code</c>.</summary>
    public const int BareId = 5;

    /// <summary>Returns how likely a field identifies the station, or 0 if it does not. A bare id has the lowest rank.</summary>
    public static int StationRank(string path)
    {
        var words = Words(path);
        var own = Words(Last(path));
        // A location's id identifies a station, but its postal code does not.
        var place = Find(Places, own.Count == 1 ? words : own);
        if (place >= 0 && (Ids.Contains(own[^1]) || Places.Contains(string.Concat(own)))) return 100 - place * 2 - path.Count('.');
        var device = Find(Devices, words);
        // Both meters and charging sessions have serial numbers.
        var isSerial = device >= 0 && own[0] == Serial;
        if (!isSerial && (!Ids.Contains(own[^1]) || Find(Sessions, words) >= 0)) return 0;
        return device >= 0 ? 10 + device : own.Count == 1 && !path.Contains('.', StringComparison.Ordinal) ? BareId : 0;
    }

    /// <summary>Returns the rank of the device kind if the field identifies one of a station's devices; otherwise -1.</summary>
    public static int DeviceRank(string path) => Ids.Contains(Words(Last(path))[^1]) ? Find(Devices, Words(path)) : -1;

    /// <summary>Returns true if the field identifies a charging session.</summary>
    public static bool IsSession(string path) =>
        Words(Last(path)) is var own && Ids.Contains(own[^1]) && (own is ["id"] || Find(Sessions, own) >= 0);

    public static bool IsStart(string path) => Words(Last(path)).Exists(Starts.Contains);

    public static bool IsEnd(string path) => Words(Last(path)).Exists(Ends.Contains);

    public static bool IsTime(string path) => Words(Last(path)).Exists(TimeWords.Contains);

    /// <summary>Returns how likely a field holds the item's event time. Returns 0 for other times, such as a planned end.</summary>
    public static int TimeRank(string path)
    {
        var words = Words(Last(path));
        if (words.Exists(Ends.Contains) || words.Exists(Starts.Contains) || !words.Exists(TimeWords.Contains)) return 0;
        var rank = words is ["date"] ? 1 : words.Exists(EventWords.Contains) || words.Count == 1 ? 6 : 4;
        return rank * 10 - path.Count('.');
    }

    /// <summary>Returns the name of a topic's window in a module input: the topic name without its common prefix.</summary>
    public static string InputName(string topic)
    {
        var words = Words(topic);
        return string.Join('_', words.Skip(words.Count > 2 ? 1 : 0));
    }

    /// <summary>Describes the likely unit of a number from its name and magnitude. Returns null if the unit is unknown.</summary>
    public static string? Unit(string path, double max)
    {
        var words = Words(Last(path));
        bool Has(params string[] any) => words.Exists(any.Contains);
        if (words[^1] is "num" or "count") return null;
        // In such a name, a unit word is only a part of the unit.
        if (IsPriceOrRatio(path)) return null;
        if (Has("soc", "soh", "percent", "percentage")) return max <= 1 ? "probably a fraction from 0 to 1" : "%";
        if (Has("kwh", "wh", "mwh")) return Has("kwh") ? "kWh" : Has("wh") ? "Wh" : "MWh";
        if (Has("energy", "electricity")) return max > 10_000_000 ? "probably Wh" : "kWh";
        if (Has("kw")) return "probably kW";
        if (Has("w", "watt", "watts")) return "W, but the shipped modules expect kW";
        if (Has("power", "load")) return max > 20_000 ? "probably W, but the shipped modules expect kW" : "probably kW";
        if (Has("voltage", "volt")) return "V";
        if (Has("current", "ampere", "amp")) return max > 5_000 ? "probably mA" : "A";
        if (Has("temperature", "temp")) return max > 200 ? "too large for °C" : "°C";
        return null;
    }

    /// <summary>Returns true for names such as <c>pricePerKw</c> and <c>kwhPerKm</c>, but not for <c>powerPerGun</c>.</summary>
    public static bool IsPriceOrRatio(string path)
    {
        var words = Words(Last(path));
        var divisor = words.SkipWhile(word => word != "per").ElementAtOrDefault(1);
        var isRatio = divisor is not (null or "gun" or "connector" or "evse" or "port" or "phase" or "charger" or "station" or "session");
        return isRatio || words.Exists(word => word is "price" or "cost" or "fee" or "tariff" or "factor" or "ratio");
    }

    public static string Last(string path) => path[(path.LastIndexOf('.') + 1)..];

    /// <summary>Returns the letters and digits of a name in lower case.</summary>
    public static string Plain(string name) => string.Concat(name.Where(char.IsLetterOrDigit).Select(char.ToLowerInvariant));

    private static int Find(string[] nouns, List<string> words)
    {
        var all = string.Concat(words);
        return Array.FindIndex(
            nouns, noun => noun.Length > 2 || !char.IsAscii(noun[0]) ? all.Contains(noun, StringComparison.Ordinal) : words.Contains(noun));
    }

    /// <summary>Splits a name into lower-case words. stationId, station_id, StationID and station.id have the same words.</summary>
    public static List<string> Words(string path)
    {
        path = SpacedUnit()
            .Replace(path, unit => $"_{(unit.Value[0] is 'k' or 'K' ? 'k' : 'm')}w{(unit.Groups["hours"].Success ? "h" : "")}_");
        path = PrefixedUnit().Replace(path, unit => $"_{unit.Value.ToLowerInvariant()}_");
        List<string> words = [];
        var begin = 0;
        for (var at = 1; at <= path.Length; at++)
        {
            var isEnd = at == path.Length || !char.IsLetterOrDigit(path[at]) || !char.IsLetterOrDigit(path[at - 1])
                || (char.IsUpper(path[at]) && (char.IsLower(path[at - 1]) || (at + 1 < path.Length && char.IsLower(path[at + 1]))));
            if (!isEnd) continue;
            if (char.IsLetterOrDigit(path[begin])) words.Add(path[begin..at].ToLower(CultureInfo.InvariantCulture));
            begin = at;
        }

        return words.Count == 0 ? [path] : words;
    }

    // Without its prefix, as in "k Wh" or "kilo watt hours", a unit is wrong by a factor of 1,000.
    [GeneratedRegex(@"(?:(?<![\p{L}\p{N}])[kKM][\s_·-]+|(?i:kilo|mega)[\s_-]*)(?i:W(?:atts?)?(?<hours>[\s_·-]*h(?:ours?|rs?)?)?)(?!\p{L})")]
    private static partial Regex SpacedUnit();

    // The capital W of a unit does not start a word, except after a word that ends in k, as in peakWh.
    [GeneratedRegex("(?:(?<![Pp]ea|[Ww]ee|[Pp]ac|[Bb]an)kW[hH]?|[KM]Wh)(?![a-z])")]
    private static partial Regex PrefixedUnit();
}
