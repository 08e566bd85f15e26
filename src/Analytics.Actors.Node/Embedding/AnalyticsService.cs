using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Analytics.Actors.Node.Embedding;

/// <summary>
/// The hosted service that runs a node inside an application. An invalid configuration fails the host's startup. If the node stops on its
/// own later, <see cref="HostOptions.BackgroundServiceExceptionBehavior"/> decides whether the application stops too.
/// </summary>
internal sealed class AnalyticsService : BackgroundService, IAsyncDisposable
{
    // Startup may have to wait, for example for Kafka after a reboot. It must not block the rest of the application indefinitely.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ShrinkEvery = TimeSpan.FromSeconds(5);

    // The node's share of the host's total shutdown timeout.
    private const double StopShare = 0.9;

    private readonly IReadOnlyList<IModule> modules;
    private readonly HostOptions host;
    private readonly IHostApplicationLifetime lifetime;
    private readonly AnalyticsOptions options;
    private readonly IServiceProvider services;
    private readonly ApplicationServices application;
    private readonly AnalyticsClient client;
    private readonly RegisteredModules registered;
    private readonly ApplicationLogging logging;
    private readonly ILogger logger;
    private readonly CancellationTokenSource stopping = new();
    private ServedNode? served;
    private Task starting = Task.CompletedTask;
    private Timer? shrinking;

    public AnalyticsService(
        IOptions<AnalyticsOptions> options, IOptions<HostOptions> host, IHostApplicationLifetime lifetime, ILoggerFactory logging,
        ApplicationServices application, AnalyticsClient client)
    {
        this.client = client;
        this.options = options.Value;
        this.host = host.Value;
        this.lifetime = lifetime;
        this.application = application;
        this.logging = new ApplicationLogging(logging);
        services = application.Root;
        registered = new RegisteredModules(application, this.logging);
        modules = registered.Resolve();
        logger = logging.CreateLogger("Analytics.Actors.Node");
    }

    /// <summary>The node, or null before startup.</summary>
    public NodeHost? Node => served?.Host;

    /// <exception cref="BadArgumentsException">The configuration is invalid. The message names the value, its location and what is
    /// expected.</exception>
    public NodePlan Plan() =>
        NodePlan.Of(ApplicationConfiguration.Read(
            options, services.GetService<IConfiguration>(), services.GetRequiredService<IHostEnvironment>()));

    /// <summary>Changes the number of shards of this application's node. See <see cref="Resharder"/>.</summary>
    public async Task<int> ReshardAsync(
        int shards, TimeSpan limit, IReadOnlyCollection<string> skippedTopics, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(shards);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(shards, NodeOptions.ShardsMax);
        var plan = Plan();
        var resharder = new Resharder(
            plan.Options, () => plan.Dependencies(plan.Options.Store.Connect(), logging, modules) with { Application = application }, TimeProvider.System);
        try
        {
            return await resharder.RunAsync(shards, limit, skippedTopics, waits => logger.Reshard(waits), cancellation)
                .ConfigureAwait(false);
        }
        catch (StoreRefusedException refused)
        {
            throw new InvalidOperationException(refused.Message, refused);
        }
    }

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        var plan = Plan();
        var stopLimit = host.ShutdownTimeout * StopShare;
        // A negative timeout means no limit.
        if (stopLimit > TimeSpan.Zero && plan.Options.StopDeadline > stopLimit)
            plan = plan with { Options = plan.Options with { StopDeadlineSeconds = stopLimit.TotalSeconds } };
        var effective = plan.Options.Describe().Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !WithoutEffect().Any(section => line.StartsWith(section, StringComparison.Ordinal)));
        logger.EffectiveConfiguration(string.Join('\n', effective));
        served = new ServedNode(plan, logging, modules, options.Serves, options.Akka is { } extend ? akka => extend(akka, services) : null, application);
        // The application manages the heap, but the node must shrink its own buffer pool.
        shrinking = new Timer(_ => BufferPool.Shared.Shrink(), null, ShrinkEvery, ShrinkEvery);
        starting = StartNodeAsync(served);
        if (await Task.WhenAny(starting, Task.Delay(StartTimeout, cancellationToken)).ConfigureAwait(false) == starting)
            await starting.ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        await base.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var node = Node!;
        var stopped = Task.Delay(Timeout.Infinite, stoppingToken);
        await Task.WhenAny(starting, stopped).ConfigureAwait(false);
        if (stoppingToken.IsCancellationRequested) return;
        if (starting.IsFaulted)
        {
            await StopNodeAsync(node).ConfigureAwait(false);
            Fail($"The node failed to start: {starting.Exception.GetBaseException().Message}");
            return;
        }

        await Task.WhenAny(node.Failure, node.Ending, stopped).ConfigureAwait(false);
        if (stoppingToken.IsCancellationRequested) return;
        var end = node.Ending.IsCompleted
            ? await node.Ending.ConfigureAwait(false)
            : new ShutdownReason(true, node.RecordFailure ?? node.FailureReason ?? "A processing loop ended unexpectedly.");
        // Stop the node so that other nodes take over its shards, regardless of how the application reacts.
        await StopNodeAsync(node).ConfigureAwait(false);
        if (end.IsFailure) Fail($"The node stopped because of a failure: {end.Reason}");
        // An operator who asks a node to leave waits for its process to exit.
        else if (EndsApplication) lifetime.StopApplication();
    }

    /// <summary>Stops the node gracefully within its deadline. The node logs any unfinished work.</summary>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
        if (Node is not { } node) return;
        await starting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopNodeAsync(node).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        if (shrinking is not null) await shrinking.DisposeAsync().ConfigureAwait(false);
        shrinking = null;
        if (served is { } node)
        {
            served = null;
            await stopping.CancelAsync().ConfigureAwait(false);
            await starting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await node.DisposeAsync().ConfigureAwait(false);
        }

        await registered.DisposeAsync().ConfigureAwait(false);
        base.Dispose();
        stopping.Dispose();
    }

    public override void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private bool EndsApplication => host.BackgroundServiceExceptionBehavior == BackgroundServiceExceptionBehavior.StopHost;

    // The host would rethrow an exception from Run, which aborts the process with a core dump. The exit code makes a supervisor restart it.
    private void Fail(string reason)
    {
        logger.EmbeddedNodeFailed(reason);
        if (!EndsApplication) return;
        Environment.ExitCode = 1;
        lifetime.StopApplication();
    }

    // The application controls logging, the heap and telemetry export.
    private string[] WithoutEffect() =>
        ["log.", "limits.hugePages", "telemetry.endpoint", .. options.Serves ? Array.Empty<string>() : ["http.", "metrics.", "grpc.", "advertise"]];

    private async Task StopNodeAsync(NodeHost node)
    {
        await node.StopAsync().ConfigureAwait(false);
        client.NodeStopped();
    }

    private async Task StartNodeAsync(ServedNode node)
    {
        try
        {
            await node.StartAsync(stopping.Token).ConfigureAwait(false);
        }
        catch (EndpointUnavailableException wrong)
        {
            throw new BadArgumentsException(wrong.Message);
        }

        client.NodeStarted(node.Host);
        var declared = node.Host.Pipeline.Modules.Values.SelectMany(module => new[] { module.Name, module.Handler?.Name })
            .ToHashSet(StringComparer.Ordinal);
        foreach (var module in modules.Where(module => !declared.Contains(module.Name))) logger.ModuleNotDeclared(module.Name);
    }
}
