using System.Text;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records;

/// <summary>Enumerates the fields of a JSON object that is known to be well-formed.</summary>
internal ref struct ItemFields(ReadOnlySpan<byte> json)
{
    private const int LevelsMax = 64;

    private readonly ReadOnlySpan<byte> json = json;
    private int at = JsonScanner.SkipSpace(json, 0);

    /// <summary>The name of the current field, including its quotes.</summary>
    public ReadOnlySpan<byte> Name { get; private set; }
    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>True if the value of the current field is not null.</summary>
    public readonly bool HasValue => !JsonText.IsNull(Value);

    public bool MoveNext()
    {
        // A comma or the closing brace follows each value. The opening brace precedes the first field.
        at = JsonScanner.SkipSpace(json, at);
        if (JsonScanner.At(json, at) is not ((byte)',' or (byte)'{')) return false;
        var start = JsonScanner.SkipSpace(json, at + 1);
        if (JsonScanner.At(json, start) != '"') return false;
        at = JsonScanner.SkipString(json, start);
        if (at < 0) return false;
        Name = json[start..at];
        start = JsonScanner.SkipSpace(json, JsonScanner.SkipSpace(json, at) + 1);
        at = SkipValue(start);
        if (at < 0) return false;
        Value = json[start..at];
        return true;
    }

    /// <summary>True if the object has a value for the name, ignoring letter case.</summary>
    public static bool Has(ReadOnlySpan<byte> json, ReadOnlySpan<byte> name, bool orNull = false)
    {
        var fields = new ItemFields(json);
        while (fields.MoveNext())
            if (IsSameName(fields.Name, name) && (orNull || fields.HasValue)) return true;
        return false;
    }

    public static bool IsSameName(ReadOnlySpan<byte> name, ReadOnlySpan<byte> other) => name.SequenceEqual(other) || Ascii.EqualsIgnoreCase(name, other);

    // The JSON needs no validation, so a list without strings and nested lists ends at its first closing bracket.
    private readonly int SkipValue(int start)
    {
        if (JsonScanner.At(json, start) == '[')
        {
            var stop = start + 1 + json[(start + 1)..].IndexOfAny("]\"["u8);
            if (json[stop] == ']') return stop + 1;
        }

        return JsonScanner.SkipShortValue(json, start, LevelsMax);
    }
}
