using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Positions;

/// <summary>The offset numberings of all source partitions of a store. They change only while no node runs.</summary>
/// <param name="Shift">See <see cref="OffsetNumbering.Shift"/>.</param>
/// <param name="Placed">The partitions whose positions the last switch has placed. Later incarnations and other partitions have only the shift.</param>
internal sealed record StoreNumbering(long Shift, IReadOnlyDictionary<SourcePartition, OffsetNumbering> Placed)
{
    /// <summary>The names of the numbering's rules in the store begin with this text.</summary>
    public const string RulePrefix = "offsets ";

    private const string ShiftRule = RulePrefix + "shift";

    public static readonly StoreNumbering Unchanged = new(0, new Dictionary<SourcePartition, OffsetNumbering>());

    public OffsetNumbering Of(SourcePartition source) => Placed.GetValueOrDefault(source) ?? new OffsetNumbering(Shift);

    /// <summary>
    /// The stored form, which must not change. The rule <c>offsets TOPIC INCARNATION PARTITION</c> holds numbers that are separated by spaces: the first
    /// shifted offset, the slowest shard, and four numbers for each span.
    /// </summary>
    public IEnumerable<RoutingRule> ToRules() => Placed.Select(ToRule).Prepend(new RoutingRule(ShiftRule, Text([Shift])));

    public static StoreNumbering FromRules(IReadOnlyList<RoutingRule> rules)
    {
        if (rules.Count == 0) return Unchanged;
        var shift = Number(rules.Single(rule => rule.Name == ShiftRule).Rule);
        return new StoreNumbering(shift, rules.Where(rule => rule.Name != ShiftRule).ToDictionary(SourceOf, rule => NumberingOf(rule, shift)));
    }

    private static RoutingRule ToRule(KeyValuePair<SourcePartition, OffsetNumbering> placed)
    {
        var (source, numbering) = placed;
        var spans = numbering.Spans.SelectMany(span => (long[])[span.Stored, span.Broker, span.Count, span.IsRenamed ? 1 : 0]);
        return new RoutingRule(
            $"{RulePrefix}{source.Topic} {Text([source.Incarnation, source.Partition])}", Text([numbering.ShiftedFrom, numbering.SlowestShard, .. spans]));
    }

    private static SourcePartition SourceOf(RoutingRule rule)
    {
        var words = rule.Name.Split(' ');
        return new SourcePartition(words[1], (int)Number(words[2]), (int)Number(words[3]));
    }

    private static OffsetNumbering NumberingOf(RoutingRule rule, long shift)
    {
        var numbers = Array.ConvertAll(rule.Rule.Split(' '), Number);
        return new OffsetNumbering(shift)
        {
            ShiftedFrom = numbers[0],
            SlowestShard = (int)numbers[1],
            Spans = [.. numbers.Skip(2).Chunk(4).Select(span => new OffsetSpan(span[0], span[1], span[2], IsRenamed: span[3] == 1))],
        };
    }

    private static string Text(IEnumerable<long> numbers) => string.Join(' ', numbers.Select(number => number.ToString(CultureInfo.InvariantCulture)));

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
