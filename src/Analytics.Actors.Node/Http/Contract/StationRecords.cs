using System.ComponentModel.DataAnnotations;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>One page of stations.</summary>
/// <param name="StationCount">The number of stations on all nodes that responded.</param>
/// <param name="Next">The value of the after parameter for the next page.</param>
/// <param name="Fleet">
/// Present if the pipeline has the OCPP view availability or attempts, except with scope=node or if the figures cannot be read in time.
/// </param>
/// <param name="Node">Present only with scope=node.</param>
internal sealed record StationsView(
    long StationCount, IReadOnlyList<StationLineView> Stations, string? Next, FleetView? Fleet = null, string? Node = null) : ApiRecord;

/// <param name="Topics">The topics for which the station has data.</param>
/// <param name="Newest">The time of the station's latest record.</param>
/// <param name="DeadLetters">Present only for a station without windows: the number of its open dead letters.</param>
/// <param name="Reliability">Present if the station has connectors in the OCPP view availability or attempts.</param>
internal sealed record StationLineView(
    string Station, string Node, int Shard, int Topics, long? Newest, int CallsOwed, bool Paused, bool InMemory, long DeadLetters = 0,
    FleetStationView? Reliability = null) : StoredRecord;

/// <param name="Of">The topic of the record, or the module.</param>
/// <param name="Kind">dead-letter, call-error, or the kind of a warning.</param>
internal sealed record TroubleView(string Station, string Node, string Of, string Kind, long Time, string Text) : ApiRecord;

/// <param name="Newest">The time of the station's latest record.</param>
/// <param name="LocalTime">The station's current local time, in the format that its windows use.</param>
/// <param name="TimeZone">The zone of local_time, as a name or an offset.</param>
/// <param name="Lag">The number of records that the station's shard has not read yet.</param>
/// <param name="Windows">The windows by topic.</param>
/// <param name="CodeTables">The meanings of the codes in the windows, as defined in pipeline.json.</param>
/// <param name="Results">By module, the latest result that is not held in a window, since the current owner took over the shard.</param>
/// <param name="Answers">The latest 20 outcomes since the shard was taken over.</param>
/// <param name="Timers">The pending timers that modules have set, earliest first.</param>
/// <param name="Reliability">Present if the station has connectors in the OCPP view availability or attempts.</param>
/// <param name="Input">The input that a call of the module would receive now. Present only with module=NAME.</param>
/// <param name="State">The module's private state for the station. Present only with module=NAME, if the module has a state.</param>
internal sealed record StationView(
    string Station, string? Node, int Shard, long Epoch, bool InMemory, bool Paused, long? Newest, string LocalTime, string TimeZone, long? Lag,
    int CallsOwed, IReadOnlyDictionary<string, WindowView> Windows, JsonObject CodeTables, JsonObject Results,
    IReadOnlyList<StationModuleView> Modules, IReadOnlyList<CallView> Calls, IReadOnlyList<AnswerView> Answers,
    IReadOnlyList<TimerView>? Timers = null, FleetStationView? Reliability = null, JsonObject? Input = null, JsonObject? State = null) : StoredRecord;

/// <param name="AgeSeconds">The age of the latest record.</param>
/// <param name="Failed">The reason why the window cannot be shaped.</param>
/// <param name="FirstPeriodEnd">For a grid of samples that has no closed period and thus no input yet: the end of its first period.</param>
/// <param name="Input">The fields that the window contributes to module inputs.</param>
internal sealed record WindowView(
    bool Empty, long Bytes, double? AgeSeconds, string? Failed = null, long? FirstPeriodEnd = null, JsonObject? Input = null) : ApiRecord;

/// <summary>The data that a call would receive now.</summary>
/// <param name="Output">The module's output topic.</param>
/// <param name="Ready">True if all required topics have data.</param>
/// <param name="StateBytes">The size of the module's private state for the station, or 0 if it has none.</param>
/// <param name="Scores">The scores at this station. Present if the module declares a forecast.</param>
/// <param name="HistorySeconds">How long the module's results are kept. Present if the module keeps a history.</param>
/// <param name="Forecast">Present if the module declares a forecast and keeps a history.</param>
internal sealed record StationModuleView(
    string Module, string Output, bool Ready, double AvailabilityRatio, int StateBytes, IReadOnlyList<string> AvailableTopics,
    IReadOnlyList<string> MissingTopics, IReadOnlyList<string> FailedTopics, IReadOnlyList<DependencyView> DependsOn, ScoresView? Scores = null,
    double? HistorySeconds = null, ForecastView? Forecast = null) : ApiRecord;

internal sealed record DependencyView(string Module, bool Available, double? AgeSeconds) : ApiRecord;

/// <summary>What a client needs to compare a station's past forecasts with its measured values.</summary>
/// <param name="Measured">One pair per period of the station's window: its start in Unix milliseconds, and its measured value or null.</param>
internal sealed record ForecastView(string Values, string Of, int Horizon, long PeriodMs, IReadOnlyList<IReadOnlyList<double?>> Measured) : ApiRecord;

/// <param name="State">waiting: the call waits for a module that it depends on. incomplete: it waits for a required topic.</param>
/// <param name="Captured">The time at which the input was captured.</param>
/// <param name="Due">The time at which the call is retried, or stops waiting for an incomplete input.</param>
/// <param name="Batches">The batches that wait for the outcome.</param>
internal sealed record CallView(
    string Module, [AllowedValues("waiting", "incomplete", "queued", "running", "retry")] string State, int Attempts, long? Captured, long? Due,
    IReadOnlyList<string> Batches) : ApiRecord;

