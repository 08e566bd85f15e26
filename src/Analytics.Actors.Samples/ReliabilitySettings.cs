namespace Analytics.Actors.Samples;

/// <summary>The settings of the module <see cref="Reliability"/>.</summary>
/// <param name="Rule"><c>nevi</c> or <c>uk</c>.</param>
/// <param name="OpeningHours">The hours that count under the rule <c>uk</c>. A charger without a matching period is always open.</param>
public sealed record ReliabilitySettings(
    string Rule = "nevi", IReadOnlyList<ExcludedPeriod>? Excluded = null, IReadOnlyList<PortConnectors>? Ports = null,
    IReadOnlyList<OpeningPeriod>? OpeningHours = null)
{
    /// <summary>The tables of the pipeline's section <c>fleet</c>. The pipeline sets this value.</summary>
    public string? Fleet { get; init; }
}

/// <summary>A weekly period in which chargers are open. Only the periods with the most specific matching filter apply.</summary>
/// <param name="From">A time in the view's time zone, such as <c>07:00</c>.</param>
/// <param name="To">The exclusive end, up to <c>24:00</c>. A time before <paramref name="From"/> is on the next day.</param>
/// <param name="Days">The days on which the period begins, from <c>mon</c> to <c>sun</c>. Null for every day.</param>
public sealed record OpeningPeriod(
    string From, string To, IReadOnlyList<string>? Days = null, string? Station = null, string? Charger = null);

/// <summary>A period in which outages do not lower the uptime. It applies to the guns that match all of its filters.</summary>
/// <param name="From">The start in ISO 8601, with a UTC offset.</param>
/// <param name="To">The exclusive end. Null if the period has not ended.</param>
/// <param name="Gun">A connector number, or a gun's name in a site.</param>
/// <param name="Reason">A note for the reader of the pipeline.</param>
public sealed record ExcludedPeriod(
    string From, string? To = null, string? Station = null, string? Charger = null, string? Gun = null, string? Reason = null);

/// <summary>Connectors that serve one vehicle at a time. The group applies to each charger that matches its filters.</summary>
/// <param name="Guns">The connector numbers.</param>
public sealed record PortConnectors(IReadOnlyList<string> Guns, string? Station = null, string? Charger = null);
