using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>The components on which <see cref="NodeLoop"/> executes the effects that the core returns.</summary>
/// <param name="Sources">Null on a node without the role <c>shard</c>, whose loop only responds to queries.</param>
/// <param name="Pool">Null on a node without the role <c>shard</c>.</param>
internal sealed record EffectTargets(
    ICheckpointStore Store, OutputChannels Outputs, SourceConsumers? Sources, ModulePool? Pool, ClusterMembership Cluster, ConfigurationWatcher Configurations);

/// <summary>
/// The event loop that runs all shards of a node on one thread. It passes messages from its mailbox to the core and executes the resulting effects on
/// Kafka, the store and the module pool. All decisions are made by the core.
/// </summary>
internal sealed class NodeLoop : IShardOwner
{
    // The number of messages that are handled before their effects are executed.
    private const int SettleAfter = 64;

    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(500);

    private readonly LoopMailbox mailbox;
    private readonly NodeCore core;
    private readonly ICheckpointStore store;
    private readonly OutputChannels outputs;
    private readonly SourceConsumers? sources;
    private readonly ModulePool? pool;
    private readonly ClusterMembership cluster;
    private readonly ConfigurationWatcher configurations;
    private readonly NodeObserver observer;
    private readonly TimeProvider time;
    private readonly string owner;
    private readonly List<NodeEffect> effects = [];

    // Calls are dispatched together, because waking a thread for each call would take the processor away from this thread.
    private readonly List<ModuleCall> callsToStart = [];
    private readonly List<SendOutputs> outputsToSend = [];
    private readonly List<ShardEvent> events = [];
    private readonly Dictionary<ShardId, TaskCompletionSource> releases = [];
    private readonly ShardMoveTracker moves;
    private readonly TaskCompletionSource finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Thread thread;
    private IReadOnlyList<(object Item, long Bytes)> batch = [];
    private volatile bool isEnding;
    private volatile StoreRefusedException? refusal;
    private int unsettled;
    private long turns;

    public NodeLoop(NodeSettings settings, LoopMailbox mailbox, EffectTargets targets, NodeObserver observer, string owner, TimeProvider time)
    {
        (store, outputs, sources, pool, cluster, configurations) = targets;
        this.mailbox = mailbox;
        this.observer = observer;
        this.owner = owner;
        this.time = time;
        core = new NodeCore(settings);
        moves = new ShardMoveTracker(observer, time);
        thread = new Thread(Run) { IsBackground = true, Name = "shards" };
    }

    /// <summary>A progress counter. It increases with every message, and at least twice per second.</summary>
    public long Turns => Volatile.Read(ref turns);

    /// <summary>Completes when the loop ends. It faults if a violated invariant ended the loop.</summary>
    public Task Completion => finished.Task;

    /// <summary>The record that the loop is processing. Other threads may read it only while the loop hangs.</summary>
    public RecordAddress? CurrentRecord => core.CurrentRecord;

    public void Start() => thread.Start();

