using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>The offset at which the history continues to read a partition, with the facts that identify the log to which the offset belongs.</summary>
/// <param name="TopicId">Empty if the brokers have no topic ids.</param>
/// <param name="Last">The record before <paramref name="Next"/>, or null if it is unknown.</param>
internal sealed record FeedPosition(long Next, string TopicId, RecordDigest? Last)
{
    /// <summary>Returns why reading must restart at the beginning of the log, or null if the position is valid.</summary>
    /// <param name="found">The record that the log now has before <see cref="Next"/>, or null if it has none.</param>
    public string? WhyInvalid(string topicId, LogRange log, RecordDigest? found)
    {
        if (TopicId.Length > 0 && topicId.Length > 0 && TopicId != topicId) return "the topic was re-created";
        if (Next > log.High || (Last is not null && found is not null && Last != found)) return "the topic was re-created or truncated";
        return Next < log.Low ? "Kafka's retention has removed the records in between" : null;
    }
}
