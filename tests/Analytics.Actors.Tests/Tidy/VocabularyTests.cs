using System.Text.RegularExpressions;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Rejects identifiers that use an everyday word in place of the standard technical term.</summary>
public partial class VocabularyTests
{
    // Words that also have a standard meaning, such as order, part, mark and member, cannot be listed.
    private static readonly (string Words, string Term)[] Replacements =
    [
        ("verb verbs", "command"),
        ("steer steered steering", "administer"),
        ("tell tells told say says said", "send, log, report or return"),
        ("hear hears heard", "receive"),
        ("owe owes owed debt debts", "pending"),
        ("answer answers answered unanswered", "outcome or response"),
        ("letter letters", "dead letter"),
        ("wave waves", "execution plan"),
        ("care careful", "write-ahead"),
        ("life lives", "incarnation"),
        ("anew", "re-created or again"),
        ("hole holes", "missing value or gap"),
        ("notice notices noticed", "warning or detected"),
        ("desk desks", "service"),
        ("lane lanes", "channel"),
        ("room rooms", "capacity or space"),
        ("course", "time series"),
    ];

    private static readonly Dictionary<string, string> Terms =
        Replacements.SelectMany(replacement => replacement.Words.Split(' ').Select(word => (word, replacement.Term))).ToDictionary();

    // Names from libraries.
    private static readonly HashSet<string> Kept =
    [
        "Tell", "ICanTell", "InternalScheduleTellOnce", "InternalScheduleTellRepeatedly", "Notice", "NpgsqlNoticeEventArgs",
    ];

    // This parameter names a field of a released log event.
    private const string KeptLogField = "src/Analytics.Actors.Node/LogEvents/RecordLogEvents.cs: letter:";

    [Fact]
    public void Identifiers_use_the_standard_terms()
    {
        var findings =
            from folder in (string[])["src", "tests"]
            from file in Repository.Files(folder, "*.cs").Concat(Repository.Files(folder, "*.proto"))
            from finding in FindOldWords(File.ReadAllText(file))
            select $"{Repository.Relative(file)}: {finding}";
        string.Join('\n', findings.Where(finding => !finding.StartsWith(KeptLogField, StringComparison.Ordinal))).ShouldBe("");
    }

    [Theory]
    [InlineData("var owed = 1;", "owed: write \"pending\" instead of \"owed\"")]
    [InlineData("void OpenLane(int laneCount);", "OpenLane: write \"channel\" instead of \"lane\"")]
    [InlineData("void A_letter_is_stored();", "A_letter_is_stored: write \"dead letter\" instead of \"letter\"")]
    [InlineData("var quote = '\"'; var HTTPAnswer = \"\";", "HTTPAnswer: write \"outcome or response\" instead of \"answer\"")]
    public void An_old_word_is_found(string code, string finding) => FindOldWords(code).First().ShouldBe(finding);

    [Theory]
    [InlineData("var deadLetter = DeadLetters.Of(whole); char.IsAsciiLetter(lower); actor.Tell(1);")]
    [InlineData("var key = \"calls_owed\"; // The field is called owed.")]
    [InlineData("var text = $\"{(isLate ? \"answer\" : \"\")} told\";")]
    [InlineData("var json = $$\"\"\"{ \"letter\": 1 }\"\"\";")]
    public void Standard_terms_comments_and_strings_are_accepted(string code) => FindOldWords(code).ShouldBeEmpty();

    private static IEnumerable<string> FindOldWords(string code)
    {
        foreach (var name in Identifier().Matches(CommentOrLiteral().Replace(code, " ")).Select(match => match.Value).Distinct())
        {
            if (Kept.Contains(name)) continue;
            var words = Word().Matches(StandardUse().Replace(name, "_")).Select(match => match.Value.ToLowerInvariant());
            if (words.FirstOrDefault(Terms.ContainsKey) is { } word) yield return $"{name}: write \"{Terms[word]}\" instead of \"{word}\"";
        }
    }

    [GeneratedRegex(""""
        //.* | \$*("{3,})(?s:.*?)\1 | '(?:[^'\\]|\\.)' | @\$?"(?:[^"]|"")*"
        | \$"(?:[^"\\{]|\\.|\{\{|\{(?:[^{}"]|"(?:[^"\\\n]|\\.)*")*\})*" | "(?:[^"\\\n]|\\.)*"
        """", RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex CommentOrLiteral();

    [GeneratedRegex(@"[A-Za-z_]\w*")]
    private static partial Regex Identifier();

    [GeneratedRegex("[A-Z]?[a-z]+|[A-Z]+(?![a-z])")]
    private static partial Regex Word();

    [GeneratedRegex("(?i:dead_?letters?)|^Is(Ascii)?Letter(OrDigit|Lower|Upper)?$")]
    private static partial Regex StandardUse();
}
