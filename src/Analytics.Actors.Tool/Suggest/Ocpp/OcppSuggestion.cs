using System.Text.Json;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>The OCPP messages that were found in a sample.</summary>
/// <param name="Transform">Writes the transform for a given expression of the charger id.</param>
/// <param name="Actions">The actions that the topic carries; null if it may carry any action.</param>
internal sealed record OcppMatch(Func<string, string> Transform, string Evidence, IReadOnlySet<string>? Actions);

/// <summary>
/// Recognizes OCPP by the structure of its frames and payloads, and declares its views under the names that the shipped modules read.
/// </summary>
internal static class OcppSuggestion
{
    public const string Start = "StartTransaction", Stop = "StopTransaction", Transaction = "TransactionEvent", Meter = "MeterValues";
    public const string Status = "StatusNotification", Event = "NotifyEvent";

    private static readonly (string View, string Name, string[] Actions)[] Views =
    [
        ("power", ShippedNames.Power, [Meter, Stop, Transaction]), ("sessions", ShippedNames.Orders, [Stop, Transaction]),
        ("status", ShippedNames.Guns, [Status]), ("errors", ShippedNames.Errors, [Status, Event]),
        // Without transactions, every attempt would seem to fail.
        ("availability", ShippedNames.Availability, [Status]), ("attempts", ShippedNames.Attempts, [Stop, Transaction]),
    ];

    /// <summary>Returns no declarations if the records are not OCPP messages.</summary>
    /// <param name="log">The logs from which the records come, or null.</param>
    public static List<Declaration> Of(string topic, RecordSample sample, List<MessageType> types, LogReading? log = null)
    {
        if (sample.Fields.Count == 0 || Find(sample, types) is not var (transform, evidence, actions, lines)) return [];
        List<Declaration> declarations = [];
        foreach (var (view, name, _) in Views.Where(view => actions?.Overlaps(view.Actions) != false))
        {
            var declaration = new Declaration(topic) { Name = name, Purpose = view };
            if (declarations.Count == 0)
            {
                declaration.Remark(evidence);
                declaration.Remark(
                    "Each charger is a station. To group chargers by site, set \"station\": { \"lookup\": NAME, \"by\": \"charger\" }.");
            }

            sample.DeclareUnwrap(declaration, readsEntries: lines is not null);
            if ((lines ?? log) is { } reading) reading.Declare(declaration);
            else if (transform != "{charger: key, frame: value}") declaration.Set("transform", transform);
            declaration.Set("ocpp", view);
            declarations.Add(declaration);
        }

        return declarations;
    }

    /// <summary>Returns the JSON inside a string, or else the value itself.</summary>
    public static JsonElement Unquoted(JsonElement value) =>
        value.ValueKind == JsonValueKind.String && value.GetString()!.TrimStart() is ['[' or '{', ..] text
            ? RecordSample.Parse(text) : value;

    private static (string Transform, string Evidence, IReadOnlySet<string>? Actions, LogReading? Lines)? Find(
        RecordSample sample, List<MessageType> types)
    {
        if (sample.Unwrap is not [.., Wrapping.Text] && (FindFrames(sample) ?? FindMessages(sample, types)) is { } match)
            return WithCharger(sample, match, "");
        if (LogLineSuggestion.Find(sample) is var (lines, evidence)) return ("", evidence, null, lines);

        // The rule of an MQTT broker puts the whole message of a gateway into a string.
        const string Variable = "$message";
        var strings = sample.Fields.Find(field => field.First.ValueKind == JsonValueKind.String
            && field.Values.Values.Count(value => Unquoted(value).ValueKind == JsonValueKind.Object) * 2 > sample.Documents.Count);
        if (strings is null) return null;
        var parsed = sample.WithParsed(strings, Variable);
        return (FindFrames(parsed) ?? OcppPayloads.Find(parsed).Match) is { } inner
            ? WithCharger(parsed, inner, $"let {Variable} = from_json({strings.Expression}) in ")
            : null;

        static (string, string, IReadOnlySet<string>?, LogReading?) WithCharger(RecordSample searched, OcppMatch found, string bindings)
        {
            var (charger, origin) = FindCharger(searched);
            return (bindings + found.Transform(charger), $"{found.Evidence} {origin}", found.Actions, null);
        }
    }

