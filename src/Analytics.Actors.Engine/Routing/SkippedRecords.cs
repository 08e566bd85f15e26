using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Routing;

/// <summary>A record that an operator has excluded with <c>store skip</c>.</summary>
/// <param name="Shard">The shard that writes the dead letter. This shard had not read the record when the operator skipped it.</param>
internal sealed record SkippedRecord(SourcePartition Source, long Offset, ShardId Shard, string By)
{
    /// <summary>The names of these rules in the store begin with this text.</summary>
    public const string RulePrefix = "skip ";

    public Rejection Reason => new("skipped", $"The record was skipped with \"store skip\" by {By}.");

    /// <summary>The stored form. The format is persisted and must not change.</summary>
    public RoutingRule ToRule() => new(
        string.Create(CultureInfo.InvariantCulture, $"{RulePrefix}{Source.Topic} {Source.Incarnation} {Source.Partition} {Offset}"),
        string.Create(CultureInfo.InvariantCulture, $"{Shard.Value} {By}"));

    public static SkippedRecord FromRule(RoutingRule rule)
    {
        var name = rule.Name[RulePrefix.Length..].Split(' ');
        var value = rule.Rule.Split(' ', 2);
        var source = new SourcePartition(name[0], (int)Number(name[1]), (int)Number(name[2]));
        return new SkippedRecord(source, Number(name[3]), new ShardId((int)Number(value[0])), value[1]);

        static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
    }
}

/// <summary>
/// The records that become dead letters without being decoded. The list changes only while no node runs, so all shards use the same list.
/// </summary>
internal sealed class SkippedRecords(IEnumerable<SkippedRecord> records)
{
    public static readonly SkippedRecords None = new([]);

    private readonly Dictionary<(SourcePartition Source, long Offset), SkippedRecord> all = records.ToDictionary(
        record => (record.Source, record.Offset));

    public SkippedRecord? Find(SourcePartition source, long offset) => all.Count == 0 ? null : all.GetValueOrDefault((source, offset));

    public SkippedRecord? Find(in LogRecord record, int incarnation) =>
        all.Count == 0 ? null : Find(new SourcePartition(record.Partition.Topic, incarnation, record.Partition.Partition), record.Offset);
}
