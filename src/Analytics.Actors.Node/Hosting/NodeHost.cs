using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// Owns the life cycle of one node. Startup has two phases, and each returns a fully constructed object: <see cref="NodeConnections"/>,
/// then <see cref="RunningNode"/>. The host exists before both, so the HTTP server can report on a node that is still starting.
/// </summary>
internal sealed class NodeHost(NodeOptions options, NodeDependencies parts) : IAsyncDisposable
{
    private static readonly string LoopHangs = $"The shard loop has made no progress for {LoopWatchdog.HangTimeout.TotalSeconds:0} s.";

    // A hung loop cannot finish any work, so the shutdown does not wait for it.
    private static readonly TimeSpan HungStopDeadline = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan ReadinessTimeout = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource<ShutdownReason> ending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> halted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile NodeConnections? connections;
    private volatile RunningNode? running;
    private volatile bool isStopping;
    private volatile RecordFailedException? hungAt;
    private NodeStats lastSample;

    public NodeContext Context { get; } = new(options, parts);
    public NodeOptions Options => options;

    /// <summary>Null until the store is open.</summary>
    public NodeConnections? Connections => connections;

    /// <summary>Null until startup has finished.</summary>
    public RunningNode? Running => running;

    /// <inheritdoc cref="NodeContext.Pipeline"/>
    public PipelineConfiguration Pipeline => Context.Pipeline;

    /// <summary>Why the starting node waits for its node id, or null.</summary>
    public string? IdConflict { get; private set; }

    /// <summary>When startup began; the default value before that.</summary>
    public DateTimeOffset StartedAt { get; private set; }

    /// <summary>
    /// The address of the HTTP API, or null if the node has none. <see cref="NodeRoles.AddressOf"/> derives the advertised address from it.
    /// </summary>
    public Uri? ListeningAt { get; set; }

    /// <summary>Returns why the starting node must not take shards yet, or null if it may.</summary>
    public Func<CancellationToken, Task<string?>>? CheckAdmission { get; set; }

    /// <summary>Receives the questions to the stations of this node's shards. Set it before startup.</summary>
    public QuestionHandler Questions { get; set; } = (_, _) => { };

    /// <summary>
    /// Completes when the process should exit without a signal: an operator asked the node to leave, it was declared down, or its loop
    /// hangs.
    /// </summary>
    public Task<ShutdownReason> Ending => ending.Task;

    /// <summary>
    /// Completes with the reason as soon as the node stops processing on its own. It covers <see cref="Ending"/> and <see cref="Failure"/>,
    /// and does not wait until a node with a hung loop has given up its shards.
    /// </summary>
    public Task<string> Halted => halted.Task;

    /// <inheritdoc cref="RunningNode.Failure"/>
    public Task Failure => running?.Failure ?? Task.CompletedTask;

    /// <summary>Why the node cannot continue: the loop hangs, or the loop or a consumer has ended. Null while all of them run.</summary>
    public string? FailureReason =>
        IsHung ? LoopHangs : Context.Observer.Failure ?? (Failure.IsFaulted ? Failure.Exception!.GetBaseException().Message : null);

    /// <summary>Names the record that has stopped the node and the command that skips it; null if no record is the cause.</summary>
    public string? RecordFailure =>
        (hungAt ?? Failure.Exception?.InnerExceptions.OfType<RecordFailedException>().FirstOrDefault())?.WithAdvice;

    /// <summary>
    /// One line that says why an executor or a consumer has failed, with the shard if one is the cause. Null if none has failed.
    /// </summary>
    public string? FailureMessage => Failure.Exception?.InnerException?.Message;

    /// <summary>
    /// Whether the node has been ready at least once. After that, a missing dependency is a problem and not a part of startup.
    /// </summary>
    public bool WasReady { get; private set; }

    public bool IsStopping => isStopping;

    private bool IsHung => running is { Watchdog.Hung.IsCompleted: true };

    /// <summary>Whether the node is a member of its cluster, all its shards are running, and every source has a position.</summary>
    public async Task<bool> IsReadyAsync()
    {
        if (isStopping || FailureReason is not null || running is not { } node
            || connections is not { Membership.Joined.IsCompleted: true }) return false;
        var isReady = await node.AreShardsRunningAsync(Context.QueryTimeout(ReadinessTimeout)).ConfigureAwait(false);
        WasReady |= isReady;
        return isReady;
    }

    /// <summary>
    /// Waits for a query of the shards. A node that has halted responds without its shards, cancels the query, or never responds.
    /// </summary>
    /// <returns>The reason why the node has halted, or null if the query has ended on a working node.</returns>
    public async Task<string?> WatchAsync(Task query)
    {
        await Task.WhenAny(query, Halted).ConfigureAwait(false);
        // A failed loop cancels its queries before the host learns of the failure.
        return Halted.IsCompleted || (query.IsCanceled && !isStopping) ? await Halted.ConfigureAwait(false) : null;
    }

