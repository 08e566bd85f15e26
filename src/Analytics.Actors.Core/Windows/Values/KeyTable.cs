using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Values;

/// <summary>
/// Assigns ids to the keys (guns) of a window in order of first appearance. A key is a string or an integer. "1", 1 and "1 " are the same
/// key, which keeps its first spelling.
/// </summary>
internal sealed class KeyTable
{
    private const int TextMax = 256;

    // Keys are trimmed of the same characters as station ids.
    private const string Padding = " \t\r\n\0";
    private readonly Dictionary<string, int> ids = new(StringComparer.Ordinal);

    // Entries beyond Count remain from an earlier use. They are immutable and can be reused, because the same keys usually recur.
    private readonly List<(byte[] Spelling, string Text)> known = [];

    public int Count { get; private set; }

    /// <summary>Returns the key as it was first written.</summary>
    public byte[] Spelling(int id) => known[id].Spelling;

    public void Clear()
    {
        ids.Clear();
        Count = 0;
    }

    /// <summary>Returns the id of a key, or -1 if the value is not a valid key.</summary>
    public int IdOf(ReadOnlySpan<byte> json, JsonTokenType kind)
    {
        if (json.Length > TextMax) return -1;
        if (Count < known.Count && !ids.ContainsKey(known[Count].Text) && json.SequenceEqual(known[Count].Spelling))
        {
            ids.Add(known[Count].Text, Count);
            return Count++;
        }

        Span<char> text = stackalloc char[TextMax];
        if (!TryDecode(json, kind, text, out var length)) return -1;
        ReadOnlySpan<char> written = text[..length];
        var name = written.Trim(Padding);
        if (name.IsEmpty) name = written;
        var lookup = ids.GetAlternateLookup<ReadOnlySpan<char>>();
        if (lookup.TryGetValue(name, out var id)) return id;
        known.RemoveRange(Count, known.Count - Count);
        known.Add((name.Length == length ? json.ToArray() : JsonBuilder.Quote(name.ToString()), name.ToString()));
        ids.Add(known[Count].Text, Count);
        return Count++;
    }

    private static bool TryDecode(ReadOnlySpan<byte> json, JsonTokenType kind, Span<char> text, out int length)
    {
        length = 0;
        if (kind == JsonTokenType.Number)
        {
            if (!JsonText.IsInteger(json)) return false;
            length = System.Text.Encoding.ASCII.GetChars(json, text);
            return true;
        }

        if (kind != JsonTokenType.String || JsonText.HasLoneSurrogate(json)) return false;
        try
        {
            var reader = new Utf8JsonReader(json);
            reader.Read();
            length = reader.CopyString(text);
            return true;
        }
        catch (InvalidOperationException)
        {
            // The string is not valid UTF-8.
            return false;
        }
    }
}
