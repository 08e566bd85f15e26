using System.Runtime.InteropServices;
using Analytics.Actors.Core.Forecasts;

namespace Analytics.Actors.Tool.Cli.Evaluation;

/// <summary>Sums the scores of one module overall, by lead time, by station and over time. Its size does not depend on the number of records.</summary>
internal sealed class ScoreBreakdown(int horizon, long periodMs)
{
    public const int TimeBucketsMax = 120;

    private readonly ForecastScores[] byLead = new ForecastScores[horizon];
    private readonly Dictionary<string, ForecastScores> byStation = new(StringComparer.Ordinal);
    private Dictionary<long, ForecastScores> byTime = [];

    public ForecastScores Overall { get; private set; }

    /// <summary>The scores by lead time. Index 0 is the first period after the input.</summary>
    public IReadOnlyList<ForecastScores> ByLead => byLead;

    /// <summary>The scores by station id.</summary>
    public IEnumerable<KeyValuePair<string, ForecastScores>> ByStation => byStation.OrderBy(station => station.Key, StringComparer.Ordinal);

    /// <summary>The stations with the highest MAE first.</summary>
    public IEnumerable<KeyValuePair<string, ForecastScores>> WorstStations => ByStation.OrderByDescending(station => station.Value.All.Mae);

    public int StationCount => byStation.Count;

    /// <summary>The length of the intervals of <see cref="OverTime"/>. It grows with the evaluated time range.</summary>
    public long BucketMs { get; private set; } = periodMs;

    /// <summary>The scores by the local time at which their interval starts.</summary>
    public IEnumerable<KeyValuePair<long, ForecastScores>> OverTime => byTime.OrderBy(bucket => bucket.Key);

    /// <summary>The local times of the first and the last scored period.</summary>
    public (long FirstMs, long LastMs) Range { get; private set; } = (long.MaxValue, long.MinValue);

    /// <param name="localMs">The local time of the forecast period.</param>
    public void Add(string station, int leadIndex, long localMs, in ForecastScores score)
    {
        Overall += score;
        byLead[leadIndex] += score;
        CollectionsMarshal.GetValueRefOrAddDefault(byStation, station, out _) += score;
        CollectionsMarshal.GetValueRefOrAddDefault(byTime, localMs - localMs % BucketMs, out _) += score;
        Range = (Math.Min(Range.FirstMs, localMs), Math.Max(Range.LastMs, localMs));
        while (byTime.Count > TimeBucketsMax) WidenBuckets();
    }

    // Whole days keep the daily cycle of the load out of the time series.
    private void WidenBuckets()
    {
        BucketMs = BucketMs < TimeSpan.MillisecondsPerDay && TimeSpan.MillisecondsPerDay % BucketMs == 0 ? TimeSpan.MillisecondsPerDay : BucketMs * 2;
        Dictionary<long, ForecastScores> merged = [];
        foreach (var (startMs, score) in byTime) CollectionsMarshal.GetValueRefOrAddDefault(merged, startMs - startMs % BucketMs, out _) += score;
        byTime = merged;
    }
}
