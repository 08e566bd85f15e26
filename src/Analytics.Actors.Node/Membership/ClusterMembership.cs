using System.Net;
using Akka.Actor;
using Akka.Cluster;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Keeps this node in its cluster. It discovers the other nodes in the store and forms a new cluster if none exists. If the node is
/// removed, it rejoins without restarting the process.
/// </summary>
internal sealed class ClusterMembership : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    // The polling interval during startup, for detecting that another node has formed the cluster or that all shards are running.
    private static readonly TimeSpan FastPoll = TimeSpan.FromMilliseconds(100);

    // After this timeout, the nodes are looked up again, because the contacted nodes may be gone.
    private static readonly TimeSpan JoinLimit = TimeSpan.FromSeconds(3);

    // Akka repeats a join request that gets no result forever, and ClusterLog drops its warnings.
    private static readonly TimeSpan AdmittedWithin = TimeSpan.FromSeconds(60);

    // A member that is briefly unreachable may still recover.
    private static readonly TimeSpan StrandedAfter = TimeSpan.FromSeconds(3);

    // Retry starting an unallocated shard after this delay.
    private static readonly TimeSpan StartAgainAfter = TimeSpan.FromSeconds(1);

    // The time allowed for shard allocation, in addition to the handoff timeout. Akka may lose the shard coordinator while every node looks
    // healthy.
    private static readonly TimeSpan PlacedWithin = TimeSpan.FromSeconds(10);

    private static readonly IReadOnlySet<string> NoShards = new HashSet<string>();

    // The timeout for a query to the shard coordinator.
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    // A running node with a heartbeat this old has lost the store. It cannot make progress on its shards, but other nodes can.
    private static readonly TimeSpan StoreLostAfter = TimeSpan.FromSeconds(10);

    // A node that reaches no broker gives up its shards only if other nodes have been connected for a while. So no node leaves during a
    // total broker outage, or when some nodes reconnect earlier than others.
    internal static readonly TimeSpan BrokersMissedAfter = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan BrokersLostAfter = TimeSpan.FromSeconds(10), PeersConnectedFor = TimeSpan.FromSeconds(5);

    private readonly ClusterSystemSettings settings;
    private readonly ClusterRegistrar registrar;
    private readonly IReadOnlyList<DnsEndPoint> seeds;
    private readonly Func<TimeSpan?> withoutBrokers;
    private readonly ILogger logger;
    private readonly TimeProvider time;
    private readonly long createdAt;
    private readonly CancellationTokenSource stopping = new();
    private readonly TaskCompletionSource joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<IShardOwner> owner = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool isDisposed;
    private volatile bool isLeaving;
    private volatile bool isGivenUp;
    private volatile string? standbyReason;
    private long? othersHaveBrokersSince;
    private Task running = Task.CompletedTask;
    private volatile ClusterSystem? current;
    private volatile IClusterExtension? extension;

    /// <param name="seeds">Seed nodes to contact in addition to the nodes in the store.</param>
    /// <param name="withoutBrokers">Returns the time since a Kafka broker last responded, or null before the first request.</param>
    public ClusterMembership(
        ClusterSystemSettings settings, ClusterRegistrar registrar, IReadOnlyList<DnsEndPoint> seeds, Func<TimeSpan?> withoutBrokers,
        ILogger logger)
    {
        this.settings = settings;
        this.registrar = registrar;
        this.seeds = seeds;
        this.withoutBrokers = withoutBrokers;
        this.logger = logger;
        time = settings.Time;
        createdAt = time.GetTimestamp();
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
                && await system.RunsAsync(shard, AskTimeout).ConfigureAwait(false);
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
                await Task.Delay(StartAgainAfter, time, cancellation).ConfigureAwait(false);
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
                var sharding = RunShardsAsync(system);
                var reason = await JoinAsync(system).ConfigureAwait(false) ?? await MonitorAsync(system, sharding).ConfigureAwait(false);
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

            registrar.Member = MemberEntry.None;
            current = null;
            if (system is not null) await system.DisposeAsync().ConfigureAwait(false);
            await Task.WhenAny(Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(200, 1_000)), time, stopping.Token))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Completes when the node is a member, or returns the reason why this incarnation cannot join.</summary>
    private async Task<string?> JoinAsync(ClusterSystem system)
    {
        var logged = false;
        long? strandedAt = null;
        var hasRequested = false;
        var requestingSince = time.GetTimestamp();
        var cluster = "";
        var up = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        system.Cluster.RegisterOnMemberUp(() => up.TrySetResult());
        while (!system.Terminated.IsCompleted && system.Cluster.SelfMember.Status is not MemberStatus.Up)
        {
            stopping.Token.ThrowIfCancellationRequested();
            strandedAt = IsStranded(system.Cluster) ? strandedAt ?? time.GetTimestamp() : null;
            if (strandedAt is { } since && time.GetElapsedTime(since) >= StrandedAfter)
                return "the node that was handling the join request is gone";
            // Only uninterrupted requests count. An unreachable member delays every join until it is removed, and Akka logs that member.
            if (!hasRequested || !system.Cluster.State.Unreachable.IsEmpty) requestingSince = time.GetTimestamp();
            if (time.GetElapsedTime(requestingSince) >= AdmittedWithin)
                return $"the cluster did not admit this node within {AdmittedWithin.TotalSeconds:0} s. Check that the nodes can reach each other";
            hasRequested = false;
            try
            {
                // The other nodes admit a node only if its certificate fingerprint is in a heartbeat row.
                await registrar.RefreshAsync(stopping.Token).ConfigureAwait(false);
                if (FindIncompatible() is { } other)
                {
                    var waits = $"Node {other.Node} (version {other.Version}) uses cluster protocol {other.Member.Protocol}, but this node uses "
                        + $"protocol {MemberEntry.CurrentProtocol}. This node joins when {other.Node} has stopped.";
                    if (Problem != waits) logger.NodeWaits(waits);
                    Problem = waits;
                    await Task.Delay(PollInterval, time, stopping.Token).ConfigureAwait(false);
                    continue;
                }

                // A node also looks stranded between a change of its view and the next gossip, so several checks must agree.
                var timeout = strandedAt is null ? JoinLimit : PollInterval;
                cluster = await registrar.Store.FoundAsync(registrar.Session, system.Address, stopping.Token).ConfigureAwait(false);
                registrar.Member = registrar.Member with { Cluster = cluster == system.Address ? cluster : "" };
                if (cluster == system.Address)
                {
                    system.Cluster.Join(system.Cluster.SelfAddress);
                }
                else
                {
                    var members = registrar.Rows.Where(
                        row => row.IsAlive && row.Entry.Member.Cluster == cluster && row.Entry.Session != registrar.Session)
                        .Select(row => row.Entry).ToList();
                    if (!logged) logger.NodeJoining(
                        members.Count == 0 ? "a node that is starting" : string.Join(", ", members.Select(member => member.Node)));
                    logged = true;
                    List<Address> addresses =
                    [
                        .. members.Select(member => ClusterSystem.AddressOf(member.Member.Address)),
                        .. seeds.Select(seed => system.At(seed.Host, seed.Port)),
                        .. await system.DiscoverAsync(PollInterval).ConfigureAwait(false),
                    ];
                    // A node that lists itself as a seed would form a separate cluster.
                    addresses.Remove(system.Cluster.SelfAddress);
                    // A leaving node can accept a join request and exit before it has completed the join or handed over the shard coordinator.
                    var areAllLeaving = members.Count > 0 && members.TrueForAll(member => member.State == NodeState.Leaving);
                    hasRequested = addresses.Count > 0 && !areAllLeaving;
                    if (hasRequested) system.Cluster.JoinSeedNodes(addresses);
                    else timeout = FastPoll;
                }

                await Task.WhenAny(up.Task, system.Terminated, Task.Delay(timeout, time, stopping.Token)).ConfigureAwait(false);
            }
            catch (StoreUnavailableException failure)
            {
                Problem = $"the store is unreachable: {failure.Message}";
                logger.JoinWaitsForStore(failure.Message);
                await Task.Delay(PollInterval, time, stopping.Token).ConfigureAwait(false);
            }
        }

        // The member can come up at any moment of the loop. Without its cluster's name, it would take the others for a second cluster.
        if (system.Cluster.SelfMember.Status == MemberStatus.Up) registrar.Member = registrar.Member with { Cluster = cluster };
        Problem = null;
        registrar.Wake();
        return null;
    }

    // Only full members can down an unreachable node, and no node can join until then. So a joining node needs a reachable full member that
    // exchanges gossip with it. If the member that accepted the join fails before it informs the others, they ignore this node's gossip forever.
    private static bool IsStranded(Cluster cluster)
    {
        var state = cluster.State;
        return !state.Unreachable.IsEmpty
            && !state.Members.Except(state.Unreachable).Any(member => member.Status != MemberStatus.Joining && state.SeenBy.Contains(member.Address));
    }

    // Finds a node with an incompatible protocol. Of two nodes that start at the same time, the one with the older protocol proceeds.
    private NodeEntry? FindIncompatible() =>
        registrar.Rows.Where(row => row.IsAlive && row.Entry.Session != registrar.Session).Select(row => row.Entry).FirstOrDefault(other =>
        other.Member.Protocol < MemberEntry.CurrentProtocol
            || (other.Member.Protocol > MemberEntry.CurrentProtocol && other.Member.Cluster.Length > 0));

    private async Task RunShardsAsync(ClusterSystem system)
    {
        await Task.WhenAny(owner.Task, system.Terminated).ConfigureAwait(false);
        if (!system.Terminated.IsCompleted) await system.RunShardsAsync(await owner.Task.ConfigureAwait(false)).ConfigureAwait(false);
        var requestPause = Task.CompletedTask;
        (IReadOnlySet<string> Running, long At) changed = (NoShards, time.GetTimestamp());
        while (!system.Terminated.IsCompleted)
        {
            // Shard starts are requested once per StartAgainAfter. Until the node has joined, this loop runs more often than that.
            if (joined.Task.IsCompleted) system.StartShards();
            else if (requestPause.IsCompleted && system.StartShards()) requestPause = Task.Delay(StartAgainAfter, time);
            var places = system.PlacesShards;
            var isUp = system.Cluster.SelfMember.Status == MemberStatus.Up;
            var running = isUp && (places || !joined.Task.IsCompleted) ? await RunningAsync(system).ConfigureAwait(false) : NoShards;
            var runsAll = running.Count == settings.Shards || !settings.Roles.Contains(ClusterSystem.ShardRole);
            if (runsAll && isUp) joined.TrySetResult();
            if (runsAll || !places || !running.SetEquals(changed.Running)) changed = (running, time.GetTimestamp());
            else if (time.GetElapsedTime(changed.At) > settings.HandOffLimit + PlacedWithin && !RowsHaveAll())
                throw new InvalidOperationException(
                    $"{settings.Shards - running.Count} shards have no owner. This node is the shard coordinator but has not allocated them.");
            if (joined.Task.IsCompleted) system.IdleIfAlone();
            if (joined.Task.IsCompleted && isUp) extension?.Maintain(system.Actors);
            var pause = joined.Task.IsCompleted ? TimerAlignment.Until(StartAgainAfter, time) : FastPoll;
            await Task.WhenAny(system.Terminated, Task.Delay(pause, time)).ConfigureAwait(false);
        }
    }

    // A node that is too busy to respond still runs its shards, and its heartbeat row reports them.
    private bool RowsHaveAll() => registrar.Rows.Where(row => row.IsAlive).Sum(row => row.Entry.Shards) >= settings.Shards;

    private static async Task<IReadOnlySet<string>> RunningAsync(ClusterSystem system)
    {
        try
        {
            return await system.RunningAsync(AskTimeout).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is AskTimeoutException or TaskCanceledException)
        {
            // The cluster temporarily has no shard coordinator.
            return NoShards;
        }
    }

    /// <summary>Monitors the membership. Completes with the reason why this incarnation is no longer a member.</summary>
    private async Task<string> MonitorAsync(ClusterSystem system, Task sharding)
    {
        IReadOnlyList<string> before = [];
        while (true)
        {
            stopping.Token.ThrowIfCancellationRequested();
            // Without its shard region, this member would run no shards. As the oldest member, it could also block shard allocation.
            if (sharding.IsFaulted) await sharding.ConfigureAwait(false);
            if (system.Terminated.IsCompleted) return "this node was partitioned from the other nodes, which continued without it";
            var members = system.Cluster.State.Members.Select(member => ClusterSystem.NameOf(member.UniqueAddress)).ToList();
            var rows = registrar.Rows;
            if (rows.FirstOrDefault(row => row.Entry.Session == registrar.Session)?.Removed == system.Address)
                return "the other nodes removed this node while it was not responding";
            try
            {
                var gone = before.Except(members).ToList();
                // A node that was removed sees all other members disappear, and must not record them as removed.
                if (gone.Count > 0 && members.Contains(system.Address))
                    await registrar.Store.NoteRemovedAsync(gone, stopping.Token).ConfigureAwait(false);
                if (rows.Any(row => row.IsAlive && row.Entry.Member.Cluster is { Length: > 0 } other && other != registrar.Member.Cluster)
                    && await registrar.Store.FoundAsync(registrar.Session, registrar.Member.Cluster, stopping.Token)
                    .ConfigureAwait(false) != registrar.Member.Cluster)
                    return "another cluster was formed while this node could not reach the store";
            }
            catch (StoreUnavailableException)
            {
                // Keep the departed members, so that the store operations are retried in the next iteration.
                members = [.. before.Union(members)];
            }

            before = members;
            if (standbyReason is not null)
            {
                await system.LeaveAsync().ConfigureAwait(false);
                return "this node must not take shards yet";
            }

            if (await HasLostBrokersAsync().ConfigureAwait(false))
            {
                await DownAsync(system).ConfigureAwait(false);
                return "this node cannot reach any Kafka broker, but other nodes can";
            }

            DownNodesWithoutStore(system.Cluster, rows);
            await Task.WhenAny(system.Terminated, Task.Delay(TimerAlignment.Until(PollInterval, time), time, stopping.Token))
                .ConfigureAwait(false);
        }
    }

    // Downs this node explicitly, so that the other nodes need not wait for failure detection.
    private async Task DownAsync(ClusterSystem system)
    {
        system.Cluster.Down(system.Cluster.SelfAddress);
        await Task.WhenAny(system.Terminated, Task.Delay(AskTimeout, time)).ConfigureAwait(false);
    }

    private async Task AwaitBrokersAsync()
    {
        while (withoutBrokers() > BrokersMissedAfter)
        {
            Problem = "this node cannot reach any Kafka broker";
            await Task.Delay(FastPoll, time, stopping.Token).ConfigureAwait(false);
        }
    }

    private async Task<bool> HasLostBrokersAsync()
    {
        var silence = withoutBrokers();
        var hasBrokers = silence < BrokersMissedAfter;
        if (registrar.Member.HasBrokers != hasBrokers)
        {
            registrar.Member = registrar.Member with { HasBrokers = hasBrokers };
            registrar.Wake();
        }

        if (hasBrokers || !OthersHaveBrokers())
        {
            othersHaveBrokersSince = null;
            return false;
        }

        othersHaveBrokersSince ??= time.GetTimestamp();
        if (!(silence > BrokersLostAfter) || time.GetElapsedTime(othersHaveBrokersSince.Value) < PeersConnectedFor) return false;
        try
        {
            await registrar.RefreshAsync(stopping.Token).ConfigureAwait(false);
            return OthersHaveBrokers();
        }
        catch (StoreUnavailableException)
        {
            return false;
        }
    }

    private bool OthersHaveBrokers() =>
        registrar.Rows.Any(row => row.IsAlive && row.Entry.Session != registrar.Session && row.Entry.Member.HasBrokers
            && row.Entry.Member.Cluster == registrar.Member.Cluster);

    private void DownNodesWithoutStore(Cluster cluster, IReadOnlyList<NodeRow> rows)
    {
        // Only a node whose own heartbeats were punctual for the whole period may judge the others. The registrar can have a different
        // clock.
        if (registrar.SteadyFor < StoreLostAfter || time.GetElapsedTime(createdAt) < StoreLostAfter) return;
        // Check membership against the cluster state, because a node may have lost the store before it recorded its cluster.
        foreach (var row in rows.Where(row => row.AgeMs > StoreLostAfter.TotalMilliseconds))
        {
            var lost = cluster.State.Members.FirstOrDefault(member => member.Status == MemberStatus.Up
                && ClusterSystem.NameOf(member.UniqueAddress) == row.Entry.Member.Address);
            if (lost is null) continue;
            logger.NodeWithoutStore(row.Entry.Node, row.AgeMs / 1000.0);
            cluster.Down(lost.Address);
        }
    }
}
