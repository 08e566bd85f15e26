using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Analytics.Actors.Node.Http.Engine;

/// <summary>
/// Registers the services of the gRPC port: the analytics engine, the standard health and reflection services, and health routes over HTTP/1.
/// </summary>
internal static class EngineRoutes
{
    public static void Add(IServiceCollection services, INodeStatus node, NodeHealth health, ModuleInvoker invoker)
    {
        services.AddSingleton<INodeInfo>(node);
        services.AddSingleton(health);
        services.AddSingleton(invoker);
        services.AddGrpc(grpc =>
        {
            grpc.MaxReceiveMessageSize = node.Options.MaxRecordBytes;
            grpc.MaxSendMessageSize = node.Options.MaxRecordBytes;
        });
        services.AddGrpcReflection();
        services.AddGrpcHealthChecks(health => health.Services.Map("analytics.AnalyticsEngine", _ => true))
            .AddAsyncCheck("", async () => await node.IsReadyAsync().ConfigureAwait(false) ? HealthCheckResult.Healthy() : HealthCheckResult.Unhealthy());
    }

    public static void Map(WebApplication application, INodeInfo node, NodeHealth health)
    {
        application.Use((context, next) => GrpcReadErrors.ExplainAsync(context, next, node.Options.MaxRecordBytes));
        application.MapGrpcService<EngineService>().Needs(Right.Read);
        application.MapGrpcReflectionService().Needs(Right.Read);
        // Like /health/ready, this serves load balancers.
        application.MapGrpcHealthChecksService().AllowAnyone();
        application.ServeResult(ApiRoutes.Health.Report, async request =>
            health.Respond(await health.DescribeAsync().ConfigureAwait(false), request.HttpContext)).WithMetadata(new OpenToLocalUsers());
        health.MapStatus(application);
    }
}
