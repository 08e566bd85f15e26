using System.Text.Json;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>Finds the charger id in an MQTT topic such as <c>cs/in/ocpp1.6/CP1</c>. The calls and the results of a charger have different topics.</summary>
internal static class MqttTopics
{
    private static readonly string[] Directions =
        ["in", "out", "up", "down", "dn", "cp", "cs", "csms", "reply", "request", "response", "req", "res", "resp", "error", "rx", "tx"];

    /// <summary>Returns the expression of the charger id and a sentence on its origin, or null if the field has no such topics.</summary>
    public static (string Expression, string Origin)? FindCharger(DocumentField field)
    {
        if (field.Values.Values.Any(value => value.ValueKind != JsonValueKind.String)) return null;
        var topics = field.Values.Values.Select(value => value.GetString()!).Distinct().Select(topic => topic.Split('/')).ToList();
        if (!topics.TrueForAll(levels => levels.Length > 1 && levels.Any(IsDirection))) return null;

        var candidates = Enumerable.Range(0, topics.Min(levels => levels.Length))
            .Select(index => (Index: index, Values: topics.Select(levels => levels[index]).Distinct().ToList()))
            .Where(level => !level.Values.TrueForAll(value => IsDirection(value) || IsProtocol(value))).ToList();
        if (candidates.Count == 0) return null;
        var varying = candidates.FindAll(level => level.Values.Count > 1);
        var (chosen, ids) = varying.Count > 0 ? varying[0] : candidates[^1];
        var doubt = candidates.Count > 1 && varying.Count != 1 ? " Uncertain: another level may be the charger id." : "";
        return ($"split({field.Expression}, '/')[{chosen}]",
            $"The charger id is level {chosen + 1} of the MQTT topic in {field.Expression} ({ids.Count:#,0} distinct).{doubt}");
    }

    private static bool IsDirection(string level) => Directions.Contains(level, StringComparer.OrdinalIgnoreCase);

    private static bool IsProtocol(string level) => FieldNameHints.Plain(level) is "" or "ocpp" or "ocpp16" or "ocpp20" or "ocpp201" or "ocpp21";
}