    private static OcppMatch? FindFrames(RecordSample sample)
    {
        var (field, count) = sample.Fields.Select(field => (Field: field, Count: field.Values.Values.Count(IsFrame)))
            .MaxBy(found => found.Count);
        return count * 5 < sample.Documents.Count ? null : new OcppMatch(
            charger => (field.Values.Count < sample.Documents.Count && field.IsInValue ? $"{field.Expression} && " : "")
                + $"{{charger: {charger}, frame: {field.Expression}}}",
            $"{count:#,0} of {sample.Documents.Count:#,0} records contain an OCPP-J frame.", null);
    }

    private static bool IsFrame(JsonElement value) => Unquoted(value) is { ValueKind: JsonValueKind.Array } frame
        && frame.GetArrayLength() is var length and >= 3
        && frame[0].ToString() switch
        {
            "2" or "6" => length == 4 && frame[2].ValueKind == JsonValueKind.String && frame[3].ValueKind == JsonValueKind.Object,
            "3" => length == 3 && frame[2].ValueKind == JsonValueKind.Object,
            _ => false,
        };

    // Unchanged payloads are preferred, unless they are only a part of what the gateway's own events report.
    private static OcppMatch? FindMessages(RecordSample sample, List<MessageType> types)
    {
        var (payloads, seen) = OcppPayloads.Find(sample);
        if (seen.Contains(Start) || seen.Contains(Transaction)) return payloads;
        var events = GatewayEvents.Find(types);
        return events is not null && !seen.IsSupersetOf(events.Actions!) ? events : payloads;
    }

    private static (string Expression, string Origin) FindCharger(RecordSample sample)
    {
        var common = sample.Fields.Where(
            field => field.IsScalar && field.Expression != "value" && field.Values.Count >= sample.Documents.Count * 0.8).ToList();
        var key = common.Find(field => field.Expression == "key");
        // An id that is the same for different keys belongs to the gateway or to the site.
        var named = common.Where(field => ChargingHints.ChargerRank(field.Expression) > 0)
            .Where(field => key is null || field.Distinct > 1 || key.Distinct == 1 || key.Distinct * 2 > key.Values.Count)
            .MaxBy(field => ChargingHints.ChargerRank(field.Expression));
        // In MQTT, the client that publishes a result is the backend.
        if ((named is null || named.PlainName == "clientid")
            && common.Where(field => field == key || field.PlainName.EndsWith("topic", StringComparison.Ordinal))
                .Select(MqttTopics.FindCharger)
                .FirstOrDefault(found => found is not null) is { } level)
        {
            return level;
        }

        if (named is not null) return (named.Expression, $"The charger id is {named.Expression} ({named.Distinct:#,0} distinct).");
        if (key is not null)
        {
            return ("key", key.Distinct * 2 > key.Values.Count && key.Values.Count >= 20
                ? "Uncertain: the record key is used as the charger id, but few keys repeat. Check that the key is not a message id."
                : $"The charger id is the record key ({key.Distinct:#,0} distinct).");
        }

        var guess = common.Where(field => field.First.ValueKind == JsonValueKind.String && field.Distinct * 2 <= field.Values.Count)
            .Where(field => !ChargingHints.IsType(field.Name)).MaxBy(field => FieldNameHints.StationRank(field.Name));
        return guess is null
            ? ("key", "Uncertain: no key, header or field contains a charger id. The producer must add one.")
            : (guess.Expression, $"Uncertain: no name suggests a charger id, so {guess.Expression} is a guess.");
    }
}
