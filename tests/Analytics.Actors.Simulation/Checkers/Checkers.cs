using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Runs all invariant checkers of a simulation. During the run, they check the store, the log and the limits. At the end, they compare everything
/// that committed with what the log implies. The checkers only observe and never influence the cluster.
/// </summary>
internal sealed class Checkers(Cluster cluster)
{
    private readonly List<Finding> findings = [];
    private readonly FenceChecker fences = new();
    private readonly BoundsChecker bounds = new(cluster);
    private readonly CallChecker calls = new(cluster);
    private readonly MergeChecker merges = new(cluster);
    private readonly TariffChecker tariffs = new(cluster);
    private readonly Dictionary<(TopicPartition Partition, long Offset), HashSet<ShardId?>> skipped = [];
    private readonly CommandChecker commands = new(cluster);
    private readonly OpenWindows open = new(cluster);
    private readonly HashSet<(string Module, string Station)> overdue = [];
    private OutboxChecker? outboxes;
    private CommittedMessages? messages;

    /// <summary>Occurs when a shard has raised an event.</summary>
    public event Action<ShardEvent>? Raised;

    /// <summary>The committed messages between shards. Use it only at the end of a run.</summary>
    public CommittedMessages Messages => messages ??= new CommittedMessages(cluster.Store);

    /// <summary>Maps each incarnation of a source partition in the store to its incarnation in the simulated log.</summary>
    public Dictionary<SourcePartition, int> Incarnations { get; } = [];

    /// <summary>The configuration version that each shard owner ran when it took its checkpoints.</summary>
    public Dictionary<(ShardId Shard, Epoch Epoch), long> Versions { get; } = [];

    /// <summary>The version that processed each record of a keyed source, which is the version of the owner that committed the record.</summary>
    public Dictionary<(TopicPartition Partition, long Offset), long> KeyedVersions { get; } = [];

    /// <summary>The input and the entries that each call for an event-time window received.</summary>
    public Dictionary<(ShardId Shard, Epoch Epoch, long Trigger), (string Saw, IReadOnlyList<string> Entries)> Seen { get; } = [];

    public long EventsApplied { get; private set; }
    public long EventsForwarded { get; private set; }
    public long BatchesTimedOut { get; private set; }
    public long Passivated { get; private set; }
    public long StationCommands => commands.Done;
    public long Uploads { get; set; }
    public long Revisions { get; set; }

    /// <summary>The findings so far. The first ones are the most relevant.</summary>
    public IReadOnlyList<Finding> Findings => findings;

    public FetchChecker Fetches { get; } = new(cluster);

    public BufferChecker Buffers { get; } = new();

    /// <summary>Null unless nodes use exactly-once output.</summary>
    public RepeatChecker? Repeats { get; } = cluster.Scenario.ExactlyOnceShare > 0 ? new(cluster) : null;

    private OutboxChecker Outboxes => outboxes ??= new OutboxChecker(cluster);

    /// <summary>
    /// Records that a call exceeded its timeout. Dependent calls may then be given up, even if the station is forgotten before the outcome is
    /// reported.
    /// </summary>
    public void MarkOverdue(ModuleCall call) => overdue.Add((call.Module.Name, call.Input.Station));

    /// <summary>Whether a call may have exceeded its timeout, which includes a node clock that was set forward during the call.</summary>
    public bool WasOverdue(string module, string station) => !cluster.HasExactClocks || overdue.Contains((module, station));

    public void Report(Finding finding)
    {
        if (findings.Count == 50) return;
        findings.Add(finding);
        cluster.World.Log(() => "FOUND: " + finding.Text);
    }

    public void OnEvent(SimulatedProcess process, ShardEvent happened)
    {
        Raised?.Invoke(happened);
        switch (happened)
        {
            case EventApplied: EventsApplied++; break;
            case StationCommandExecuted { Command: StationCommand.Forget } forgotten: merges.Forgotten(forgotten.Station); break;
            case RecordMisplaced misplaced: EventsForwarded += misplaced.ForwardedCount; break;
            case BatchTimedOut: BatchesTimedOut++; break;
            case StationsPassivated passivated: Passivated += passivated.Count; break;
            // A skip does not count if the owner has lost the shard and does not know that yet.
            case SourceSkipped skipped when process.Executors.Find(skipped.Shard)?.Epoch == cluster.Store.EpochOf(skipped.Shard):
                var source = new TopicPartition(skipped.Source.Topic, skipped.Source.Partition);
                // If the partition has a single reader, all shards miss the records that the reader skipped.
                Skipped(source, skipped.From, skipped.To, process.Settings.ReaderOf(source) is null ? skipped.Shard : null);
                break;
            case RecordMissing missing:
                Report(new Finding($"shard {missing.Shard} misses record {missing.Offset} of {missing.Source}, which another shard says it sent",
                    $"shard {missing.Shard}", missing.Source.ToString()));
                break;
        }

        cluster.World.Log(() => $"{process.Name} shard {happened.Shard}: {HistoryText.Of(happened)}");
    }

