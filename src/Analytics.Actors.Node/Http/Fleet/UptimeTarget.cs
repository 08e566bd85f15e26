using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The uptime that the fleet page and the report expect of each connector, as a share from 0 to 1.</summary>
/// <remarks>
/// The module <c>reliability</c> is loaded at run time, so its targets are repeated here. A test keeps them in agreement.
/// </remarks>
internal static class UptimeTarget
{
    public const double Default = 0.97;

    private const double Uk = 0.99;

    /// <summary>Returns the target of the rule that the pipeline's module <c>reliability</c> uses.</summary>
    public static double Of(PipelineConfiguration pipeline) =>
        pipeline.Modules.GetValueOrDefault("reliability")?.Settings is { } settings && JsonNode.Parse(settings)?["rule"]?.ToString() == "uk"
            ? Uk
            : Default;
}
