using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The immutable parts that the inputs of one module share in a shard. Not thread-safe.</summary>
internal sealed class InputCache
{
    // The stations of a record usually have the same data quality.
    private (string Topic, TopicStatus Status, bool IsStale, double AgeSeconds, int? FilledPeriods)[] described = [];
    private DataQuality? quality;

    public FieldOwnersCache Owners { get; } = new();

    public TopicLists TopicLists { get; } = new();

    /// <summary>Returns the last data quality if it describes these topics too. It has no failed topics, overwritten fields or filled ranges.</summary>
    public DataQuality? FindQuality(ReadOnlySpan<CapturedTopic> topics)
    {
        if (topics.Length != described.Length) return null;
        for (var index = 0; index < topics.Length; index++)
            if (Describe(topics[index]) != described[index]) return null;
        return quality;
    }

    public void Remember(ReadOnlySpan<CapturedTopic> topics, DataQuality ofTopics)
    {
        if (ofTopics is not { FailedTopics: [], Overwritten: [], FilledRanges: [] }) return;
        if (described.Length != topics.Length) Array.Resize(ref described, topics.Length);
        for (var index = 0; index < topics.Length; index++) described[index] = Describe(topics[index]);
        quality = ofTopics;
    }

    private static (string, TopicStatus, bool, double, int?) Describe(in CapturedTopic topic) =>
        (topic.Topic, topic.Status, topic.IsStale, topic.AgeSeconds, topic.Fragment?.FilledPeriods);
}
