using System.Net;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Transport;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Cluster;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Hosting;
using Analytics.Actors.Tests.Http;
using Analytics.Actors.Tests.Kafka;
using Microsoft.Extensions.Logging;
using AkkaEvent = Akka.Cluster.ClusterEvent;

namespace Analytics.Actors.Tests.Membership;

/// <summary>What a member was told of one of its shards, and whether it has released it.</summary>
internal sealed record Told(string Node, string What, int Shard);

/// <summary>Members of one cluster in this process, each with an actor system of its own, on one store.</summary>
internal sealed class Members : IAsyncDisposable
{
    public const int Shards = 8;

    private readonly List<Member> members = [];

    public Members() => _ = Database.OpenAsync("group", Shards, default).AsTask().Result;

    public MemoryCheckpointStore Database { get; } = new("00c0ffee0000", () => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds());

    public EventLog<Told> Events { get; } = new();

    /// <summary>Who runs each shard, by what the members were told.</summary>
    public static string[] Owners(IReadOnlyList<Told> seen)
    {
        var owners = Enumerable.Repeat("", Shards).ToArray();
        foreach (var told in seen)
        {
            if (told.What == "assigned") owners[told.Shard] = told.Node;
            else if (told.What != "revoked" && owners[told.Shard] == told.Node) owners[told.Shard] = "";
        }

        return owners;
    }

    public Member this[string node] => members.Single(member => member.Name == node);

    /// <param name="asksItself">Its own address is one of its seeds, as where all nodes have the same ones.</param>
    /// <param name="settings">More of Akka's.</param>
    /// <param name="certificate">One of the user's own.</param>
    /// <param name="host">Where the others reach it.</param>
    /// <param name="prepare">Called before it joins.</param>
    public async Task<Member> StartAsync(
        string node, bool asksItself = false, string settings = "", X509Certificate2? certificate = null, string host = "127.0.0.1",
        Action<Member>? prepare = null)
    {
        var member = new Member(node, Database, Events, asksItself, settings, certificate ?? NodeCertificate.Make(node), host);
        members.Add(member);
        prepare?.Invoke(member);
        member.Membership.Start();
        await member.Membership.Joined.WaitAsync(Waiting.AtMost);
        return member;
    }

    /// <summary>Waits until each of these nodes, and nobody else, has its share of the shards.</summary>
    public Task<IReadOnlyList<Told>> AwaitShared(params IReadOnlyList<string> nodes) => AwaitShared(0, nodes);

    /// <summary>The same, once more than so many events were seen.</summary>
    public async Task<IReadOnlyList<Told>> AwaitShared(int after, params IReadOnlyList<string> nodes)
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
        catch (TimeoutException late)
        {
            throw new TimeoutException($"{late.Message}\n{string.Join('\n', members.Select(member => member.Describe()))}", late);
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(members.Select(member => member.DisposeAsync().AsTask()));
}

/// <summary>One member, and what a test does to it.</summary>
internal sealed class Member : IShardOwner, IAsyncDisposable
{
    private readonly string node;
    private readonly EventLog<Told> events;
    private readonly ILoggerFactory logging;
    private volatile ActorSystem? system;
    private bool isDisposed;

