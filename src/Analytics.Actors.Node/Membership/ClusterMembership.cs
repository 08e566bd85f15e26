using System.Net;
using Akka.Actor;
using Akka.Cluster;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership.Joining;
using Analytics.Actors.Node.Membership.Peers;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Keeps this node in its cluster. It starts an incarnation, lets it join, and watches it. If the node is removed, it rejoins without restarting the process.
/// </summary>
internal sealed class ClusterMembership : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500), BrokerPoll = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AdmissionRetry = TimeSpan.FromSeconds(1);

    private readonly ClusterSystemSettings settings;
    private readonly ClusterRegistrar registrar;
    private readonly IReadOnlyList<DnsEndPoint> seeds;
    private readonly BrokerStandby brokers;
    private readonly ILogger logger;
    private readonly TimeProvider time;
    private readonly CancellationTokenSource stopping = new();
    private readonly TaskCompletionSource joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<IShardOwner> owner = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool isDisposed;
    private volatile bool isLeaving;
    private volatile bool isGivenUp;
    private volatile string? standbyReason;
    private Task running = Task.CompletedTask;
    private volatile ClusterSystem? current;
    private volatile PortWatch? ports;
    private volatile IClusterExtension? extension;

    /// <param name="seeds">Seed nodes to contact in addition to the nodes in the store.</param>
    /// <param name="withoutBrokers">See <see cref="BrokerStandby"/>.</param>
    public ClusterMembership(
        ClusterSystemSettings settings, ClusterRegistrar registrar, IReadOnlyList<DnsEndPoint> seeds, Func<TimeSpan?> withoutBrokers,
        ILogger logger)
    {
        this.settings = settings;
        this.registrar = registrar;
        this.seeds = seeds;
        this.logger = logger;
        time = settings.Time;
        brokers = new BrokerStandby(registrar, withoutBrokers, time);
    }

    /// <summary>A task that completes when the node is a member and every shard of the cluster is running.</summary>
    public Task Joined => joined.Task;

    /// <summary>The cluster as this node sees it, or null while the node is not a member.</summary>
    public Cluster? Cluster => registrar.Member.Cluster.Length > 0 ? current?.Cluster : null;

    /// <summary>The present incarnation of this node, which may still be joining. Null between two incarnations.</summary>
    public ClusterSystem? Current => current;

    /// <summary>All members as this node sees them. Empty while the node is not a member.</summary>
    public IReadOnlyList<MemberView> Members => Cluster is { } cluster ? MemberView.Of(cluster) : [];

    /// <summary>The reason why this node is not a member, or null if it is a member.</summary>
    public string? Problem { get; private set; } = "the node is starting";

    /// <inheritdoc cref="PortWatch.Warnings"/>
    public IEnumerable<string> PortWarnings => ports?.Warnings ?? [];

    /// <summary>Starts joining the cluster. Shards are allocated to this node only after <see cref="Attach"/>.</summary>
    public void Start() => running = Task.Run(RunAsync);

    /// <summary>
    /// Why the node stays out of the cluster, or null. A member without a shard region could block the allocation of shards.
    /// </summary>
    public string? StandbyReason { get => standbyReason; set => standbyReason = value; }

    /// <summary>Allows shards to be allocated to this node, and sets the owner that runs them.</summary>
    /// <param name="check">Returns a <see cref="StandbyReason"/>. It is repeated until it returns null.</param>
    public void Attach(IShardOwner shards, Func<CancellationToken, Task<string?>>? check = null) => _ = AdmitAsync(shards, check, stopping.Token);

    public void Extend(IClusterExtension added) => extension = added;

    /// <summary>Sends a message to a shard on any node. The message is lost if this node is not a member.</summary>
    public void Send(ShardMessage message) => current?.Send(message);

    /// <summary>
    /// Returns whether all members are reachable and the cluster assigns the shard to this node. A fenced owner checks this before it
    /// reacquires the shard.
    /// </summary>
    public async Task<bool> RunsAsync(ShardId shard)
    {
        try
        {
            return current is { } system && system.Cluster.State.Unreachable.IsEmpty
                && await system.RunsAsync(shard, ClusterSystem.AskTimeout).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is AskTimeoutException or TaskCanceledException)
        {
            return false;
        }
    }

    /// <summary>
    /// Removes a fenced node. A reachable node is asked to leave, which is fast because it has lost its shards. Downing it would make the
    /// other nodes wait for failure detection.
    /// </summary>
    public void Remove(string member)
    {
        if (Cluster is not { } cluster) return;
        foreach (var found in cluster.State.Members.Where(found => ClusterSystem.NameOf(found.UniqueAddress) == member))
        {
            if (cluster.State.Unreachable.Contains(found)) cluster.Down(found.Address);
            else cluster.Leave(found.Address);
        }
    }

    /// <summary>Hands off all shards and leaves the cluster.</summary>
    public async Task LeaveAsync()
    {
        isLeaving = true;
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
    }

    /// <summary>Downs this node, so that other nodes take over the shards that it cannot hand off.</summary>
    public async Task GiveUpAsync()
    {
        isGivenUp = true;
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref isDisposed, true)) return;
        await stopping.CancelAsync().ConfigureAwait(false);
        if (current is { } system) await system.DisposeAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task AdmitAsync(IShardOwner shards, Func<CancellationToken, Task<string?>>? check, CancellationToken cancellation)
    {
        try
        {
            while (check is not null && await check(cancellation).ConfigureAwait(false) is { } reason)
            {
                if (reason != standbyReason) logger.NodeWaits(reason);
                standbyReason = reason;
                await Task.Delay(AdmissionRetry, time, cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception failure)
        {
            if (cancellation.IsCancellationRequested) return;
            logger.MembershipFailed(failure);
        }

        standbyReason = null;
        owner.TrySetResult(shards);
    }

    private async Task RunAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            ClusterSystem? system = null;
            try
            {
                if (standbyReason is not null) await owner.Task.WaitAsync(stopping.Token).ConfigureAwait(false);
                await AwaitBrokersAsync().ConfigureAwait(false);
                current = system = await ClusterSystem.StartAsync(settings).ConfigureAwait(false);
                registrar.Member =
                    MemberEntry.None with { Address = system.Address, Certificate = NodeCertificate.Fingerprint(settings.Transport.Certificate) };
                var sharding = new ShardStarter(system, settings, registrar, joined, actors => extension?.Maintain(actors)).RunAsync(owner.Task);
                var join = new ClusterJoin(system, registrar, seeds, problem => Problem = problem, time, logger);
                var reason = await join.RunAsync(stopping.Token).ConfigureAwait(false) ?? await MonitorAsync(system, sharding).ConfigureAwait(false);
                Problem = reason;
                logger.MemberRemoved(reason);
            }
            catch (Exception) when (stopping.IsCancellationRequested)
            {
                if (isGivenUp && system is not null) await DownAsync(system).ConfigureAwait(false);
                else if (isLeaving && system is not null) await system.LeaveAsync().ConfigureAwait(false);
            }
            catch (Exception failure)
            {
                Problem = failure.Message;
                logger.MembershipFailed(failure);
            }

            registrar.EndIncarnation();
            current = null;
            if (system is not null) await system.DisposeAsync().ConfigureAwait(false);
            await Task.WhenAny(Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(200, 1_000)), time, stopping.Token))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Monitors the membership. Completes with the reason why this incarnation is no longer a member.</summary>
    private async Task<string> MonitorAsync(ClusterSystem system, Task sharding)
    {
        Problem = null;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
        var watch = ports = new PortWatch(system, registrar, system.Probe, time, logger);
        var probing = watch.RunAsync(ended.Token);
        var removals = new MemberRemovals(system, registrar, watch, time, logger);
        try
        {
            while (true)
            {
                stopping.Token.ThrowIfCancellationRequested();
                var probed = watch.Probed.Next;
                // Without its shard region, this member would run no shards. As the oldest member, it could also block shard allocation.
                if (sharding.IsFaulted) await sharding.ConfigureAwait(false);
                if (probing.IsFaulted) await probing.ConfigureAwait(false);
                if (await ReviewAsync(system, removals).ConfigureAwait(false) is { } reason) return reason;
                await Task.WhenAny(system.Terminated, probed, Task.Delay(TimerAlignment.Until(PollInterval, time), time, stopping.Token))
                    .ConfigureAwait(false);
            }
        }
        finally
        {
            ports = null;
            await ended.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Returns the reason why this incarnation must end, or null.</summary>
    private async Task<string?> ReviewAsync(ClusterSystem system, MemberRemovals removals)
    {
        if (system.Terminated.IsCompleted) return "this node was partitioned from the other nodes, which continued without it";
        var rows = registrar.Rows;
        if (rows.FirstOrDefault(row => row.Entry.Session == registrar.Session)?.Removed == system.Address)
            return "the other nodes removed this node while it was not responding";
        try
        {
            await removals.ReviewAsync(stopping.Token).ConfigureAwait(false);
            if (await IsSupersededAsync(rows).ConfigureAwait(false)) return "another cluster was formed while this node could not reach the store";
        }
        catch (StoreUnavailableException)
        {
            // The next review repeats the operations.
        }

        if (standbyReason is not null)
        {
            await system.LeaveAsync().ConfigureAwait(false);
            return "this node must not take shards yet";
        }

        var isAnotherNodeKeptOut = rows.Any(row => row.IsAlive && row.Entry.Report.Problem.Length > 0);
        if (isAnotherNodeKeptOut && system.HasLostAddress) return ClusterSystem.AddressLost;
        if (!await brokers.MustLeaveAsync(stopping.Token).ConfigureAwait(false)) return null;
        await DownAsync(system).ConfigureAwait(false);
        return "this node cannot reach any Kafka broker, or its fetches get no response, while other nodes can use Kafka";
    }

    private async Task<bool> IsSupersededAsync(IReadOnlyList<NodeRow> rows)
    {
        var own = registrar.Member.Cluster;
        var isAnotherClusterAlive = rows.Any(row => row.IsAlive && row.Entry.Member.Cluster is { Length: > 0 } other && other != own);
        if (!isAnotherClusterAlive) return false;
        List<Heartbeat> dead = [.. rows.Where(registrar.HasSeenVanish).Select(row => row.Heartbeat)];
        return await registrar.Store.FoundAsync(registrar.Session, own, dead, stopping.Token).ConfigureAwait(false) != own;
    }

    // Downs this node explicitly, so that the other nodes need not wait for failure detection.
    private async Task DownAsync(ClusterSystem system)
    {
        system.Cluster.Down(system.Cluster.SelfAddress);
        await Task.WhenAny(system.Terminated, Task.Delay(ClusterSystem.AskTimeout, time)).ConfigureAwait(false);
    }

    private async Task AwaitBrokersAsync()
    {
        while (!brokers.TryReturn())
        {
            Problem = brokers.IsBackingOff
                ? "this node has lost Kafka again soon after it got shards, and waits before its next attempt. Check the MTU of the path to the brokers"
                : "this node cannot reach any Kafka broker";
            await Task.Delay(BrokerPoll, time, stopping.Token).ConfigureAwait(false);
        }
    }
}
