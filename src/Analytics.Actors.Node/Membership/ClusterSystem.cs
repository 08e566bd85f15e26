using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Discovery;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Akka.Remote;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership.Peers;
using Analytics.Actors.Node.Membership.Questions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using ClusterEvent = Akka.Cluster.ClusterEvent;

namespace Analytics.Actors.Node.Membership;

/// <summary>The settings of a cluster member's actor system.</summary>
/// <param name="Roles">The node's roles. Shards are allocated to nodes with the "shard" role.</param>
/// <param name="HandOffLimit">The timeout for releasing a shard.</param>
/// <param name="Extend">The application's additional Akka configuration.</param>
/// <param name="Time">The clock for the timeouts and intervals of membership. Akka's own timers use the system clock.</param>
/// <param name="Application">The services of the application that embeds the node.</param>
internal sealed record ClusterSystemSettings(
    TransportSetup Transport, IReadOnlyList<string> Roles, int Shards, TimeSpan HandOffLimit, IMembershipStore Store, ILoggerFactory Logging,
    Action<AkkaConfigurationBuilder>? Extend, TimeProvider Time, IServiceProvider? Application = null)
{
    /// <summary>Receives the questions to the stations of this node's shards.</summary>
    public QuestionHandler Questions { get; init; } = (_, _) => { };

    public ProbePort Probe { get; init; } = new PortProbe(Transport.Tls).RunAsync;
}

/// <summary>
/// One incarnation of this node as a cluster member: an actor system with remoting, cluster membership and a shard region. A removed incarnation can
/// never rejoin, so the node starts a new one.
/// </summary>
internal sealed class ClusterSystem : IAsyncDisposable
{
    public const string Name = "analytics";
    internal const string ShardRole = "shard";
    public const string AddressLost = "this machine no longer has the address that the node has advertised";

    /// <summary>The timeout for a query to the shard coordinator.</summary>
    public static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    private const string Type = "shards";
    private static readonly TimeSpan StopRequestTimeout = TimeSpan.FromSeconds(1);

    private readonly ServiceProvider services;
    private readonly ActorSystem system;
    private readonly DetachedLifetime application;
    private readonly ClusterSystemSettings settings;
    private volatile Shards? shards;

    private ClusterSystem(ServiceProvider services, ActorSystem system, DetachedLifetime application, ClusterSystemSettings settings)
    {
        this.services = services;
        this.system = system;
        this.application = application;
        this.settings = settings;
        Cluster = Cluster.Get(system);
    }

    public Cluster Cluster { get; }

    public ActorSystem Actors => system;

    /// <summary>The address of this incarnation, which is unique among all past and present members.</summary>
    public string Address => NameOf(Cluster.SelfUniqueAddress);

    /// <summary>A task that completes when the actor system terminates for any reason.</summary>
    public Task Terminated => system.WhenTerminated;

    public IEnumerable<Member> OtherMembers => Cluster.State.Members.Where(member => member.UniqueAddress != Cluster.SelfUniqueAddress);

    public ProbePort Probe => settings.Probe;

    public bool HasLostAddress => settings.Transport.HasMovedFrom(Cluster.SelfAddress.Host);

    /// <summary>Raised when a member joins, leaves or changes its status.</summary>
    public Signal MembersChanged { get; } = new();

    /// <summary>Raised when a member has been removed without a hand-off of its shards.</summary>
    public Signal DownedMemberRemoved { get; } = new();

    /// <summary>Raised when a connection to a member ends or cannot be opened.</summary>
    public Signal Disconnected { get; } = new();

    public static string NameOf(UniqueAddress address) => string.Create(CultureInfo.InvariantCulture, $"{address.Address}#{address.Uid}");

    /// <summary>Returns the address in a name that <see cref="NameOf"/> has created.</summary>
    public static Address AddressOf(string member) => Akka.Actor.Address.Parse(member[..member.LastIndexOf('#')]);

