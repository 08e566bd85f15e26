using System.Runtime.CompilerServices;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Keeps the <see cref="UptimePolicy"/> of each pipeline version, because its tables can have thousands of rows.</summary>
internal static class FleetPolicies
{
    private static readonly ConditionalWeakTable<PipelineConfiguration, UptimePolicy> Known = [];

    public static UptimePolicy Of(PipelineConfiguration pipeline) => Known.GetValue(pipeline, UptimePolicy.Of);
}
