using System.Text;
using Analytics.Actors.Core.Literals;

namespace Analytics.Actors.Core.Records.Lenient;

/// <summary>How closely a field name in a payload matches a declared name.</summary>
internal enum NameMatch { None, Variant, Exact }

/// <summary>
/// Matches field names leniently, ignoring letter case and surrounding whitespace or byte order marks. An exact match takes precedence. Two inexact
/// matches are ambiguous.
/// </summary>
internal static class LenientName
{
    /// <param name="written">The unescaped name without quotes.</param>
    public static NameMatch Compare(ReadOnlySpan<byte> written, ReadOnlySpan<byte> declared)
    {
        if (written.SequenceEqual(declared)) return NameMatch.Exact;
        written = LenientText.Trim(written);
        if (written.IsEmpty || declared.IsEmpty) return NameMatch.None;
        var isSame = Ascii.IsValid(written) && Ascii.IsValid(declared)
            ? Ascii.EqualsIgnoreCase(written, declared)
            : Encoding.UTF8.GetString(written).Equals(Encoding.UTF8.GetString(declared), StringComparison.OrdinalIgnoreCase);
        return isSame ? NameMatch.Variant : NameMatch.None;
    }
}