    public Member(string node, MemoryCheckpointStore database, EventLog<Told> events, bool asksItself, string more, X509Certificate2 certificate, string host)
    {
        List<DnsEndPoint> seeds = [];
        this.node = node;
        this.events = events;
        Store = new StoreThatGoesAway(database);
        logging = LoggerFactory.Create(builder => builder.AddProvider(Log));
        var logger = logging.CreateLogger(node);
        Registrar = new ClusterRegistrar(Store,
            new NodeIdentity(node, "1.2.3", ["shard"], DateTimeOffset.UtcNow, () => "", () => Task.FromResult(default(NodeReading))), TimeProvider.System,
            logger);
        Registrar.Become(NodeState.Running);
        Registrar.Start();
        var settings = new ClusterSystemSettings(
            new TransportSetup(TransportSetup.Everywhere, host, 0, certificate, 16 << 20, Registrar.KnowsAsync), ["shard"], Members.Shards,
            TimeSpan.FromSeconds(10), Store, logging,
            // Lets a test lose what the members send each other.
            builder => builder.AddHocon($"akka.remote.nodes.applied-adapters = [trttl]\n{more}", HoconAddMode.Prepend).AddStartup((started, _) =>
            {
                system = started;
                if (asksItself) seeds.Add(new DnsEndPoint(Address.Host, Address.Port!.Value));
            }));
        Membership = new ClusterMembership(settings, Registrar, seeds, () => WithoutBrokers, logger);
        Membership.Take(this);
    }

    public string Name => node;

    public StoreThatGoesAway Store { get; }
    public ClusterRegistrar Registrar { get; }
    public ClusterMembership Membership { get; }
    public LogLines Log { get; } = new();

    public Address Address => ((ExtendedActorSystem)system!).Provider.DefaultAddress;

    /// <summary>For how long no broker has answered it.</summary>
    public TimeSpan WithoutBrokers { get; set; }

    /// <summary>How long the release of a shard takes.</summary>
    public Func<Task> Releasing { get; set; } = () => Task.CompletedTask;

    void IShardOwner.Assigned(ShardId shard) => events.Add(new Told(node, "assigned", shard.Value));

    async Task IShardOwner.ReleaseAsync(ShardId shard)
    {
        events.Add(new Told(node, "revoked", shard.Value));
        await Releasing();
        events.Add(new Told(node, "released", shard.Value));
    }

    void IShardOwner.Hear(Core.Protocol.ShardMessage message) => events.Add(new Told(node, $"heard {message.Told.Sum(told => told.Value.Length)}", message.To));

    void IShardOwner.Lost(ShardId shard) => events.Add(new Told(node, "lost", shard.Value));

    /// <summary>How it sees the cluster, and what it has logged, for the message of a test that fails.</summary>
    public string Describe() =>
        $"{node} sees {string.Join(", ", Membership.Members)}{(Membership.Problem is { } problem ? $"; {problem}" : "")}\n  {string.Join("\n  ", Log.All)}";

    /// <summary>Loses all that this member and another send each other, or lets it through again.</summary>
    public Task Cut(Member other, bool isCut = true) =>
        ((IRemoteActorRefProvider)((ExtendedActorSystem)system!).Provider).Transport.ManagementCommand(
            new SetThrottle(other.Address, ThrottleTransportAdapter.Direction.Both, isCut ? Blackhole.Instance : Unthrottled.Instance));

    /// <summary>Ends the entity of a shard, and nothing else.</summary>
    public void End(int shard) => system!.ActorSelection($"/system/sharding/shards/{shard}/{shard}").Tell(PoisonPill.Instance);

    /// <summary>Ends what places the shards of all, where this is the oldest member; nothing starts it again.</summary>
    public void StopPlacing() => system!.ActorSelection("/system/sharding/shardsCoordinator").Tell(PoisonPill.Instance);

    /// <summary>Ends when it hears of the next node that wants to join.</summary>
    public async Task HearOfJoiningAsync()
    {
        using var inbox = Inbox.Create(system!);
        Akka.Cluster.Cluster.Get(system!).Subscribe(
            inbox.Receiver, AkkaEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(AkkaEvent.MemberJoined));
        (await inbox.ReceiveAsync(Waiting.AtMost)).ShouldBeOfType<AkkaEvent.MemberJoined>();
    }

    /// <summary>Ends its actor system without a word to the others.</summary>
    public void Abort() => ((ExtendedActorSystem)system!).Abort();

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref isDisposed, true)) return;
        await Membership.DisposeAsync();
        await Registrar.DisposeAsync();
        logging.Dispose();
    }
}
