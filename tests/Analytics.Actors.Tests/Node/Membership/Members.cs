using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Transport;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Peers;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Hosting;
using Analytics.Actors.Tests.Node.Http;
using Microsoft.Extensions.Logging;
using AkkaEvent = Akka.Cluster.ClusterEvent;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>A notification that a member received about one of its shards, or the member's release of that shard.</summary>
internal sealed record ShardNotification(string Node, string What, int Shard);

/// <summary>
/// Members of one cluster in this process, each with its own actor system. The members and their store share a paused clock,
/// so heartbeats, leases and membership timeouts expire only in <see cref="AdvanceAsync"/>.
/// </summary>
internal sealed class Members : IAsyncDisposable
{
    public const int Shards = 8;

    private readonly PausedClock clock = new();
    private volatile List<Member> members = [];

    public Members()
    {
        DatabaseClock = new ShiftedClock(clock);
        Database = new MemoryCheckpointStore("00c0ffee0000", () => DatabaseClock.GetUtcNow().ToUnixTimeMilliseconds());
        _ = Database.OpenAsync("group", Shards, default).AsTask().Result;
    }

    public MemoryCheckpointStore Database { get; }

    public ShiftedClock DatabaseClock { get; }

    public EventLog<ShardNotification> Events { get; } = new();

    /// <summary>Returns the owner of each shard according to the members' notifications.</summary>
    public static string[] Owners(IReadOnlyList<ShardNotification> seen)
    {
        var owners = Enumerable.Repeat("", Shards).ToArray();
        foreach (var notification in seen)
        {
            if (notification.What == "assigned") owners[notification.Shard] = notification.Node;
            else if (notification.What is "released" or "lost" && owners[notification.Shard] == notification.Node) owners[notification.Shard] = "";
        }

        return owners;
    }

    public Member this[string node] => members.Single(member => member.Name == node);

    /// <param name="isOwnSeed">Whether the node's own address is one of its seeds, as when all nodes share one seed list.</param>
    /// <param name="settings">Additional Akka settings.</param>
    /// <param name="certificate">A user-provided certificate.</param>
    /// <param name="host">The address at which the other members reach the node.</param>
    /// <param name="prepare">Called before the node joins.</param>
    public async Task<Member> StartAsync(
        string node, bool isOwnSeed = false, string settings = "", X509Certificate2? certificate = null, string host = "127.0.0.1",
        Action<Member>? prepare = null)
    {
        var member = new Member(node, Database, clock, Events, isOwnSeed, settings, certificate ?? NodeCertificate.Create(node), host)
        {
            FindPeer = peer => members.Find(other => other.Fingerprint == peer.Certificate),
        };
        members = [.. members, member];
        prepare?.Invoke(member);
        member.Membership.Start();
        await member.Membership.Joined.EventuallyAsync().AsSetupAsync();
        return member;
    }

    /// <summary>Waits until exactly these nodes own the shards in even shares.</summary>
    public Task<IReadOnlyList<ShardNotification>> AwaitShared(params IReadOnlyList<string> nodes) => AwaitShared(0, nodes);

    /// <summary>Waits for even shares after more than the given number of events.</summary>
    public async Task<IReadOnlyList<ShardNotification>> AwaitShared(int after, params IReadOnlyList<string> nodes)
    {
        try
        {
            return await Events.WaitUntil(seen =>
            {
                if (seen.Count <= after) return false;
                var owners = Owners(seen).CountBy(owner => owner).ToDictionary();
                return owners.Count == nodes.Count
                    && nodes.All(node => owners.GetValueOrDefault(node) is var count && count >= Shards / nodes.Count
                        && count <= (Shards + nodes.Count - 1) / nodes.Count);
            });
        }
        catch (ConditionNotMetException late)
        {
            throw new TimeoutException($"{late.Message}\n{Describe()}", late);
        }
    }

    /// <summary>Advances the clock in steps of one heartbeat interval. After each step, every member that can reach the store sends a heartbeat.</summary>
    public async Task AdvanceAsync(TimeSpan span)
    {
        for (var left = span; left > TimeSpan.Zero; left -= ClusterRegistrar.Interval)
        {
            clock.Advance(left < ClusterRegistrar.Interval ? left : ClusterRegistrar.Interval);
            await SendHeartbeatsAsync();
        }
    }

    /// <summary>Advances the clock until the condition holds.</summary>
    public Task AdvanceUntilAsync(Func<bool> condition) => AdvanceUntilAsync(condition, () => true);

    /// <summary>Waits for a task, and advances the clock only while a joining member waits for an unreachable one.</summary>
    public async Task RecoverAsync(Task recovery)
    {
        await AdvanceUntilAsync(() => recovery.IsCompleted, () => members.Exists(member => member.IsJoinBlocked));
        await recovery;
    }