    /// <summary>Starts the actor system without joining a cluster.</summary>
    public static async Task<ClusterSystem> StartAsync(ClusterSystemSettings settings)
    {
        var collection = new ServiceCollection();
        collection.AddSingleton<ILoggerFactory>(new AkkaLoggerFactory(settings.Logging));
        collection.AddLogging();
        var application = new DetachedLifetime();
        collection.AddSingleton<IHostApplicationLifetime>(application);
        collection.AddAkka(Name, (builder, own) =>
        {
            Configure(builder, settings);
            // AddSetup ignores this kind of setup.
            if (settings.Application is { } outer)
                builder.Setups.Add(Akka.DependencyInjection.DependencyResolverSetup.Create(new ActorServices(own, outer)));
        });
        var services = collection.BuildServiceProvider();
        try
        {
            var system = services.GetRequiredService<ActorSystem>();
            foreach (var hosted in services.GetServices<IHostedService>()) await hosted.StartAsync(CancellationToken.None).ConfigureAwait(false);
            var started = new ClusterSystem(services, system, application, settings);
            system.ActorOf(Props.Create<MemberListener>(started));
            system.ActorOf(Props.Create<StaleShardHomes>());
            return started;
        }
        catch
        {
            await services.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts and terminates an actor system without remoting, so that most code is already loaded when the real system starts.</summary>
    public static Task PreloadAsync()
    {
        var local = ActorSystem.Create(
            "preload", ConfigurationFactory.ParseString($"{AkkaSettings.Hocon}\nakka.loglevel = OFF").WithFallback(ClusterSharding.DefaultConfig()));
        local.ActorOf(Props.Create(() => new WarmUpActor()));
        return local.Terminate();
    }

    private static void Configure(AkkaConfigurationBuilder builder, ClusterSystemSettings settings)
    {
        builder.AddHocon(AkkaSettings.Hocon, HoconAddMode.Prepend);
        builder.AddHocon($"akka.cluster.sharding.handoff-timeout = {(long)settings.HandOffLimit.TotalMilliseconds + 5_000} ms", HoconAddMode.Prepend);
        builder.AddHocon($"akka.coordinated-shutdown.phases.cluster-sharding-shutdown-region.timeout = {(long)settings.HandOffLimit.TotalMilliseconds} ms",
            HoconAddMode.Prepend);
        builder.ConfigureLoggers(loggers =>
        {
            loggers.ClearLoggers();
            loggers.LogLevel = Akka.Event.LogLevel.WarningLevel;
            loggers.AddLogger<ClusterLog>();
        });
        builder.AddHocon(NodeTransport.Hocon, HoconAddMode.Prepend);
        builder.AddHocon(ShardSerializer.Hocon, HoconAddMode.Prepend);
        builder.AddHocon(QuestionSerializer.Hocon, HoconAddMode.Prepend);
        builder.AddSetup(settings.Transport);
        builder.AddSetup(new TimeSetup(settings.Time));
        builder.WithClustering(new ClusterOptions
        {
            Roles = [.. settings.Roles],
            SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = new StoreLease.Option(), LeaseName = Name },
        });
        builder.AddSetup(new LoggerFactorySetup(new AkkaLoggerFactory(settings.Logging)));
        builder.AddSetup(new StoreLease.StoreSetup(settings.Store));
        settings.Extend?.Invoke(builder);
    }

    /// <summary>Starts the shard region if the node has the shard role, so that shards can be allocated to this node.</summary>
    public async Task RunShardsAsync(IShardOwner owner)
    {
        if (!settings.Roles.Contains(ShardRole)) return;
        var owned = new OwnedShards(owner);
        var region = await ClusterSharding.Get(system).StartAsync(
            Type,
            // Props from a constructor expression would compile the arguments again for each shard.
            entity => Props.Create<ShardEntity>(new ShardId(int.Parse(entity, CultureInfo.InvariantCulture)), owned, settings.Questions),
            ClusterShardingSettings.Create(system).WithRole(ShardRole),
            new ShardIdExtractor(settings.Shards),
            new ShardAllocation(settings.Shards),
            ShardEntity.HandOff.Instance).ConfigureAwait(false);
        shards = new Shards(region, owned);
    }

    /// <summary>Starts a proxy that sends messages to the shards from a node with any role. Its buffer is separate from that of the shard region.</summary>
    public Task<IActorRef> StartProxyAsync() => ClusterSharding.Get(system).StartProxyAsync(Type, ShardRole, new ShardIdExtractor(settings.Shards));

    /// <summary>
    /// Requests the start of every shard if this node is the role leader. An unallocated shard is allocated and started, and a running shard ignores the
    /// request. A start message can be lost, and the coordinator stops its retries permanently if a shard moves before its start is confirmed.
    /// </summary>
    /// <returns>False if another node is responsible, or if no node can start shards yet.</returns>
    public bool StartShards()
    {
        // Send nothing during shutdown, because a stopping region waits for its outstanding requests.
        if (shards is not { } own || CoordinatedShutdown.Get(system).ShutdownReason is not null || Cluster.State.RoleLeader(ShardRole) != Cluster.SelfAddress)
            return false;
        // All shards run here already. Without this check, a sole node would send requests to itself forever.
        if (own.Owned.Count == settings.Shards) return true;
        for (var shard = 0; shard < settings.Shards; shard++)
            own.Region.Tell(new ShardRegion.StartEntity(ShardIdExtractor.IdOf(shard)), ActorRefs.NoSender);
        return true;
    }

    /// <summary>
    /// Whether this node is the oldest member and allocates shards that it does not run itself. All members must be reachable, except those that are down.
    /// </summary>
    public bool PlacesShards => shards is { } own && own.Owned.Count < settings.Shards && CoordinatedShutdown.Get(system).ShutdownReason is null
        && Cluster.SelfMember is { Status: MemberStatus.Up } self && Cluster.State.Unreachable.All(member => member.Status == MemberStatus.Down)
        && Cluster.State.Members.All(member => member.Status == MemberStatus.Down || !member.HasRole(ShardRole) || member.Equals(self)
            || self.IsOlderThan(member));

    /// <summary>Lets the scheduler slow down while this node is the only member. Call this once all shards are running.</summary>
    public void IdleIfAlone() =>
        ((ClusterScheduler)system.Scheduler).IsAlone = Cluster.State.Members.Count == 1 && Cluster.SelfMember.Status == MemberStatus.Up;

    /// <summary>Sends a message to a shard on any node. The message is lost if the shard region has not started.</summary>
    public void Send(ShardMessage message) => shards?.Region.Tell(message, ActorRefs.NoSender);

    /// <summary>Returns the shards that run on any node, according to the shard coordinator.</summary>
    public async Task<IReadOnlySet<string>> RunningAsync(TimeSpan limit) =>
        (await PlacedAsync(limit).ConfigureAwait(false)).Values.SelectMany(region => region.Stats).Where(shard => shard.Value > 0).Select(shard => shard.Key)
        .ToHashSet();

    /// <summary>Returns whether this node runs the shard, according to the shard coordinator. Throws if the coordinator does not respond in time.</summary>
    public async Task<bool> RunsAsync(ShardId shard, TimeSpan limit) =>
        (await PlacedAsync(limit).ConfigureAwait(false)).TryGetValue(Cluster.SelfAddress, out var region)
        && region.Stats.ContainsKey(ShardIdExtractor.IdOf(shard.Value));

    private async Task<IReadOnlyDictionary<Address, ShardRegionStats>> PlacedAsync(TimeSpan limit) => shards is { } own
        ? (await own.Region.Ask<ClusterShardingStats>(new GetClusterShardingStats(limit), limit).ConfigureAwait(false)).Regions
        : ImmutableDictionary<Address, ShardRegionStats>.Empty;

    /// <summary>Returns the nodes that Akka.Discovery finds. The list is empty unless the application has configured a discovery method.</summary>
    public async Task<IReadOnlyList<Address>> DiscoverAsync(TimeSpan limit)
    {
        if (system.Settings.Config.GetString("akka.discovery.method", "") is not { Length: > 0 } method || method == "<method>") return [];
        var found = await Discovery.Get(system).Default.Lookup(new Lookup(Name), limit).ConfigureAwait(false);
        return [.. found.Addresses.Select(target => At(target.Host, target.Port ?? settings.Transport.Port))];
    }

    /// <summary>Returns the Akka address of the node that listens on a host and port.</summary>
    public Address At(string host, int port) => new(Cluster.SelfAddress.Protocol, Name, host, port);

    /// <summary>Removes a member without waiting for the failure detector.</summary>
    public void Remove(Member member)
    {
        // Akka downs by address, which the node's next incarnation may have by now.
        if (!OtherMembers.Any(other => other.UniqueAddress == member.UniqueAddress)) return;
        Cluster.Down(member.Address);
        // The leader removes a downed member only if it is also unreachable. The cluster concludes that from this event.
        system.EventStream.Publish(new QuarantinedEvent(member.Address, member.UniqueAddress.Uid));
    }

    /// <summary>Hands off all shards, leaves the cluster and terminates the actor system.</summary>
    public async Task LeaveAsync()
    {
        var left = CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClusterLeavingReason.Instance);
        // If all nodes stop, the region would wait for the allocation of shards that still have outstanding requests.
        if (shards is { } own && await Task.WhenAny(left, own.Owned.WaitEmptyAsync()).ConfigureAwait(false) != left) own.Region.Tell(PoisonPill.Instance);

        await left.ConfigureAwait(false);
    }

