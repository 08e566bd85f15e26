using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership.Joining;
using Analytics.Actors.Node.Membership.Peers;
using Analytics.Actors.Node.Upgrade;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting;

/// <summary>Runs the startup steps that may have to wait for conflicting nodes to stop or for the brokers to respond, and logs each wait.</summary>
internal sealed class StartupSteps(NodeOptions options, NodeDependencies dependencies, ILogger logger, CancellationToken cancellation)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private static readonly IReadOnlyDictionary<string, int> NoCounts = new Dictionary<string, int>();

    /// <summary>Opens the store as soon as nothing blocks its migration.</summary>
    public async Task<StoreIdentity> OpenStoreAsync()
    {
        StoreIdentity? identity = null;
        await AwaitOthersAsync(async () =>
        {
            try
            {
                identity = await dependencies.Store.OpenAsync(options.Group, options.Shards, cancellation).ConfigureAwait(false);
                return null;
            }
            catch (MigrationBlockedException blocked)
            {
                return blocked.Message;
            }
        }).ConfigureAwait(false);
        return identity!;
    }

    /// <summary>Waits until no running process has this node's id.</summary>
    /// <param name="machine">See <see cref="NodeReport.Machine"/>.</param>
    /// <param name="report">Receives the reason for the wait, and null at its end.</param>
    /// <returns>The row of this node's previous process, if there is one.</returns>
    public async Task<NodeRow?> AwaitNodeIdAsync(string machine, Action<string?> report)
    {
        var check = new NodeIdCheck(
            dependencies.Store, options.NodeId, machine, (peer, token) => PortProbe.WithoutIdentity().RunAsync(peer, token), dependencies.Time);
        string? reason = null;
        await AwaitOthersAsync(async () =>
        {
            try
            {
                reason = await check.WhyWaitAsync(cancellation).ConfigureAwait(false);
                report(reason);
            }
            catch (StoreUnavailableException) when (reason is not null)
            {
                // A new process would find only old heartbeats after the outage, and would take the id.
            }

            return reason;
        }).ConfigureAwait(false);
        return check.Holder;
    }

    /// <summary>Waits until the brokers are those of the store, or the store has adopted them.</summary>
    /// <exception cref="ReshardRefusedException">The node is the temporary one of a resharding, and its brokers are not those of the store.</exception>
    public Task AwaitAdmissionAsync(NodeConnections connections, bool isRestart) => StandByAsync(connections, async () =>
    {
        var refusal = await AwaitBrokersAsync(() => connections.Guard.AdmitAsync(cancellation), isRestart).ConfigureAwait(false);
        if (refusal is not null && dependencies.AlignsShards) throw new ReshardRefusedException(refusal);
        return refusal;
    });

    /// <summary>Prepares the output topics of a pipeline.</summary>
    public Task<FoundTopics> FindTopicsAsync(OutputTopics topics, PipelineConfiguration pipeline, bool isRestart) =>
        AwaitBrokersAsync(() => topics.PrepareAsync(pipeline, NoCounts, isRefresh: false, cancellation), isRestart);

    /// <summary>Upgrades the state of an earlier release to the current store format.</summary>
    /// <returns>The configuration version that applies after the upgrade.</returns>
    public async Task<long> UpgradeAsync(ShardSettings settings, PositionLookup lookup, ClientLog log)
    {
        logger.StoreUpgraded();
        var upgrade = new StoreUpgrade(dependencies.Store, settings, lookup, dependencies.Kafka, log, text => logger.StoreUpgradedWithLoss(text));
        while (true)
        {
            try
            {
                if (await upgrade.RunAsync(options.NodeId, dependencies.Time.GetUtcNow(), cancellation).ConfigureAwait(false) is { } version) return version;
            }
            catch (BrokerUnavailableException unavailable)
            {
                LogBrokerWait(unavailable);
            }

            await Task.Delay(RetryDelay, dependencies.Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until no cluster with a different database uses the group.</summary>
    /// <param name="topics">The topics that the node will read.</param>
    /// <param name="predecessor">The row of this node's previous process, if there is one.</param>
    public Task AwaitOtherStoresAsync(NodeConnections connections, IReadOnlyList<string> topics, NodeRow? predecessor) =>
        StandByAsync(connections, () => connections.Claims.WhyWaitAsync(topics, predecessor, cancellation));

    // A node may start before the brokers after a reboot. On the first start it fails immediately, because the broker address may be wrong.
    private async Task<T> AwaitBrokersAsync<T>(Func<Task<T>> request, bool isRestart)
    {
        for (var isLogged = false; ; isLogged = true)
        {
            try
            {
                return await request().ConfigureAwait(false);
            }
            catch (BrokerUnavailableException unavailable) when (!isRestart)
            {
                throw new BrokerUnavailableException(
                    $"{unavailable.Message.TrimEnd('.')}. Set the brokers in kafka.bootstrapServers or KAFKA_BOOTSTRAP_SERVERS, "
                    + "or start a development broker with \"analytics broker\".", unavailable);
            }
            catch (BrokerUnavailableException unavailable)
            {
                if (!isLogged) LogBrokerWait(unavailable);
                await Task.Delay(RetryDelay, dependencies.Time, cancellation).ConfigureAwait(false);
            }
        }
    }

    // The wait can last for days, so the node leaves the cluster meanwhile, survives outages of the store, and reports the reason in its health.
    private Task StandByAsync(NodeConnections connections, Func<Task<string?>> findAsync) => AwaitOthersAsync(async () =>
    {
        var membership = connections.Membership;
        try
        {
            membership.StandbyReason = await findAsync().ConfigureAwait(false);
        }
        catch (StoreUnavailableException) when (membership.StandbyReason is not null)
        {
            // The health report names the outage.
        }

        return membership.StandbyReason;
    });

    /// <param name="findAsync">Returns a message that names the conflicting nodes and the remedy, or null if there are none.</param>
    private async Task AwaitOthersAsync(Func<Task<string?>> findAsync)
    {
        for (var logged = ""; await findAsync().ConfigureAwait(false) is { } reason; logged = reason)
        {
            if (reason != logged) logger.NodeWaits(reason);
            await Task.Delay(RetryDelay, dependencies.Time, cancellation).ConfigureAwait(false);
        }
    }

    private void LogBrokerWait(BrokerUnavailableException unavailable) =>
        logger.NodeWaitsForKafka(options.Kafka.BootstrapServers, unavailable.Message);
}