    /// <summary>Releases all shards gracefully, and waits for that until the timeout. Returns one line for each shard with unfinished work.</summary>
    public async Task<IReadOnlyList<string>> ReleaseAllAsync(TimeSpan limit)
    {
        mailbox.Post(new StopRequested());
        var begun = time.GetTimestamp();
        try
        {
            while (time.GetElapsedTime(begun) is var elapsed && elapsed < limit)
            {
                if (!await mailbox.Ask(node => node.Phases.Any()).WaitAsync(limit - elapsed, time).ConfigureAwait(false)) return moves.Unfinished;
                await Task.Delay(10, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception ended) when (ended is TimeoutException or OperationCanceledException)
        {
            // The loop is blocked or has failed, so it releases no more shards.
        }

        return [.. moves.Unfinished, .. await DescribeHeldAsync().ConfigureAwait(false)];
    }

    /// <summary>Abandons all shards immediately. Other nodes control them, so the store would reject any further checkpoint from this node.</summary>
    public async Task LoseAllAsync(TimeSpan limit)
    {
        try
        {
            var all = await mailbox.Ask(node => node.Phases.Select(slot => slot.Shard).ToList()).WaitAsync(limit, time).ConfigureAwait(false);
            mailbox.Post(new StopRequested());
            mailbox.Post(new ShardsLost(all));
        }
        catch (Exception ended) when (ended is TimeoutException or OperationCanceledException)
        {
            // Anything that the loop still does is fenced.
        }
    }

    private async Task<IReadOnlyList<string>> DescribeHeldAsync()
    {
        const string Next = "processing resumes from the last checkpoint on the next owner";
        try
        {
            return await mailbox.Ask(node => node.Phases.Select(slot => (IReadOnlyList<string>)(node.Find(slot.Shard) is { } shard
                ? [$"shard {slot.Shard} was not released ({shard.Calls.RunningCount} calls running, {shard.Outputs.Outbox.Count} outputs pending); {Next}"]
                : [$"shard {slot.Shard} was not released because its takeover was still in progress"])).SelectMany(line => line).ToList())
                .WaitAsync(TimeSpan.FromSeconds(1), time).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is TimeoutException or OperationCanceledException)
        {
            return [$"the shards were not released because the shard loop is not responding; {Next}"];
        }
    }

    public void End()
    {
        isEnding = true;
        outputs.Dispose();
        mailbox.Close();
    }

    void IShardOwner.Assigned(ShardId shard)
    {
        moves.Assigned([shard]);
        mailbox.Post(new ShardsAssigned([shard]));
    }

    Task IShardOwner.ReleaseAsync(ShardId shard)
    {
        moves.Revoked([shard]);
        TaskCompletionSource? release;
        lock (releases)
        {
            if (!releases.TryGetValue(shard, out release))
                releases.Add(shard, release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        return mailbox.Queue.Post(new ShardsRevoked([shard])) ? release.Task : Task.CompletedTask;
    }

    void IShardOwner.Deliver(ShardMessage message) => mailbox.Post(new MessageArrived(message));

    void IShardOwner.Lost(ShardId shard) => mailbox.Post(new ShardsLost([shard]));

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    private void Run()
    {
        try
        {
            var time = new TimePassed();
            var answersFirst = new OutcomePriority();
            while (!isEnding)
            {
                Volatile.Write(ref turns, turns + 1);
                var wait = core.NextDueMs is { } due ? TimeSpan.FromMilliseconds(Math.Clamp(due - NowMs, 0, LongestWait.TotalMilliseconds)) : LongestWait;
                var forAnswers = answersFirst.WaitFor(wait, NowMs);
                batch = forAnswers is { } within ? mailbox.Queue.TakeControl(within) : mailbox.Queue.Take(wait, answersFirst.DataBytes);
                if (refusal is { } refused) throw refused;
                foreach (var (item, bytes) in batch)
                {
                    if (item is NodeMessage message) core.Handle(message, NowMs, effects);
                    else ((LoopQuery<NodeCore>)item).Execute(core);
                    mailbox.Queue.Done(bytes);
                    Volatile.Write(ref turns, turns + 1);
                    // Settle after a takeover, so that the shard's read positions are known before the next records are processed.
                    // A commit between the outcomes of one group would store the remaining calls as pending, only to delete them again.
                    if (++unsettled == SettleAfter || item is ShardTakenOver) Settle(mayCommit: !answersFirst.IsInBurst && item is not CallReturned);
                }

                if (core.NextDueMs <= NowMs) core.Handle(time, NowMs, effects);
                answersFirst.TurnEnded(forAnswers is not null, batch.Count == 0, core.PendingCalls, NowMs);
                Settle(mayCommit: !answersFirst.IsInBurst);
            }

            finished.TrySetResult();
        }
        catch (ObjectDisposedException) when (isEnding)
        {
            // The shutdown timeout expired in the middle of an iteration, and the clients that the loop sends with are already disposed.
            finished.TrySetResult();
        }
        catch (Exception failure)
        {
            if (failure is not RecordFailedException && core.CurrentRecord is { } record) failure = new RecordFailedException(record, failure);
            observer.LoopFailed(failure);
            finished.TrySetException(failure);
        }
        finally
        {
            LoopQuery<NodeCore>.CancelAll(batch, mailbox.Queue);
            mailbox.CancelCommands();
            // These shards will never be released. A revocation need not wait for its timeout, because the next owner fences this node.
            lock (releases)
            {
                foreach (var waiting in releases.Values) waiting.TrySetResult();
                releases.Clear();
            }
        }
    }

    private void Settle(bool mayCommit)
    {
        unsettled = 0;
        core.Settle(NowMs, effects, mayCommit);
        core.TakeEvents(events);
        if (events.Count > 0)
        {
            observer.OnEvents(events, NowMs);
            events.Clear();
        }

        var hasBegun = false;
        foreach (var effect in effects)
        {
            Execute(effect);
            hasBegun |= effect is AnnounceShard;
        }

        if (hasBegun && !core.Phases.Any(slot => slot.Phase == ShardPhase.TakingOver)) sources?.TakenOver();
        effects.Clear();
        Dispatch();
    }

    private void Dispatch()
    {
        if (callsToStart.Count > 0) pool!.Begin(callsToStart);
        callsToStart.Clear();
        if (outputsToSend.Count > 0) outputs.Send(outputsToSend);
        outputsToSend.Clear();
    }

    private void Execute(NodeEffect effect)
    {
        switch (effect)
        {
            case BeginCall begin:
                observer.CallBegins(begin.Call);
                callsToStart.Add(begin.Call);
                break;
            case SendOutputs send: outputsToSend.Add(send); break;
            case ReleaseOutputs freed: outputs.Release(freed); break;
            case Commit commit: _ = CommitAsync(commit.Checkpoints); break;
            case TakeOver takeOver:
                moves.TakingOver(takeOver.Shard);
                _ = TakeOverAsync(takeOver.Shard);
                break;
            case ShardLoad load: _ = LoadAsync(load); break;
            case AnnounceShard begins:
                moves.Begins(begins.Shard);
                mailbox.ShardStarted(begins.Shard);
                break;
            // A message to a local shard bypasses the cluster.
            case SendMessage send when mailbox.Runs(new ShardId(send.Message.To)): mailbox.Post(new MessageArrived(send.Message)); break;
            case SendMessage send: cluster.Send(send.Message); break;
            case ReadSource read: sources!.Read(read); break;
            case PauseSource pause: sources!.Pause(pause); break;
            case StopSource stop: sources!.Stop(stop); break;
            case AbandonShard abandon:
                mailbox.ShardStopped(abandon.Shard);
                Dispatch();
                pool!.Cancel(abandon.Shard, abandon.Epoch);
                outputs.Abandon(abandon.Shard, abandon.Epoch);
                break;
            case ReleaseShard release: Release(release); break;
            case StationCommandEnded ended: mailbox.CompleteCommand(ended.Number, ended.Outcome); break;
            case ReadConfiguration: configurations.Refresh(); break;
            case ShardFenced fenced: moves.Fenced(fenced); break;
            case Warn warn: observer.Warn(warn.Text); break;
            default: throw new InvalidOperationException($"Unsupported effect: {effect}.");
        }
    }

    private async Task CommitAsync(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        await Task.Yield();
        var begun = time.GetTimestamp();
        try
        {
            CrashPoint.Reached(CrashPoint.CheckpointBeforeTransaction);
            if (checkpoints.Any(checkpoint => checkpoint.OutboxRemoved.Count > 0)) CrashPoint.Reached(CrashPoint.OutboxBeforeRemoval);
            if (checkpoints.Any(checkpoint => checkpoint.Release)) CrashPoint.Reached(CrashPoint.HandoverBeforeLastCheckpoint);
            var outcomes = await store.CommitAsync(checkpoints, CancellationToken.None).ConfigureAwait(false);
            CrashPoint.Reached(CrashPoint.CheckpointAfterCommit);
            observer.Committed(checkpoints, outcomes, time.GetElapsedTime(begun));
            mailbox.Post(new CommitFinished(outcomes));
        }
        catch (StoreUnavailableException failure)
        {
            observer.CommitFailed(CheckpointFailure.Unavailable, failure.Message);
            mailbox.Post(new CommitFailed(failure.Message));
        }
        catch (Exception failure)
        {
            // After any other error, the transaction may still have committed.
            observer.CommitFailed(CheckpointFailure.OutcomeUnknown, failure.Message);
            mailbox.Post(new CommitUnknown(failure.Message));
        }
    }

    private async Task TakeOverAsync(ShardId shard)
    {
        await Task.Yield();
        try
        {
            // Without this check, the two sides of a network partition would keep taking the shard from each other.
            if (moves.WasFenced(shard) && !await cluster.RunsAsync(shard).ConfigureAwait(false))
            {
                mailbox.Post(new TakeOverFailed(shard, "another node has taken over the shard, and the cluster has not assigned it to this node"));
                return;
            }

            var recovered = await store.TakeOverAsync(shard, owner, CancellationToken.None).ConfigureAwait(false);
            CrashPoint.Reached(CrashPoint.TakeoverAfterReading);
            observer.TookOver(shard, null);
            mailbox.Post(new ShardTakenOver(recovered));
        }
        catch (StoreRefusedException refused)
        {
            // The store has a new id, but this process still stamps its outputs with the old one. Only a restart fixes that.
            observer.TookOver(shard, refused.Message);
            refusal = refused;
            mailbox.Post(new TimePassed());
        }
        catch (Exception failure)
        {
            observer.TookOver(shard, failure.Message);
            mailbox.Post(new TakeOverFailed(shard, failure.Message));
        }
    }

    private async Task LoadAsync(ShardLoad load)
    {
        await Task.Yield();
        try
        {
            var loaded = await store.LoadAsync(load, CancellationToken.None).ConfigureAwait(false);
            CrashPoint.Reached(load is LoadPage ? CrashPoint.RecoverySearching : CrashPoint.StationsLoading);
            mailbox.Post(loaded);
        }
        catch (Exception failure)
        {
            mailbox.Post(new LoadFailed(load, failure.Message));
        }
    }

    private void Release(ReleaseShard release)
    {
        if (release.IsGraceful) CrashPoint.Reached(CrashPoint.HandoverBeforeRelease);
        moves.Released(release);
        lock (releases)
        {
            if (releases.Remove(release.Shard, out var waiting)) waiting.TrySetResult();
        }
    }
}