    /// <summary>Terminates the actor system immediately, without handing off shards.</summary>
    public async ValueTask DisposeAsync()
    {
        await system.Terminate().ConfigureAwait(false);
        await application.StopRequested.WaitAsync(StopRequestTimeout, settings.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await services.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>A stub application lifetime, so that terminating the actor system does not stop the process.</summary>
    private sealed class DetachedLifetime : IHostApplicationLifetime
    {
        private readonly int exitCode = Environment.ExitCode;
        private readonly TaskCompletionSource stopRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>A task that completes when the terminated actor system requests that the application stop.</summary>
        public Task StopRequested => stopRequested.Task;

        public CancellationToken ApplicationStarted => CancellationToken.None;
        public CancellationToken ApplicationStopping => CancellationToken.None;
        public CancellationToken ApplicationStopped => CancellationToken.None;

        public void StopApplication()
        {
            // Akka sets a failure exit code just before it calls this method, so restore the previous code.
            Environment.ExitCode = exitCode;
            stopRequested.TrySetResult();
        }
    }

    /// <summary>Raises the signals, and takes the scheduler out of its idle mode when any member, including this one, joins or leaves.</summary>
    private sealed class MemberListener : ReceiveActor
    {
        public MemberListener(ClusterSystem owner)
        {
            Receive<ClusterEvent.IMemberEvent>(change =>
            {
                ((ClusterScheduler)Context.System.Scheduler).IsAlone = false;
                owner.MembersChanged.Raise();
                if (change is ClusterEvent.MemberRemoved { PreviousStatus: MemberStatus.Down }) owner.DownedMemberRemoved.Raise();
            });
            Receive<DisassociatedEvent>(ended =>
            {
                if (owner.OtherMembers.Any(member => member.Address == ended.RemoteAddress)) owner.Disconnected.Raise();
            });
            owner.Cluster.Subscribe(Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
            Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        }
    }

    /// <summary>A warm-up actor. Creating it makes Akka compile the expressions behind its receive handlers.</summary>
    private sealed class WarmUpActor : ReceiveActor
    {
        public WarmUpActor() => Receive<string>(_ => { });
    }

    private sealed record Shards(IActorRef Region, OwnedShards Owned);
}
