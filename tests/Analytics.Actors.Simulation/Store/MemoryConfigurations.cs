using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Holds the configuration versions of an in-memory store and the offsets from which each version applies. The owner must serialise access.
/// </summary>
internal sealed class MemoryConfigurations
{
    private readonly List<ConfigurationVersion> versions = [];
    private readonly Dictionary<SourcePartition, List<RulesFrom>> rules = [];

    private long Current => versions.Count;

    public ConfigurationVersion? Read(long? number) => (number ?? Current) is var wanted && wanted >= 1 && wanted <= Current ? versions[(int)wanted - 1] : null;

    public IReadOnlyList<ConfigurationVersion> List() => [.. versions.Select(version => version with { Text = "" }).Reverse()];

    /// <param name="sources">All known source partitions.</param>
    /// <param name="positions">The positions of all shards.</param>
    /// <param name="require">Sets the minimum configuration version in every shard's row.</param>
    public ConfigurationOutcome Apply(
        ConfigurationChange change, IEnumerable<PartitionRow> sources, IEnumerable<PartitionPosition> positions, Action<long> require)
    {
        if (change.Expected != Current) return new ConfigurationOutcome(false, Current);
        if (change.Reroutes && Current > 0)
        {
            require(Current + 1);
            foreach (var source in sources) rules.TryAdd(Of(source.Partition, source.Incarnation), [new RulesFrom(Current, 0)]);
            var furthest = sources.Select(source => source.Position).Concat(positions).GroupBy(position => Of(position.Partition, position.Incarnation))
                .ToDictionary(ofSource => ofSource.Key, ofSource => ofSource.Max(position => position.Next));
            foreach (var (source, list) in rules)
                list.Add(new RulesFrom(Current + 1, Math.Max(list[^1].FromOffset, furthest.GetValueOrDefault(source))));
        }

        versions.Add(new ConfigurationVersion(Current + 1, change.Text, change.By, change.AppliedMs, change.Comment));
        return new ConfigurationOutcome(true, Current);
    }

    public IReadOnlyList<SourceRules> ReadRules(IReadOnlyList<SourcePartition> sources) => [.. sources.Select(source =>
    {
        if (!rules.TryGetValue(source, out var list)) rules.Add(source, list = [new RulesFrom(Current, 0)]);
        return new SourceRules(new TopicPartition(source.Topic, source.Partition), source.Incarnation, [.. list]);
    })];

    private static SourcePartition Of(TopicPartition partition, int incarnation) => new(partition.Topic, incarnation, partition.Partition);
}
