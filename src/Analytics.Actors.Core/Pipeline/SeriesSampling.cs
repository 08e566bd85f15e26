using System.Text.Json;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>What a sample of a series means over time.</summary>
internal enum SeriesKind
{
    /// <summary>The sample is the value of the period that contains its time.</summary>
    Value,

    /// <summary>The value holds until the next sample, for a limited time.</summary>
    Gauge,

    /// <summary>A cumulative total that grows linearly between two samples.</summary>
    Counter,

    /// <summary>An amount for a time span, or for the period that contains its time.</summary>
    Delta,

    /// <summary>The state holds until the next sample.</summary>
    State,
}

/// <summary>How the samples of a period become one number. For a counter, <see cref="Max"/> is the highest rate between two samples.</summary>
internal enum SeriesAggregate { Last, Mean, Max, Min, Sum, Rate, Share }

/// <summary>The keys <c>kind</c>, <c>aggregate</c>, <c>maxGap</c>, <c>until</c> and <c>in</c> of a grid series.</summary>
internal sealed record SeriesSampling(SeriesKind Kind, SeriesAggregate Aggregate)
{
    public static readonly SeriesSampling None = new(SeriesKind.Value, SeriesAggregate.Last);

    /// <summary>How long a gauge value holds at most.</summary>
    public long MaxGapMs { get; init; } = 15 * 60_000;

    /// <summary>For a delta, the path of the time at which its span ends.</summary>
    public string? Until { get; init; }

    /// <summary>For a state, the states whose share is computed.</summary>
    public IReadOnlyList<string> States { get; init; } = [];

    /// <summary>The series whose value is used for a period in which this series has none.</summary>
    public FieldSelection? Fallback { get; init; }

    public override string ToString() => $"{Kind} {Aggregate} {MaxGapMs} {Until} {string.Join('|', States)}";

    /// <summary>Returns null if the series has no <c>kind</c>.</summary>
    public static SeriesSampling? Read(ConfigurationObject series, bool isGrid)
    {
        var kind = series.Find("kind")?.Choice(
            ("gauge", SeriesKind.Gauge), ("counter", SeriesKind.Counter), ("delta", SeriesKind.Delta), ("state", SeriesKind.State));
        var isKnown = kind is not null || !series.Has("kind");
        series.Forbid("kind", !isGrid, "applies only to the series of a grid");
        series.Forbid("aggregate", isKnown && kind is null or SeriesKind.State, "requires the \"kind\" \"gauge\", \"counter\" or \"delta\"");
        series.Forbid("maxGap", isKnown && kind != SeriesKind.Gauge, "applies only to \"kind\": \"gauge\"");
        series.Forbid("until", isKnown && kind != SeriesKind.Delta, "applies only to \"kind\": \"delta\"");
        series.Forbid("in", isKnown && kind != SeriesKind.State, "applies only to \"kind\": \"state\"");
        if (kind is not { } known) return null;

        var sampling = new SeriesSampling(known, ReadAggregate(series.Find("aggregate"), known));
        return known switch
        {
            SeriesKind.Gauge => sampling with { MaxGapMs = series.Find("maxGap")?.Duration() ?? sampling.MaxGapMs },
            SeriesKind.Delta => sampling with { Until = series.Find("until") is { } until ? FieldReader.Path(until) : null },
            SeriesKind.State => sampling with { States = ReadStates(series) },
            _ => sampling,
        };
    }

    private static SeriesAggregate ReadAggregate(ConfigurationValue? value, SeriesKind kind) => kind switch
    {
        SeriesKind.Gauge => value?.Choice(
            ("mean", SeriesAggregate.Mean), ("max", SeriesAggregate.Max), ("min", SeriesAggregate.Min), ("last", SeriesAggregate.Last)) ?? SeriesAggregate.Mean,
        SeriesKind.Counter => value?.Choice(("increase", SeriesAggregate.Sum), ("rate", SeriesAggregate.Rate)) ?? SeriesAggregate.Sum,
        SeriesKind.Delta => value?.Choice(("sum", SeriesAggregate.Sum), ("rate", SeriesAggregate.Rate)) ?? SeriesAggregate.Sum,
        _ => SeriesAggregate.Share,
    };

    private static List<string> ReadStates(ConfigurationObject series)
    {
        const string Form = "a list of the states to count, such as [\"Charging\"]";
        foreach (var key in (string[])["scale", "min", "max", "none"]) series.Forbid(key, true, "does not apply to \"kind\": \"state\"");
        var value = series.Find("in");
        var entries = value?.List(Form);
        if (value is null) series.ReportMissing("in", $"must be {Form}");
        else if (entries is []) value.Reject($"must be {Form}");
        foreach (var entry in (entries ?? []).Where(entry => entry.Kind is JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null))
            entry.Reject("must be a string, a number, true or false");
        return [.. (entries ?? []).Select(entry => entry.TryString(out var text) ? text : entry.Element.GetRawText())];
    }
}
