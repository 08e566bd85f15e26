using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>
/// An input fragment that holds its fields as JSON text, usually as slices of the payload in the window. Numbers are parsed only when a
/// caller requests a series.
/// </summary>
internal sealed class JsonFragment : InputFragment
{
    private readonly string[] names;
    private readonly ReadOnlyMemory<byte>[] values;

    /// <param name="names">The distinct field names.</param>
    /// <param name="values">One JSON value per name. The values must not be modified afterwards.</param>
    public JsonFragment(string[] names, ReadOnlyMemory<byte>[] values)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(values.Length, names.Length);
        this.names = names;
        this.values = values;
    }

    public override IReadOnlyList<string> Names => names;

    /// <summary>The array of <see cref="Names"/>, which must not be modified.</summary>
    public string[] NameArray => names;

    internal override long SizeBytes
    {
        get
        {
            var bytes = 0L;
            for (var index = 0; index < names.Length; index++) bytes += names[index].Length + values[index].Length;
            return bytes;
        }
    }

    public override ReadOnlyMemory<byte> GetJson(string name)
    {
        var index = NameIndex.Of(names, name);
        return index < 0 ? default : values[index];
    }

    public ReadOnlyMemory<byte> JsonAt(int index) => values[index];

    public override bool TryGetSeries(string name, out NumericSeries series) => SeriesParser.TryParse(GetJson(name).Span, out series);

    /// <summary>
    /// Parses the output of <see cref="FragmentJson.ToJsonObject"/>. The fields are slices of the given bytes. Throws
    /// <see cref="FormatException"/> if the bytes are not a single JSON object.
    /// </summary>
    public static JsonFragment Parse(ReadOnlyMemory<byte> objectJson)
    {
        if (TryParse(objectJson, out var fragment)) return fragment;
        throw new FormatException("The bytes are not a single JSON object with valid field names.");
    }

    /// <summary>
    /// The fast path for an object that has exactly these fields in this order and no whitespace, as consecutive results of a module
    /// usually do. Returns null for any other input.
    /// </summary>
    /// <param name="names">The distinct field names.</param>
    internal static JsonFragment? TryParseKnown(ReadOnlyMemory<byte> objectJson, string[] names)
    {
        const int LevelsMax = 64;
        var json = objectJson.Span;
        var values = new ReadOnlyMemory<byte>[names.Length];
        var at = 0;
        for (var index = 0; index < names.Length; index++)
        {
            if (!json[at..].StartsWith(index == 0 ? "{\""u8 : ",\""u8)) return null;
            var colon = JsonScanner.SkipString(json, at + 1);
            if (JsonScanner.At(json, colon) != ':') return null;
            var name = json[(at + 2)..(colon - 1)];
            if (name.Contains((byte)'\\') || !Ascii.Equals(name, names[index])
                || (at = JsonScanner.SkipValue(json, colon + 1, LevelsMax)) < 0) return null;
            values[index] = objectJson[(colon + 1)..at];
        }

        return at > 0 && json[at..] is [(byte)'}'] ? new JsonFragment(names, values) : null;
    }

    /// <summary>Parses all fields of an object. If a name occurs twice, the last value wins.</summary>
    internal static bool TryParse(ReadOnlyMemory<byte> objectJson, out JsonFragment fragment)
    {
        fragment = null!;
        var names = new List<string>();
        var values = new List<ReadOnlyMemory<byte>>();
        try
        {
            var reader = new Utf8JsonReader(objectJson.Span, new JsonReaderOptions { MaxDepth = int.MaxValue });
            if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject) return false;
            while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
            {
                if (reader.ValueIsEscaped && JsonText.HasLoneSurrogate(reader.ValueSpan)) return false;
                var name = reader.GetString()!;
                reader.Read();
                var start = (int)reader.TokenStartIndex;
                reader.Skip();
                var value = objectJson[start..(int)reader.BytesConsumed];
                var known = names.Count <= 32 ? names.IndexOf(name) : -1;
                if (known >= 0)
                {
                    values[known] = value;
                    continue;
                }

                names.Add(name);
                values.Add(value);
            }

            reader.Read();
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return false;
        }

        (names, values) = WithoutRepeats(names, values);
        fragment = new JsonFragment(names.ToArray(), values.ToArray());
        return true;
    }

    private static (List<string>, List<ReadOnlyMemory<byte>>) WithoutRepeats(List<string> names, List<ReadOnlyMemory<byte>> values)
    {
        if (names.Count <= 32) return (names, values);
        var last = new Dictionary<string, int>(names.Count, StringComparer.Ordinal);
        for (var i = 0; i < names.Count; i++) last[names[i]] = i;
        if (last.Count == names.Count) return (names, values);
        var kept = Enumerable.Range(0, names.Count).Where(i => last[names[i]] == i).ToList();
        return (kept.ConvertAll(i => names[i]), kept.ConvertAll(i => values[i]));
    }
}
