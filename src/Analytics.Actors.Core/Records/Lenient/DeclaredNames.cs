using System.Text;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Lenient;

/// <summary>How closely a field name in a payload matches a declared name.</summary>
internal enum NameMatch { None, Variant, Exact }

/// <summary>
/// The declared field names of one object, numbered in the order of their declaration. They match leniently, ignoring letter case and surrounding
/// whitespace or byte order marks. An exact match takes precedence. Threads may share the names once all are added.
/// </summary>
internal sealed class DeclaredNames
{
    private Dictionary<string, int>? exact, anyCase;

    public int Count => exact?.Count ?? 0;

    /// <summary>Returns the number of a name, and adds the name if it is new.</summary>
    public int Add(ReadOnlySpan<byte> name)
    {
        exact ??= new Dictionary<string, int>(Utf8Names.Comparer);
        anyCase ??= new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);
        var text = Encoding.UTF8.GetString(name);
        exact.TryAdd(text, exact.Count);
        if (text.Length > 0) anyCase.TryAdd(text, exact[text]);
        return exact[text];
    }

    /// <param name="written">The unescaped name without quotes.</param>
    public NameMatch Find(ReadOnlySpan<byte> written, out int number)
    {
        number = -1;
        if (exact is null) return NameMatch.None;
        if (exact.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(written, out number)) return NameMatch.Exact;
        return anyCase!.TryGetValue(Encoding.UTF8.GetString(LenientText.Trim(written)), out number) ? NameMatch.Variant : NameMatch.None;
    }
}
