using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>Writes the <c>chargerPattern</c> that finds the known ids of some log entries by the text beside them.</summary>
internal static partial class PatternSuggestion
{
    private const int AlternativesMax = 6;
    private const string Word = """([^\s,;:|\[\]()"']+)""", WordWithColons = """([^\s,;|\[\]()"']*[^\s,;:|\[\]()"'])""";

    /// <summary>Returns null if no pattern of the tried forms finds every id.</summary>
    public static string? Of(IEnumerable<LoggedFrame> frames)
    {
        var examples = frames.Where(frame => frame.Charger.Length > 0).ToList();
        var sides = examples.Select(SidesOf).OfType<(string Before, string After)>().ToList();
        var before = Alternatives(sides.Select(side => side.Before).Where(text => text != "^").DefaultIfEmpty(""));
        var end = Alternatives(sides.Select(side => side.After.Split(' ')[0]));
        var after = Alternatives(sides.Select(side => side.After));
        // The earlier forms depend on fewer words, which later entries may lack. Punctuation after the id admits ids with spaces.
        string?[] patterns =
        [
            before is not [_, ..] || end is not [_] ? null : $"{before}([^{end}]+){end}", before is [_, ..] ? before + Word : null,
            after is null ? null : Word + after, before is [_, ..] ? before + WordWithColons : null,
            before is null || after is null ? null : $"{(before is [] ? "^" : before)}(.+?){after}",
        ];
        return Array.Find(
            patterns, text => text is { Length: <= ChargerPattern.LengthMax } && ChargerPattern.TryParse(text, out var pattern, out _)
            && examples.TrueForAll(frame => pattern.Read(frame.Entry) == frame.Charger));
    }

    private static (string Before, string After)? SidesOf(LoggedFrame frame)
    {
        // The frame is cut after its bracket, so that it adds no words.
        var text = $"{frame.Entry.Prefix}[\0{frame.Entry.Suffix}";
        var id = frame.Charger;
        List<int> places = [];
        for (var start = text.IndexOf(id, StringComparison.Ordinal); start >= 0; start = text.IndexOf(
            id, start + 1, StringComparison.Ordinal))
        {
            if (!char.IsLetterOrDigit(text.ElementAtOrDefault(start - 1))
                && !char.IsLetterOrDigit(text.ElementAtOrDefault(start + id.Length)))
                places.Add(start);
        }

        if (places.Count == 0) return null;
        // A short id may also be a part of the time, or the value of a later field.
        var place = places.FirstOrDefault(start => text.ElementAtOrDefault(start - 1) == '=',
            places.LastOrDefault(start => start < frame.Entry.Prefix.Length, places[0]));
        var before = PreviousWord().Match(text[..place]).Value;
        var after = NextWord().Match(text[(place + id.Length)..]).Value;
        return (before.Length == 0 ? "^" : Generalize(before), after.Length == 0 ? "$" : Generalize(after));
    }

    private static string? Alternatives(IEnumerable<string> texts) => texts.Distinct().Order(StringComparer.Ordinal).ToList() switch
    {
        [var only] => only,
        { Count: > 1 and <= AlternativesMax } several => $"(?:{string.Join('|', several)})",
        _ => null,
    };

    private static string Generalize(string text) => Variable().Replace(text, found => found.Value[0] switch
    {
        >= '0' and <= '9' => @"\d+",
        var first when char.IsWhiteSpace(first) => @"\s+",
        var special => $@"\{special}",
    });

    [GeneratedRegex(@"(?:\p{L}+|[0-9]+)?[^\p{L}0-9\0]*\z", RegexOptions.RightToLeft)]
    private static partial Regex PreviousWord();

    [GeneratedRegex(@"^[^\p{L}0-9\0]*\p{L}*")]
    private static partial Regex NextWord();

    [GeneratedRegex(@"[0-9]+|\s{2,}|[^\S ]|[\\\[\](){}.*+?^$|]")]
    private static partial Regex Variable();
}
