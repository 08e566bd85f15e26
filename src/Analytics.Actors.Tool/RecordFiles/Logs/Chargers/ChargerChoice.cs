using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

/// <summary>Where the entries of one log have their charger id.</summary>
/// <param name="Read">Returns the id of a frame, or null.</param>
/// <param name="Origin">The place, as the end of a sentence that begins with "the charger id is". Null for a column.</param>
/// <param name="IsCertain">True if the user, a name or a direction shows that the text is an id.</param>
internal sealed record ChargerRule(Func<LoggedFrame, string?> Read, string? Origin, bool IsCertain)
{
    /// <summary>The ids in the sample.</summary>
    public IReadOnlyList<string> Ids { get; init; } = [];

    /// <inheritdoc cref="IdCandidate.IsOnlyInCalls"/>
    public bool IsOnlyInCalls { get; init; }
}

/// <summary>The result of the search for the charger id in one log.</summary>
/// <param name="Rule">Null if the log names no charger.</param>
internal sealed partial record ChargerChoice(ChargerRule? Rule)
{
    // The scores of the evidence. A word that alternates between chargers outranks the word beside a direction, unless it is a number.
    private const int OfSerials = 60, OfConcurrency = 50, OfDirection = 30, OfConcurrentNumbers = 20, OfHint = 15, OfForm = 10;

    // A debug level may repeat each frame in lines without an id.
    private const double CertainCoverageMin = 0.3, GuessedCoverageMin = 0.8;

    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    /// <summary>A sentence on another text that may identify the chargers, or null.</summary>
    public string? Doubt { get; private init; }

    /// <summary>True if no rule was found, but further frames may show that a word is the charger id.</summary>
    public bool IsPremature { get; private init; }

    /// <summary>The rules for the words that never change. Another file may show that one of them is a charger id.</summary>
    public IReadOnlyList<ChargerRule> Constants { get; private init; } = [];

    /// <param name="declared">The pipeline's pattern. It may be meant for another log.</param>
    /// <param name="isTable">True if the words are the other cells of a row, where a constant word is no evidence.</param>
    public static ChargerChoice Of(List<SampledFrame> sample, ChargerPattern? given, ChargerPattern? declared, bool isTable)
    {
        if (given is not null) return new(Test(frame => given.Read(frame.Entry), "the match of --charger-pattern").Rule);
        if (sample.Exists(sampled => sampled.Frame.Charger.Length > 0))
            return new(Test(frame => frame.Charger.Length > 0 ? frame.Charger : null, null).Rule);
        if (declared is not null && Test(frame => declared.Read(frame.Entry), "the match of the pipeline's chargerPattern") is
            ({ Coverage: >= CertainCoverageMin }, var byPipeline))
        {
            return new(byPipeline);
        }

        var field = Test(frame => LoggedIds.InField(frame.Entry), "the value of a field");
        var beside = Test(frame => LoggedIds.BesideDirection(frame.Entry), "the word beside the direction");
        // The field may name a site, and the word may be an address.
        var isAddress = beside.Candidate.Has(Connection());
        var isField = IsUsable(field.Candidate) && (!IsUsable(beside.Candidate) || isAddress
            || beside.Candidate.Ids.Count - (beside.Candidate.Has(Alphanumeric()) ? 0 : 1) < field.Candidate.Ids.Count);
        if (!isField && !IsUsable(beside.Candidate)) return Guess(sample, null, isTable);
        if (!isField && isAddress && Guess(sample, null, isTable) is { Rule: not null } guessed) return guessed;
        var (named, rule) = isField ? field : beside;
        if (named.Ids.Count > 1) return new(rule);
        var others = Guess([.. sample.Where((_, index) => named.Values[index] is not null)], rule, isTable);
        return isField ? others with { Rule = rule, Doubt = others.Rule == rule ? others.Doubt : MayIdentify(others.Rule!.Ids) } : others;

        static bool IsUsable(IdCandidate candidate) => candidate is { Coverage: >= CertainCoverageMin, FitsResults: true };

        (IdCandidate Candidate, ChargerRule Rule) Test(Func<LoggedFrame, string?> read, string? origin)
        {
            var candidate = new IdCandidate(sample, sample.ConvertAll(sampled => read(sampled.Frame)));
            return (candidate, new ChargerRule(read, origin, true) { Ids = candidate.Ids, IsOnlyInCalls = candidate.IsOnlyInCalls });
        }
    }

