using System.ComponentModel.DataAnnotations;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>A module. Counts are summed over the nodes.</summary>
/// <param name="Installed">True if all nodes have the module's code.</param>
/// <param name="Registered">True if the code comes from an application that embeds the node.</param>
/// <param name="Output">The module's output topic.</param>
/// <param name="Code">The code reference from the pipeline.</param>
/// <param name="Versions">The number of nodes that run each code version.</param>
/// <param name="Processes">The number of worker processes of a Python module.</param>
/// <param name="MemoryBytes">The memory of all worker processes. Null if the code runs in the node's process.</param>
/// <param name="CallSeconds">The total duration of all calls.</param>
/// <param name="Calls">Call counts by outcome: result, nothing, error and timeout.</param>
/// <param name="StationsFailing">The number of stations whose latest call failed within the last hour.</param>
/// <param name="Failing">The most recent of those failures.</param>
/// <param name="Scores">The scores at all stations. Present if the module declares a forecast.</param>
/// <param name="Handler">The module's batch handler. Present if the module declares one.</param>
/// <param name="RolledBack">Describes an automatic rollback since the last deployment.</param>
/// <param name="Outages">The modules and batch handlers that are suspended, or whose recent calls have all failed. Absent or empty if there are none.</param>
/// <param name="Nodes">The nodes that have responded. Absent with scope=node.</param>
/// <param name="Problems">The reasons why a node cannot run the module.</param>
/// <param name="Node">Present only with scope=node.</param>
/// <param name="Problem">With scope=node, the reason why the node cannot run the module.</param>
internal sealed record ModuleView(
    string Module, bool Enabled, bool Installed, bool Registered, IReadOnlyList<string> Topics, IReadOnlyList<string> DependsOn, string Output,
    string Pool, string? Code, IReadOnlyDictionary<string, long> Versions, int? Processes, long? MemoryBytes, double CallSeconds,
    IReadOnlyDictionary<string, long> Calls, CurrentCallsView Current, long CallsRunning, long CallsWaiting, long CallsStuck, long BatchesOpen,
    long BatchesCompleted, long BatchesTimedOut, long Uploads, long StationsFailing, IReadOnlyList<FailingCallView> Failing,
    ScoresView? Scores = null, HandlerView? Handler = null, string? RolledBack = null, IReadOnlyList<OutageView>? Outages = null,
    IReadOnlyList<string>? Nodes = null, IReadOnlyList<string>? Problems = null, string? Node = null, string? Problem = null) : ApiRecord;

/// <summary>The batch handler of a module.</summary>
/// <param name="Code">The code reference. Null if the embedding application registers the handler.</param>
/// <param name="Versions">The number of nodes that run each code version.</param>
/// <param name="Processes">The number of worker processes of a Python handler.</param>
/// <param name="MemoryBytes">The memory of all worker processes. Null if the code runs in the node's process.</param>
/// <param name="CallSeconds">The total duration of all calls.</param>
/// <param name="Calls">Call counts by outcome: result, nothing, error and timeout.</param>
/// <param name="Problems">The reason why a node cannot run the handler, by node.</param>
internal sealed record HandlerView(
    string? Code, IReadOnlyDictionary<string, long> Versions, int? Processes, long? MemoryBytes, double CallSeconds,
    IReadOnlyDictionary<string, long> Calls, CurrentCallsView Current, long CallsRunning, long CallsWaiting,
    IReadOnlyDictionary<string, string> Problems) : ApiRecord;

/// <summary>The calls of only the current version.</summary>
internal sealed record CurrentCallsView(IReadOnlyDictionary<string, long> Calls, double CallSeconds) : ApiRecord;

internal sealed record FailingCallView(string Station, long Time, string Reason) : ApiRecord;

/// <summary>The errors of forecasts.</summary>
internal record ForecastErrorsView : ApiRecord
{
    /// <summary>The number of scored forecast values.</summary>
    public long Count { get; init; }

    /// <summary>The mean absolute error.</summary>
    public double? Mae { get; init; }

    /// <summary>The sum of absolute errors divided by the sum of absolute actual values.</summary>
    public double? Wape { get; init; }

    /// <summary>The mean of forecast minus actual value.</summary>
    public double? Bias { get; init; }

    /// <summary>The mean of the absolute actual values, which is the MAE of always zero.</summary>
    public double? MeanActual { get; init; }

    /// <summary>The number of scored expected values.</summary>
    public long MeanCount { get; init; }

    /// <summary>The root of the mean squared error of the expected values.</summary>
    public double? Rmse { get; init; }

    /// <summary>The mean of expected minus actual value.</summary>
    public double? MeanBias { get; init; }
}

/// <summary>The errors of the forecasts that the module's current version has made.</summary>
internal sealed record ScoresView : ForecastErrorsView
{
    /// <summary>The series that the module forecasts.</summary>
    public string Of { get; init; } = "";

    /// <summary>The module version, or null before the first forecast of the current version.</summary>
    public string? Version { get; init; }

    /// <summary>When the first forecast of this version arrived, in Unix milliseconds.</summary>
    public long? Since { get; init; }

    /// <summary>1 minus the ratio of the MAE in beside_yesterday to the MAE in yesterday.</summary>
    public double? Skill { get; init; }

    /// <summary>The errors of the baseline, same time yesterday.</summary>
    public ForecastErrorsView Yesterday { get; init; } = new();

    /// <summary>The module's errors in the baseline's periods.</summary>
    public ForecastErrorsView BesideYesterday { get; init; } = new();

