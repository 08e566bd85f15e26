using System.Diagnostics;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>The wait of a record for its upload, between two timestamps of <see cref="Stopwatch"/>.</summary>
internal readonly record struct LiveWait(long SentAt, long ReadAt)
{
    /// <summary>Returns the ascending lengths, in ms, of the waits that ended in a phase.</summary>
    /// <remarks>A record that is sent just before a crash waits because of that crash, so the start of a wait does not identify its phase.</remarks>
    public static List<double> EndingBetween(long from, long to, IEnumerable<LiveWait> waits) =>
    [
        .. waits.Where(wait => wait.ReadAt >= from && wait.ReadAt < to)
            .Select(wait => Stopwatch.GetElapsedTime(wait.SentAt, wait.ReadAt).TotalMilliseconds).Order(),
    ];
}