    /// <summary>Waits until every member has published its broker status and has evaluated the status of the others.</summary>
    public async Task ExchangeBrokerStatusAsync()
    {
        await Task.WhenAll(members.Select(member => member.AwaitBrokerCheckAsync()));
        // A heartbeat writes one row and reads all rows. In the second round, every member reads the new rows of all others.
        await SendHeartbeatsAsync();
        await SendHeartbeatsAsync();
        await Task.WhenAll(members.Select(member => member.AwaitBrokerCheckAsync()));
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(members.Select(member => member.DisposeAsync().AsTask()));

    private Task AdvanceUntilAsync(Func<bool> condition, Func<bool> mayAdvance) => Waiting.UntilAsync(
        async () =>
        {
            if (condition()) return true;
            if (mayAdvance()) await AdvanceAsync(ClusterRegistrar.Interval);
            return false;
        },
        () => Task.FromResult(Describe()));

    private async Task SendHeartbeatsAsync()
    {
        foreach (var member in members.Where(member => member.CanSendHeartbeats)) await member.Registrar.RefreshAsync(default);
    }

    private string Describe() => string.Join('\n', members.Select(member => member.Describe()));
}

/// <summary>One cluster member, with the operations that a test performs on it.</summary>
internal sealed class Member : IShardOwner, IAsyncDisposable
{
    private readonly string node;
    private readonly EventLog<ShardNotification> events;
    private readonly ILoggerFactory logging;
    private readonly EventLog<TimeSpan> brokerChecks = new();
    private volatile ActorSystem? system;
    private volatile bool isPoweredOff;
    private bool isDisposed;

    public Member(
        string node, MemoryCheckpointStore database, TimeProvider time, EventLog<ShardNotification> events, bool isOwnSeed, string more,
        X509Certificate2 certificate, string host)
    {
        List<DnsEndPoint> seeds = [];
        this.node = node;
        this.events = events;
        Fingerprint = NodeCertificate.Fingerprint(certificate);
        Store = new UnreliableStore(database);
        logging = LoggerFactory.Create(builder => builder.AddProvider(Log));
        var logger = logging.CreateLogger(node);
        Registrar = new ClusterRegistrar(Store,
            new NodeIdentity(node, "1.2.3", ["shard"], time.GetUtcNow(), () => "", () => Task.FromResult(default(NodeStats))), time, logger);
        Registrar.SetState(NodeState.Running);
        Registrar.Start();
        var settings = new ClusterSystemSettings(
            new TransportSetup(TransportSetup.AnyAddress, () => host, 0, certificate, 16 << 20, Registrar.IsTrustedAsync), ["shard"], Members.Shards,
            Waiting.Timeout, Store, logging,
            // This adapter lets a test drop messages between members.
            builder => builder.WithTestTimeouts().AddHocon($"akka.remote.nodes.applied-adapters = [trttl]\n{more}", HoconAddMode.Prepend).AddStartup((started, _) =>
            {
                var isFirst = system is null;
                system = started;
                if (isOwnSeed) seeds.Add(new DnsEndPoint(Address.Host, Address.Port!.Value));
                return isFirst ? BeforeFirstJoin() : Task.CompletedTask;
            }),
            time);
        var probe = settings.Probe;
        settings = settings with { Probe = (peer, cancellation) => ProbeAsync(probe, peer, cancellation) };
        Membership = new ClusterMembership(settings, Registrar, seeds, CheckBrokers, logger);
        Membership.Attach(this);
    }

    public string Name => node;

    public string Fingerprint { get; }

    public required Func<MemberEntry, Member?> FindPeer { get; init; }

    /// <summary>What this member's probes find at the ports of other nodes, in place of the real result.</summary>
    public ConcurrentDictionary<string, PortState> Firewall { get; } = new();

    /// <summary>The nodes that this member has probed, with the results.</summary>
    public EventLog<(string Node, PortState State)> Probes { get; } = new();

    public UnreliableStore Store { get; }
    public ClusterRegistrar Registrar { get; }
    public ClusterMembership Membership { get; }
    public LogLines Log { get; } = new();

    public Address Address => ((ExtendedActorSystem)system!).Provider.DefaultAddress;

    public bool CanSendHeartbeats => !isDisposed && Store is { IsUnavailable: false, Stall.IsCompleted: true, MemberStall.IsCompleted: true };

    /// <summary>A member has accepted the node's join request, but the node is not a full member yet.</summary>
    public bool IsJoining => system is { WhenTerminated.IsCompleted: false } running
        && Akka.Cluster.Cluster.Get(running).SelfMember.Status == Akka.Cluster.MemberStatus.Joining;

    /// <summary>The node is joining, and cannot become a member while another member is unreachable.</summary>
    public bool IsJoinBlocked => IsJoining && !Akka.Cluster.Cluster.Get(system!).State.Unreachable.IsEmpty;

    /// <summary>A callback that runs when the node's first actor system has started.</summary>
    public Func<Task> BeforeFirstJoin { get; set; } = () => Task.CompletedTask;

    /// <summary>The time for which no broker has responded to this member.</summary>
    public TimeSpan WithoutBrokers { get; set; }

