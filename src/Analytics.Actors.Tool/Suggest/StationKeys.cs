using System.Globalization;
using System.Text;
using Analytics.Actors.Charging;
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

    // With fewer stations, another partitioner could match by chance.
    private const int StationsMin = 10;

    /// <summary>Returns the advice, or null unless each sampled record has its station id as the key and is in that station's partition.</summary>
    /// <param name="pipeline">A pipeline with only the declarations of the topic.</param>
    public static string? Describe(PipelineConfiguration pipeline, string topic, IReadOnlyList<RecordedLine> records, SuggestionSettings settings)
    {
        if (settings.IsReadAlready || records.Any(record => record.Key is null || record.Partition is null)) return null;
        if (pipeline.Topics.Values.Any(declared => declared.Scope == TopicScope.Global)) return null;
        if (!AreKeysStations(pipeline, topic, records, settings.IdCase)) return null;
        var counts = settings.PartitionCount is { } known ? [known] : Enumerable.Range(1, InferredPartitionsMax);
        // A topic with one partition would limit the cluster to one shard.
        if (counts.Where(count => records.All(record => Murmur2.Partition(record.Key, count) == record.Partition)).ToList() is not [> 1 and var shards])
            return null;
        var advice = string.Create(
            CultureInfo.InvariantCulture,
            $"The sampled records are partitioned by station id. With \"keyed\": \"station\" in each declaration of {topic}, a node fetches only its own "
            + $"partitions. This requires \"shards\": {shards} in the node's configuration, and \"store reshard\" if a cluster has run with another count. "
            + $"You cannot change \"keyed\" after the cluster has read the topic.");
        return pipeline.Topics.Values.Any(declared => declared.Ocpp == OcppView.Availability)
            ? $"{advice} With \"keyed\", an outage of the backend is recognized only in partitions with at least three chargers." : advice;
    }

    private static bool AreKeysStations(PipelineConfiguration pipeline, string topic, IReadOnlyList<RecordedLine> records, IdCase idCase)
    {
        var items = new SourceItems(pipeline);
        var split = new SplitRecord();
        HashSet<string> stations = [];
        foreach (var record in records)
        {
            foreach (var station in StationsOf(record))
            {
                if (!Encoding.UTF8.GetBytes(StationIds.InCase(station, idCase)).AsSpan().SequenceEqual(record.Key)) return false;
                stations.Add(station);
            }
        }

        return stations.Count >= StationsMin;

        IEnumerable<string> StationsOf(RecordedLine record)
        {
            if (pipeline.Sources.ContainsKey(topic)) return items.Of(topic, record).Select(item => item.Id);
            RecordSplitter.Split(pipeline.Topics[topic], record.Value, split, key: record.Key);
            return split.Events.Select(stationEvent => stationEvent.StationText);
        }
    }
}
