using System.Text.Json;
using static Analytics.Actors.Tool.Suggest.Ocpp.OcppSuggestion;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>Recognizes OCPP payloads outside a frame, with or without a field that names their action.</summary>
internal static class OcppPayloads
{
    private const string Result = "result";

    // The first of these fields that a payload has determines its action.
    private static readonly (string Field, string Action)[] Signatures =
    [
        ("transactionInfo", Transaction), ("meterStart", Start), ("meterStop", Stop), ("meterValue", Meter), ("connectorStatus", Status),
        ("errorCode", Status),
        ("eventData", Event),
    ];

    /// <summary>Returns the match, which is null if there are no payloads, and the actions that occur in the sample.</summary>
    public static (OcppMatch? Match, HashSet<string> Seen) Find(RecordSample sample)
    {
        var (payload, actions) = sample.Fields.Select(field => (Field: field, Actions: ActionsOf(field)))
            .MaxBy(found => found.Actions.Count);
        var calls = actions.Where(pair => pair.Value != Result).ToList();
        if (calls.Count == 0 || calls.Count * 20 < sample.Documents.Count) return (null, []);

        var seen = calls.Select(call => call.Value).ToHashSet(StringComparer.Ordinal);
        var named = sample.Fields.Find(field => field.IsScalar && calls.TrueForAll(call => field.TextAt(call.Key) == call.Value));
        var isText = payload.First.ValueKind == JsonValueKind.String;
        var firstCall = Unquoted(payload.Values[calls[0].Key]);
        var isSnakeCase = !Signatures.Any(signature => firstCall.TryGetProperty(signature.Field, out _));
        // A gateway may put the payload of a result into a field of its own.
        var response = actions.ContainsValue(Result)
            ? payload : sample.Fields.Find(field => ActionsOf(field).ContainsValue(Result)) ?? payload;
        foreach (var (document, action) in ActionsOf(response)) actions.TryAdd(document, action);
        var messageId = FindMessageId(sample, actions);
        // A response that repeats the action of its call must not be read as a call.
        var hasResponses = actions.ContainsValue(Result) || (named is not null && named.Values.Any(
            value => !actions.ContainsKey(value.Key) && seen.Contains(value.Value.ToString())));
        var signatures = named is null && seen.Count == 1 ? Signatures.Where(signature => seen.Contains(signature.Action)) : Signatures;
        var inferred = string.Join(" || ", signatures.Select(signature => $"{Has(payload, signature.Field)} && '{signature.Action}'"))
            + (named is null ? "" : $" || {named.Expression} == 'Heartbeat' && {payload.Expression} != `null` && 'Heartbeat'");
        var evidence = $"{payload.Expression} contains the OCPP payloads of {string.Join(", ", seen.Order(StringComparer.Ordinal))}."
            + (named is null || hasResponses ? " The transform infers the action from the fields of the payload." : "")
            + (seen.Contains(Start) != seen.Contains(Stop)
                ? " Uncertain: sessions need both StartTransaction and StopTransaction in this topic, but the sample has only one of them."
                : "");
        return (new OcppMatch(Transform, evidence, named is null && seen.Count == 1 ? seen : null), seen);

        string Has(DocumentField parent, string field)
        {
            if (isSnakeCase) field = SnakeCase(field);
            return isText ? $"contains({parent.Expression} || '', '\"{field}\"')" : $"{parent.Expression}.{field} != `null`";
        }

        string Transform(string charger)
        {
            string Call(string action) => $"{{charger: {charger}, action: {action}, payload: {payload.Expression}}}";
            // The payload of a heartbeat is empty or missing, and JMESPath counts both as false.
            if (named is not null && !hasResponses)
            {
                return $"{named.Expression} && ({payload.Expression} || {named.Expression} == 'Heartbeat') "
                    + $"&& {{charger: {charger}, action: {named.Expression}, payload: {payload.Expression} || `{{}}`}}";
            }

            if (named is null && seen.Count == 1 && calls.Count == sample.Documents.Count) return Call($"'{seen.First()}'");
            if (messageId is null) return $"let $action = {inferred} in $action && {Call("$action")}";

            // In OCPP 1.6, only the result of StartTransaction has the transaction id, so the frames are rebuilt with their message ids.
            var id = $"to_string({messageId.Expression})";
            var (call, result) = isText
                ? ($"join('', ['[2,\"', {id}, '\",\"', $action, '\",', {payload.Expression}, ']'])",
                    $"join('', ['[3,\"', {id}, '\",', {response.Expression}, ']'])")
                : ($"[`2`, {id}, $action, {payload.Expression}]", $"[`3`, {id}, {response.Expression}]");
            return $"let $action = {inferred} in $action && {{charger: {charger}, frame: {call}}}"
                + $" || {Has(response, "idTagInfo")} && {{charger: {charger}, frame: {result}}}";
        }
    }

    private static Dictionary<int, string> ActionsOf(DocumentField field) => field.Values
        .Select(value => (value.Key, Action: ActionOf(Unquoted(value.Value)))).Where(found => found.Action is not null)
        .ToDictionary(found => found.Key, found => found.Action!);

    private static string? ActionOf(JsonElement payload)
    {
        if (payload.ValueKind != JsonValueKind.Object) return null;
        var hasGun = Has("connectorId") || Has("evseId");
        var action = Signatures.FirstOrDefault(signature => Has(signature.Field)).Action;
        var isComplete = action switch
        {
            Transaction => Has("eventType"),
            // A record with both registers is a finished session.
            Start => hasGun && !Has("meterStop"),
            Stop => Has("transactionId"),
            Meter => (hasGun || Has("transactionId")) && Field("meterValue").GetRawText() is var values
                && (values.Contains("\"sampledValue\"", StringComparison.Ordinal)
                    || values.Contains("\"sampled_value\"", StringComparison.Ordinal)),
            Status => hasGun && (Has("status") || Has("connectorStatus")),
            Event => Has("generatedAt"),
            _ => false,
        };
        return isComplete ? action : Has("idTagInfo") && Has("transactionId") ? Result : null;

        bool Has(string name) => Field(name).ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Null);

        JsonElement Field(string name) =>
            payload.TryGetProperty(name, out var value) || payload.TryGetProperty(SnakeCase(name), out value) ? value : default;
    }

    private static string SnakeCase(string name) => JsonNamingPolicy.SnakeCaseLower.ConvertName(name);

    // The message id is the field that the results share with the StartTransaction calls, and that has the most values.
    private static DocumentField? FindMessageId(RecordSample sample, Dictionary<int, string> actions)
    {
        List<int> Where(string action) => [.. actions.Where(pair => pair.Value == action).Select(pair => pair.Key)];
        var starts = Where(Start);
        var results = Where(Result);
        return sample.Fields.Where(field => field.IsScalar && !FieldNameHints.IsTime(field.Name))
            .Where(field => starts.Select(field.TextAt).OfType<string>().ToHashSet(StringComparer.Ordinal) is var ids
                && results.Count(result => field.TextAt(result) is { } id && ids.Contains(id)) * 2 > results.Count)
            .Where(field => ChargingHints.ChargerRank(field.Expression) == 0 && !ChargingHints.IsType(field.Name))
            .MaxBy(field => field.Distinct);
    }
}
