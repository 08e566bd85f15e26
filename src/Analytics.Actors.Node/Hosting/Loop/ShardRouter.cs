using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Views;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// The way to reach the shards from other threads. It routes each message and query to the mailbox of the executor that runs the shard, or
/// to all mailboxes. The router is created before the executors, so consumers, module calls, producers and HTTP handlers do not depend on
/// them.
/// </summary>
internal sealed class ShardRouter
{
    private readonly Lock gate = new();
    private readonly Mailbox<object>[] mailboxes;
    private readonly ShardPlacement placement;
    private readonly ConcurrentDictionary<long, (int Executor, TaskCompletionSource<StationCommandOutcome> Outcome)> commands = new();
    private long lastCommand;
    private bool isStopping;

    /// <param name="bytesMax">The limit of each mailbox. The mailboxes share most of their runs.</param>
    public ShardRouter(int shardCount, int executors, long bytesMax)
    {
        mailboxes = [.. Enumerable.Range(0, executors).Select(_ => new Mailbox<object>(bytesMax))];
        placement = new ShardPlacement(shardCount, executors);
    }

    public int ExecutorCount => mailboxes.Length;

    /// <summary>Whether no executor is working or has a message waiting.</summary>
    public bool IsIdle => Array.TrueForAll(mailboxes, static mailbox => mailbox.IsIdle);

    /// <inheritdoc cref="ShardPlacement.AreAllRunning"/>
    public bool AreAllRunning
    {
        get { lock (gate) return placement.AreAllRunning; }
    }

    /// <inheritdoc cref="ShardPlacement.IsUneven"/>
    public bool IsUneven
    {
        get { lock (gate) return !isStopping && placement.IsUneven; }
    }

    /// <summary>Only the executor itself may take items from its mailbox.</summary>
    public Mailbox<object> MailboxOf(int executor) => mailboxes[executor];

    /// <inheritdoc cref="ShardPlacement.ExecutorOf"/>
    public int ExecutorOf(ShardId shard) => placement.ExecutorOf(shard);

    /// <summary>Whether the shard runs on this node. Any thread may ask, so the result can be out of date.</summary>
    public bool Runs(ShardId shard) => placement.Runs(shard);

    /// <summary>Returns the number of shards that are assigned to each executor.</summary>
    public int[] ShardCounts()
    {
        lock (gate) return placement.Loads();
    }

    /// <summary>
    /// Posts a message that concerns one shard to the shard's executor, and any other message to all executors. The results of store
    /// operations do not pass through this method, because they return to the executor that requested them.
    /// </summary>
    /// <returns>False if a recipient has ended.</returns>
    public bool Post(NodeMessage message)
    {
        if (AddresseeOf(message) is { } shard) return mailboxes[placement.ExecutorOf(shard)].Post(message, isGrouped: message is CallReturned);
        var isPosted = true;
        foreach (var mailbox in mailboxes) isPosted &= mailbox.Post(message);
        return isPosted;
    }

    /// <summary>
    /// Runs a query on the thread of every executor, and returns one result per executor. Each executor sees only its own shards.
    /// </summary>
    public Task<T[]> AskAll<T>(Func<ReadOnlyNode, T> query) => Task.WhenAll(mailboxes.Select(mailbox => Ask(mailbox, query)));

    /// <summary>Runs a query on the thread of the shard's executor. The query receives null if this node does not run the shard.</summary>
    public Task<T> AskShard<T>(ShardId shard, Func<ReadOnlyShard?, T> query) => AskExecutorOf(shard, core => query(core.Find(shard)));

    /// <summary>
    /// Like <see cref="AskShard"/>, but the query also receives null for a shard that is being released and accepts no more commands.
    /// </summary>
    public Task<T> AskActiveShard<T>(ShardId shard, Func<ReadOnlyShard?, T> query) =>
        AskExecutorOf(shard, core => query(core.Phases.Contains((shard, ShardPhase.Running)) ? core.Find(shard) : null));