    /// <summary>The baseline against which the module has the lowest skill, or null without scored values.</summary>
    public BestBaselineView? BestBaseline { get; init; }
}

/// <summary>The baseline against which a module has the lowest skill.</summary>
/// <param name="Name">The baseline: yesterday or zero.</param>
/// <param name="Count">The number of scored values for which the baseline has a value.</param>
/// <param name="Mae">The baseline's mean absolute error.</param>
/// <param name="Skill">
/// 1 minus the ratio of the module's MAE to the baseline's MAE, for the same values. It is 0 if neither has an error, and null if only the module has
/// one.
/// </param>
internal sealed record BestBaselineView(string Name, long Count, double? Mae, double? Skill) : ApiRecord;

/// <summary>A batch, or a pending call of a batch handler.</summary>
/// <param name="BatchId">The topic, partition and offset of the record that opened the batch.</param>
/// <param name="Expected">The number of expected stations.</param>
/// <param name="Deadline">Null unless the batch is open and its module sets a deadline.</param>
/// <param name="RetainedUntil">The time until which the batch accepts late results.</param>
/// <param name="Revision">The number of uploads of the batch so far.</param>
/// <param name="WaitsFor">Up to ten of the stations that the batch waits for.</param>
/// <param name="Handler">Present if the entry is a pending call of a batch handler. The module is then MODULE.handler.</param>
/// <param name="Reason">
/// What an unfinished batch waits for, as text for people. The details follow 5 s after the batch has opened, or after its window has closed.
/// </param>
internal sealed record BatchView(
    string BatchId, string Module, string Node, int Shard, bool Open, int Expected, int Answered, long? Opened, long? Deadline, long? Ended,
    long? RetainedUntil, int Revision, IReadOnlyList<string> WaitsFor, [AllowedValues("running", "retry", "queued")] string? Handler = null,
    string? Reason = null) : ApiRecord
{
    public bool IsClosed => Ended is not null;

    public string StateText => Handler ?? (IsClosed ? "closed" : Open ? "open" : "not announced");

    public bool BelongsTo(string module) => Module == module || Module == $"{module}.handler";
}

/// <summary>The counters, summed over the nodes.</summary>
/// <param name="Since">The earliest start time of the nodes.</param>
/// <param name="RecordsFetched">Fetched records by topic.</param>
/// <param name="PartsApplied">Applied station events by topic. A station event is the data that one record holds for one station.</param>
/// <param name="Uploads">Uploads by topic.</param>
/// <param name="DeadLetters">Dead letter counts by reason.</param>
/// <param name="BatchesWhole">
/// The batches that ended with all their outcomes and at most one upload. A division after a rejection by the brokers is not subtracted.
/// </param>
/// <param name="Revisions">The number of revisions uploaded with late results or with parts of large uploads.</param>
/// <param name="Nodes">The nodes that have responded. Absent with scope=node.</param>
/// <param name="Node">Present only with scope=node.</param>
internal sealed record CountersView(
    DateTimeOffset Since, IReadOnlyDictionary<string, long> RecordsFetched, IReadOnlyDictionary<string, long> PartsApplied,
    IReadOnlyDictionary<string, long> Uploads, IReadOnlyDictionary<string, long> DeadLetters, long Answers, long BatchesOpened, long BatchesCompleted,
    long BatchesWhole, long BatchesTimedOut, long Revisions, long LateAnswers, long LateOrders, long MissingRecords, long Checkpoints,
    long CheckpointBytes, double CheckpointSeconds, long OutputsSent, IReadOnlyList<string>? Nodes = null, string? Node = null) : ApiRecord;

/// <param name="TookUs">The duration of the call in microseconds.</param>
/// <param name="Result">The fields of the result.</param>
internal sealed record LastAnswerView(
    string Station, string Module, string Node, long Time, [AllowedValues("result", "nothing", "error")] string Outcome, string Reason, int Attempt,
    long? TookMs, long? TookUs, JsonObject? Result) : ApiRecord;

/// <param name="Counts">Problem counts by kind.</param>
/// <param name="Node">Present only with scope=node.</param>
internal sealed record ProblemsView(IReadOnlyDictionary<string, long> Counts, IReadOnlyList<ProblemView> Problems, string? Node = null) : ApiRecord;

internal sealed record ProblemView(DateTimeOffset Time, string Node, string Kind, string? Station, string Text) : ApiRecord;

/// <param name="By">The name of the operator who issues the command.</param>
/// <param name="Station">For reset-state, the only station to reset.</param>
internal sealed record ModuleOrder(string Module, string By, string? Station = null) : ApiRequest;

/// <summary>The response of each node.</summary>
/// <param name="Complete">After reset-state, false if a state may be left.</param>
internal sealed record ModuleOrderedView(string Module, string By, IReadOnlyList<NodeOutcomeView> Nodes, bool? Complete = null) : ApiRecord;

/// <param name="Version">The version that the node runs now. A batch handler's version follows a plus sign.</param>
/// <param name="Deployed">True if a reload has restarted deployed code.</param>
/// <param name="WasSuspended">After skip, whether the module was suspended.</param>
/// <param name="Stations">After reset-state, the number of stations whose state was deleted.</param>
/// <param name="Shards">After reset-state, the shards in which no state is left.</param>
internal sealed record NodeOutcomeView(
    string Node, string? Problem, string? Version = null, bool? Deployed = null, bool? WasSuspended = null, long? Stations = null,
    IReadOnlyList<int>? Shards = null) : ApiRecord;
