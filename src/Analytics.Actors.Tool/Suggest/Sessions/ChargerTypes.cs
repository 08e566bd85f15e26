using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>Recognizes a column that is named like a charger or a station, but holds types such as Quick and Normal.</summary>
internal static partial class ChargerTypes
{
    private const int TypesMax = 8;

    /// <summary>Returns true if most values are known names of types.</summary>
    public static bool AreIn(SessionColumn column) =>
        column.Distinct.Count <= TypesMax && column.Distinct.Count(value => TypeName().IsMatch(value)) * 2 > column.Distinct.Count;

    /// <summary>Also returns true for a few unknown words, because the id of a charger nearly always has a digit.</summary>
    public static bool MayBeIn(SessionColumn column) => AreIn(column)
        || (!column.Has(Hint.Station | Hint.Site | Hint.Id) && column.Distinct.Count is > 1 and <= TypesMax
            && column.Distinct.All(value => value.Length > 1 && !value.Any(char.IsDigit)));

    [GeneratedRegex("""
        ^(?:(?:
            quick | fast | rapid[aeo]? | rápid[ao] | slow | normal[e]? | standard | semi | ultra | super | lent[aeo]? | veloce | accélérée | schnell | snel
          | ac | dc | dcfc | hpc | ccs[12]? | chademo | schuko | mennekes | (?:level|type?|mode)[ ]?[1-4] | l[1-3] | [0-9.,]{1,5}[ ]?kw
          | charger | charging | lader | laden | [快慢超]充 | [直交]流 | 急速 | 普通 | 급속 | 완속
        )[ /()_-]*){1,4}$
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex TypeName();
}