    /// <summary>
    /// Sends an operator's command to a station. The command is executed only if this node runs the shard in the given epoch.
    /// </summary>
    public Task<StationCommandOutcome> SendCommandAsync(ShardId shard, Epoch epoch, string station, StationCommand command, string by, string module = "")
    {
        var number = Interlocked.Increment(ref lastCommand);
        var executor = placement.ExecutorOf(shard);
        var outcome = new TaskCompletionSource<StationCommandOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        commands[number] = (executor, outcome);
        if (!mailboxes[executor].Post(new StationCommandIssued(number, shard, epoch, station, command, by, module))) outcome.TrySetCanceled();
        return outcome.Task;
    }

    public void CompleteCommand(long number, StationCommandOutcome outcome)
    {
        if (commands.TryRemove(number, out var command)) command.Outcome.TrySetResult(outcome);
    }

    public void CancelCommands(int executor)
    {
        foreach (var command in commands.Values.Where(command => command.Executor == executor)) command.Outcome.TrySetCanceled();
    }

    public void Assign(ShardId shard)
    {
        lock (gate) mailboxes[placement.Assign(shard)].Post(new ShardsAssigned([shard]));
    }

    public void AssignmentsHandled(IReadOnlyList<ShardId> shards)
    {
        lock (gate)
        {
            foreach (var shard in shards) placement.AssignmentHandled(shard);
        }
    }

    /// <inheritdoc cref="ShardPlacement.Unassign"/>
    public int Unassign(ShardId shard)
    {
        lock (gate) return placement.Unassign(shard);
    }

    public void ShardStarted(ShardId shard) => placement.SetRunning(shard, true);

    public void ShardStopped(ShardId shard) => placement.SetRunning(shard, false);

    /// <summary>Reports that an executor no longer has a shard. If the shard was moving, another executor takes it over.</summary>
    public void ShardVacated(ShardId shard, int executor)
    {
        lock (gate)
        {
            if (placement.Vacate(shard, executor) && !isStopping) Assign(shard);
        }
    }

    /// <summary>Moves a shard to each idle executor. A move is a graceful release followed by a takeover.</summary>
    public void Rebalance()
    {
        lock (gate)
        {
            if (isStopping) return;
            foreach (var shard in placement.PlanMoves()) mailboxes[placement.ExecutorOf(shard)].Post(new ShardsRevoked([shard]));
        }
    }

    /// <summary>Asks all executors to release their shards and to accept no more.</summary>
    public void RequestStop()
    {
        lock (gate) isStopping = true;
        Post(new StopRequested());
    }

    public void Close()
    {
        foreach (var mailbox in mailboxes) mailbox.Close();
    }

    private static ShardId? AddresseeOf(NodeMessage message) => message switch
    {
        CallReturned returned => returned.Call.Shard,
        MessageArrived arrived => new ShardId(arrived.Message.To),
        OutputsSent sent => sent.Shard,
        CallReleased released => released.Call.Shard,
        CallRunning running => running.Call.Shard,
        CallDoubted doubted => doubted.Call.Shard,
        EvidenceCounted counted => counted.Shard,
        OutputRefused refused => refused.Shard,
        ClaimRequested claim => claim.Shard,
        CallsReplayed => ReplayUploads.Owner,
        DeadLettersRequested requested => requested.Shard,
        ShardsAssigned or RunArrived or StationCommandIssued =>
            throw new ArgumentException($"{message.GetType().Name} has its own method.", nameof(message)),
        _ => null,
    };

    private Task<T> AskExecutorOf<T>(ShardId shard, Func<ReadOnlyNode, T> query) => Ask(mailboxes[placement.ExecutorOf(shard)], query);

    private static Task<T> Ask<T>(Mailbox<object> mailbox, Func<ReadOnlyNode, T> query) =>
        LoopQuery<NodeCore>.Post(mailbox, core => query(new ReadOnlyNode(core)));
}
