using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Monitoring;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Analytics.Actors.Node.Embedding;

/// <summary>
/// Reports the embedded node's state to the application's health checks. Healthy means that all shards assigned to the node are running. Degraded
/// means that the node works but needs attention. The check fails while the node is starting, stopping or unable to work, so that the application
/// receives no requests that need the node.
/// </summary>
internal sealed class AnalyticsHealthCheck(AnalyticsService service) : IHealthCheck
{
    public const string Name = "analytics";

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (service.Node is not { } node) return new HealthCheckResult(context.Registration.FailureStatus, "The node has not started.");
        var health = await NodeHealth.Of(new NodeFacade(node)).DescribeAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        var status = health.Status;
        var problems = string.Join("; ", health.Problems);
        return new HealthCheckResult(
            status switch { "healthy" => HealthStatus.Healthy, "degraded" => HealthStatus.Degraded, _ => context.Registration.FailureStatus },
            problems.Length == 0 ? status : $"{status}: {problems}");
    }
}
