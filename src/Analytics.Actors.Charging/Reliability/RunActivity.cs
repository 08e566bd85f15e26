using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// The effect of one run on a <see cref="SourceActivity"/>. The first shard that begins the run computes it, and the other shards apply it without reading
/// the records. It is immutable, because the shards of all executors share it.
/// </summary>
/// <param name="Topic">The device window that reads the run.</param>
/// <param name="Before">The partition before the run. The effect holds only for a shard that has the same state.</param>
/// <param name="After">The partition after the run, and the skipped times and absent witnesses that the run adds.</param>
/// <param name="Spans">The times with messages, in ascending order. None of them contains a gap.</param>
/// <param name="NewestMs">The newest record timestamp, or <see cref="long.MaxValue"/> if the time of a record came from the clock.</param>
internal sealed record RunActivity(string Topic, PartitionActivity Before, SourceActivityState After, (long FromMs, long UntilMs)[] Spans, long NewestMs)
{
    /// <summary>Joins times that are too close for a gap. It sorts the list.</summary>
    public static (long FromMs, long UntilMs)[] SpansOf(List<long> times)
    {
        times.Sort();
        List<(long FromMs, long UntilMs)> spans = [];
        foreach (var timeMs in times)
        {
            if (spans.Count > 0 && timeMs - spans[^1].UntilMs <= SourceActivity.GapMinMs) spans[^1] = (spans[^1].FromMs, timeMs);
            else spans.Add((timeMs, timeMs));
        }

        return [.. spans];
    }
}