    /// <summary>Handles a change of the store's shard count.</summary>
    public void Resharded()
    {
        Outboxes.Resharded();
        calls.Resharded();
    }

    public void TookOver(TakenOver taken)
    {
        fences.Observe(taken, cluster.Store.Generation, Report);
        calls.Observe(taken, Report);
    }

    public void Committed(Committed committed)
    {
        fences.Observe(committed, cluster.Store.Generation, Report);
        Outboxes.Committed(committed, Report);
        Repeats?.Committed(committed.Checkpoint);
        bounds.Committed(committed);
        calls.Observe(committed, Report);
        open.Committed(committed);
    }

    /// <summary>The event-time windows for which a module call is still pending.</summary>
    public IEnumerable<string> OpenWindows => open.All;

    public void Landed(TopicPartition partition, StoredRecord record)
    {
        Outboxes.Landed(partition, record, Report);
        Repeats?.Landed(partition, record);
    }

    public void CommandEnded(SimulatedProcess process, StationCommandEnded ended) => commands.Ended(process, ended, Report);

    public void CallBegins(SimulatedProcess process, ModuleCall call)
    {
        calls.OnCallStart(process, call, Report);
        if (call.Module.HandlerOf is not null) return;
        merges.OnCallStart(call, Report);
        tariffs.OnCallStart(call, Report);
        if (call.Input.Span is not null)
            Seen[(call.Id.Shard, call.Id.Epoch, call.Id.Trigger)] = (SimulatedModules.InputText(call), SimulatedModules.EntriesOf(call));
    }

    public void CallEnds(SimulatedProcess process, ModuleCall call) => calls.OnCallEnd(process, call);

    public void OnCommitFinished(SimulatedProcess process, IReadOnlyList<ShardId> shards) => bounds.OnCommitFinished(process, shards, Report);

    /// <summary>Records that a shard reported skipping these offsets, so their events may be missing.</summary>
    /// <param name="shard">The affected shard, or null for all shards.</param>
    public void Skipped(TopicPartition partition, long from, long to, ShardId? shard = null)
    {
        for (var offset = from; offset < to; offset++)
        {
            if (!skipped.TryGetValue((partition, offset), out var shards)) skipped.Add((partition, offset), shards = []);
            shards.Add(shard);
        }
    }

    public bool HasSkipped => skipped.Count > 0;

    /// <summary>Returns true if the record was reported as skipped. It may or may not have been applied before the skip.</summary>
    /// <param name="shard">The shard to check, or null for any shard.</param>
    public bool IsSkipped(TopicPartition partition, long offset, ShardId? shard = null) =>
        skipped.TryGetValue((partition, offset), out var shards) && (shard is null || shards.Contains(null) || shards.Contains(shard));

    public void Settled(SimulatedProcess process, SimulatedExecutor executor) => bounds.Settled(process, executor, Report);

    public void Read(SimulatedProcess process, SimulatedExecutor executor, RunArrived read) => bounds.Read(process, executor, read.Run, Report);

    public void Fetched(SimulatedProcess process, RoutedRun run, long delayMs) => bounds.Fetched(process, run, delayMs, Report);

    public void BackupRestored()
    {
        bounds.BackupRestored();
        Repeats?.BackupRestored();
    }

    public void Killed(string station, long trigger) => bounds.Killed(station, trigger, Report);

    /// <summary>Checks, after a graceful stop, that no output and no message between shards was lost.</summary>
    public void VerifyDelivery() => Outboxes.Verify(Report);

    /// <summary>Compares everything that committed with the log and the produced records, at the end of a run.</summary>
    /// <param name="isAtRest">True if the cluster became idle. Missing results then also count as failures.</param>
    public void Verify(Workload workload, bool isAtRest)
    {
        var folds = ShardModel.All(cluster, Report);
        new OutcomeChecker(cluster, workload, folds).Verify(isAtRest, Report);
        new WindowChecker(cluster, folds).Verify(isAtRest, Report);
        new EventTimeChecker(cluster).Verify(isAtRest, Report);
        new TimerChecker(cluster).Verify(Report);
        new RulesChecker(cluster).Verify(Report);
        new StateChecker(cluster).Verify(Report);
        new ProvenanceChecker(cluster).Verify(Report);
        commands.Verify(Report);
        if (!isAtRest) return;
        VerifyDelivery();
        new AppliedChecker(cluster, workload, folds).Verify(Report);
        new DeadLetterChecker(cluster, workload).Verify(Report);
    }
}