    /// <param name="named">The rule for a field or for the word beside the direction if its value never changes, or else null.</param>
    private static ChargerChoice Guess(List<SampledFrame> sample, ChargerRule? named, bool isTable)
    {
        var words = Words(sample).Where(word => word.Candidate is { Coverage: >= GuessedCoverageMin, FitsResults: true, IsMessageId: false }
            && !word.Candidate.Has(Thread()) && !ThreadName().IsMatch(word.Hint) && !word.Candidate.SplitsTransactions).ToList();
        var ranked = words.Select(word => (Word: word, Score: Score(word, isTable))).Where(scored => scored.Score > 0)
            .OrderByDescending(scored => scored.Score).ThenByDescending(scored => scored.Word.Candidate.Ids.Count)
            .ThenBy(scored => scored.Word.Place.JoinsWords).ThenBy(scored => scored.Word.Place.Index < 0 ? -scored.Word.Place.Index : 100)
            .ToList();
        if (named is not null && ranked is not [{ Score: > OfDirection + OfHint }, ..])
        {
            var varying = ranked.Select(scored => scored.Word.Candidate).FirstOrDefault(candidate => candidate.Ids.Count > 1);
            // A name without digits may be that of the program.
            return new(named) { Doubt = varying is null || Alphanumeric().IsMatch(named.Ids[0]) ? null : MayIdentify(varying.Ids) };
        }

        var chosen = ranked.Select(scored => scored.Word).FirstOrDefault();
        // The connections of a charger follow each other, so concurrent values belong to different chargers.
        var rival = words.Find(word => chosen?.Candidate.Ids.Count is null or 1
            ? word.Candidate.IsConcurrent || (word.Candidate.IsUniquePerCall && HasIdForm(word) && word.Candidate.Ids.Count > 1_000)
            : word.Candidate.IsConcurrent && !IsConnection(word) && word.Candidate.Ids.Count >= chosen.Candidate.Ids.Count
                && !word.Candidate.IsEquivalentTo(chosen.Candidate));
        var isWeak = chosen?.Candidate.Ids.Count > 1 && (named is not null || isTable || ranked[0].Score < OfConcurrency + OfForm);
        return new(chosen?.ToRule())
        {
            Doubt = rival is not null ? MayIdentify(rival.Candidate.Ids)
                : isWeak ? $"The values {Examples(chosen!.Candidate.Ids)} are read as different chargers. "
                    + "If that is wrong, pass --charger or --charger-pattern."
                : null,
            IsPremature = chosen is null && words.Exists(MayBecomeId),
            Constants = [.. words.Where(word => word.Candidate.Ids.Count == 1).Select(word => word.ToRule())],
        };
    }

    private static int Score(Word word, bool isTable)
    {
        var candidate = word.Candidate;
        if (IsConnection(word) || Other().IsMatch(word.Hint) || candidate.IsUniquePerCall) return 0;
        var variation = candidate.IsConcurrent ? candidate.Has(Number()) && !candidate.SeparatesSerials
            ? OfConcurrentNumbers : OfConcurrency
            : candidate.SplitsSerial ? -OfSerials : 0;
        var score = Math.Max(variation, candidate.SeparatesSerials && variation >= 0 ? OfSerials : variation);
        return (isTable || word.Place.JoinsWords) && score <= 0
            ? 0 : score + (Device().IsMatch(word.Hint) ? OfHint : 0) + (HasIdForm(word) ? OfForm : 0);
    }

