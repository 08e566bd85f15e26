using System.Diagnostics;
using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Fetching.Merging;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Outages;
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
    ICheckpointStore Store, IOutputChannels Outputs, SourceHub? Sources, SupervisedPool? Pool, IsolationHub Isolation, ClusterMembership Cluster,
    ConfigurationWatcher Configurations);

/// <summary>
/// The event loop of one shard executor, which runs a share of the node's shards on one thread. It passes messages from its mailbox to its
/// core and executes the resulting effects on Kafka, the store and the module pool. All decisions are made by the core.
/// </summary>
internal sealed class NodeLoop
{
    // The number of messages that are handled before their effects are executed.
    private const int SettleAfter = 256;

    private const int LongestWaitMs = 500;

    // The loop waits for half of the running short calls if that is at least this many, for at most this time.
    private const int GroupMin = 8, GroupWaitMs = 20;

    private static readonly TimePassed TimeHasPassed = new();

    private readonly int number;
    private readonly ShardRouter router;
    private readonly Mailbox<object> mailbox;
    private readonly LoopMeter meter = new();
    private readonly NodeCore core;
    private readonly ICheckpointStore store;
    private readonly IOutputChannels outputs;
    private readonly SourceHub? sources;
    private readonly SupervisedPool? pool;
    private readonly IsolationHub isolation;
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
    private long busyTicks;

    public NodeLoop(
        int number, NodeSettings settings, ShardRouter router, EffectTargets targets, ShardMoveTracker moves,
        NodeObserver observer, string owner,
        TimeProvider time)
    {
        (store, outputs, sources, pool, isolation, cluster, configurations) = targets;
        this.number = number;
        this.router = router;
        this.moves = moves;
        this.observer = observer;
        this.owner = owner;
        this.time = time;
        core = new NodeCore(settings with { Meter = meter });
        mailbox = router.MailboxOf(number);
        thread = new Thread(Run) { IsBackground = true, Name = router.ExecutorCount == 1 ? "shards" : $"shards-{number}" };
    }

    /// <summary>The total time in which the loop was not waiting for messages.</summary>
    public TimeSpan BusyTime => Stopwatch.GetElapsedTime(0, Volatile.Read(ref busyTicks));

    /// <summary>Completes when the loop ends. It faults after an exception that stopping one shard could not contain.</summary>
    public Task Completion => finished.Task;

    /// <summary>The shard and the record that the loop is processing. Other threads may read them only while the loop hangs.</summary>
    /// <remarks>A record that waits for the transform of another thread is not the cause of a hang, so it is left out.</remarks>
    public (ShardId? Shard, RecordAddress? Record) Current =>
        (core.CurrentShard, TransformMemory.OfProcess.IsWaiting(thread.ManagedThreadId) ? null : core.CurrentRecord);

    public void Start() => thread.Start();

    /// <summary>
    /// Returns null if the loop has ended. The progress counter increases with every step of the core, and at least twice per second.
    /// </summary>
    public LoopSample? Observe() => Completion.IsCompleted ? null : meter.Observe();

