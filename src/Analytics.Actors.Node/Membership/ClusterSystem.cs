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
using Analytics.Actors.Core;
using Analytics.Actors.Core.Cluster;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using ClusterEvent = Akka.Cluster.ClusterEvent;

namespace Analytics.Actors.Node.Membership;

/// <summary>What an actor system of the cluster is made of.</summary>
/// <param name="Roles">As the node has them; shards are placed on those with "shard".</param>
/// <param name="HandOffLimit">How long a shard may take to be released.</param>
/// <param name="Extend">What the application adds.</param>
/// <param name="Time">The clock for the timeouts and intervals of membership. Akka's own timers use the system clock.</param>
internal sealed record ClusterSystemSettings(
    TransportSetup Transport, IReadOnlyList<string> Roles, int Shards, TimeSpan HandOffLimit, IMembershipStore Store, ILoggerFactory Logging,
    Action<AkkaConfigurationBuilder>? Extend, TimeProvider Time);

/// <summary>
/// One incarnation of this node as a cluster member: an actor system with remoting, cluster membership and a shard region. A removed incarnation can
/// never rejoin, so the node starts a new one.
/// </summary>
internal sealed class ClusterSystem : IAsyncDisposable
{
    public const string Name = "analytics";
    internal const string ShardRole = "shard";
    private const string Type = "shards";
    private static readonly TimeSpan AskedWithin = TimeSpan.FromSeconds(1);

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

    /// <summary>This incarnation, among all members that ever were.</summary>
    public string Address => NameOf(Cluster.SelfUniqueAddress);

    /// <summary>Ends with the actor system, whoever ended it.</summary>
    public Task Terminated => system.WhenTerminated;

    public static string NameOf(UniqueAddress address) => string.Create(CultureInfo.InvariantCulture, $"{address.Address}#{address.Uid}");

    /// <summary>Returns the address in a name that <see cref="NameOf"/> has created.</summary>
    public static Address AddressOf(string member) => Akka.Actor.Address.Parse(member[..member.LastIndexOf('#')]);

