using Akka.Actor;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.History;

/// <summary>
/// The result history on one node. It creates nothing until the pipeline has a module with <c>history</c>. It then starts the history's
/// actors in the background, once in each actor system of the node, and runs the feed while this node is the feeder.
/// </summary>
internal sealed class NodeHistory : IResultHistory, IClusterExtension
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private readonly HistoryContext context;
    private TaskCompletionSource<HistoryRegion> available = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Incarnation? current;
    private CancellationTokenSource? feeding;
    private Task feed = Task.CompletedTask;
    private OpenJournal? journal;
    private object? journalGate;
    private bool isStopped;
    private volatile bool isPrepared;

    public NodeHistory(HistoryContext context) => this.context = context;

    // Unlike Lazy<T>, this does not cache a failure, so the next attempt opens the database again.
    private OpenJournal Journal => LazyInitializer.EnsureInitialized(ref journal, ref journalGate, Open);

    public bool IsEnabled => context.Modules.Any();

    /// <inheritdoc cref="FeedStatus.Problems"/>
    public IReadOnlyList<string> Problems => IsEnabled ? context.Status.Problems() : [];

    public void Maintain(ActorSystem system)
    {
        lock (gate)
        {
            // The loop of a terminated system may call once more after the node has rejoined.
            if (isStopped || system.WhenTerminated.IsCompleted) return;
            if (IsEnabled && (current?.System != system || current.HasFailed))
            {
                if (available.Task.IsCompleted) available = new(TaskCreationOptions.RunContinuationsAsynchronously);
                var starting = current = new Incarnation(system);
                _ = Task.Run(() => StartAsync(starting));
            }

            UpdateFeed();
        }
    }

    public async Task<HistoryPage> ReadAsync(HistoryQuery query, CancellationToken cancellation)
    {
        await PrepareAsync(cancellation).ConfigureAwait(false);
        return await Journal.History.ReadAsync(query, cancellation).ConfigureAwait(false);
    }

    public async Task ForgetAsync(string station, CancellationToken cancellation)
    {
        var atMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        await PrepareAsync(cancellation).ConfigureAwait(false);
        Task<HistoryRegion> region;
        lock (gate) region = available.Task;
        var timeout = context.MinTimeout > StartTimeout ? context.MinTimeout : StartTimeout;
        try
        {
            await (await region.WaitAsync(timeout, cancellation).ConfigureAwait(false)).ForgetAsync(station, atMs, cancellation)
                .ConfigureAwait(false);
        }
        catch (TimeoutException late)
        {
            throw new HistoryUnavailableException(
                "The result history has not started on this node. Try again when the node is a cluster member.", late);
        }
    }

    /// <summary>
    /// Stops the feed and this node's history actors without waiting for the journal. The task completes when the clients are closed.
    /// </summary>
    public async Task StopAsync()
    {
        Task ending;
        lock (gate)
        {
            isStopped = true;
            UpdateFeed();
            current?.StopRegion();
            ending = feed;
        }

        await ending.ConfigureAwait(false);
        journal?.Database.Dispose();
    }

    private OpenJournal Open()
    {
        var database = context.Options.History is { } other
            ? JournalDatabase.At(other, context.MinTimeout)
            : JournalDatabase.BesideStore(context.Options.Store, context.MinTimeout);
        var retention = new RetentionCache(context);
        return new OpenJournal(database, new HistoryJournal(database, retention.Read, context.Time));
    }

    // A query may arrive before the feeder has created the table.
    private async Task PrepareAsync(CancellationToken cancellation)
    {
        if (!isPrepared) await Journal.History.PrepareAsync(cancellation).ConfigureAwait(false);
        isPrepared = true;
    }

    private async Task StartAsync(Incarnation incarnation)
    {
        try
        {
            var hasShards = context.Options.Roles.Shard;
            var region = await HistoryActors.StartRegionAsync(incarnation.System, Journal.History, hasShards).ConfigureAwait(false);
            context.Status.Succeeded(HistoryOperation.Start);
            lock (gate)
            {
                incarnation.Region = region;
                if (isStopped) incarnation.StopRegion();
                if (isStopped || current != incarnation) return;
                available.TrySetResult(new HistoryRegion(region, context.MinTimeout));
            }

            if (hasShards) HistoryActors.StartFeederElection(incarnation.System, isFeeder => SetFeeder(incarnation, isFeeder));
        }
        catch (Exception failure)
        {
            lock (gate)
            {
                incarnation.HasFailed = true;
                if (isStopped || current != incarnation) return;
            }

            context.Status.Failed(
                HistoryOperation.Start, $"The result history cannot start its actors; retrying. Cause: {failure.Message}");
        }
    }

    private void SetFeeder(Incarnation incarnation, bool isFeeder)
    {
        lock (gate)
        {
            incarnation.IsFeeder = isFeeder;
            UpdateFeed();
        }
    }

    // The caller holds the lock.
    private void UpdateFeed()
    {
        var isWanted = !isStopped && current is { IsFeeder: true } && IsEnabled;
        if (isWanted == (feeding is not null)) return;
        if (feeding is { } running)
        {
            _ = running.CancelAsync();
            feeding = null;
            return;
        }

        var previous = feed;
        var token = (feeding = new CancellationTokenSource()).Token;
        var next = new HistoryFeed(context, Journal.Database, Journal.History, new HistoryRegion(current!.Region!), current.System);
        feed = Task.Run(async () =>
        {
            await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await next.RunAsync(token).ConfigureAwait(false);
        }, CancellationToken.None);
    }

    private sealed record OpenJournal(JournalDatabase Database, HistoryJournal History);

    /// <summary>The history's actors in one actor system.</summary>
    private sealed class Incarnation(ActorSystem system)
    {
        public ActorSystem System => system;
        public IActorRef? Region { get; set; }
        public bool IsFeeder { get; set; }
        public bool HasFailed { get; set; }

        // A graceful hand-off would wait for the journal, and the node's own shards would wait for that hand-off.
        public void StopRegion() => Region?.Tell(PoisonPill.Instance, ActorRefs.NoSender);
    }

    /// <summary>The retention by module. Every request reads it, so it is built once per pipeline.</summary>
    private sealed class RetentionCache(HistoryContext context)
    {
        private volatile Tuple<object, IReadOnlyDictionary<string, long>>? known;

        public IReadOnlyDictionary<string, long> Read()
        {
            var pipeline = context.Pipeline();
            if (known is { } cached && ReferenceEquals(cached.Item1, pipeline)) return cached.Item2;
            var retention = pipeline.Modules.Values.Where(module => module.HistoryMs is not null)
                .ToDictionary(module => module.Name, module => module.HistoryMs!.Value, StringComparer.Ordinal);
            known = new(pipeline, retention);
            return retention;
        }
    }
}
