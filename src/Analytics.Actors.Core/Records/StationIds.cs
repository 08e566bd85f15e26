using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// Validates and normalizes station ids and device codes. An id is a string of 1 to 256 UTF-8 bytes, or an integer with its exact digits (1001.0 is
/// accepted too). Padding is trimmed, but strings are otherwise unchanged: "01", "1.0" and "1" are three different ids. Fractions, booleans,
/// null, lists and objects are invalid, as are values that have lost digits or characters. Zero is valid only for the stations of a topic that allows it.
/// </summary>
internal static class StationIds
{
    public const int BytesMax = 256;

    /// <summary>The advice for a rejected station id 0.</summary>
    public const string ZeroAdvice = "If 0 is a real station, set \"allowZeroId\": true in the topic's declaration.";

    private const string ZeroProblem = "0 represents a missing id";

    // An escape sequence takes at most six bytes per decoded byte. The quotes add two bytes.
    private const int SpellingMax = 6 * BytesMax + 2;

    // A double represents every integer with this many digits exactly.
    private const int DigitsOfDouble = 15;

    // Printable ASCII except the backslash. A string of these bytes needs no decoding.
    private static readonly SearchValues<byte> PlainBytes =
        SearchValues.Create([.. Enumerable.Range(' ', '~' - ' ' + 1).Select(character => (byte)character).Where(character => character != '\\')]);

    /// <summary>Reads the id from a JSON value. The id is a slice of <paramref name="json"/> unless it contains escapes.</summary>
    /// <returns>Null if the id is valid; otherwise a description of the problem.</returns>
    public static string? Read(ReadOnlySpan<byte> json, JsonTokenType kind, out ReadOnlySpan<byte> id)
    {
        if (kind == JsonTokenType.String)
        {
            id = json[1..^1];
            if (id.Length is > 1 and <= BytesMax && id[0] != ' ' && id[^1] != ' ' && !id.ContainsAnyExcept(PlainBytes)) return null;
        }

        return ReadUnusual(TypedValue.Of(json), out id) is { } problem ? $"{JsonText.Display(json)} is not a valid id: {problem}." : null;
    }

    /// <summary>Reads a station id, which may be 0 if the topic allows it.</summary>
    /// <returns>Null, or what is wrong with the id.</returns>
    public static string? ReadStation(ReadOnlySpan<byte> json, JsonTokenType kind, bool allowsZero, out ReadOnlySpan<byte> id)
    {
        // An allowed 0 must not allocate the text of a rejection.
        if (allowsZero && json is [(byte)'0'] or [(byte)'"', (byte)'0', (byte)'"'])
        {
            id = json.Slice(json.Length / 2, 1);
            return null;
        }

        if (Read(json, kind, out id) is not { } problem) return null;
        if (ReadUnusual(TypedValue.Of(json), out id) != ZeroProblem) return problem;
        id = id[^1..];
        return allowsZero ? null : $"{problem} {ZeroAdvice}";
    }

    /// <summary>Reads an id from plain text, such as a record key.</summary>
    /// <returns>Null if the id is valid; otherwise a description of the problem.</returns>
    public static string? ReadText(ReadOnlySpan<byte> text, out ReadOnlySpan<byte> id, bool allowsZero = false)
    {
        id = LenientText.Trim(text);
        if (id.IsEmpty) return "it is empty";
        if (!allowsZero && id.SequenceEqual("0"u8)) return ZeroProblem;
        if (id.Length > BytesMax) return $"it is longer than {BytesMax} bytes";
        if (!Utf8.IsValid(id)) return "it is not valid UTF-8";
        if (id.IndexOf("\uFFFD"u8) >= 0) return "it contains a corrupted character";
        return id.IndexOfAnyInRange((byte)0, (byte)0x1F) >= 0 || id.Contains((byte)0x7F) ? "it contains control characters" : null;
    }

    /// <summary>The id in the pipeline's letter case.</summary>
    public static string InCase(string id, IdCase idCase) => idCase switch
    {
        IdCase.Upper => id.ToUpperInvariant(),
        IdCase.Lower => id.ToLowerInvariant(),
        _ => id,
    };

    /// <summary>The UTF-8 id in the pipeline's letter case; the same memory if it does not change.</summary>
    public static ReadOnlyMemory<byte> InCase(ReadOnlyMemory<byte> id, IdCase idCase) =>
        IsInCase(id.Span, idCase) ? id : Encoding.UTF8.GetBytes(InCase(Encoding.UTF8.GetString(id.Span), idCase));

    /// <summary>True if converting the id certainly leaves it unchanged.</summary>
    public static bool IsInCase(ReadOnlySpan<byte> id, IdCase idCase) => idCase == IdCase.Sensitive
        || (Ascii.IsValid(id) && !(idCase == IdCase.Upper ? id.ContainsAnyInRange((byte)'a', (byte)'z') : id.ContainsAnyInRange((byte)'A', (byte)'Z')));

    /// <summary>
    /// Returns true if the id looks like an integer exported by a spreadsheet, such as "1001.0". It may mean that integer or be a distinct id.
    /// </summary>
    public static bool MayBeNumber(string id) =>
        id.EndsWith(".0", StringComparison.Ordinal) && !id.AsSpan(0, id.Length - 2).ContainsAnyExceptInRange('0', '9');

    private static string? ReadUnusual(ReadOnlySpan<byte> json, out ReadOnlySpan<byte> id)
    {
        id = default;
        switch (JsonScanner.Kind(json[0]))
        {
            case JsonTokenType.Number:
                return ReadNumber(json, out id);
            case JsonTokenType.String when json.Length > SpellingMax:
                return $"it is longer than {BytesMax} bytes";
            case JsonTokenType.String when JsonText.HasLoneSurrogate(json):
                return "it contains a corrupted character";
            case JsonTokenType.String:
                return ReadText(json.Contains((byte)'\\') && Utf8.IsValid(json) ? JsonText.Decode(json) : json[1..^1], out id);
            case var kind:
                return $"it is {JsonText.KindName(kind)}";
        }
    }

    private static string? ReadNumber(ReadOnlySpan<byte> number, out ReadOnlySpan<byte> id)
    {
        id = number;
        if (number.IndexOfAny((byte)'e', (byte)'E') >= 0) return "a number with an exponent may have lost digits. Send the id as a string";
        if (number.IndexOf((byte)'.') is var point and >= 0)
        {
            if (number[(point + 1)..].ContainsAnyExcept((byte)'0')) return "it is not an integer";
            // Spreadsheets convert integers to floating-point numbers, which changes the digits of long ones.
            id = number[..point];
            if (id.TrimStart((byte)'-').Length > DigitsOfDouble) return "a floating-point number of this length has lost digits. Send the id as a string";
        }

        if (id.TrimStart((byte)'-').SequenceEqual("0"u8)) return ZeroProblem;
        return id.Length > BytesMax ? $"it is longer than {BytesMax} bytes" : null;
    }
}
