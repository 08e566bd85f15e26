using System.Text.Json.Serialization;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>How current the stored states of one shard are for one OCPP source.</summary>
/// <param name="DelayMs">How long records have waited to be read, applied or stored.</param>
/// <param name="NewestMs">The timestamp of the newest record, or 0.</param>
/// <param name="IsReplaying">True while records with old timestamps arrive.</param>
internal sealed record SourceFreshness(
    string Topic, long Lag, long DelayMs, [property: JsonPropertyName("newest")] long NewestMs, [property: JsonPropertyName("replaying")] bool IsReplaying)
    : ApiRecord
{
    /// <summary>Runs on the thread of the shard's executor.</summary>
    public static List<SourceFreshness> Describe(
        ReadOnlyShard shard, IEnumerable<(string Topic, long Records)> lags, WaitingRecords waiting, List<TopicWait> waits)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return [.. shard.ObservedSources(nowMs).Select(source => new SourceFreshness(
            source.Topic, lags.FirstOrDefault(lag => lag.Topic == source.Topic).Records, DelayOf(source.Topic), source.NewestMs, source.IsReplaying))];

        // The lag omits the events that other shards have forwarded, and the changes that the store has not accepted.
        long DelayOf(string topic)
        {
            var sinceMs = waits.Where(wait => wait.Reason != WaitReason.None && wait.Topics.Contains(topic))
                .Select(wait => Math.Min(wait.SinceMs, wait.ClockMs ?? nowMs)).Append(shard.CommittingSinceMs ?? nowMs).Min();
            return Math.Max(nowMs - sinceMs, (long)waiting.AgeOf(shard.Id, topic).TotalMilliseconds);
        }
    }

    /// <summary>Reads the given sources of a shard. A shard that is not running has only the lag over all topics.</summary>
    public static IEnumerable<SourceFreshness> Read(ShardView shard, IReadOnlyList<string> topics) =>
        shard.OcppSources?.Where(source => topics.Contains(source.Topic))
        ?? topics.Select(topic => new SourceFreshness(topic, shard.Lag ?? 0, 0, 0, IsReplaying: false));
}
