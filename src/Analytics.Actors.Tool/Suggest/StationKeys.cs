using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>
/// Recognizes a topic that can be keyed by station. The result is advice and not part of the declaration, because the setting is permanent, and a cluster
/// with another shard count would not read the topic.
/// </summary>
internal static class StationKeys
{
    private const int InferredPartitionsMax = 1_024;

    /// <summary>Returns the advice, or null unless all sampled records have the key and the partition of their station.</summary>
    /// <param name="pipeline">A pipeline with only the declarations of the topic.</param>
    /// <param name="partitionCount">Null for a file. The count is then inferred, if only one count fits the records.</param>
    public static string? Describe(PipelineConfiguration pipeline, string topic, IReadOnlyList<RecordedLine> records, int? partitionCount)
    {
        if (records.Any(record => record.Key is null || record.Partition is null)) return null;
        if (pipeline.Topics.Values.Any(declared => declared.Scope == TopicScope.Global) || !AreKeysStations(pipeline, topic, records)) return null;
        var counts = partitionCount is { } known ? [known] : Enumerable.Range(1, InferredPartitionsMax);
        // A topic with one partition would limit the cluster to one shard.
        if (counts.Where(count => records.All(record => Murmur2.Partition(record.Key, count) == record.Partition)).ToList() is not [> 1 and var shards])
            return null;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"All sampled records have their station id as the key, and are in its partition. With \"keyed\": \"station\" in each declaration of {topic}, "
            + $"a node fetches only its own partitions. That needs \"shards\": {shards} in the node's configuration, and cannot be changed after "
            + $"the cluster has read the topic.");
    }

    private static bool AreKeysStations(PipelineConfiguration pipeline, string topic, IReadOnlyList<RecordedLine> records)
    {
        var items = new SourceItems(pipeline);
        var split = new SplitRecord();
        var hasStation = false;
        foreach (var record in records)
        {
            foreach (var station in StationsOf(record))
            {
                if (!Encoding.UTF8.GetBytes(station).AsSpan().SequenceEqual(record.Key)) return false;
                hasStation = true;
            }
        }

        return hasStation;

        IEnumerable<string> StationsOf(RecordedLine record)
        {
            if (pipeline.Sources.ContainsKey(topic)) return items.Of(topic, record).Select(item => item.Id);
            RecordSplitter.Split(pipeline.Topics[topic], record.Value, split, key: record.Key);
            return split.Events.Select(stationEvent => stationEvent.StationText);
        }
    }
}
