using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>Declares that a module's result is a forecast of a grid series, so that the forecast can be labelled and scored.</summary>
/// <param name="Values">The result field with one value per period, beginning after the input's newest period.</param>
/// <param name="Of">The name of the forecast series in the module's input.</param>
internal sealed record ForecastConfiguration(string Values, string Of)
{
    /// <summary>
    /// The result field with the expected value of each period, or null if <see cref="Values"/> holds the expected values.
    /// </summary>
    public string? Mean { get; init; }

    /// <summary>The result field with one list of values per quantile level, or null.</summary>
    public string? Quantiles { get; init; }

    /// <summary>The grid topic that provides the series.</summary>
    public string Topic { get; init; } = "";

    /// <summary>The number of periods that are labelled and scored.</summary>
    public int Horizon { get; init; }

    /// <summary>The length of the grid's periods.</summary>
    public long PeriodMs { get; init; }

    /// <summary>True for a series of sessions. An input lacks the running sessions, so the baselines use final values instead.</summary>
    public bool IsSessions { get; init; }

    /// <summary>How many of the grid's newest periods are not final. See <see cref="SessionSeries"/>.</summary>
    public long ProvisionalPeriods { get; init; } = 1;

    /// <summary>
    /// Identifies what is compared with what. Stored forecasts and scores apply only to a declaration with the same hash.
    /// </summary>
    public uint Hash { get; init; }
}

/// <summary>Reads a module's <c>forecast</c> section, and finds the grid that it refers to.</summary>
internal static class ForecastReader
{
    private const int HorizonMax = 1_000;

    public static ForecastConfiguration? Read(ConfigurationObject module)
    {
        if (module.Find("forecast")?.Section() is not { } section) return null;
        var values = section.Find("values")?.Text("the name of a result field");
        var mean = section.Find("mean")?.Text("the name of a result field");
        var quantiles = section.Find("quantiles")?.Text("the name of a result field");
        var of = section.Find("of")?.Text("the name of a grid series");
        var horizon = (int)(section.Find("horizon")?.Integer(1, HorizonMax) ?? 0);
        if (!section.Has("values")) section.ReportMissing("values", "is required. Name the result field that lists the forecast values");
        if (!section.Has("of")) section.ReportMissing("of", "is required. Name the grid series that the module forecasts");
        if (quantiles is not null && (quantiles == values || quantiles == mean))
            section.Find("quantiles")!.Reject(
                "must name a field of its own, which holds an object such as {\"0.1\": [...], \"0.9\": [...]}");
        section.Close();
        if (values is null || of is null) return null;
        return new ForecastConfiguration(values, of) { Horizon = horizon, Mean = mean == values ? null : mean, Quantiles = quantiles };
    }

    /// <param name="merged">The module's topics in merge order. As in the input, the last topic with the series provides it.</param>
    public static ForecastConfiguration? Resolve(
        ModuleDraft draft, IReadOnlyList<string> merged, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        if (draft.Module.Forecast is not { } forecast) return null;
        var grids = merged.Select(topics.GetValueOrDefault).OfType<TopicConfiguration>()
            .Where(topic => topic is { Grid: not null, PeriodMs: not null, Scope: TopicScope.Station }).ToList();
        if (grids.FindLast(topic => SeriesNames(topic).Contains(forecast.Of)) is { } grid)
        {
            var periodsPerDay = (int)Math.Clamp(TimeSpan.MillisecondsPerDay / grid.PeriodMs!.Value, 1, HorizonMax);
            var horizon = forecast.Horizon > 0 ? forecast.Horizon : periodsPerDay;
            var periodMs = grid.PeriodMs.Value;
            var identity = FormattableString.Invariant($"{grid.Name}\n{forecast.Of}\n{forecast.Values}\n{periodMs}\n{horizon}");
            if (forecast.Mean is { } mean) identity += $"\n{mean}";
            var isSessions = SessionSeries.Is(grid, forecast.Of);
            // Released versions scored sessions without the idle periods, or with a baseline that lacked running sessions. Their totals
            // must not continue.
            if (isSessions) identity += "\nfinal sessions";
            if (isSessions && grid.TtlMs < grid.LatenessMs + 2 * periodMs)
            {
                draft.Section.Find("forecast")!.Warn(
                    $"loses the last labels of a silent station, because \"ttl\" of {grid.Name} removes sessions before their "
                    + "periods are final. Set \"ttl\" to at least \"lateness\" plus two periods");
            }

            var hash = BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(identity)));
            var provisional = isSessions ? SessionSeries.ProvisionalPeriodsOf(grid) : 1;
            return forecast with
            {
                Topic = grid.Name, Horizon = horizon, PeriodMs = periodMs, IsSessions = isSessions,
                ProvisionalPeriods = provisional, Hash = hash,
            };
        }

        List<string> names = [.. grids.SelectMany(SeriesNames).Distinct()];
        draft.Section.Find("forecast")!.Reject(names.Count == 0
            ? "requires a topic with shape \"grid\" among the module's topics, because forecasts are compared with a grid's periods"
            : $"\"of\" must name a series of one of the module's grids: {ConfigurationValue.Alternatives(names)}");
        return null;
    }

    private static IEnumerable<string> SeriesNames(TopicConfiguration topic) =>
        topic.Grid!.RowSeries.Concat(topic.Grid.KeyedSeries).Select(series => series.Name);
}
