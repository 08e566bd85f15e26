using Akka.Actor;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.History;

/// <summary>
/// The result history on one node. It creates nothing until the pipeline has a module with <c>history</c>. It then joins the election
/// of the feeder, once in each actor system of the node, and runs the feed while this node is the feeder.
/// </summary>
internal sealed class NodeHistory : IResultHistory, IClusterExtension
{
    private readonly Lock gate = new();
    private readonly HistoryContext context;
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
            if (IsEnabled && context.Options.Roles.Shard && current?.System != system)
            {
                var incarnation = current = new Incarnation(system);
                FeederElection.Join(system, isFeeder => SetFeeder(incarnation, isFeeder));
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
        await Journal.History.Writer.ForgetAsync(station, atMs, cancellation).ConfigureAwait(false);
    }

    /// <summary>Stops the feed without waiting for the journal. The task completes when the clients are closed.</summary>
    public async Task StopAsync()
    {
        Task ending;
        lock (gate)
        {
            isStopped = true;
            UpdateFeed();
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
        var next = new HistoryFeed(context, Journal.Database, Journal.History, current!.System);
        feed = Task.Run(async () =>
        {
            await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await next.RunAsync(token).ConfigureAwait(false);
        }, CancellationToken.None);
    }

    private sealed record OpenJournal(JournalDatabase Database, HistoryJournal History);

    /// <summary>The election in one actor system.</summary>
    private sealed class Incarnation(ActorSystem system)
    {
        public ActorSystem System => system;

        public bool IsFeeder { get; set; }
    }

    /// <summary>The retention by module. Every write and query reads it, so it is built once per pipeline.</summary>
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
