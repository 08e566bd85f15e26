using System.Text.Json;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>A field of the documents that a transform reads, with its value in each document that has the field.</summary>
/// <param name="Expression">The JMESPath expression that selects the field, such as <c>headers."station-id"</c>.</param>
/// <param name="Values">The values other than null, by the index of the document.</param>
internal sealed record DocumentField(string Expression, string Name, Dictionary<int, JsonElement> Values)
{
    private const int DepthMax = 6, FieldsMax = 1_000;

    public JsonElement First => Values.Values.First();

    public bool IsScalar => First.ValueKind is JsonValueKind.String or JsonValueKind.Number;

    public bool IsInValue => Expression.StartsWith("value.", StringComparison.Ordinal);

    public bool IsHeader => Expression.StartsWith("headers.", StringComparison.Ordinal);

    public bool IsAttribute => Expression.StartsWith("attributes.", StringComparison.Ordinal);

    /// <summary>True for a standard attribute that names what a message is about: the subject of a CloudEvent, or the device of Azure IoT Hub.</summary>
    public bool IsSubject => IsHeader ? Name is "ce_subject" or "iothub-connection-device-id" : Expression == "attributes.subject";

    public bool IsObjectList => Values.Values.Any(list => list.ValueKind == JsonValueKind.Array && list.GetArrayLength() > 0
        && list[0].ValueKind == JsonValueKind.Object);

    public int Distinct => Values.Values.DistinctBy(value => value.ToString()).Count();

    /// <summary>The name in lower case without separators, which is the same in all naming conventions.</summary>
    public string PlainName => FieldNameHints.Plain(Name);

    /// <summary>The entries of all values that are lists.</summary>
    public List<JsonElement> Entries => [.. Values.Values.Where(list => list.ValueKind == JsonValueKind.Array).SelectMany(list => list.EnumerateArray())];

    /// <summary>Returns the fields at all levels of the documents, including the objects. Lists are not entered.</summary>
    public static List<DocumentField> Of(IEnumerable<JsonElement> documents)
    {
        OrderedDictionary<string, DocumentField> fields = new(StringComparer.Ordinal);
        foreach (var (index, document) in documents.Index()) Add(index, document, "", 0);
        return [.. fields.Values];

        void Add(int index, JsonElement parent, string prefix, int depth)
        {
            if (parent.ValueKind != JsonValueKind.Object || depth == DepthMax) return;
            foreach (var property in parent.EnumerateObject().Where(property => property.Value.ValueKind != JsonValueKind.Null))
            {
                var expression = prefix + JmesText.Name(property.Name);
                if (!fields.TryGetValue(expression, out var known))
                {
                    if (fields.Count == FieldsMax) continue;
                    fields.Add(expression, known = new DocumentField(expression, property.Name, []));
                }

                known.Values[index] = property.Value;
                Add(index, property.Value, $"{expression}.", depth + 1);
            }
        }
    }

    public string? TextAt(int document) => Values.TryGetValue(document, out var value) ? value.ToString() : null;
}
