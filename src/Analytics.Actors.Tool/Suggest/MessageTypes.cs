using System.Text.Json;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>The records of one message type.</summary>
/// <param name="Name">The value of the type field; null if the topic has one type.</param>
/// <param name="Condition">The JMESPath condition that selects the type.</param>
internal sealed record MessageType(string? Name, string? Condition, IReadOnlyList<JsonElement> Documents)
{
    public List<DocumentField> Fields { get; } = DocumentField.Of(Documents);

    /// <summary>The field that holds the number in a message of the form <c>{"metric": "power", "value": 5}</c>.</summary>
    public DocumentField? Measurement =>
        Fields.Find(found => found.IsInValue && found.IsScalar && found.PlainName is "value" or "val" or "v" or "reading");
}

/// <summary>Finds the field or header that tells the message types of a topic apart.</summary>
internal static class MessageTypes
{
    private const int TypesMax = 30;

    /// <summary>Returns the types with the most frequent first, or a single type without a name.</summary>
    public static List<MessageType> Of(RecordSample sample)
    {
        var documents = sample.Documents;
        var candidates = sample.Fields
            .Where(field => (field.IsInValue || field.IsHeader || field.IsAttribute) && field.IsScalar && !field.IsSubject)
            .Where(field => field.Values.Count >= documents.Count * 0.9)
            .Where(field => field.Distinct is > 1 and <= TypesMax and var distinct && distinct < field.Values.Count)
            .Where(field =>
                FieldNameHints.StationRank(field.Name) == 0 && !ChargingHints.IsGun(field.Name) && !ChargingHints.IsStatus(field.Name))
            .OrderByDescending(field => ChargingHints.IsType(field.Name));
        foreach (var field in candidates)
        {
            var isNamed = ChargingHints.IsType(field.Name);
            if (!isNamed && (field.First.ValueKind != JsonValueKind.String || field.Distinct * 3 > documents.Count)) continue;
            var types = field.Values.GroupBy(value => value.Value.ToString()).OrderByDescending(group => group.Count())
                .Select(group => new MessageType(group.Key, $"{field.Expression} == {JmesText.Literal(group.First().Value)}",
                    [.. group.Select(value => documents[value.Key])])).ToList();
            var differ = types.Exists(one => types.Exists(other => HasOwnField(one, other) && (isNamed || HasOwnField(other, one))));
            if (differ || (isNamed && types.Exists(NamesMeasurement))) return types;
            // A start and a stop may have the same fields.
            if (isNamed && types.Exists(type => ChargingHints.IsStart(type.Name!))
                && types.Exists(type => ChargingHints.IsStop(type.Name!))) return types;
        }

        return OfOneOf(sample) ?? [new MessageType(null, null, documents)];
    }

    public static bool NamesMeasurement(MessageType type) =>
        type is { Name: { } name, Measurement: not null } && FieldNameHints.Plain(name) is var plain
        && (ChargingHints.IsPower(name.Replace('.', '_')) || ChargingHints.IsEnergy(name.Replace('.', '_'))
            || plain is "status" or "state");

    // In a oneof of Protobuf, each record has exactly one of several nested messages, whose name is its type.
    private static List<MessageType>? OfOneOf(RecordSample sample)
    {
        var cases = sample.Fields.FindAll(field => field.Expression == $"value.{JmesText.Name(field.Name)}"
            && field.First.ValueKind == JsonValueKind.Object && field.Values.Count < sample.Documents.Count * 0.9);
        var records = cases.SelectMany(field => field.Values.Keys).ToList();
        var areExclusive = records.Distinct().Count() == records.Count && records.Count >= sample.Documents.Count * 0.9;
        if (cases.Count is < 2 or > TypesMax || !areExclusive) return null;
        return
        [
            .. cases.OrderByDescending(field => field.Values.Count).Select(field =>
                new MessageType(field.Name, $"{field.Expression} != `null`", [.. field.Values.Keys.Select(index => sample.Documents[index])])),
        ];
    }

    private static bool HasOwnField(MessageType one, MessageType other) => one.Fields.Exists(field => field.IsInValue
        && field.Values.Count >= one.Documents.Count * 0.8 && !other.Fields.Exists(same => same.Expression == field.Expression));
}