    /// <summary>A callback that delays the release of a shard.</summary>
    public Func<Task> Releasing { get; set; } = () => Task.CompletedTask;

    void IShardOwner.Assigned(ShardId shard) => events.Add(new ShardNotification(node, "assigned", shard.Value));

    async Task IShardOwner.ReleaseAsync(ShardId shard)
    {
        events.Add(new ShardNotification(node, "revoked", shard.Value));
        await Releasing();
        events.Add(new ShardNotification(node, "released", shard.Value));
    }

    void IShardOwner.Deliver(ShardMessage message) => events.Add(new ShardNotification(node, $"heard {message.Entries.Sum(item => item.Value.Length)}", message.To));

    void IShardOwner.Lost(ShardId shard) => events.Add(new ShardNotification(node, "lost", shard.Value));

    /// <summary>Returns the member's view of the cluster and its log, for the message of a failed test.</summary>
    public string Describe() =>
        $"{node} sees {string.Join(", ", Membership.Members)}{(Membership.Problem is { } problem ? $"; {problem}" : "")}\n  {string.Join("\n  ", Log.All)}";

    /// <summary>Drops all messages between this member and another, and makes the other member unreachable for this one.</summary>
    public async Task Cut(Member other)
    {
        var (own, others) = (system!, other.system!);
        await DropMessagesAsync(other);
        TestFailureDetector.Partition(own, others);
    }

    /// <summary>Drops all messages between the current actor systems of this member and another, which no failure detector notices.</summary>
    public Task DropMessagesAsync(Member other) => ((IRemoteActorRefProvider)((ExtendedActorSystem)system!).Provider).Transport.ManagementCommand(
        new SetThrottle(other.Address, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance));

    /// <summary>Stops only the entity of a shard.</summary>
    public void End(int shard) => system!.ActorSelection($"/system/sharding/shards/{shard}/{shard}").Tell(PoisonPill.Instance);

    /// <summary>Stops the shard coordinator if this is the oldest member. Nothing restarts it.</summary>
    public void StopPlacing() => system!.ActorSelection("/system/sharding/shardsCoordinator").Tell(PoisonPill.Instance);

    /// <summary>Makes an actor that watches another member miss Akka's <c>AddressTerminated</c>, as if its watch had started just too late.</summary>
    public async Task MissNextRemovalAsync(string path)
    {
        var watcher = await system!.ActorSelection(path).ResolveOne(Waiting.Timeout);
        var topic = Type.GetType("Akka.Event.AddressTerminatedTopic, Akka", throwOnError: true)!;
        topic.GetMethod("Unsubscribe")!.Invoke(topic.GetMethod("Get")!.Invoke(null, [system]), [watcher]);
    }

    /// <summary>Completes when this member sees the next node that wants to join.</summary>
    public async Task WaitForJoinAsync()
    {
        using var inbox = Inbox.Create(system!);
        Akka.Cluster.Cluster.Get(system!).Subscribe(
            inbox.Receiver, AkkaEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(AkkaEvent.MemberJoined));
        (await inbox.ReceiveAsync(Waiting.Timeout)).ShouldBeOfType<AkkaEvent.MemberJoined>();
    }

    /// <summary>Terminates the actor system without notifying the other members.</summary>
    public void Abort() => ((ExtendedActorSystem)system!).Abort();

    /// <summary>Ends the member as a crash of its process does. Its port refuses connections.</summary>
    public ValueTask KillAsync()
    {
        Store.IsUnavailable = true;
        Abort();
        return DisposeAsync();
    }

    /// <summary>Ends the member as a power loss does. Its port is silent.</summary>
    public ValueTask CrashAsync()
    {
        isPoweredOff = true;
        return KillAsync();
    }

    /// <summary>Makes this member probe all others, as it does when a connection ends.</summary>
    public void LoseConnection() => Membership.Current!.Disconnected.Raise();

    /// <summary>Waits until one broker check has run from start to end. The start of the following check marks the end.</summary>
    public Task AwaitBrokerCheckAsync()
    {
        brokerChecks.Clear();
        return brokerChecks.WaitUntil(checks => checks.Count >= 2);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref isDisposed, true)) return;
        await Membership.DisposeAsync();
        await Registrar.DisposeAsync();
        logging.Dispose();
    }

    private async Task<PortStatus> ProbeAsync(ProbePort probe, MemberEntry entry, CancellationToken cancellation)
    {
        var status = await probe(entry, cancellation);
        if (FindPeer(entry) is not { } peer) return status;
        if (peer.isPoweredOff) status = new PortStatus(PortState.Silent, "the host is off");
        if (Firewall.TryGetValue(peer.Name, out var state)) status = new PortStatus(state, "a firewall is in the way");
        Probes.Add((peer.Name, status.State));
        return status;
    }

    private TimeSpan? CheckBrokers()
    {
        brokerChecks.Add(WithoutBrokers);
        return WithoutBrokers;
    }
}
