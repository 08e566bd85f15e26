using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>The status of the queried node, and the shards, stations, stuck calls and problems of all nodes.</summary>
/// <param name="Status">
/// degraded: the node works, but a partition is stopped, a call is stuck or a shard is moving. unreachable: the node does not respond.
/// </param>
/// <param name="ConfigurationVersion">The pipeline version that the node runs, or 0 if it has none yet.</param>
/// <param name="WaitsFor">Required dependencies that the node cannot reach.</param>
/// <param name="Problems">The reasons why the status is not healthy, root cause first.</param>
/// <param name="Notes">Information that does not affect the status, such as a module without code.</param>
/// <param name="Outages">The modules and batch handlers that are suspended, or whose recent calls have all failed. Absent or empty if there are none.</param>
/// <param name="ModuleVersions">The version of each module with declared code on this node.</param>
/// <param name="History">The lag of the result history. Present while a node feeds the history.</param>
internal sealed record HealthView(
    [StatusValues] string Status, DateTimeOffset Timestamp, string Version, string Node, string Group, DateTimeOffset? Started,
    long ConfigurationVersion, [ComponentValues] string MainLoop, [ComponentValues] string Consumer, [ComponentValues] string Producer,
    [ComponentValues] string Store, string? WaitsFor, IReadOnlyList<NodeShardsView> Nodes, long StationCount, IReadOnlyList<StuckCallView> StuckCalls,
    IReadOnlyList<string> Problems, IReadOnlyList<string> Notes, IReadOnlyList<OutageView>? Outages = null,
    IReadOnlyDictionary<string, string>? ModuleVersions = null, HistoryLagView? History = null) : ApiRecord;

/// <param name="Status">
/// degraded: the node works, but a partition is stopped, a call is stuck or a shard is moving. unreachable: the node does not respond.
/// </param>
internal sealed record NodeShardsView(string Node, [StatusValues] string Status, IReadOnlyList<ShardPhaseView> Shards) : StoredRecord;

internal sealed record ShardPhaseView(int Shard, [PhaseValues] string Phase, long? Epoch) : ApiRecord;

internal sealed record StuckCallView(string Module, string Station, double Seconds) : ApiRecord;

/// <summary>The lag of the result history.</summary>
/// <param name="Node">The node that feeds the history.</param>
/// <param name="LagRecords">The number of records in the output topics that are not stored yet.</param>
/// <param name="LagSeconds">The age of the oldest record that is not stored yet.</param>
internal sealed record HistoryLagView(string Node, long LagRecords, double LagSeconds) : ApiRecord;

internal sealed record LiveView(bool Live) : ApiRecord;

internal sealed record ReadyView(bool Ready) : ApiRecord;

/// <summary>The status of one node. The optional fields are absent if the node is unreachable.</summary>
/// <param name="Status">
/// degraded: the node works, but a partition is stopped, a call is stuck or a shard is moving. unreachable: the node does not respond.
/// </param>
/// <param name="SourceLag">The number of unprocessed records in the source topics.</param>
/// <param name="ShardLag">The largest lag of any shard.</param>
/// <param name="ShardCount">The number of shards in the cluster.</param>
/// <param name="Shards">The shards that run on this node.</param>
/// <param name="Executors">The threads that run this node's shards. The list is empty during startup.</param>
/// <param name="Outages">The modules and batch handlers that are suspended, or whose recent calls have all failed. Absent or empty if there are none.</param>
/// <param name="ModuleVersions">The version of each module with declared code on this node.</param>
internal sealed record NodeStatusView(
    string Node, [StatusValues] string Status, string Version, DateTimeOffset? Started, string? WaitsFor, long? SourceLag, long? ShardLag,
    PendingCallsView? Owed, [ComponentValues] string? MainLoop = null, [ComponentValues] string? Consumer = null,
    [ComponentValues] string? Producer = null, [ComponentValues] string? Store = null, int? ShardCount = null, IReadOnlyList<int>? Shards = null,
    IReadOnlyList<ExecutorView>? Executors = null, long? Stations = null, IReadOnlyList<StuckCallView>? StuckCalls = null,
    IReadOnlyList<string>? Problems = null, IReadOnlyList<string>? Notes = null, IReadOnlyList<OutageView>? Outages = null,
    IReadOnlyDictionary<string, string>? ModuleVersions = null) : StoredRecord;

/// <param name="Shards">The number of shards that are assigned to the executor.</param>
/// <param name="BusySeconds">The total time in which the executor was not waiting for messages.</param>
internal sealed record ExecutorView(int Shards, double BusySeconds) : ApiRecord;

/// <param name="Calls">The number of pending module calls: triggered by records and not yet finished.</param>
/// <param name="DoneInSeconds">The estimated time to finish them at the rate of the last minute. Null if no call finished in that minute.</param>
internal sealed record PendingCallsView(long Calls, double? OldestSeconds, double? DoneInSeconds) : ApiRecord;

/// <summary>A module or batch handler that is suspended, or whose recent calls have all failed, on one node or on several.</summary>
/// <param name="Module">The module's name, or MODULE.handler.</param>
/// <param name="Since">The start of the outage in Unix milliseconds.</param>
/// <param name="FailedCalls">The calls that have failed since the last success.</param>
/// <param name="PausedSeconds">How long the suspension has paused reading.</param>
internal sealed record OutageView(
    string Module, [AllowedValues("suspended", "failing")] string State, long Since, IReadOnlyList<string> Nodes, string LastError, long PendingCalls,
    long FailedCalls, long PausedSeconds) : ApiRecord
{
    public bool IsSuspended => State == "suspended";

    [JsonInclude]
    public string Text => string.Create(CultureInfo.InvariantCulture,
        $"Module {Module} {(IsSuspended ? "is suspended" : "fails in every call")} since {RecordTimestamp.Format(Since)} on {string.Join(", ", Nodes)}. "
        + $"Calls: {PendingCalls} pending, {FailedCalls} failed.{(PausedSeconds > 0 ? $" Reading has been paused for {PausedSeconds} s." : "")} "
        + $"Last error: {LastError}");

    /// <summary>True if this is an outage of the module or of its batch handler.</summary>
    public bool Concerns(string module) => Module == module || Module == $"{module}.handler";
}
