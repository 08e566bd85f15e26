using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Google.Protobuf;

namespace Analytics.Actors.Simulation;

/// <summary>Lists all planted bugs and provides helpers to build them.</summary>
internal static class PlantedBugs
{
    /// <summary>A factory for each bug. A bug can hold state, so every run needs a new instance.</summary>
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        .. CheckpointBugs.All, .. OwnershipBugs.All, .. RecoveryBugs.All, .. OutboxBugs.All, .. MessageBugs.All, .. SourceBugs.All, .. KeyedBugs.All,
        .. RulesBugs.All, .. CallBugs.All, .. DependencyBugs.All, .. CommandBugs.All, .. ReshardBugs.All, .. EventTimeBugs.All, .. TelemetryBugs.All,
        .. StateBugs.All, .. ForecastBugs.All, .. WarmBugs.All, .. HandlerBugs.All, .. ExecutorBugs.All, .. LivenessBugs.All, .. ReliabilityBugs.All,
        .. SessionBugs.All, .. TransactionBugs.All, .. OrderBugs.All, .. TimestampBugs.All, .. OutageBugs.All, .. BatchBugs.All, .. MirrorBugs.All,
        .. UploadBugs.All, .. BillingBugs.All,
        .. ControlBugs.All, .. TableBugs.All,
    ];

    public static Func<PlantedBug>? Find(string name) => All.FirstOrDefault(make => make().Name == name);

    /// <summary>Returns the same bug in the conditions that show it most often. <c>--rates</c> measures how often.</summary>
    internal static Func<PlantedBug> Favoring(
        this Func<PlantedBug> make, Func<Faults, Faults>? faults = null, Func<Scenario, Scenario>? scenario = null) =>
        () => make() with { FavorFaults = faults ?? (drawn => drawn), FavorScenario = scenario ?? (drawn => drawn) };

    /// <summary>Creates a bug that changes the contents of a checkpoint.</summary>
    internal static Func<PlantedBug> InCheckpoint(string name, string breaks, Func<ShardCheckpoint, ShardCheckpoint> change) =>
        () => new PlantedBug(name, breaks)
    {
        OnEffect = (_, effect) => [effect is Commit commit ? new Commit(commit.Checkpoints.Select(change).ToList()) : effect],
    };

    /// <summary>Creates a bug that changes a checkpoint's rows of one kind. Returning null omits the row.</summary>
    internal static Func<PlantedBug> InRows(string name, string breaks, EntityKind kind, Func<EntityState, EntityState?> change) =>
        InCheckpoint(name, breaks, checkpoint => checkpoint with { Entities = Change(checkpoint.Entities, kind, change) });

    /// <summary>Creates a bug that changes the state that a takeover reads.</summary>
    internal static Func<PlantedBug> InRecovered(string name, string breaks, Func<RecoveredShard, RecoveredShard> change) => () => new PlantedBug(name, breaks)
    {
        OnMessage = (_, message) => [message is ShardTakenOver taken ? new ShardTakenOver(change(taken.Recovered)) : message],
    };

    /// <summary>
    /// Creates a bug that changes the records that a shard reads from its own source partition. Stored positions keep the checksum of the original
    /// record in the log.
    /// </summary>
    internal static PlantedBug InRecords(string name, string breaks, Func<TopicPartition, LogRecord, byte[]> change) => new(name, breaks)
    {
        OnSource = (process, record) =>
            [process.Settings.IsKeyed(record.Partition.Topic) ? record with { Value = change(record.Partition, record) } : record],
        OnEffect = (process, effect) => [effect is Commit commit
            ? new Commit(
                commit.Checkpoints.Select(checkpoint =>
                    checkpoint with { Positions = checkpoint.Positions.Select(position => RestoreChecksum(process, position)).ToList() }).ToList())
            : effect],
    };

    /// <summary>Changes the reports in an effect for the fetch hub. Returning null omits a report.</summary>
    internal static NodeEffect ChangeReports(NodeEffect effect, Func<ReaderReport, ReaderReport?> change) =>
        effect is ReportReaders report ? new ReportReaders([.. report.Reports.Select(change).OfType<ReaderReport>()]) : effect;

    internal static List<EntityState> Change(IReadOnlyList<EntityState> rows, EntityKind kind, Func<EntityState, EntityState?> change) =>
        rows.Select(row => row.Kind == kind && row.State is not null ? change(row) : row).OfType<EntityState>().ToList();

    /// <summary>Parses the row's protobuf message, edits it and returns the updated row.</summary>
    internal static EntityState Edit<T>(this EntityState row, MessageParser<T> parser, Action<T> edit) where T : IMessage<T>
    {
        var state = parser.ParseFrom(row.State);
        edit(state);
        return row with { State = state.ToByteArray() };
    }

    private static PartitionPosition RestoreChecksum(SimulatedProcess process, PartitionPosition position) =>
        !position.HasDigest || !process.Settings.IsKeyed(position.Partition.Topic) || process.Log.At(position.Partition, position.Next - 1).IsMarker
        ? position
        : position with { LastChecksum = Checksum.Of(process.Log.At(position.Partition, position.Next - 1).Value) };
}
