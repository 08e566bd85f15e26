using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// The split-brain resolver's lease, stored in the shared database. After a network partition, the side that acquires the lease survives. The holder
/// renews the lease periodically.
/// </summary>
internal sealed class StoreLease : Lease
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly IMembershipStore store;
    private readonly TimeProvider time;
    private readonly Lazy<string> member;
    private CancellationTokenSource? renewal;
    private volatile bool isHeld;

    public StoreLease(LeaseSettings settings, ExtendedActorSystem system) : base(settings)
    {
        store = system.Settings.Setup.Get<StoreSetup>().Value.Store;
        time = TimeSetup.Of(system);
        // The lease's user ends with its actor system, so the renewal must stop too.
        system.RegisterOnTermination(() => renewal?.Cancel());
        member = new Lazy<string>(() => ClusterSystem.NameOf(Akka.Cluster.Cluster.Get(system).SelfUniqueAddress));
    }

    public override bool CheckLease() => isHeld;

    public override Task<bool> Acquire() => Acquire(_ => { });

    public override async Task<bool> Acquire(Action<Exception> leaseLostCallback)
    {
        using var limit = new CancellationTokenSource(Settings.TimeoutSettings.OperationTimeout, time);
        isHeld = await TryAcquireAsync(limit.Token).ConfigureAwait(false);
        if (isHeld && renewal is null) _ = RenewAsync((renewal = new CancellationTokenSource()).Token);
        return isHeld;
    }

    public override async Task<bool> Release()
    {
        isHeld = false;
        if (Interlocked.Exchange(ref renewal, null) is { } kept) await kept.CancelAsync().ConfigureAwait(false);
        await store.ReleaseLeaseAsync(member.Value, CancellationToken.None).ConfigureAwait(false);
        return true;
    }

    // A timeout must return false, after which this side restarts. Akka never learns of a canceled attempt, so it would wait forever and remove no
    // unreachable member.
    private async Task<bool> TryAcquireAsync(CancellationToken limit)
    {
        while (true)
        {
            try
            {
                return await store.LeaseAsync(member.Value, Settings.TimeoutSettings.HeartbeatTimeout, limit).AsTask().WaitAsync(limit).ConfigureAwait(false);
            }
            catch (Exception) when (limit.IsCancellationRequested)
            {
                return false;
            }
            catch (StoreUnavailableException)
            {
                // The outage may be brief, so retry.
                await Task.WhenAny(Task.Delay(RetryDelay, time, limit)).ConfigureAwait(false);
            }
        }
    }

    private async Task RenewAsync(CancellationToken released)
    {
        using var timer = new PeriodicTimer(Settings.TimeoutSettings.HeartbeatInterval, time);
        try
        {
            while (await timer.WaitForNextTickAsync(released).ConfigureAwait(false))
            {
                isHeld = await store.LeaseAsync(member.Value, Settings.TimeoutSettings.HeartbeatTimeout, released).ConfigureAwait(false);
                if (!isHeld) break;
            }
        }
        catch (Exception ended) when (ended is OperationCanceledException or StoreUnavailableException)
        {
            isHeld = false;
        }

        Interlocked.Exchange(ref renewal, null)?.Dispose();
    }

    /// <summary>Registers this lease implementation with Akka.</summary>
    internal sealed class Option : LeaseOptionBase
    {
        public override string ConfigPath => "analytics.lease";

        public override Type Class => typeof(StoreLease);

        public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
        {
        }
    }

    /// <summary>Passes the store to the lease instances, which Akka creates itself.</summary>
    internal sealed class StoreSetup(IMembershipStore store) : Setup
    {
        public IMembershipStore Store => store;
    }
}
