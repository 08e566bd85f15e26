using System.Runtime.InteropServices;
using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>Sums the scores of one module overall, by lead time, by station and over time. It keeps nothing per record or period.</summary>
internal sealed class ScoreBreakdown(int horizon, long periodMs)
{
    public const int TimeBucketsMax = 120;

    private readonly Dictionary<string, DetailedScores> details = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> latestDays = new(StringComparer.Ordinal);
    private readonly SortedDictionary<long, BaselineScores> byDay = [];
    private Dictionary<long, BaselineScores> byTime = [];

    public ForecastScores Overall => Details.Periods.AgainstYesterday;

    /// <summary>The detailed scores of all stations.</summary>
    public DetailedScores Details { get; } = new();

    /// <summary>0 if the period does not divide a day.</summary>
    public int PeriodsPerDay { get; } = BaselineForecasts.PeriodsPerDay(periodMs);

    /// <summary>The scores by lead time. Index 0 is the first period after the input.</summary>
    public IReadOnlyList<BaselineScores> ByLead { get; } = [.. Enumerable.Range(0, horizon).Select(_ => new BaselineScores())];

    /// <summary>The scores by station id.</summary>
    public IEnumerable<KeyValuePair<string, BaselineScores>> ByStation =>
        details.Select(station => KeyValuePair.Create(station.Key, station.Value.Periods))
            .OrderBy(station => station.Key, StringComparer.Ordinal);

    /// <summary>The stations with the highest MAE first.</summary>
    public IEnumerable<KeyValuePair<string, BaselineScores>> WorstStations => ByStation.OrderByDescending(station => station.Value.All.Mae);

    public int StationCount => details.Count;

    /// <summary>The length of the intervals of <see cref="OverTime"/>. It grows with the evaluated time range.</summary>
    public long BucketMs { get; private set; } = periodMs;

    /// <summary>The scores by the local time at which their interval starts.</summary>
    public IEnumerable<KeyValuePair<long, BaselineScores>> OverTime => byTime.OrderBy(bucket => bucket.Key);

    /// <summary>The local times of the first and the last scored period.</summary>
    public (long FirstMs, long LastMs) Range { get; private set; } = (long.MaxValue, long.MinValue);

    /// <param name="localMs">The local time of the forecast period.</param>
    public void Add(
        string station, int leadIndex, long localMs, double forecast, double mean, double actual, ReadOnlySpan<double> baselines)
    {
        var bucket = CollectionsMarshal.GetValueRefOrAddDefault(byTime, localMs - localMs % BucketMs, out _) ??= new BaselineScores();
        foreach (var scores in (ReadOnlySpan<BaselineScores>)[Details.Periods, DetailsOf(station).Periods, ByLead[leadIndex], bucket])
            scores.Add(forecast, mean, actual, baselines);
        Range = (Math.Min(Range.FirstMs, localMs), Math.Max(Range.LastMs, localMs));
        while (byTime.Count > TimeBucketsMax) WidenBuckets();
    }

    public DetailedScores DetailsOf(string station) =>
        CollectionsMarshal.GetValueRefOrAddDefault(details, station, out _) ??= new DetailedScores();

    /// <summary>
    /// Returns the local day of a forecast if it is the station's first forecast that begins on that day, and otherwise null. The station's
    /// first day counts only from midnight, because a later forecast would overlap with that of the next day.
    /// </summary>
    /// <param name="firstLocalMs">The local time of the forecast's first period.</param>
    public long? ClaimDay(string station, long firstLocalMs)
    {
        var (day, timeOfDayMs) = Math.DivRem(firstLocalMs, TimeSpan.MillisecondsPerDay);
        ref var latest = ref CollectionsMarshal.GetValueRefOrAddDefault(latestDays, station, out var isKnown);
        var isFirst = isKnown ? day != latest : timeOfDayMs == 0;
        latest = day;
        return isFirst ? day : null;
    }

    /// <summary>Adds the expected and the actual energy of one station and day, and the energy according to each baseline.</summary>
    public void AddDay(string station, long day, double expected, double actual, ReadOnlySpan<double> baselines)
    {
        if (!byDay.TryGetValue(day, out var fleet)) byDay.Add(day, fleet = new BaselineScores());
        foreach (var scores in (ReadOnlySpan<BaselineScores>)[Details.Days, DetailsOf(station).Days, fleet])
            scores.Add(expected, expected, actual, baselines);
    }

    /// <summary>Returns the errors of the daily energy of all stations together, with one value per day.</summary>
    public BaselineScores FleetDays()
    {
        var fleet = new BaselineScores();
        foreach (var day in byDay.Values) fleet.AddTotal(day);
        return fleet;
    }

    // Whole days keep the daily cycle of the load out of the time series.
    private void WidenBuckets()
    {
        BucketMs = BucketMs < TimeSpan.MillisecondsPerDay && TimeSpan.MillisecondsPerDay % BucketMs == 0
            ? TimeSpan.MillisecondsPerDay : BucketMs * 2;
        byTime = byTime.GroupBy(bucket => bucket.Key - bucket.Key % BucketMs, bucket => bucket.Value)
            .ToDictionary(group => group.Key, BaselineScores.Sum);
    }
}
