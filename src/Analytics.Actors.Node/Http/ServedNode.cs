using Akka.Hosting;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Http;

/// <summary>Bundles a node, its configured store, its notifier and, optionally, its HTTP server. It disposes the store last.</summary>
internal sealed class ServedNode : IAsyncDisposable
{
    // Do not wait for an unresponsive database, because the process is exiting.
    private static readonly TimeSpan CloseLimit = TimeSpan.FromSeconds(2);

    private readonly CheckpointStore store;
    private readonly NodeServer? server;
    private readonly QuestionQueue questions;
    private readonly ILoggerFactory logging;
    private FleetNotifier? notifier;

    /// <param name="modules">The modules to register in addition to the built-in modules.</param>
    /// <param name="isServed">Whether the node listens on its configured endpoints.</param>
    /// <param name="akka">See <see cref="NodeDependencies.Akka"/>.</param>
    public ServedNode(
        NodePlan plan, ILoggerFactory logging, IReadOnlyList<IModule> modules, bool isServed = true, Action<AkkaConfigurationBuilder>? akka = null,
        ApplicationServices? application = null)
    {
        this.logging = logging;
        store = plan.Options.Store.Connect();
        Host = new NodeHost(plan.Options, plan.Dependencies(store, logging, modules) with { Akka = akka, Application = application });
        Host.CheckAdmission = new ModuleAdmission(new NodeFacade(Host), Host.Context.Logger).CheckAsync;
        questions = new QuestionQueue(new NodeFacade(Host), store, TimeProvider.System);
        Host.Questions = questions.Accept;
        server = isServed ? new NodeServer(Host, logging) : null;
    }

    public NodeHost Host { get; }

    /// <inheritdoc cref="CheckpointStore.ReleaseCaches"/>
    public void ReleaseCaches() => store.ReleaseCaches();

    /// <summary>Starts the server and then the node.</summary>
    /// <exception cref="EndpointUnavailableException">The node cannot listen on a configured endpoint.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        // Start the server first, so that clients can observe a slow startup.
        if (server is not null) await server.StartAsync(cancellation).ConfigureAwait(false);
        await Host.StartAsync(cancellation).ConfigureAwait(false);
        if (Host.Options.Notifications.Count > 0) notifier = new FleetNotifier(new NodeFacade(Host), store, logging);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref notifier, null) is { } running) await running.DisposeAsync().ConfigureAwait(false);
        if (server is not null) await server.DisposeAsync().ConfigureAwait(false);
        await Host.DisposeAsync().ConfigureAwait(false);
        questions.Close();
        await Task.WhenAny(store.DisposeAsync().AsTask(), Task.Delay(CloseLimit)).ConfigureAwait(false);
    }
}
