using System.Net;
using Akka.Actor;
using Akka.Cluster;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Cluster;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Keeps this node in its cluster. It discovers the other nodes in the store and forms a new cluster if none exists. If the node is removed, it
/// rejoins without restarting the process.
/// </summary>
internal sealed class ClusterMembership : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    // The polling interval during startup, for detecting that another node has formed the cluster or that all shards are running.
    private static readonly TimeSpan FastPoll = TimeSpan.FromMilliseconds(100);

    // After that the nodes are looked up anew: those that were asked may be gone.
    private static readonly TimeSpan JoinLimit = TimeSpan.FromSeconds(3);

    // Who does not answer for a moment may still go on.
    private static readonly TimeSpan StrandedAfter = TimeSpan.FromSeconds(3);

    // A shard that is nowhere stays there no longer than that.
    private static readonly TimeSpan StartAgainAfter = TimeSpan.FromSeconds(1);

    // Beyond the time that a shard may take to be handed over. Akka may lose the one actor that places shards, and then every node looks healthy.
    private static readonly TimeSpan PlacedWithin = TimeSpan.FromSeconds(10);

    private static readonly IReadOnlySet<string> NoShards = new HashSet<string>();

    // The timeout for a query to the shard coordinator.
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    // A node that works but whose row grows old has lost the store: others can go on with its shards, and it cannot.
    private static readonly TimeSpan StoreLostAfter = TimeSpan.FromSeconds(10);

    // A node that no broker answers leaves its shards to others, if brokers have answered those for a while. Where the brokers are away for all, nobody
    // leaves: not meanwhile, and not when they are back and some nodes hear of them before others do.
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
    private long? othersHaveBrokersSince;
    private Task running = Task.CompletedTask;
    private volatile ClusterSystem? current;
    private volatile IClusterExtension? extension;

    /// <param name="seeds">More nodes to ask, beside those that the store names.</param>
    /// <param name="withoutBrokers">For how long no Kafka broker has answered this node; null before it has asked.</param>
    public ClusterMembership(
        ClusterSystemSettings settings, ClusterRegistrar registrar, IReadOnlyList<DnsEndPoint> seeds, Func<TimeSpan?> withoutBrokers, ILogger logger)
    {
        this.settings = settings;
        this.registrar = registrar;
        this.seeds = seeds;
        this.withoutBrokers = withoutBrokers;
        this.logger = logger;
        time = settings.Time;
        createdAt = time.GetTimestamp();
    }

    /// <summary>Ends when the node is a member and every shard of the cluster is run somewhere.</summary>
    public Task Joined => joined.Task;

    /// <summary>The cluster as this node sees it; null while it is no member.</summary>
    public Cluster? Cluster => registrar.Member.Cluster.Length > 0 ? current?.Cluster : null;

    /// <summary>All members as this node sees them; empty while it is none.</summary>
    public IReadOnlyList<MemberView> Members => Cluster is { } cluster ? MemberView.Of(cluster) : [];

    /// <summary>Why this node is no member; null where it is one.</summary>
    public string? Problem { get; private set; } = "the node is starting";

    /// <summary>Joins; shards come once there is somebody to run them.</summary>
    public void Start() => running = Task.Run(RunAsync);

    /// <summary>Allows shards to be allocated to this node, and sets the owner that runs them.</summary>
    public void Attach(IShardOwner shards) => owner.TrySetResult(shards);

    public void Extend(IClusterExtension added) => extension = added;

    /// <summary>Sends a message to a shard on any node. The message is lost if this node is not a member.</summary>
    public void Send(ShardMessage message) => current?.Send(message);

    /// <summary>What a fenced owner asks before it takes a shard again: the cluster is whole, and says that this node runs it.</summary>
    public async Task<bool> RunsAsync(ShardId shard)
    {
        try
        {
            return current is { } system && system.Cluster.State.Unreachable.IsEmpty && await system.RunsAsync(shard, AskTimeout).ConfigureAwait(false);
        }
        catch (Exception unanswered) when (unanswered is AskTimeoutException or TaskCanceledException)
        {
            return false;
        }
    }

    /// <summary>
    /// Removes a node that was fenced. One that answers is told to leave, which is over in a moment, as it has lost its shards; if it is
    /// declared down, the others wait until they miss it.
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

    /// <summary>Hands all shards over, and leaves.</summary>
    public async Task LeaveAsync()
    {
        isLeaving = true;
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
    }

    /// <summary>Has the others take over what this node holds, which it cannot hand over.</summary>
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

    private async Task RunAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            ClusterSystem? system = null;
            try
            {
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
            await Task.WhenAny(Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(200, 1_000)), time, stopping.Token)).ConfigureAwait(false);
        }
    }

    /// <summary>Ends when the node is a member, or with the reason for which this incarnation cannot become one.</summary>
    private async Task<string?> JoinAsync(ClusterSystem system)
    {
        var told = false;
        long? strandedAt = null;
        var cluster = "";
        var up = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        system.Cluster.RegisterOnMemberUp(() => up.TrySetResult());
        while (!system.Terminated.IsCompleted && system.Cluster.SelfMember.Status is not MemberStatus.Up)
        {
            stopping.Token.ThrowIfCancellationRequested();
            strandedAt = IsStranded(system.Cluster) ? strandedAt ?? time.GetTimestamp() : null;
            if (strandedAt is { } since && time.GetElapsedTime(since) >= StrandedAfter) return "the node that was handling the join request is gone";
            try
            {
                // The others let nobody in whose certificate does not stand in a row.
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

                var patience = JoinLimit;
                cluster = await registrar.Store.FoundAsync(registrar.Session, system.Address, stopping.Token).ConfigureAwait(false);
                registrar.Member = registrar.Member with { Cluster = cluster == system.Address ? cluster : "" };
                if (cluster == system.Address)
                {
                    system.Cluster.Join(system.Cluster.SelfAddress);
                }
                else
                {
                    var members = registrar.Rows.Where(row => row.IsAlive && row.Entry.Member.Cluster == cluster && row.Entry.Session != registrar.Session)
                        .Select(row => row.Entry).ToList();
                    if (!told) logger.NodeJoining(members.Count == 0 ? "a node that is starting" : string.Join(", ", members.Select(member => member.Node)));
                    told = true;
                    List<Address> addresses =
                    [
                        .. members.Select(member => ClusterSystem.AddressOf(member.Member.Address)),
                        .. seeds.Select(seed => system.At(seed.Host, seed.Port)),
                        .. await system.DiscoverAsync(PollInterval).ConfigureAwait(false),
                    ];
                    // Who asks itself founds a cluster of its own.
                    addresses.Remove(system.Cluster.SelfAddress);
                    if (addresses.Count > 0) system.Cluster.JoinSeedNodes(addresses);
                    else patience = FastPoll;
                }

                await Task.WhenAny(up.Task, system.Terminated, Task.Delay(patience, time, stopping.Token)).ConfigureAwait(false);
            }
            catch (StoreUnavailableException away)
            {
                Problem = $"the store is unreachable: {away.Message}";
                logger.JoinWaitsForStore(away.Message);
                await Task.Delay(PollInterval, time, stopping.Token).ConfigureAwait(false);
            }
        }

        // The member can come up at any moment of the loop. Without its cluster's name, it would take the others for a second cluster.
        if (system.Cluster.SelfMember.Status == MemberStatus.Up) registrar.Member = registrar.Member with { Cluster = cluster };
        Problem = null;
        registrar.Wake();
        return null;
    }

    // Only members decide who is gone, and nobody joins before that: without one that answers, those who are joining would wait for ever.
    private static bool IsStranded(Cluster cluster)
    {
        var (members, unreachable) = (cluster.State.Members, cluster.State.Unreachable);
        return !unreachable.IsEmpty && members.All(member => member.Status == MemberStatus.Joining || unreachable.Contains(member));
    }

    // Finds a node with an incompatible protocol. Of two nodes that start at the same time, the one with the older protocol proceeds.
    private NodeEntry? FindIncompatible() =>
        registrar.Rows.Where(row => row.IsAlive && row.Entry.Session != registrar.Session).Select(row => row.Entry).FirstOrDefault(other =>
        other.Member.Protocol < MemberEntry.CurrentProtocol || (other.Member.Protocol > MemberEntry.CurrentProtocol && other.Member.Cluster.Length > 0));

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

    // Who is too busy to answer runs its shards all the same, and its row says so.
    private bool RowsHaveAll() => registrar.Rows.Where(row => row.IsAlive).Sum(row => row.Entry.Shards) >= settings.Shards;

    private static async Task<IReadOnlySet<string>> RunningAsync(ClusterSystem system)
    {
        try
        {
            return await system.RunningAsync(AskTimeout).ConfigureAwait(false);
        }
        catch (Exception late) when (late is AskTimeoutException or TaskCanceledException)
        {
            // The cluster has no coordinator for the moment.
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
            // Without its region it would be a member that runs nothing, and the cluster's oldest may place nothing.
            if (sharding.IsFaulted) await sharding.ConfigureAwait(false);
            if (system.Terminated.IsCompleted) return "this node was partitioned from the other nodes, which continued without it";
            var members = system.Cluster.State.Members.Select(member => ClusterSystem.NameOf(member.UniqueAddress)).ToList();
            var rows = registrar.Rows;
            if (rows.FirstOrDefault(row => row.Entry.Session == registrar.Session)?.Removed == system.Address)
                return "the other nodes removed this node while it was not responding";
            try
            {
                var gone = before.Except(members).ToList();
                // One that was removed sees all of them go.
                if (gone.Count > 0 && members.Contains(system.Address)) await registrar.Store.NoteRemovedAsync(gone, stopping.Token).ConfigureAwait(false);
                if (rows.Any(row => row.IsAlive && row.Entry.Member.Cluster is { Length: > 0 } other && other != registrar.Member.Cluster)
                    && await registrar.Store.FoundAsync(registrar.Session, registrar.Member.Cluster, stopping.Token)
                    .ConfigureAwait(false) != registrar.Member.Cluster)
                    return "another cluster was formed while this node could not reach the store";
            }
            catch (StoreUnavailableException)
            {
                // What the store has to be told, or to say, waits for it.
                members = [.. before.Union(members)];
            }

            before = members;
            if (await HasLostBrokersAsync().ConfigureAwait(false))
            {
                await DownAsync(system).ConfigureAwait(false);
                return "this node cannot reach any Kafka broker, but other nodes can";
            }

            DownNodesWithoutStore(system.Cluster, rows);
            await Task.WhenAny(system.Terminated, Task.Delay(TimerAlignment.Until(PollInterval, time), time, stopping.Token)).ConfigureAwait(false);
        }
    }

    // The others need not wait until they miss it.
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
        // Only a node whose own heartbeats were punctual for the whole period may judge the others. The registrar can have a different clock.
        if (registrar.SteadyFor < StoreLostAfter || time.GetElapsedTime(createdAt) < StoreLostAfter) return;
        // Whose member it is says the cluster: a node may have lost the store before it could tell.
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