    private static bool MayBecomeId(Word word)
    {
        if (IsConnection(word) || word.Candidate.Has(Opaque())) return false;
        return word.Candidate.HasNoRepeat && (word.Candidate.Ids.Count > 1 || word.Candidate.Has(Number()));
    }

    private static bool HasIdForm(Word word) => word.Candidate.Has(Alphanumeric()) && !word.Candidate.Has(Opaque());

    private static bool IsConnection(Word word) => ConnectionName().IsMatch(word.Hint) || word.Candidate.Has(Connection());

    private static string MayIdentify(IEnumerable<string> ids) =>
        $"The values {Examples(ids)} may identify different chargers. If they do, pass --charger-pattern.";

    private static string Examples(IEnumerable<string> ids) => string.Join(" and ", ids.Take(2).Select(id => $"\"{id}\""));

    private static IEnumerable<Word> Words(List<SampledFrame> sample)
    {
        var split = sample.ConvertAll(sampled =>
            LogWords.Of(sampled.Frame.Entry, false).Concat(LogWords.Of(sampled.Frame.Entry, true)).DistinctBy(word => word.Place)
                .ToDictionary(word => word.Place));
        var places = split.SelectMany(words => words.Values).GroupBy(word => word.Place).Where(place => place.Count() * 4 >= sample.Count);
        return places.Select(place => new Word(place.Key, place.First().Hint,
            new IdCandidate(sample, split.ConvertAll(words => words.TryGetValue(place.Key, out var word) ? word.Text : null))));
    }

    [GeneratedRegex(@"thread|worker[-_]?[0-9]|exec-[0-9]|^qtp|^task-[0-9]|eventloop|dispatcher", AnyCase)]
    private static partial Regex Thread();

    // The line number follows the name of a source file.
    [GeneratedRegex(@"^(?:thread|worker|task|goroutine|pid|tid)(?:[-_.]?(?:id|name))?$|\.(?:py|c|cpp|go|[jt]s|java|cs|rs)$", AnyCase)]
    private static partial Regex ThreadName();

    // A name with dots is a host or a logger.
    [GeneratedRegex(@"^(?:conn(?:ection)?|session|ws|socket)[-_#]?[0-9a-f]|^[0-9]{1,3}(?:\.[0-9]{1,3}){3}$|^[a-z_]+(?:\.[a-z_]+)+$",
        AnyCase)]
    private static partial Regex Connection();

    [GeneratedRegex("^(?:session|conn(?:ection)?|ws|socket|peer|remote)(?:[-_.]?id)?$|(?:^|[-_.])(?:ip|addr|address|port)$", AnyCase)]
    private static partial Regex ConnectionName();

    [GeneratedRegex("connector|^evse$|transaction|trace_?id|span|status|offset|version|protocol|^host|^pod|^node", AnyCase)]
    private static partial Regex Other();

    [GeneratedRegex("^(?:charg(?:er|e_?point|e_?box)|station|wallbox|cp|device|client|evse|identity|id)(?:[-_. ]?(?:id|name))?$", AnyCase)]
    private static partial Regex Device();

    [GeneratedRegex("^[0-9]{1,6}$")]
    private static partial Regex Number();

    [GeneratedRegex(@"^(?=.*[0-9])(?=.*\p{L})")]
    private static partial Regex Alphanumeric();

    [GeneratedRegex("^(?:0x)?[0-9a-f-]{8,}$")]
    private static partial Regex Opaque();

    private sealed record Word(WordPlace Place, string Hint, IdCandidate Candidate)
    {
        public ChargerRule ToRule()
        {
            var place = Place;
            var origin = place.Field is { } name
                ? $"the value of \"{name}\"" : $"a word {(place.IsInSuffix ? "after" : "in front of")} the frame";
            return new ChargerRule(
                frame => place.Read(frame.Entry), origin, false) { Ids = Candidate.Ids, IsOnlyInCalls = Candidate.IsOnlyInCalls };
        }
    }
}
