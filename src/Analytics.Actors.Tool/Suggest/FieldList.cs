using System.Globalization;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Writes the <c>fields</c> list of a suggested topic, with a comment on what the sample shows about each field.</summary>
internal static class FieldList
{
    // A longer list is unreadable, and a topic without a list keeps all fields.
    private const int FieldsMax = 60;

    /// <summary>Writes the list. Returns null if there are no fields or too many.</summary>
    /// <param name="items">The number of sample items.</param>
    /// <param name="hasTypes">True to declare the types of numbers and times, so that <c>"3,5"</c> is read as a number.</param>
    public static DeclaredValue? Write(IEnumerable<FieldProfile> profiles, int items, bool hasTypes)
    {
        var all = profiles.ToList();
        if (all.Count is 0 or > FieldsMax) return null;
        HashSet<string> names = new(StringComparer.Ordinal);
        List<(DeclaredValue Value, string Comment)> entries = [];
        foreach (var profile in all)
        {
            var isNameFree = names.Add(FieldNameHints.Last(profile.Path));
            var entry = new FieldEntry(profile.Path)
            {
                As = isNameFree ? null : profile.Path.Replace('.', '_'),
                Type = hasTypes ? TypeOf(profile) : null,
            };
            entries.Add((entry.ToValue(), Remark(profile, items)));
        }

        return DeclaredValue.Lines(entries);
    }

    /// <summary>Describes how many of the items contain something.</summary>
    public static string Share(int count, int items) => count == items
        ? string.Create(CultureInfo.InvariantCulture, $"in all {items:#,0} items")
        : string.Create(CultureInfo.InvariantCulture, $"in {count:#,0} of {items:#,0} items (missing in {items - count:#,0})");

    /// <summary>Describes a field's numeric range and how many items contain the field.</summary>
    public static string Remark(FieldProfile profile, int items)
    {
        List<string> known = [];
        if (profile.IsNumber || profile.Lists > 0 && profile.HasRange)
        {
            known.Add(profile.Min == profile.Max ? string.Create(CultureInfo.InvariantCulture, $"always {profile.Max:0.###}")
                : string.Create(CultureInfo.InvariantCulture, $"{profile.Min:0.###} to {profile.Max:0.###}"));
            if (FieldNameHints.Unit(profile.Path, profile.Max) is { } unit) known.Add(unit);
            if (profile.Max is 65_535 or 32_767 or 2_147_483_647 or 4_294_967_295) known.Add("uncertain: the maximum may be a sentinel for \"no value\"");
        }
        else if (profile.Numbers > 0) known.Add("uncertain: a number in some items and a string in others");
        if (profile.Count < items) known.Add(string.Create(CultureInfo.InvariantCulture, $"in {profile.Count:#,0} of {items:#,0} items"));
        return string.Join(", ", known);
    }

    private static string? TypeOf(FieldProfile profile)
    {
        if (profile.IsNumber) return "number";
        return profile.Times == profile.Count ? "time" : null;
    }
}
