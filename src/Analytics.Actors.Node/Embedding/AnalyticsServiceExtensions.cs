using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Plain;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

// By convention, service registration extensions live in this namespace.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that embed a node in a .NET application.</summary>
public static class AnalyticsServiceExtensions
{
    /// <summary>
    /// Adds a node that starts and stops with the host and uses the application's logging. The node can call the built-in modules and every
    /// <see cref="IModule"/> that is registered as a service. A module with <c>"batch": { "handler": true }</c> uses the
    /// <see cref="IBatchHandler"/> service that has its name. This method also adds an <see cref="IAnalyticsClient"/>, and a health check named
    /// "analytics" with the tag "ready".
    /// </summary>
    /// <param name="configure">An optional callback that sets options in addition to the "Analytics" section of the application's
    /// configuration.</param>
    public static IServiceCollection AddAnalytics(this IServiceCollection services, Action<AnalyticsOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        var isFirst = services.All(service => service.ServiceType != typeof(AnalyticsService));
        services.AddOptions<AnalyticsOptions>();
        if (configure is not null) services.Configure(configure);
        if (!isFirst) return services;
        services.AddSingleton(provider => new ApplicationServices(provider, [.. services]));
        services.AddSingleton<AnalyticsClient>();
        services.TryAddSingleton<IAnalyticsClient>(provider => provider.GetRequiredService<AnalyticsClient>());
        services.AddSingleton<AnalyticsService>();
        services.AddHostedService(provider => provider.GetRequiredService<AnalyticsService>());
        services.AddHealthChecks().AddCheck<AnalyticsHealthCheck>(AnalyticsHealthCheck.Name, tags: ["ready"]);
        return services;
    }

    /// <summary>
    /// Adds a plain class with one public method <c>Call</c> or <c>CallAsync</c> as a module. Its constructor takes the application's services. If one
    /// of them is scoped or transient, each call gets its own scope and instance. If <typeparamref name="T"/> is a service, its lifetime applies.
    /// </summary>
    /// <param name="name">The module's name in the pipeline.</param>
    /// <exception cref="ModuleLoadException">The signature is not valid. The message shows a valid one.</exception>
    public static IServiceCollection AddModule<T>(this IServiceCollection services, string name)
        where T : class
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return services.AddSingleton(new PlainRegistration(typeof(T), name, PlainClass.AdapterOf(typeof(T), name, isHandler: false)));
    }

    /// <summary>Adds a plain class as the batch handler of a module with <c>"batch": { "handler": true }</c>. See <see cref="AddModule"/>.</summary>
    /// <param name="module">The module's name in the pipeline.</param>
    /// <exception cref="ModuleLoadException">The signature is not valid. The message shows a valid one.</exception>
    public static IServiceCollection AddBatchHandler<T>(this IServiceCollection services, string module)
        where T : class
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(module);
        var name = HandlerModule.NameFor(module);
        return services.AddSingleton(new PlainRegistration(typeof(T), name, PlainClass.AdapterOf(typeof(T), name, isHandler: true)));
    }

    /// <summary>
    /// Changes the number of shards in the node's store. Stop all nodes first, and call this method instead of running the host. Afterwards, set
    /// <c>shards</c> in the configuration to the new number.
    /// </summary>
    /// <param name="shards">The new number of shards, from 1 to 4,096.</param>
    /// <param name="limit">The maximum time to wait for the shards to finish pending work. The default is ten minutes.</param>
    /// <param name="passedOver">Topics to skip because they are no longer readable. In these topics, all shards resume at the highest offset that any
    /// shard has reached.</param>
    /// <returns>The previous number of shards.</returns>
    /// <exception cref="InvalidOperationException">Resharding is not possible, and the number of shards is unchanged. The message gives the reason
    /// and the remedy.</exception>
    public static Task<int> ReshardAnalyticsAsync(
        this IHost host, int shards, TimeSpan? limit = null, IReadOnlyCollection<string>? passedOver = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(host);
        return host.Services.GetRequiredService<AnalyticsService>().ReshardAsync(shards, limit ?? TimeSpan.FromMinutes(10), passedOver ?? [], cancellation);
    }
}