    /// <summary>
    /// Starts the node. If startup fails, the exception says what to change, and the caller must still dispose of the host.
    /// </summary>
    public async Task<RunningNode> StartAsync(CancellationToken cancellation)
    {
        StartedAt = parts.Time.GetUtcNow();
        LogOptionWarnings();
        var waits = new StartupSteps(options, parts, Context.Logger, cancellation);
        var store = await waits.OpenStoreAsync().ConfigureAwait(false);
        if (store.Warning is { } warning) Context.Observer.Warn(warning);
        var machine = TransportSetup.MachineOf(options);
        var predecessor = await waits.AwaitNodeIdAsync(machine, reason => IdConflict = reason).ConfigureAwait(false);
        if (predecessor is { IsExpected: true }) Context.Observer.NodeLost($"Node {options.NodeId} has started again without a graceful shutdown.");
        var identity = new NodeIdentity(
            options.NodeId, ProductVersion.Text, options.Roles.Names, StartedAt,
            () => NodeRoles.AddressOf(options.Advertise, ListeningAt), SampleAsync) { Machine = machine };
        // The node joins its cluster in the background while the second phase runs.
        var connected = connections = new NodeConnections(Context, store, identity, () => running is not null, Questions);
        _ = connected.Registrar.Dismissed.ContinueWith(
            dismissed => End(new ShutdownReason(true, dismissed.Result)), CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default);
        var node = running = await new NodeStartup(Context, connected, waits).RunAsync(StartedAt, predecessor, cancellation).ConfigureAwait(false);
        _ = node.Watchdog.Hung.ContinueWith(
            _ => GiveUpAsync(connected, node), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        _ = node.Failure.ContinueWith(
            failed => halted.TrySetResult(RecordFailure ?? failed.Exception!.InnerException!.Message), CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        connected.Membership.Attach(node.Executors, CheckAdmission);
        connected.Registrar.SetState(NodeState.Running);
        Context.Logger.NodeStarted(options.NodeId, options.Group, store.StoreId, options.Shards);
        return node;
    }

    /// <summary>
    /// Asks the node to leave the cluster: it takes no new shards, hands over its shards, and its process exits with code 0. This method
    /// returns immediately, and the node's row and the cluster events show the progress. Further calls have no effect.
    /// </summary>
    /// <param name="by">The operator who asked.</param>
    public void Leave(string by)
    {
        if (isStopping || !End(new ShutdownReason(false, $"The node left the cluster at the request of {by}."))) return;
        Context.Logger.NodeLeaving(by);
        RecordLeaving(by, "");
        connections?.Registrar.SetState(NodeState.Leaving);
    }

    /// <summary>
    /// Stops the node gracefully within <see cref="NodeOptions.StopDeadline"/>. The node takes no new records, gives running calls half of
    /// the deadline, writes the last checkpoints and flushes its outputs.
    /// </summary>
    /// <returns>The work that was not finished, with the reasons. The list is empty after a clean shutdown.</returns>
    public async Task<IReadOnlyList<string>> StopAsync()
    {
        if (isStopping) return [];
        isStopping = true;
        var deadline = new StopDeadline(IsHung ? HungStopDeadline : options.StopDeadline, parts.Time);
        if (!ending.Task.IsCompleted) RecordLeaving("", "the process received a stop request");
        connections?.Registrar.SetState(NodeState.Leaving);
        IReadOnlyList<string> unfinished = [];
        if (connections is { } connected)
            unfinished = await NodeShutdown.RunAsync(Context, connected, running, deadline).ConfigureAwait(false);
        else await Context.Modules.DisposeAsync().ConfigureAwait(false);
        Context.Logger.NodeStopped(options.NodeId, unfinished.Count == 0 ? "" : $" Unfinished work: {string.Join("; ", unfinished)}.");
        return unfinished;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        running?.Admin.DeadLetters.Dispose();
        if (connections is { } connected) await connected.Registrar.DisposeAsync().ConfigureAwait(false);
        Context.Observer.Dispose();
        // Operators read the last line first.
        if (RecordFailure is { } text) Context.Logger.RecordStoppedNode(text);
    }

    // The other nodes take over the shards first. Then the process exits, and its supervisor restarts it.
    private async Task GiveUpAsync(NodeConnections connected, RunningNode node)
    {
        if (isStopping) return;
        var (index, steps) = await node.Watchdog.Hung.ConfigureAwait(false);
        var loop = node.Executors.Loops[index];
        var (shard, record) = loop.Current;
        // A loop that has resumed in the meantime is at another record, which an operator must not skip.
        if (record is { } address && loop.Observe()?.Steps == steps)
            hungAt = new RecordFailedException(address, new TimeoutException(LoopHangs), shard);
        var reason = shard is null ? LoopHangs : $"{LoopHangs.TrimEnd('.')} in shard {shard}.";
        Context.Logger.LoopHangs(reason);
        halted.TrySetResult(reason);
        RecordLeaving("", reason);
        await connected.Membership.GiveUpAsync().ConfigureAwait(false);
        ending.TrySetResult(new ShutdownReason(true, reason));
    }

    private bool End(ShutdownReason reason)
    {
        halted.TrySetResult(reason.Reason);
        return ending.TrySetResult(reason);
    }

    private void RecordLeaving(string by, string detail) =>
        connections?.Registrar.Report(new ClusterEvent("leaving", options.NodeId, null, null, by, detail));

    // Must not wait for startup, because the node can join its cluster only after its row has been written.
    private async Task<NodeStats> SampleAsync() =>
        lastSample = (running is { } node ? await node.SampleAsync().ConfigureAwait(false) : null) ?? lastSample;

    private void LogOptionWarnings()
    {
        if (options.MaxRecordBytes > KafkaClientOptions.DefaultRequestBytesMax)
            Context.Logger.LargeRecords(options.MaxRecordBytes, KafkaClientOptions.DefaultRequestBytesMax);
    }
}
