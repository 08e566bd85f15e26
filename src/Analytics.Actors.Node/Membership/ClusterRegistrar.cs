using System.Collections.Concurrent;
using System.Security.Cryptography;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership.Heartbeats;
using Analytics.Actors.Node.Membership.Joining;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership;

/// <summary>The values in a node's heartbeat row that change while the node runs.</summary>
internal readonly record struct NodeStats(int Shards, double RecordsApplied, int CallsRunning, long ConfigurationVersion);

/// <summary>The fixed values of a node's heartbeat row, and callbacks for the values that change.</summary>
/// <param name="Address">Returns the address of the node's API. It is called for every heartbeat, because the listener's port may be known
/// only later.</param>
/// <param name="Read">Returns the changing values within one second. If the loop is blocked, it returns the last known values.</param>
internal sealed record NodeIdentity(
    string Node, string Version, IReadOnlyList<string> Roles, DateTimeOffset StartedAt, Func<string> Address, Func<Task<NodeStats>> Read)
{
    /// <inheritdoc cref="NodeReport.Machine"/>
    public string Machine { get; init; } = "";
}

/// <summary>
/// Writes this node's heartbeat row to the store every two seconds and caches the rows of all nodes. It also writes cluster events, and
/// detects when another process has taken the node's id or an operator has declared the node down. It runs in the background. While the
/// store is unavailable, the node keeps running and a bounded number of the newest events is buffered.
/// </summary>
internal sealed class ClusterRegistrar : IAsyncDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(50);

    // A node remains trusted for this long after its last heartbeat, so it can reach its peers during a short store outage.
    private const int KnownForMs = 60_000;

    // The row of a crashed node stays, and each new reporter finds it again.
    private const int RecentLossMs = 600_000;

    private const int MaxUntrusted = 100;

    private const int EventsWaitingMax = 1_000;

    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);

    private readonly NodeIdentity identity;
    private readonly TimeProvider time;
    private readonly ILogger logger;
    private readonly string session = RandomNumberGenerator.GetHexString(32, lowercase: true);
    private readonly Lock gate = new();
    private readonly List<ClusterEvent> waiting = [];
    private readonly HashSet<string> loggedVanished = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource<string> dismissed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    // The certificates that were rejected and logged.
    private readonly ConcurrentDictionary<string, bool> untrusted = new(StringComparer.Ordinal);
    private readonly SemaphoreSlim heartbeatLock = new(1);
    private readonly LoadMeter meter;
    private readonly HeartbeatWatch watch;
    private readonly ClockWatch clock;
    private readonly Signal wake = new();
    private readonly CancellationTokenSource stopping = new();
    private Task running = Task.CompletedTask;
    private volatile string? storeFailure;
    private volatile NodeState state = NodeState.Starting;
    private volatile bool mayJoin;
    private volatile SeenRival? rival;
    private bool isDisposed;

    public ClusterRegistrar(IClusterStore store, NodeIdentity identity, TimeProvider time, ILogger logger)
    {
        Store = store;
        this.identity = identity;
        this.time = time;
        this.logger = logger;
        meter = new LoadMeter(time);
        watch = new HeartbeatWatch(time);
        clock = new ClockWatch(time, logger);
    }

    /// <summary>Raised after each heartbeat that the store has accepted.</summary>
    public event Action? HeartbeatStored;

    /// <summary>Raised on one node of the cluster for each process that has recently stopped sending heartbeats.</summary>
    public event Action<NodeRow>? Vanished;

    /// <summary>Raised after each attempt to send a heartbeat and read the rows.</summary>
    public Signal RowsRead { get; } = new();

    public string Node => identity.Node;

    /// <summary>The store, for reading events and shard owners. The node writes its own events through <see cref="Report"/>.</summary>
    public IClusterStore Store { get; }

    /// <summary>The id that distinguishes this process from other processes with the same node id.</summary>
    public string Session => session;

    /// <summary>The details that other cluster members need to reach this node.</summary>
    public MemberEntry Member { get; set; } = MemberEntry.None;

    /// <inheritdoc cref="NodeReport.MayJoin"/>
    public bool MayJoin { get => mayJoin; set => mayJoin = value; }

    /// <summary>The fault that keeps this node from joining, with its remedy, or null. The heartbeats publish it.</summary>
    public string? Obstacle { get; set; }

    /// <summary>Describes another process that waits for this node's id. Null if there is none.</summary>
    public string? RivalProblem =>
        rival is { ChangedAt: { } at } seen && time.GetElapsedTime(at).TotalMilliseconds < NodeRow.VanishedAfterMs ? NodeIdCheck.DescribeRival(seen.Row) : null;

    /// <summary>The rows last read from the store, with their current ages. Empty before the first heartbeat completes.</summary>
    public IReadOnlyList<NodeRow> Rows => watch.Rows;

    /// <summary>The entries of all other processes with recent heartbeats.</summary>
    public IEnumerable<NodeEntry> LiveOthers => Rows.Where(row => row.IsAlive && row.Entry.Session != session).Select(row => row.Entry);

    /// <summary>The time since the last successful heartbeat, or null if none has succeeded.</summary>
    public TimeSpan? Age => watch.Age;

    /// <inheritdoc cref="ClockWatch.Warning"/>
    public string? ClockWarning => clock.Warning;

    /// <summary>The reason why the last heartbeat failed, or null if it succeeded.</summary>
    public string? StoreFailure => storeFailure;

    /// <summary>Whether this process was declared down, which fences its shards.</summary>
    public bool IsDown { get; private set; }

    /// <summary>A task that completes with the reason when this process may no longer act as the node and must exit.</summary>
    public Task<string> Dismissed => dismissed.Task;

    public void Start() => running = Task.Run(RunAsync);

    /// <summary>
    /// Returns whether the certificate with this fingerprint belongs to a node of the cluster. An unknown node may have just written its
    /// row, so the rows are read again, once for all waiting callers.
    /// </summary>
    public async Task<bool> IsTrustedAsync(string fingerprint, CancellationToken cancellation)
    {
        // A heartbeat in progress may have read the rows before the new row was written, so wait for up to two heartbeats.
        for (var attempt = 0; attempt < 2 && !IsKnown(fingerprint); attempt++)
        {
            var next = RowsRead.Next;
            Wake();
            await next.WaitAsync(cancellation).ConfigureAwait(false);
        }

        if (IsKnown(fingerprint)) return true;
        if (untrusted.Count < MaxUntrusted && untrusted.TryAdd(fingerprint, default))
            logger.StrangerRefused(fingerprint);
        return false;
    }

    /// <inheritdoc cref="HeartbeatWatch.HasSeenSilence"/>
    public bool HasSeenSilence(NodeRow row, TimeSpan limit) => watch.HasSeenSilence(row, limit);

    /// <inheritdoc cref="HeartbeatWatch.HasSeenVanish"/>
    public bool HasSeenVanish(NodeRow row) => watch.HasSeenVanish(row);

    /// <summary>Publishes that the present incarnation has ended, so that the other members need not wait for failure detection.</summary>
    public void EndIncarnation()
    {
        MayJoin = false;
        Obstacle = null;
        Member = MemberEntry.None;
        Wake();
    }

    /// <summary>Sets the node's state and triggers an early heartbeat.</summary>
    public void SetState(NodeState next)
    {
        state = next;
        Wake();
    }

    /// <summary>Queues a cluster event. The event is buffered while the store is unavailable.</summary>
    public void Report(ClusterEvent entry)
    {
        Enqueue([entry], first: false);
        Wake();
    }

    /// <summary>Triggers an early heartbeat, for callers that expect a change in the store.</summary>
    public void Wake() => wake.Raise();

    /// <summary>
    /// Declares a node down in the store, which then rejects its checkpoints. A node that froze during a commit keeps the locks on its
    /// shards' rows until the database ends its transaction.
    /// </summary>
    /// <returns>The shards that were fenced.</returns>
    public async Task<IReadOnlyList<ShardId>> FenceAsync(string node, string by, CancellationToken cancellation)
    {
        const int Attempts = 3;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                // Only a node with a row can be declared down, and a node that has just started may not have written its row yet.
                await RefreshAsync(cancellation).ConfigureAwait(false);
                return await Store.FenceNodeAsync(node, by, cancellation).ConfigureAwait(false);
            }
            catch (StoreUnavailableException) when (attempt < Attempts)
            {
                // Retry. By then the row locks are released, unless the database is really unavailable.
            }
        }
    }

    /// <summary>Writes this node's row immediately and reads the rows of the other nodes.</summary>
    /// <exception cref="StoreUnavailableException">The store is unreachable.</exception>
    public async Task RefreshAsync(CancellationToken cancellation)
    {
        if (!await HeartbeatAsync(cancellation).ConfigureAwait(false))
            throw new StoreUnavailableException(storeFailure ?? "The store did not respond.");
    }

    /// <summary>
    /// Sends a final heartbeat that reports that the node has left. Returns false if the store does not accept it within a few seconds.
    /// </summary>
    public async Task<bool> LeaveAsync(string detail)
    {
        await StopAsync().ConfigureAwait(false);
        if (dismissed.Task.IsCompleted) return true;
        state = NodeState.Left;
        Enqueue([new ClusterEvent("left", identity.Node, null, null, "", detail)], first: false);
        using var limit = new CancellationTokenSource(LeaveTimeout, time);
        try
        {
            return await HeartbeatAsync(limit.Token).WaitAsync(LeaveTimeout, time).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is TimeoutException or OperationCanceledException)
        {
            return false;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (isDisposed) return;
        isDisposed = true;
        await StopAsync().ConfigureAwait(false);
        stopping.Dispose();
    }

    private bool IsKnown(string fingerprint) => Member.Certificate == fingerprint
        || Rows.Any(row =>
            row.Entry.Member.Certificate == fingerprint && row.Entry.Member.Protocol == MemberEntry.CurrentProtocol && row.IsExpected
            && row.SilentMs <= KnownForMs);

    private async Task StopAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        // Do not wait indefinitely for a blocked heartbeat. The store's own timeout ends it.
        await Task.WhenAny(running, Task.Delay(LeaveTimeout, time)).ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            var next = wake.Next;
            try
            {
                await HeartbeatAsync(stopping.Token).ConfigureAwait(false);
                // Linger briefly, so that simultaneous events are written together.
                if (await Task.WhenAny(next, Task.Delay(TimerAlignment.Until(Interval, time), time, stopping.Token))
                    .ConfigureAwait(false) == next)
                    await Task.Delay(Linger, time, stopping.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (Exception unexpected)
            {
                // A heartbeat failure must not stop the node's processing.
                logger.HeartbeatFailed(unexpected);
                await Task.WhenAny(Task.Delay(Interval, time, stopping.Token)).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Sends one heartbeat. Returns false if the store was unavailable.</summary>
    private async Task<bool> HeartbeatAsync(CancellationToken cancellation)
    {
        await heartbeatLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var reading = await identity.Read().ConfigureAwait(false);
            var entry = new NodeEntry(
                identity.Node, session, identity.Address(), identity.Version, identity.Roles, state,
                identity.StartedAt.ToUnixTimeMilliseconds(),
                reading.Shards, meter.Read(reading), reading.ConfigurationVersion)
            {
                Member = Member,
                Report = new NodeReport(identity.Machine, Obstacle ?? "", MayJoin, clock.AheadSeconds),
            };
            var (sentAt, sent) = (time.GetTimestamp(), time.GetUtcNow());
            var stored = await Store.RegisterAsync(entry, cancellation).ConfigureAwait(false);
            var silence = Age;
            watch.Add(stored, sentAt);
            storeFailure = null;
            var fetched = Rows;
            if (fetched.FirstOrDefault(row => row.Entry.Session == session && row.Entry.State != NodeState.Down) is { } own)
            {
                clock.Add(sent, own.SeenMs);
                ReportJoin(own.Entry, silence);
                WatchRival(own);
            }

            await CheckDismissalAsync(fetched, cancellation).ConfigureAwait(false);
            await ReportVanishedAsync(fetched, cancellation).ConfigureAwait(false);
            await FlushAsync(cancellation).ConfigureAwait(false);
            HeartbeatStored?.Invoke();
            return true;
        }
        catch (StoreUnavailableException failure)
        {
            watch.Interrupt();
            storeFailure = failure.Message;
            logger.HeartbeatNotStored(failure.Message);
            return false;
        }
        finally
        {
            heartbeatLock.Release();
            RowsRead.Raise();
        }
    }

    // The message of a rival that has stopped stays in the store, so only a change counts.
    private void WatchRival(NodeRow own)
    {
        if (own.Rival == rival?.Row.Rival) return;
        var isNew = rival is not null && own.Rival.Length > 0;
        rival = new SeenRival(own, isNew ? time.GetTimestamp() : null);
    }

    private void ReportJoin(NodeEntry own, TimeSpan? silence)
    {
        // Report a join on the first heartbeat, and on the first heartbeat after a gap in which other nodes saw this node vanish.
        var isBack = silence?.TotalMilliseconds > NodeRow.VanishedAfterMs;
        if (silence is not null && !isBack) return;
        var detail = silence is { } gone
            ? $"rejoined after {gone.TotalSeconds:0} s without a heartbeat"
            : $"version {identity.Version}, roles {string.Join('+', identity.Roles)}{(own.Address.Length > 0 ? $", {own.Address}" : "")}";
        // The join event must precede the buffered events, which describe a node that has already joined.
        Enqueue([new ClusterEvent("joined", identity.Node, null, null, "", detail)], first: true);
    }

    private void Enqueue(IReadOnlyList<ClusterEvent> events, bool first)
    {
        lock (gate)
        {
            waiting.InsertRange(first ? 0 : waiting.Count, events);
            // While the store is unavailable, other events are dropped before operator commands.
            while (waiting.Count > EventsWaitingMax) waiting.RemoveAt(Math.Max(0, waiting.FindIndex(queued => !queued.IsCommand)));
        }
    }

    private List<ClusterEvent> Take()
    {
        lock (gate)
        {
            List<ClusterEvent> taken = [.. waiting];
            waiting.Clear();
            return taken;
        }
    }

    private async Task CheckDismissalAsync(IReadOnlyList<NodeRow> fetched, CancellationToken cancellation)
    {
        var own = fetched.FirstOrDefault(row => row.Entry.Node == identity.Node)?.Entry;
        if (own is null || dismissed.Task.IsCompleted) return;
        if (own.Session != session)
        {
            Dismiss($"Another process with the node id \"{identity.Node}\" joined after this one "
                + $"(started {At(own.StartedMs)}{(own.Address.Length > 0 ? $", {own.Address}" : "")}). Give each node a unique nodeId.");
        }
        else if (own.State == NodeState.Down)
        {
            IsDown = true;
            var events = await Store.ReadEventsAsync(null, 1_000, cancellation).ConfigureAwait(false);
            var downEvent = events.LastOrDefault(stored => stored.Event.Kind == "down" && stored.Event.Node == identity.Node);
            Dismiss(downEvent is null
                ? $"Node \"{identity.Node}\" was declared down."
                : $"Node \"{identity.Node}\" was declared down by {(downEvent.Event.By.Length > 0 ? downEvent.Event.By : "an unknown user")} "
                    + $"at {At(downEvent.AtMs)}.");
        }
    }

    private void Dismiss(string reason)
    {
        logger.NodeDismissed(reason);
        // Discard the buffered events, because this process no longer represents the node.
        _ = Take();
        dismissed.TrySetResult(reason);
    }

    // Only one running node reports a vanished node, so that the event is written once. Its successor first checks whether the event
    // exists.
    private async Task ReportVanishedAsync(IReadOnlyList<NodeRow> fetched, CancellationToken cancellation)
    {
        foreach (var row in fetched.Where(row => !row.IsVanished)) loggedVanished.Remove(row.Entry.Session);
        var vanished = fetched.Where(row => HasSeenVanish(row) && !loggedVanished.Contains(row.Entry.Session)).ToList();
        if (vanished.Count == 0) return;
        var reporter = fetched.FirstOrDefault(row => !row.IsVanished && row.Entry.State == NodeState.Running)?.Entry;
        if (reporter?.Node != identity.Node) return;
        var events = await Store.ReadEventsAsync(null, ClusterEvent.Kept, cancellation).ConfigureAwait(false);
        foreach (var row in vanished)
        {
            loggedVanished.Add(row.Entry.Session);
            if (row.AgeMs < RecentLossMs) Vanished?.Invoke(row);
            var last = events.LastOrDefault(stored => stored.Event.Node == row.Entry.Node
                && stored.Event.Kind is "joined" or "vanished" or "left" or "down");
            if (last?.Event.Kind == "vanished") continue;
            logger.NodeVanished(row.Entry.Node, row.AgeMs / 1000.0);
            Enqueue([new ClusterEvent("vanished", row.Entry.Node, null, null, "", $"no heartbeat for {row.AgeMs / 1000} s, detected by {identity.Node}")],
                first: false);
        }
    }

    private async Task FlushAsync(CancellationToken cancellation)
    {
        var taken = Take();
        if (taken.Count == 0) return;
        try
        {
            await Store.AppendEventsAsync(taken, cancellation).ConfigureAwait(false);
        }
        catch
        {
            Enqueue(taken, first: true);
            throw;
        }
    }

    private static string At(long ms) =>
        DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd HH:mm:ss'Z'", System.Globalization.CultureInfo.InvariantCulture);

    private sealed record SeenRival(NodeRow Row, long? ChangedAt);
}
