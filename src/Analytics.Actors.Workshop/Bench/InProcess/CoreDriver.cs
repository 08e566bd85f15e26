using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Workshop.Bench.InProcess;

/// <summary>Options for the core that an in-process benchmark runs.</summary>
internal sealed record CoreDriverOptions
{
    public int Shards { get; init; } = 16;

    /// <summary>The checkpoint store. If null, the shards start empty and checkpoints are discarded.</summary>
    public ICheckpointStore? Store { get; init; }

    /// <summary>Responds to the effects that concern the store, if there is no <see cref="Store"/>.</summary>
    public Func<NodeEffect, NodeMessage?> StoreEffects { get; init; } = NullStore.Respond;

    /// <summary>The checkpoint interval, or null to disable checkpoints.</summary>
    public long? CheckpointIdleMs { get; init; }

    /// <inheritdoc cref="NodeSettings.CheckpointDeferMs"/>
    public long CheckpointDeferMs { get; init; }

    public Func<ShardSettings, ShardSettings> Adjust { get; init; } = settings => settings;

    /// <summary>Receives every module call. Each call ends immediately with <see cref="Outcome"/>.</summary>
    public Action<ModuleCall>? Called { get; init; }

    /// <summary>The calls of this module go to the queue instead, and the caller ends them.</summary>
    public (string Module, CallQueue<QueuedCall> Calls) Queued { get; init; }

    public CallOutcome Outcome { get; init; } = new(CallOutcomeKind.Nothing, default, "");
}

/// <summary>
/// Runs the production core of one node on the caller's thread and clock, without Kafka. It executes effects synchronously in place of the
/// host. Effects of up to 64 reads are executed together, as in the host's loop under load.
/// </summary>
internal sealed class CoreDriver : IAsyncDisposable
{
    public const string Group = "bench", StoreId = "be4c4be4c4be";
    private const int SettleAfter = 64;
    private const long Never = long.MaxValue / 4;

    private readonly ICheckpointStore? store;
    private readonly Func<NodeEffect, NodeMessage?> storeEffects;
    private readonly Action<ModuleCall>? called;
    private readonly CallOutcome outcome;
    private readonly (string Module, CallQueue<QueuedCall> Calls) queued;
    private readonly TimePassed time = new();
    private readonly List<ShardEvent> events = [];
    private readonly RunBuilder reader;
    private readonly Dictionary<TopicPartition, SourceOpening> openings = [];
    private readonly List<RoutedRun> runs = [];
    private List<NodeEffect> effects = [], executing = [];
    private int unsettled;

    /// <summary>Takes over all shards and returns when all of them are running.</summary>
    public CoreDriver(PipelineConfiguration pipeline, long nowMs, CoreDriverOptions options)
    {
        store = options.Store;
        storeEffects = options.Store is { } given ? effect => CallStore(given, effect) : options.StoreEffects;
        called = options.Called;
        outcome = options.Outcome;
        queued = options.Queued;
        var identity = store?.OpenAsync(Group, options.Shards, default).AsTask().GetAwaiter().GetResult();
        // The caller's clock advances with the record count, so record timestamps may be far ahead of it.
        Settings = options.Adjust(new ShardSettings
        {
            Pipeline = pipeline, Group = Group, ShardCount = options.Shards, StoreId = identity?.StoreId ?? StoreId,
            TimestampAheadMaxMs = Never,
        });
        reader = new RunBuilder(_ => Settings);
        Core = new NodeCore(new NodeSettings
        {
            Shards = Settings,
            CheckpointIdleMs = options.CheckpointIdleMs ?? Never,
            CheckpointDeferMs = options.CheckpointDeferMs,
            CheckpointWaitingMs = options.CheckpointIdleMs is null ? Never : 20,
        });
        Handle(new ShardsAssigned([.. Enumerable.Range(0, options.Shards).Select(shard => new ShardId(shard))]), nowMs);
        if (Core.Running.Count() != options.Shards) throw new BenchFailedException("Not all shards are running.");
    }

    public NodeCore Core { get; }
    public ShardSettings Settings { get; }

    /// <summary>The number of state rows that checkpoints have written.</summary>
    public long RowsWritten { get; private set; }
    public long Commits { get; private set; }

    /// <summary>The number of station events applied so far.</summary>
    public long Applied => Core.AppliedByTopic().Values.Sum();

    /// <summary>Processes records of one partition, as the Kafka client delivers them.</summary>
    public void Read(TopicPartition partition, IReadOnlyList<LogRecord> records, long nowMs)
    {
        if (!openings.TryGetValue(partition, out var opening))
        {
            var first = records[0].Offset;
            openings.Add(partition, opening = new SourceOpening(partition, 0, first, first, null, new SourceRules(partition, 0, [new RulesFrom(0, 0)]))
            {
                Reader = Settings.ReaderOf(partition),
            });
            Handle(new SourceOpened(opening), nowMs);
        }

        var next = records[^1].Offset + 1;
        reader.Read(opening, records[0].Offset, records, next, next, runs);
        foreach (var run in runs) Core.Handle(new RunArrived(run), nowMs, effects);
        runs.Clear();
        if (++unsettled == SettleAfter) Settle(nowMs);
    }

    /// <summary>Handles a message and executes all resulting effects.</summary>
    public void Handle(NodeMessage message, long nowMs)
    {
        Core.Handle(message, nowMs, effects);
        Settle(nowMs);
    }

    /// <summary>Executes the effects of the records read so far.</summary>
    public void Settle(long nowMs)
    {
        unsettled = 0;
        if (Core.NextDueMs <= nowMs) Core.Handle(time, nowMs, effects);
        // A response may let a shard read on without causing an effect itself.
        do
        {
            executing.Clear();
            Core.Settle(nowMs, effects);
            Core.TakeEvents(events);
            events.Clear();
            (effects, executing) = (executing, effects);
            foreach (var effect in executing) Execute(effect, nowMs);
        }
        while (executing.Count > 0);
    }

    public ValueTask DisposeAsync() => store?.DisposeAsync() ?? ValueTask.CompletedTask;

    private void Execute(NodeEffect effect, long nowMs)
    {
        if (storeEffects(effect) is { } response) Core.Handle(response, nowMs, effects);
        switch (effect)
        {
            case Commit commit:
                Commits++;
                foreach (var checkpoint in commit.Checkpoints) RowsWritten += checkpoint.Entities.Count;
                break;
            case BeginCall begin when begin.Call.Module.Name == queued.Module: queued.Calls.Add(new QueuedCall(begin.Call)); break;
            case BeginCall begin:
                called?.Invoke(begin.Call);
                Core.Handle(new CallReturned(begin.Call.Id, outcome, true), nowMs, effects);
                break;
            case SendMessage send: Core.Handle(new MessageArrived(send.Message), nowMs, effects); break;
            case SendOutputs send:
                foreach (var entry in send.Entries)
                    Core.Handle(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence), nowMs, effects);
                break;
            case Warn warn: throw new BenchFailedException(warn.Text);
        }
    }

    private static NodeMessage? CallStore(ICheckpointStore store, NodeEffect effect) => effect switch
    {
        TakeOver takeOver => new ShardTakenOver(store.TakeOverAsync(takeOver.Shard, "bench", default).AsTask().GetAwaiter().GetResult()),
        ShardLoad load => store.LoadAsync(load, default).AsTask().GetAwaiter().GetResult(),
        Commit commit => new CommitFinished(store.CommitAsync(commit.Checkpoints, default).AsTask().GetAwaiter().GetResult()),
        _ => null,
    };
}
