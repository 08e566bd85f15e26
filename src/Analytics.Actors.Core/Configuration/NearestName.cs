namespace Analytics.Actors.Core.Configuration;

/// <summary>Finds the known name that is closest to a misspelled name, for "did you mean" suggestions.</summary>
internal static class NearestName
{
    private const int LengthMax = 64;

    /// <summary>Returns the known name with the smallest edit distance to <paramref name="name"/>, or null if no name is close.</summary>
    /// <param name="most">The maximum number of edits. If null, the limit grows with the length of the name.</param>
    public static string? Find(string name, IEnumerable<string> known, int? most = null)
    {
        string? nearest = null;
        var fewest = int.MaxValue;
        foreach (var candidate in known)
        {
            var limit = most ?? Math.Max(2, Math.Max(name.Length, candidate.Length) / 3);
            if (name.Length > LengthMax || candidate.Length > LengthMax || Math.Abs(name.Length - candidate.Length) > limit) continue;
            if (limit == 1 && !MayBeOneEdit(name, candidate)) continue;
            var edits = Edits(name, candidate);
            if (edits > limit || edits >= fewest || edits >= candidate.Length) continue;
            fewest = edits;
            nearest = candidate;
        }

        return nearest;
    }

    /// <summary>
    /// Normalizes a name so that look-alike names are equal: maps O to 0 and l or I to 1, and ignores letter case and separators.
    /// </summary>
    public static string Skeleton(string name) => string.Create(name.Count(char.IsLetterOrDigit), name, static (look, name) =>
    {
        var place = 0;
        foreach (var character in name)
        {
            if (char.IsLetterOrDigit(character))
                look[place++] = char.ToLowerInvariant(character) switch { 'o' => '0', 'l' or 'i' => '1', var other => other };
        }
    });

    /// <summary>Returns a message suffix that suggests the nearest name, or an empty string if no name is close.</summary>
    public static string Suggest(string name, IEnumerable<string> known) =>
        Find(name, known) is { } nearest ? $". Did you mean \"{nearest}\"?" : "";

    // A cheap filter, because there may be 100,000 candidates. A single edit leaves the text before and after it unchanged.
    private static bool MayBeOneEdit(string left, string right)
    {
        var shorter = Math.Min(left.Length, right.Length);
        var begin = 0;
        var end = 0;
        while (begin < shorter && Same(left[begin], right[begin])) begin++;
        while (end < shorter - begin && Same(left[^(end + 1)], right[^(end + 1)])) end++;
        return begin + end >= Math.Max(left.Length, right.Length) - 2;
    }

    // Computes the case-insensitive Levenshtein distance, counting a swap of adjacent characters as one edit.
    private static int Edits(string left, string right)
    {
        var before = new int[right.Length + 1];
        var last = new int[right.Length + 1];
        var next = new int[right.Length + 1];
        for (var j = 0; j <= right.Length; j++) last[j] = j;
        for (var i = 1; i <= left.Length; i++)
        {
            next[0] = i;
            for (var j = 1; j <= right.Length; j++)
            {
                var cost = Same(left[i - 1], right[j - 1]) ? 0 : 1;
                next[j] = Math.Min(Math.Min(next[j - 1], last[j]) + 1, last[j - 1] + cost);
                if (i > 1 && j > 1 && Same(left[i - 1], right[j - 2]) && Same(left[i - 2], right[j - 1]))
                {
                    next[j] = Math.Min(next[j], before[j - 2] + 1);
                }
            }

            (before, last, next) = (last, next, before);
        }

        return last[right.Length];
    }

    private static bool Same(char left, char right) => char.ToUpperInvariant(left) == char.ToUpperInvariant(right);
}
