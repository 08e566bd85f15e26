using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Checks shapes against the reference implementation. A shape is what a topic with a given window adds to the module input.</summary>
public class GoldenShapeTests
{
    private const string File = "shapes.jsonl";
    private const long BaseMs = 1_763_000_000_000;

    // The expected results of flagged vectors, as changes to the reference's output. Every series of a grid has one value per period, and a
    // tariff keeps its positions. Null means that the topic adds nothing.
    private static readonly Dictionary<string, Func<JsonNode?, JsonNode?>> Rules = new()
    {
        // Only normalCap is new, and the comparison excludes it.
        ["param_full"] = AsTheReference,
        ["rt_gap_in_middle"] = With("outputPowerPerStationAvg", "[10,0,0,40]", "outputPowerPerStationMax", "[20,0,0,80]"),
        ["rt_shorter_than_window"] = With("outputPowerPerStationAvg", "[0,0,30,40]", "outputPowerPerStationMax", "[0,0,60,80]"),
        // The row whose value list does not match its guns is rejected.
        ["rt_length_mismatch_passthrough"] = With(
            "gunNo", """["02","01"]""", "outputPowerPerGunAvg", "[[0,0],[0,0],[0,0],[4,5]]", "outputPowerPerGunMax", "[[0,0],[0,0],[0,0],[6,7]]"),
        // 01:05 belongs to 01:00.
        ["rt_off_hour_rows_lost"] = With("outputPowerPerGunAvg", "[[0],[1],[2],[3]]", "outputPowerPerGunMax", "[[0],[1],[2],[3]]"),
        ["rt_bad_time_is_newest_textually"] = With(
            "gunNo", """["01"]""", "outputPowerPerGunAvg", "[[0],[0],[0],[1]]", "outputPowerPerGunMax", "[[0],[0],[0],[1]]",
            "sendTime", """["2025-11-03 22:00:00","2025-11-03 23:00:00","2025-11-04 00:00:00","2025-11-04 01:00:00"]"""),
        ["rt_no_sendtime_at_all"] = _ => null,
        // The newest row has no values, so it changes nothing.
        ["rt_empty_gun_power"] = With(
            "outputPowerPerGunAvg", "[[0],[0],[0],[1]]", "outputPowerPerGunMax", "[[0],[0],[0],[2]]",
            "sendTime", """["2025-11-03 22:00:00","2025-11-03 23:00:00","2025-11-04 00:00:00","2025-11-04 01:00:00"]"""),
        ["rt_null_value_kept"] = With("outputPowerPerGunAvg", "[[0,0],[0,0],[0,0],[0,2]]"),
        ["rt_one_row_168"] = AsTheReference,
        ["cal_missing_members"] = AsTheReference,
        ["meter_empty_dict"] = _ => JsonNode.Parse("""{"meterId":null,"meterPower":null,"rmeterLimitPower":null}"""),
        // A single gun may be sent without lists.
        ["gun_text_gunno_iterates_characters"] = _ => JsonNode.Parse("""{"sendTime":[""],"gunNo":["01"],"hostCode":[["H1"]],"status":[["idle"]]}"""),
        // The only second is still open.
        ["order_single_second"] = _ => null,
        ["price_last_of_list"] = output =>
        {
            var fees = output!["car_price"]!["feeNo"]!.AsArray();
            while (fees.Count < 48) fees.Add(null);
            return output;
        },
        ["price_empty_inner"] = _ => null,
        // The payload has lists of different lengths.
        ["dcdc_len_mismatch"] = _ => null,
        ["acdc_no_power"] = AsTheReference,
        ["pv_empty_window_raises"] = _ => null,
    };

    [SharedDataFact("golden")]
    public void Unflagged_vectors_match_the_reference() =>
        Golden.AllHold(Golden.Cases(File).Where(vector => !Golden.Differs(vector)).Select(vector =>
        {
            // Without devices, the reference returned an empty list instead of fields, which adds nothing to the input.
            var expected = Golden.Name(vector) == "storage_empty" ? null : vector["expected"]!["output"];
            return (Golden.Name(vector), Golden.Difference(Golden.Compared(expected), Golden.Compared(Shape(vector))));
        }));

    [SharedDataFact("golden")]
    public void Vectors_flagged_as_differing_follow_the_specified_rules() =>
        Golden.AllHold(Golden.Cases(File).Where(Golden.Differs).Select(vector =>
        {
            var expected = Rules[Golden.Name(vector)](vector["expected"]!["output"]?.DeepClone());
            return (Golden.Name(vector), Golden.Difference(Golden.Compared(expected), Golden.Compared(Shape(vector))));
        }));

    [SharedDataFact("golden")]
    public void Every_vector_that_differs_has_a_rule() => Golden.TableIsComplete(File, Rules.Keys);

    private static JsonNode? AsTheReference(JsonNode? output) => output;

    private static Func<JsonNode?, JsonNode?> With(params string[] fields) => output =>
    {
        for (var i = 0; i < fields.Length; i += 2) output![fields[i]] = JsonNode.Parse(fields[i + 1]);
        return output;
    };

    private static JsonNode? Shape(JsonObject vector)
    {
        var topic = DefaultTopics.OfReference((string)vector["topic"]!);
        var held = vector["window"]!.AsArray();
        if (vector["config"]?["window_sizes"]?[topic.Name] is { } size) topic = topic with { Window = (int)size };
        // The vector may hold more entries than the default window without configuring a window size.
        if (topic.Shape == ShapeKind.Aligned) topic = topic with { Window = Math.Max(1, held.Count) };
        var window = DefaultTopics.Window(topic);
        switch (topic.Mode)
        {
            case UpdateMode.Device:
                foreach (var (_, entry) in held[0]!.AsObject())
                    window.Apply([Golden.Bytes(entry![0])], (long)entry[1]! * 1000, BaseMs + 60_000);
                break;
            case UpdateMode.Second:
                for (var second = 0; second < held.Count; second++)
                    window.Apply(held[second]!.AsArray().Select(Golden.Bytes).ToArray(), BaseMs + second * 1000, BaseMs + second * 1000);
                break;
            case UpdateMode.Replace:
                window.Apply(held.Select(Golden.Bytes).ToArray(), BaseMs, BaseMs);
                break;
            default:
                foreach (var entry in held)
                    window.Apply(entry is JsonArray list ? list.Select(Golden.Bytes).ToArray() : [Golden.Bytes(entry)], BaseMs, BaseMs);
                break;
        }

        return Golden.ShapeOf(window);
    }
}
