using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The views that describe the guns of one OCPP source. At least one of the two is declared.</summary>
internal sealed record SourceViews(string? Availability, string? Attempts, LocalClock Clock)
{
    /// <summary>The name of the source. Views with different transforms or wrappings form several pairs of one source.</summary>
    public string Source { get; init; } = "";

    public IEnumerable<string> Names => new[] { Availability, Attempts }.OfType<string>();
}

/// <summary>Selects the views that the fleet's figures come from.</summary>
internal static class ReliabilityViews
{
    /// <summary>
    /// Returns one pair of views per OCPP source. A second view of a source has the same guns, and would count them twice.
    /// </summary>
    public static IReadOnlyList<SourceViews> Of(PipelineConfiguration pipeline) =>
        [.. pipeline.DeviceWindows.Values.Where(protocol => protocol.HasReliability).Select(protocol => Of(pipeline, protocol.Views))];

    /// <summary>Returns only the views <c>availability</c>, for readers that need no attempts.</summary>
    public static IReadOnlyList<SourceViews> AvailabilityOf(PipelineConfiguration pipeline) =>
        [.. Of(pipeline).Where(source => source.Availability is not null).Select(source => source with { Attempts = null })];

    /// <summary>Returns the views whose time zone applies to the whole fleet.</summary>
    public static SourceViews Main(this IReadOnlyList<SourceViews> views) => views.MaxBy(source => source.Availability is not null)!;

    private static SourceViews Of(PipelineConfiguration pipeline, IReadOnlyList<TopicConfiguration> views)
    {
        var availability = views.FirstOrDefault(view => view.Ocpp == OcppView.Availability);
        var attempts = views.Where(view => view.Ocpp == OcppView.Attempts).MaxBy(view => view.Lookup?.Name == availability?.Lookup?.Name);
        var clock = new WindowContexts(pipeline.TimeZone, long.MaxValue).Of(attempts ?? availability!).Clock;
        return new SourceViews(availability?.Name, attempts?.Name, clock) { Source = views[0].SourceName };
    }
}
