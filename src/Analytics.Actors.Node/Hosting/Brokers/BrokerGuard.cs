using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Brokers;

/// <summary>
/// Keeps a node from using other brokers than those of its store. It admits the brokers before the node writes anything to them, and then tells all Kafka
/// clients of the node which cluster to expect.
/// </summary>
internal sealed class BrokerGuard(NodeContext context, ClusterRegistrar registrar, PositionLookup lookup)
{
    private const string Switch = "stop all nodes and run \"analytics store switch-brokers\"";

    // Nodes that look alive for this long were not killed just before this node started.
    private static readonly TimeSpan CertainlyRunningAfter = TimeSpan.FromMilliseconds(2 * NodeRow.VanishedAfterMs);

    private readonly CheckpointStore store = context.Dependencies.Store;
    private readonly TimeProvider time = context.Dependencies.Time;
    private long? othersAliveSince;

    // The cluster that this process has found unfit for adoption. A stray node must not take over the store when the others restart.
    private string? refusedId;

    /// <summary>Why a node that was admitted cannot use its brokers any more, or null.</summary>
    public string? Problem => lookup.ClusterRefusal is { } refusal
        ? $"The node has stopped using Kafka at {Address}. {refusal} Restore the address. To move to these brokers, {Switch}."
        : null;

    private string Address => context.Options.Kafka.BootstrapServers;

    /// <summary>Returns why the node must wait, or null if the brokers are those of the store from now on.</summary>
    /// <exception cref="BrokerUnavailableException">The brokers do not respond.</exception>
    public async Task<string?> AdmitAsync(CancellationToken cancellation)
    {
        while (true)
        {
            // The client has the cluster id of its last metadata response.
            var counts = await lookup.PartitionCountsAsync().ConfigureAwait(false);
            var found = ExpectedCluster.IdOf(await lookup.ClusterIdAsync().ConfigureAwait(false) ?? "");
            var stored = await store.ReadClusterIdAsync(cancellation).ConfigureAwait(false);
            if (stored == found)
            {
                context.Cluster.Id = found;
                return null;
            }

            var others = await RunningOthersAsync(found, cancellation).ConfigureAwait(false);
            var admission = await DecideAsync(stored, found, others.Count > 0, counts, cancellation).ConfigureAwait(false);
            if (admission is Admission.OthersRun or Admission.NeedsSwitch) return Explain(stored, found, others);
            await store.AdoptClusterAsync(stored, found, restartsSources: admission == Admission.NewLogs, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Reads the store's cluster again, because another node may have adopted other brokers while this one was starting or frozen.</summary>
    public async Task RefreshAsync(CancellationToken cancellation) =>
        context.Cluster.Id = await store.ReadClusterIdAsync(cancellation).ConfigureAwait(false) ?? context.Cluster.Id;

    private async Task<Admission> DecideAsync(
        string? stored, string found, bool areOthersRunning, IReadOnlyDictionary<string, int> counts, CancellationToken cancellation)
    {
        if (found == refusedId) return Admission.NeedsSwitch;
        var rows = (await store.UpdateSourcesAsync([], cancellation).ConfigureAwait(false)).Where(row => row.Next >= 0).ToList();
        var incarnations = rows.ToDictionary(row => row.Partition, row => row.Incarnation);
        var positions = (await store.ReadPositionsAsync(cancellation).ConfigureAwait(false)).Select(position => position.Position)
            .Where(position => position.Incarnation == incarnations.GetValueOrDefault(position.Partition, -1));
        var evidence = new BrokerEvidence(lookup, rows, [.. positions, .. rows.Select(row => row.Position)], counts);
        var hasSameTopic = await evidence.HasSameTopicAsync().ConfigureAwait(false);
        // An embedded broker has lost the records anyway.
        var needsRecords = stored is null && hasSameTopic is null && found != ExpectedCluster.Embedded;
        var facts = new BrokerAdmission
        {
            HasClusterId = stored is not null,
            HasSameTopic = hasSameTopic,
            HasSameRecord = needsRecords ? await evidence.HasSameRecordAsync().ConfigureAwait(false) : null,
            WasEmbedded = stored is null ? rows.TrueForAll(row => MockCluster.IsMock(row.TopicId)) : stored == ExpectedCluster.Embedded,
            AreOthersRunning = areOthersRunning,
            HasOldRecords = false,
        };
        // Only this decision is worth reading records.
        if (facts.Decide() != Admission.NewLogs) return facts.Decide();
        var group = ShardSettings.PositionsGroupOf(context.Options.Group);
        facts = facts with { HasOldRecords = await evidence.HasOldRecordsAsync(context.Kafka, group, cancellation).ConfigureAwait(false) };
        if (facts.Decide() == Admission.NeedsSwitch) refusedId = found;
        return facts.Decide();
    }

    private async Task<List<string>> RunningOthersAsync(string found, CancellationToken cancellation)
    {
        await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
        var started = registrar.Rows.Where(row => row.Entry.Session != registrar.Session && row.IsExpected && row.Entry.State != NodeState.Starting).ToList();
        othersAliveSince = started.Exists(row => row.IsAlive) ? othersAliveSince ?? time.GetTimestamp() : null;
        if (othersAliveSince is { } since && time.GetElapsedTime(since) > CertainlyRunningAfter) refusedId = found;
        // After an outage of the database, all heartbeats are old.
        var mayJudgeSilence = registrar.SteadyFor.TotalMilliseconds >= NodeRow.VanishedAfterMs;
        return [.. started.Where(row => row.IsAlive || !mayJudgeSilence).Select(row => row.Entry.Node)];
    }

    private string Explain(string? stored, string found, List<string> running)
    {
        var own = stored is null ? "another cluster" : $"cluster {stored}";
        var conflict = running.Count > 0
            ? $"but the store and its running nodes ({string.Join(", ", running)}) belong to {own}"
            : $"but the store belongs to {own}. These brokers may have records that the store has already applied";
        return $"The brokers at {Address} belong to Kafka cluster {found}, {conflict}. This node takes no shard and writes nothing. "
            + $"Correct kafka.bootstrapServers and restart the node. To move to these brokers, {Switch}.";
    }
}