    /// <summary>Releases a shard gracefully. The task also completes if the loop has ended.</summary>
    public Task ReleaseAsync(ShardId shard)
    {
        TaskCompletionSource? release;
        lock (releases)
        {
            if (!releases.TryGetValue(shard, out release))
                releases.Add(shard, release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        return mailbox.Post(new ShardsRevoked([shard])) ? release.Task : Task.CompletedTask;
    }

    /// <summary>
    /// Waits until the loop has released all its shards or the timeout expires. Returns one line for each shard that it still holds.
    /// </summary>
    public async Task<IReadOnlyList<string>> AwaitReleasesAsync(TimeSpan limit)
    {
        var begun = time.GetTimestamp();
        try
        {
            while (time.GetElapsedTime(begun) is var elapsed && elapsed < limit)
            {
                if (!await Ask(node => node.Phases.Any()).WaitAsync(limit - elapsed, time).ConfigureAwait(false)) return [];
                await Task.Delay(10, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception ended) when (ended is TimeoutException or OperationCanceledException)
        {
            // The loop is blocked or has failed, so it releases no more shards.
        }

        return await DescribeHeldAsync().ConfigureAwait(false);
    }

    /// <summary>Makes the loop end after its current iteration.</summary>
    public void End() => isEnding = true;

    private Task<T> Ask<T>(Func<ReadOnlyNode, T> query) => LoopQuery<NodeCore>.Post(mailbox, core => query(new ReadOnlyNode(core)));

    private async Task<IReadOnlyList<string>> DescribeHeldAsync()
    {
        const string Next = "processing resumes from the last checkpoint on the next owner";
        try
        {
            return await Ask(node => node.Phases.Select(slot => node.Find(slot.Shard) is { } shard
                ? $"shard {slot.Shard} was not released ({shard.Calls.RunningCount} calls running, {shard.OutboxCount} outputs pending); {Next}"
                : $"shard {slot.Shard} was not released because its takeover was still in progress").ToList())
                .WaitAsync(TimeSpan.FromSeconds(1), time).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is TimeoutException or OperationCanceledException)
        {
            var shards = router.ExecutorCount == 1 ? "the shards" : $"the shards of executor {number}";
            return [$"{shards} were not released because the shard loop is not responding; {Next}"];
        }
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    private TimeSpan UntilDue(long atMostMs) => TimeSpan.FromMilliseconds(Math.Clamp(core.NextDueMs - NowMs ?? atMostMs, 0, atMostMs));

    private void Run()
    {
        try
        {
            meter.Attach();
            // A large record can wait for the transforms of other threads.
            TransformMemory.Progressed = meter.Progressed;
            var priority = new OutcomePriority(router.ExecutorCount);
            while (!isEnding) RunTurn(priority);
            finished.TrySetResult();
        }
        catch (ObjectDisposedException) when (isEnding)
        {
            // The shutdown timeout expired in the middle of an iteration, and the clients that the loop sends with are already disposed.
            finished.TrySetResult();
        }
        catch (Exception failure)
        {
            failure = core.Attribute(failure);
            observer.LoopFailed(failure);
            finished.TrySetException(failure);
        }
        finally
        {
            LoopQuery<NodeCore>.CancelAll(batch, mailbox);
            router.CancelCommands(number);
            // These shards will never be released. A revocation need not wait for its timeout, because the next owner fences this node.
            lock (releases)
            {
                foreach (var waiting in releases.Values) waiting.TrySetResult();
                releases.Clear();
            }
        }
    }

    // This is a separate method, because the runtime optimizes only methods that are called repeatedly.
    private void RunTurn(OutcomePriority priority)
    {
        // Waking up for a few outcomes would cost more than their calls, and would send equally few dependent calls to the workers.
        if (core.CountFastCalls(NowMs) / 2 is >= GroupMin and var half) mailbox.WaitForGroup(Math.Min(half, SettleAfter), UntilDue(GroupWaitMs));
        var wait = UntilDue(LongestWaitMs);
        var outcomeWait = priority.WaitFor(wait, NowMs);
        batch = outcomeWait is { } within ? mailbox.TakeControl(within) : mailbox.Take(wait, priority.DataBytes);
        var woken = Stopwatch.GetTimestamp();
        // This step keeps the wait out of the cost of a shard's next step.
        meter.Step();
        if (refusal is { } refused) throw refused;
        foreach (var (item, bytes) in batch)
        {
            if (item is NodeMessage message) core.Handle(message, NowMs, effects);
            else ((LoopQuery<NodeCore>)item).Execute(core);
            if (item is ShardsAssigned assigned) router.AssignmentsHandled(assigned.Shards);
            mailbox.Done(bytes);
            meter.Step();
            // Settle after a takeover, so that the shard's read positions are known before the next records are processed.
            // A commit between the outcomes of one group would store the remaining calls as pending, only to delete them again.
            if (++unsettled == SettleAfter || item is ShardTakenOver)
                Settle(mayCommit: !priority.IsInBurst && item is not CallReturned);
        }

        if (core.NextDueMs <= NowMs) core.Handle(TimeHasPassed, NowMs, effects);
        priority.TurnEnded(outcomeWait is not null, batch.Count == 0, core.PendingCalls, NowMs);
        Settle(mayCommit: !priority.IsInBurst);
        mailbox.EndTurn();
        pool?.Pool.ShardsIdle();
        Volatile.Write(ref busyTicks, busyTicks + Stopwatch.GetTimestamp() - woken);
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

        if (hasBegun && router.AreAllRunning) sources?.Consumers.TakenOver();
        effects.Clear();
        Dispatch();
    }

    private void Dispatch()
    {
        observer.CallsBegin(CollectionsMarshal.AsSpan(callsToStart));
        if (callsToStart.Count > 0) pool!.Begin(callsToStart);
        callsToStart.Clear();
        if (outputsToSend.Count > 0) outputs.Send(outputsToSend);
        outputsToSend.Clear();
    }

    private void Execute(NodeEffect effect)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (effect)
        {
            case BeginCall begin: callsToStart.Add(begin.Call); return;
            case SendOutputs send: outputsToSend.Add(send); return;
            case OutputEffect other: outputs.Execute(other); return;
            case Commit commit: _ = CommitAsync(commit.Checkpoints); return;
            case TakeOver takeOver:
                moves.TakingOver(takeOver.Shard);
                _ = TakeOverAsync(takeOver.Shard);
                return;
            case ShardLoad load: _ = LoadAsync(load); return;
            case AnnounceShard begins:
                moves.Begins(begins.Shard);
                router.ShardStarted(begins.Shard);
                return;
            // A message to a shard of any executor of this node bypasses the cluster.
            case SendMessage send when router.Runs(new ShardId(send.Message.To)): router.Post(new MessageArrived(send.Message)); return;
            case SendMessage send: cluster.Send(send.Message); return;
            case ReportReaders report: sources!.Report(number, report.Reports); return;
            case RequestLogEnds: sources!.Ends.Request(); return;
            case AbandonShard abandon:
                router.ShardStopped(abandon.Shard);
                Dispatch();
                pool!.Cancel(abandon.Shard, abandon.Epoch);
                outputs.Abandon(abandon.Shard, abandon.Epoch);
                return;
            case ReleaseShard release: Release(release); return;
            case StationCommandEnded ended: router.CompleteCommand(ended.Number, ended.Outcome); return;
            case IsolationEffect coordinated: isolation.Execute(number, coordinated); return;
            case SupervisorEffect supervised: pool?.Execute(supervised); return;
            case ReadConfiguration: configurations.Refresh(); return;
            case ShardFenced fenced: moves.Fenced(fenced); return;
            case ShardFailed failed: observer.ShardFailed(failed); return;
            case Warn warn: observer.Warn(warn.Text); return;
            case null: unhandled = new ArgumentNullException(nameof(effect)); break;
        }

        throw unhandled;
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
                mailbox.Post(
                    new TakeOverFailed(shard, "another node has taken over the shard, and the cluster has not assigned it to this node"));
                return;
            }

            var recovered = await store.TakeOverAsync(shard, owner, CancellationToken.None).ConfigureAwait(false);
            CrashPoint.Reached(CrashPoint.TakeoverAfterReading);
            observer.TookOver(shard, null);
            if (recovered.Loss is { } loss) observer.CommitsLost(loss);
            mailbox.Post(new ShardTakenOver(recovered));
        }
        catch (StoreRefusedException refused)
        {
            // The store has a new id or has lost a configuration version, but this process still uses the old one. Only a restart fixes that.
            observer.TookOver(shard, refused.Message);
            if (refused.HasLostCommits) observer.CommitsLost(refused.Message);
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

        // The core keeps a shard that was assigned again during its release, or that restarts with a new configuration.
        if (!core.Phases.Any(slot => slot.Shard == release.Shard)) router.ShardVacated(release.Shard, number);
    }
}
