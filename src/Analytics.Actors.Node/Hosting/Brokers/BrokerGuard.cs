using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.Brokers;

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
    // Why the brokers at the node's address are a mirror with the store's cluster id.
    private volatile string? mirrorRefusal;

    /// <summary>Why a node that was admitted cannot use its brokers any more, or null.</summary>
    public string? Problem => (lookup.ClusterRefusal ?? mirrorRefusal) is { } refusal
        ? $"The node has stopped using Kafka at {Address}. {refusal} Restore the address, and restart the node. To move to these brokers, {Switch}."
        : null;

    private string Group => ShardSettings.PositionsGroupOf(context.Options.Group);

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
            if (stored == found && !await AreAllTopicsReplacedAsync(stored, counts, cancellation).ConfigureAwait(false))
            {
                context.Cluster.Id = found;
                return null;
            }

            var others = await RunningOthersAsync(found, cancellation).ConfigureAwait(false);
            if (found == refusedId) return Explain(stored, found, Admission.NeedsSwitch, others);
            var evidence = await ReadEvidenceAsync(stored, counts, cancellation).ConfigureAwait(false);
            var admission = await DecideAsync(stored, found, others.Count > 0, evidence, cancellation).ConfigureAwait(false);
            if (admission is Admission.SameLogs or Admission.NewLogs)
            {
                var adoption = new BrokerAdoption(stored, found, RestartsSources: admission == Admission.NewLogs)
                {
                    AppliedUntilMs = evidence.NewestMs, Proposer = context.Options.NodeId,
                };
                var isAdopted = await store.AdoptClusterAsync(adoption, cancellation).ConfigureAwait(false);
                if (isAdopted && adoption.RestartsSources) ReportMove(stored, found);
                continue;
            }

            var haveOthersKeptRunning = othersAliveSince is { } since && time.GetElapsedTime(since) > CertainlyRunningAfter;
            if (admission == Admission.NeedsSwitch || haveOthersKeptRunning) refusedId = found;
            return Explain(stored, found, admission, others);
        }
    }

    /// <summary>Reads the store's cluster again, because another node may have adopted other brokers while this one was starting or frozen.</summary>
    public async Task RefreshAsync(CancellationToken cancellation) =>
        context.Cluster.Id = await store.ReadClusterIdAsync(cancellation).ConfigureAwait(false) ?? context.Cluster.Id;

    /// <summary>
    /// Checks the brokers before a running node reads a topic with a new id from its first record. If every topic has a new id and one has old records,
    /// the address has moved to a mirror with the same cluster id.
    /// </summary>
    /// <exception cref="BrokerUnavailableException">The brokers are such a mirror, or do not respond.</exception>
    public async Task RequireNoMirrorAsync(CancellationToken cancellation)
    {
        var counts = await lookup.PartitionCountsAsync().ConfigureAwait(false);
        var evidence = await ReadEvidenceAsync(context.Cluster.Id, counts, cancellation).ConfigureAwait(false);
        var isMirror = await evidence.HasSameTopicAsync().ConfigureAwait(false) == false
            && await evidence.HasOldRecordsAsync(context.Kafka, Group, cancellation).ConfigureAwait(false);
        var isNew = isMirror && mirrorRefusal is null;
        mirrorRefusal = isMirror ? "The brokers have the store's cluster id, but all topics have other ids, and one has old records." : null;
        if (isNew) context.Observer.Warn(Problem!);
        if (mirrorRefusal is { } refusal) throw new BrokerUnavailableException(refusal);
    }

    // One re-created topic is a gap in the same cluster. The topic of the replays is among the sources, so it keeps the cluster recognizable.
    private async Task<bool> AreAllTopicsReplacedAsync(string stored, IReadOnlyDictionary<string, int> counts, CancellationToken cancellation)
    {
        if (stored == ExpectedCluster.Embedded) return false;
        var evidence = await ReadEvidenceAsync(stored, counts, cancellation).ConfigureAwait(false);
        if (await evidence.HasSameTopicAsync().ConfigureAwait(false) != false) return false;
        if (await evidence.FindHiddenTopicAsync().ConfigureAwait(false) is not { } hidden) return true;
        throw new BrokerUnavailableException($"Cannot tell whether these are the store's brokers, because this user may not describe topic {hidden}.");
    }

    private async Task<BrokerEvidence> ReadEvidenceAsync(string? stored, IReadOnlyDictionary<string, int> counts, CancellationToken cancellation)
    {
        var rows = (await store.UpdateSourcesAsync([], cancellation).ConfigureAwait(false)).Where(row => row.Next >= 0).ToList();
        var incarnations = rows.ToDictionary(row => row.Partition, row => row.Incarnation);
        var positions = (await store.ReadPositionsAsync(cancellation).ConfigureAwait(false)).Select(position => position.Position)
            .Where(position => position.Incarnation == incarnations.GetValueOrDefault(position.Partition, -1))
            .Concat(rows.Select(row => row.Position));
        // The records of an embedded broker end with it, so no other brokers have them.
        var wasEmbedded = stored is null ? rows.TrueForAll(row => MockCluster.IsMock(row.TopicId)) : stored == ExpectedCluster.Embedded;
        return new BrokerEvidence(lookup, rows, wasEmbedded ? [] : [.. positions], counts)
        {
            EarlierMs = await store.ReadAppliedUntilAsync(cancellation).ConfigureAwait(false),
        };
    }

    private async Task<Admission> DecideAsync(string? stored, string found, bool areOthersRunning, BrokerEvidence evidence, CancellationToken cancellation)
    {
        var hasSameTopic = await evidence.HasSameTopicAsync().ConfigureAwait(false);
        // An embedded broker has lost the records anyway.
        var needsRecords = stored is null && hasSameTopic is null && found != ExpectedCluster.Embedded;
        var facts = new BrokerAdmission
        {
            HasClusterId = stored is not null,
            HasSameClusterId = stored == found,
            HasSameTopic = hasSameTopic,
            HasOtherRecords = needsRecords && await evidence.HasOtherRecordsAsync().ConfigureAwait(false),
            AreOthersRunning = areOthersRunning,
            HasOldRecords = false,
            IsReader = context.Options.Roles.Shard && !context.Dependencies.AlignsShards,
        };
        if (facts.HasSameLogs || areOthersRunning) return facts.Decide();
        return (facts with { HasOldRecords = await evidence.HasOldRecordsAsync(context.Kafka, Group, cancellation).ConfigureAwait(false) }).Decide();
    }

    // A node that is still starting may be waiting for the store's brokers. It counts unless it has found the same brokers as this one.
    private async Task<List<string>> RunningOthersAsync(string found, CancellationToken cancellation)
    {
        var agreeing = await store.ProposeClusterAsync(context.Options.NodeId, registrar.Session, found, cancellation).ConfigureAwait(false);
        await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
        var others = registrar.Rows.Where(row => row.IsExpected && !Agrees(row.Entry)).ToList();
        var hasStartedNode = others.Exists(row => row.IsAlive && row.Entry.State != NodeState.Starting);
        othersAliveSince = hasStartedNode ? othersAliveSince ?? time.GetTimestamp() : null;
        return [.. others.Where(row => !registrar.HasSeenVanish(row)).Select(row => row.Entry.Node)];

        // A started node uses the store's brokers, whatever it had found at first.
        bool Agrees(NodeEntry node) => node.State == NodeState.Starting && agreeing.Contains(node.Session);
    }

    private void ReportMove(string? stored, string found)
    {
        var text = $"The store has moved from {NameOf(stored, found)} to Kafka cluster {found} at {Address}, which has no old records. "
            + "All source topics are read from their first records, and batch ids start again.";
        context.Observer.Warn(text);
        registrar.Report(new ClusterEvent("gap", context.Options.NodeId, null, null, "", text));
    }

    private static string NameOf(string? stored, string found) =>
        stored is null ? "another cluster" : stored == found ? "a cluster with the same id and other topic ids" : $"cluster {stored}";

    private string Explain(string? stored, string found, Admission admission, List<string> running)
    {
        var cause = running.Count > 0 ? $"Other nodes ({string.Join(", ", running)}) are running or starting with other brokers."
            : admission == Admission.NeedsReader ? "Only a node that runs shards can adopt these brokers."
            : "These brokers may have records that the store has already applied.";
        return $"The brokers at {Address} belong to Kafka cluster {found}, but the store belongs to {NameOf(stored, found)}. {cause} "
            + "This node takes no shard and writes nothing. "
            + $"Correct kafka.bootstrapServers and restart the node. To move to these brokers, {Switch}.";
    }
}