    /// <summary>Starts it; it is no member yet.</summary>
    public static async Task<ClusterSystem> StartAsync(ClusterSystemSettings settings)
    {
        var collection = new ServiceCollection();
        collection.AddSingleton<ILoggerFactory>(new AkkaLoggerFactory(settings.Logging));
        collection.AddLogging();
        var application = new DetachedLifetime();
        collection.AddSingleton<IHostApplicationLifetime>(application);
        collection.AddAkka(Name, builder => Configure(builder, settings));
        var services = collection.BuildServiceProvider();
        try
        {
            var system = services.GetRequiredService<ActorSystem>();
            foreach (var hosted in services.GetServices<IHostedService>()) await hosted.StartAsync(CancellationToken.None).ConfigureAwait(false);
            system.ActorOf(Props.Create(() => new MemberListener()));
            return new ClusterSystem(services, system, application, settings);
        }
        catch
        {
            await services.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts and ends a system without remoting, so that the real one finds most of its code ready.</summary>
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

    /// <summary>From here on shards are placed on this node, where it has the role for them.</summary>
    public async Task RunShardsAsync(IShardOwner owner)
    {
        if (!settings.Roles.Contains(ShardRole)) return;
        var owned = new OwnedShards(owner);
        var region = await ClusterSharding.Get(system).StartAsync(
            Type,
            // Given as an expression, its arguments would be compiled anew for each shard.
            entity => Props.Create<ShardEntity>(new ShardId(int.Parse(entity, CultureInfo.InvariantCulture)), owned),
            ClusterShardingSettings.Create(system).WithRole(ShardRole),
            new ShardIdExtractor(),
            new ShardAllocation(settings.Shards),
            ShardEntity.HandOff.Instance).ConfigureAwait(false);
        shards = new Shards(region, owned);
    }

    /// <summary>
    /// Asks for every shard, if this node is the one to do so: one that is nowhere is placed and started, one that runs takes no notice. What
    /// starts a shard may be lost on its way, and the coordinator's own rounds end for good where a shard moves before its start was confirmed.
    /// </summary>
    /// <returns>False: another node does, or nobody can yet.</returns>
    public bool StartShards()
    {
        // A region that ends waits for what it was asked.
        if (shards is not { } own || CoordinatedShutdown.Get(system).ShutdownReason is not null || Cluster.State.RoleLeader(ShardRole) != Cluster.SelfAddress)
            return false;
        // Nothing is to be started: a node without others would ask itself for ever.
        if (own.Owned.Count == settings.Shards) return true;
        for (var shard = 0; shard < settings.Shards; shard++)
            own.Region.Tell(new ShardRegion.StartEntity(shard.ToString(CultureInfo.InvariantCulture)), ActorRefs.NoSender);
        return true;
    }

    /// <summary>
    /// Some shards are for others, and as the oldest member this node places them. All members are in reach, but for those that are to be removed.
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

    /// <summary>The shards that are run somewhere, as the cluster's coordinator says.</summary>
    public async Task<IReadOnlySet<string>> RunningAsync(TimeSpan limit) =>
        (await PlacedAsync(limit).ConfigureAwait(false)).Values.SelectMany(region => region.Stats).Where(shard => shard.Value > 0).Select(shard => shard.Key)
        .ToHashSet();

    /// <summary>What the cluster's coordinator says: this node runs the shard. False where it does not answer in time.</summary>
    public async Task<bool> RunsAsync(ShardId shard, TimeSpan limit) =>
        (await PlacedAsync(limit).ConfigureAwait(false)).TryGetValue(Cluster.SelfAddress, out var region)
        && region.Stats.ContainsKey(shard.Value.ToString(CultureInfo.InvariantCulture));

    private async Task<IReadOnlyDictionary<Address, ShardRegionStats>> PlacedAsync(TimeSpan limit) => shards is { } own
        ? (await own.Region.Ask<ClusterShardingStats>(new GetClusterShardingStats(limit), limit).ConfigureAwait(false)).Regions
        : ImmutableDictionary<Address, ShardRegionStats>.Empty;

    /// <summary>Nodes that Akka.Discovery finds, where the application has given it a method; else none.</summary>
    public async Task<IReadOnlyList<Address>> DiscoverAsync(TimeSpan limit)
    {
        if (system.Settings.Config.GetString("akka.discovery.method", "") is not { Length: > 0 } method || method == "<method>") return [];
        var found = await Discovery.Get(system).Default.Lookup(new Lookup(Name), limit).ConfigureAwait(false);
        return [.. found.Addresses.Select(target => At(target.Host, target.Port ?? settings.Transport.Port))];
    }

    /// <summary>A node of the cluster, by where it listens.</summary>
    public Address At(string host, int port) => new(Cluster.SelfAddress.Protocol, Name, host, port);

    /// <summary>Hands all shards over, leaves the cluster, and ends.</summary>
    public async Task LeaveAsync()
    {
        var left = CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClusterLeavingReason.Instance);
        // Where all nodes end, the region would wait for a place for what it was still asked.
        if (shards is { } own && await Task.WhenAny(left, own.Owned.WaitEmptyAsync()).ConfigureAwait(false) != left) own.Region.Tell(PoisonPill.Instance);

        await left.ConfigureAwait(false);
    }

    /// <summary>Ends it at once, whatever it has in hand.</summary>
    public async ValueTask DisposeAsync()
    {
        await system.Terminate().ConfigureAwait(false);
        await application.Asked.WaitAsync(AskedWithin, settings.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await services.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>A stub application lifetime, so that terminating the actor system does not stop the process.</summary>
    private sealed class DetachedLifetime : IHostApplicationLifetime
    {
        private readonly int exitCode = Environment.ExitCode;
        private readonly TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Ends when the actor system has, and has said so.</summary>
        public Task Asked => asked.Task;

        public CancellationToken ApplicationStarted => CancellationToken.None;
        public CancellationToken ApplicationStopping => CancellationToken.None;
        public CancellationToken ApplicationStopped => CancellationToken.None;

        public void StopApplication()
        {
            // Just before it asks for this, Akka has the process end as if it had failed.
            Environment.ExitCode = exitCode;
            asked.TrySetResult();
        }
    }

    /// <summary>Takes the scheduler out of its idle mode when any member, including this one, joins or leaves.</summary>
    private sealed class MemberListener : ReceiveActor
    {
        public MemberListener()
        {
            Receive<ClusterEvent.IMemberEvent>(_ => ((ClusterScheduler)Context.System.Scheduler).IsAlone = false);
            Cluster.Get(Context.System).Subscribe(Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
        }
    }

    /// <summary>A warm-up actor. Creating it makes Akka compile the expressions behind its receive handlers.</summary>
    private sealed class WarmUpActor : ReceiveActor
    {
        public WarmUpActor() => Receive<string>(_ => { });
    }

    private sealed record Shards(IActorRef Region, OwnedShards Owned);
}