internal sealed record TimerView(string Module, string Name, long Due) : ApiRecord;

/// <param name="Attempt">The attempt number, or 0 if the module was not called.</param>
/// <param name="TookUs">The duration of the call in microseconds.</param>
/// <param name="Without">Topics that were missing from the input, and module outputs for which an earlier result was used.</param>
/// <param name="After">The modules that the call waited for.</param>
internal sealed record AnswerView(
    long Time, string Module, string? BatchId, [AllowedValues("result", "nothing", "error")] string Outcome, string Reason, int Attempt, long? Began,
    long? TookMs, long? TookUs, IReadOnlyList<string> Without, IReadOnlyList<string> After) : ApiRecord;

/// <summary>The diagnosis of a station.</summary>
/// <param name="Known">False if the station does not exist (yet). Dead letters may still name it.</param>
/// <param name="Near">For an unknown or recently created id: a similar known id that may be the intended one.</param>
/// <param name="Node">The node that produced the diagnosis.</param>
/// <param name="Ok">True if no finding is a problem. The summary then starts with OK.</param>
/// <param name="Summary">A short summary of the diagnosis.</param>
/// <param name="Findings">One entry per cause, most severe first.</param>
/// <param name="Topics">What happened to the latest record of each topic.</param>
/// <param name="DeadLetters">The number of open dead letters that name the station. 100 means 100 or more.</param>
/// <param name="Lag">The number of records that the station's shard has not read yet.</param>
/// <param name="Waits">What the topics of the station's shard wait for.</param>
/// <param name="Device">Present only if the id belongs to a device and not to a station: the state of the device in each lookup.</param>
internal sealed record WhyView(
    string Station, bool Known, string? Near, string Node, int Shard, bool Ok, string Summary, IReadOnlyList<FindingView> Findings,
    IReadOnlyList<TopicStateView> Topics, IReadOnlyList<ModuleStateView> Modules, int DeadLetters, long? Lag, IReadOnlyList<WaitView>? Waits = null,
    IReadOnlyList<DeviceView>? Device = null) : ApiRecord
{
    public bool IsDevice => Device is not null;

    /// <summary>True if the diagnosis says only that the station is unknown.</summary>
    public bool IsUnknownStation => Topics.Count == 0 && !IsDevice;
}

/// <param name="Detail">Details of the finding. May be empty.</param>
/// <param name="Next">The command to run next.</param>
/// <param name="Severity">Normal activity, such as a record in transit or a running call, has the severity info.</param>
internal sealed record FindingView(string What, string Detail, string Next, [AllowedValues("problem", "info")] string Severity) : ApiRecord;

/// <param name="Came">The arrival time of the record, if known.</param>
/// <param name="Newest">The latest time in the stored data.</param>
/// <param name="Why">The problem with the record. Empty if there is no problem or no record has arrived.</param>
internal sealed record TopicStateView(
    string Topic, [AllowedValues("held", "dead-letter", "passed-over", "nothing")] string State, long? Came, long? Newest, string Why) : ApiRecord;

/// <param name="State">
/// misses: topics are missing. waits: the module waits for other modules. owed: its call is pending. unknown: the station's node does not respond.
/// </param>
/// <param name="Time">The time of the module's latest outcome.</param>
/// <param name="Next">The command to run next.</param>
internal sealed record ModuleStateView(
    string Module,
    [AllowedValues("answers", "nothing", "fails", "misses", "waits", "owed", "not-called", "no-code", "paused", "suspended", "unknown")] string State,
    long? Time, string Why, string Next) : ApiRecord;

/// <summary>The state of a device in a lookup.</summary>
/// <param name="Station">The station of the device, or null if the device has no entry.</param>
/// <param name="HeldItems">The number of items that wait for an entry.</param>
internal sealed record DeviceView(string Lookup, string? Station, int HeldItems) : ApiRecord;

/// <summary>The newest results that match, oldest first.</summary>
/// <param name="TimeZone">The pipeline's time zone.</param>
/// <param name="Next">Pass it as before to get the older results. Null on the last page.</param>
internal sealed record HistoryView(string Station, string TimeZone, IReadOnlyList<PastResultView> Results, string? Next) : ApiRecord;

/// <param name="Time">The time of the record that caused the result, in Unix milliseconds.</param>
/// <param name="WindowStart">The start of the result's event-time window in ISO 8601.</param>
/// <param name="ForecastStart">The start of the first forecast period, in Unix milliseconds.</param>
internal sealed record PastResultView(
    string Module, long Time, string? BatchId, int Revision, string? Version, bool Recomputed, string? WindowStart, long? ForecastStart,
    RawObject Result) : ApiRecord;

/// <param name="By">The name of the operator who issues the command.</param>
internal sealed record StationOrder(string Id, string By) : ApiRequest;

/// <summary>The command was committed.</summary>
/// <param name="HistoryDeleted">Present after forget if a module keeps a history.</param>
internal sealed record StationOrderedView(
    string Station, [AllowedValues("pause", "resume", "forget")] string Order, string By, int Shard, string Node,
    bool HistoryDeleted = false) : ApiRecord;
