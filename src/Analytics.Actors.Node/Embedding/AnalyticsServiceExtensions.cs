using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Embedding;
using Microsoft.Extensions.Hosting;

// Where applications look for what they can add.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Puts a node into an application.</summary>
public static class AnalyticsServiceExtensions
{
    /// <summary>
    /// Adds a node that starts and stops with the host, logs where the application logs, and calls every <see cref="IModule"/> that is registered
    /// as a service, beside the built-in ones. Adds a health check, "analytics", tagged "ready".
    /// </summary>
    /// <param name="configure">Sets what the section "Analytics" of the application's configuration does not say.</param>
    public static IServiceCollection AddAnalytics(this IServiceCollection services, Action<AnalyticsOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        var isFirst = services.All(service => service.ServiceType != typeof(AnalyticsService));
        services.AddOptions<AnalyticsOptions>();
        if (configure is not null) services.Configure(configure);
        if (!isFirst) return services;
        services.AddSingleton<AnalyticsService>();
        services.AddHostedService(provider => provider.GetRequiredService<AnalyticsService>());
        services.AddHealthChecks().AddCheck<AnalyticsHealthCheck>(AnalyticsHealthCheck.Name, tags: ["ready"]);
        return services;
    }

    /// <summary>
    /// Changes the number of shards of the node's store, while no node runs: instead of running the host. Then set <c>shards</c> to it.
    /// </summary>
    /// <param name="shards">1 to 4,096.</param>
    /// <param name="limit">How long it may wait for what the shards have still to do; null: ten minutes.</param>
    /// <param name="passedOver">Topics that nobody can read any more; all shards go on at the furthest place in them.</param>
    /// <returns>The number of shards before.</returns>
    /// <exception cref="InvalidOperationException">It cannot be done, and nothing has changed; the message says why, and what to do.</exception>
    public static Task<int> ReshardAnalyticsAsync(
        this IHost host, int shards, TimeSpan? limit = null, IReadOnlyCollection<string>? passedOver = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(host);
        return host.Services.GetRequiredService<AnalyticsService>().ReshardAsync(shards, limit ?? TimeSpan.FromMinutes(10), passedOver ?? [], cancellation);
    }
}
