using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Tests.Engine;

/// <summary>Opens and fetches source partitions as a host does, for tests that send messages to a node one at a time.</summary>
internal sealed class SourceFeed(ShardSettings settings)
{
    private readonly RunBuilder reader = new(_ => settings);
    private readonly Dictionary<TopicPartition, SourceOpening> openings = [];
    private readonly Dictionary<TopicPartition, long> ends = [];

    /// <summary>Opens the partition in this incarnation.</summary>
    public SourceOpened Open(TopicPartition partition, long begin = 0, int incarnation = 0)
    {
        openings[partition] = new SourceOpening(partition, incarnation, begin, begin, null,
            new SourceRules(partition, incarnation, [new RulesFrom(0, settings.ConfigurationVersion)])) { Reader = settings.ReaderOf(partition) };
        return new SourceOpened(openings[partition]);
    }

    /// <summary>Fetches these records together, with no other record between them and the previous fetch.</summary>
    public RunArrived Read(params LogRecord[] records)
    {
        var first = records[0];
        return Read(first.Partition, Math.Min(first.Offset, ends.GetValueOrDefault(first.Partition, first.Offset)), records[^1].Offset + 1, records);
    }

    /// <summary>Returns the result of a fetch that covers this offset range.</summary>
    public RunArrived Read(TopicPartition partition, long from, long to, params LogRecord[] records)
    {
        ends[partition] = to;
        List<RoutedRun> runs = [];
        reader.Read(openings[partition], from, records, to, to, runs);
        return new RunArrived(runs.Single());
    }
}
