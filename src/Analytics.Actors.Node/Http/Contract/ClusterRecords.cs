using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using Analytics.Actors.Node.Http.Fleet;

namespace Analytics.Actors.Node.Http.Contract;

/// <param name="Node">Present only with scope=node.</param>
internal sealed record ClusterView(
    string Group, string Kafka, string StoreId, int ShardCount, IReadOnlyList<ClusterNodeView> Nodes, string? Node = null) : ApiRecord;

/// <param name="State">down: an operator marked the node as down. vanished: the node should be running, but has sent no heartbeat for 6 s.</param>
internal sealed record ClusterNodeView(
    string Node, string Version, DateTimeOffset Started, IReadOnlyList<int> Shards, [NodeStateValues] string? State = null) : StoredRecord;

/// <param name="Address">The address at which other nodes reach this node's API.</param>
/// <param name="State">down: an operator marked the node as down. vanished: the node should be running, but has sent no heartbeat for 6 s.</param>
/// <param name="Shards">The number of shards that the node owns according to the store.</param>
/// <param name="RecordsPerSecond">Station events per second. A record has one event for each of its stations.</param>
/// <param name="Cpu">CPU usage over all of the node's processors, from 0 to 1.</param>
/// <param name="AgeSeconds">The time since the node's last heartbeat.</param>
/// <param name="Member">The Akka.NET membership state, as seen by the queried node.</param>
/// <param name="Problem">What keeps the node from joining the cluster, with the remedy.</param>
internal sealed record NodeView(
    string Node, string? Address, string Version, IReadOnlyList<string> Roles, [NodeStateValues] string State, int Shards, double RecordsPerSecond,
    long CallsRunning, double Cpu, long MemoryBytes, long ConfigurationVersion, long Started, double AgeSeconds, string? MemberAddress,
    [AllowedValues("joining", "weaklyup", "up", "leaving", "exiting", "down", "removed")] string? Member, bool? Reachable, bool? Leader, bool? Oldest,
    string? Problem) : ApiRecord;

/// <summary>A shard. One that no node reports has only its last owner and its epoch.</summary>
/// <param name="Epoch">Incremented by each takeover.</param>
internal sealed record ShardView(int Shard, string? Node, [PhaseValues] string Phase, long? Epoch) : StoredRecord
{
    /// <summary>The checkpoint number within this epoch.</summary>
    public long? Checkpoint { get; init; }

    public long? Stations { get; init; }

    public long? StationsInMemory { get; init; }

    /// <summary>The number of records that the shard has not read yet.</summary>
    public long? Lag { get; init; }

    /// <summary>Records that are buffered while their stations are loaded.</summary>
    public long? WaitingRecords { get; init; }

    public long? Batches { get; init; }

    /// <summary>The number of unacknowledged messages.</summary>
    public long? Outbox { get; init; }

    public long? OutboxBytes { get; init; }

    public long? RunningCalls { get; init; }

    /// <summary>True if the shard applies backpressure: records of at least one topic wait until some work finishes.</summary>
    public bool? Full { get; init; }

    public long? MissingRecords { get; init; }

    /// <summary>The number of duplicate station events that were detected and dropped.</summary>
    public long? RepeatedParts { get; init; }

    public long? LateAnswers { get; init; }

    /// <summary>The OCPP sources whose chargers are all silent, each with the time of its last record. Present only if there is one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<SilentSourceView>? SilentSources { get; init; }

    /// <summary>What the topics of this shard wait for.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<WaitView>? Waits { get; init; }

    /// <summary>How current the shard's states of connectors are, for each source of a view availability or attempts.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<SourceFreshness>? OcppSources { get; init; }

    public bool IsRunning => Phase == "running";
}

internal sealed record SilentSourceView(string Topic, long Since) : ApiRecord;

/// <param name="Time">The time according to the store's clock.</param>
/// <param name="Kind">The kind of event. steered means an operator command.</param>
/// <param name="DurationMs">The duration of a handover.</param>
internal sealed record EventView(
    long Number, long Time,
    [AllowedValues("joined", "leaving", "left", "down", "vanished", "takenOver", "released", "lost", "fenced", "gap", "configuration",
        "steered", "deployed", "rolledBack", "suspended", "resumed", "callsLost")] string Kind, string Node, int? Shard, long? DurationMs, string? By,
    string Detail) : ApiRecord;

/// <param name="Name">The logger category.</param>
internal sealed record LogLineView(long Number, long Time, string Node, string Level, string Name, string? Event, string? Station, string Message) : ApiRecord;

/// <summary>The counters of one interval.</summary>
/// <param name="Answers">The number of inputs that reached their final outcome.</param>
/// <param name="Results">The number of those inputs that produced a result.</param>
/// <param name="Errors">The number of failed calls. Each attempt counts.</param>
/// <param name="WaitedMs">The total time from inputs to their outcomes.</param>
/// <param name="LongestMs">The longest time from an input to its outcome.</param>
/// <param name="Node">Present only with scope=node.</param>
internal sealed record StepView(
    long Time, long Records, long Answers, long Results, long Errors, long DeadLetters, long WaitedMs, long LongestMs, long Uploads,
    string? Node = null) : ApiRecord;

/// <param name="By">The name of the operator who issues the command.</param>
internal sealed record NodeOrder(string Node, string By) : ApiRequest;

/// <summary>The command was accepted.</summary>
/// <param name="Shards">For down: the shards that the node can no longer write.</param>
internal sealed record NodeOrderedView(string Node, string By, IReadOnlyList<int>? Shards = null) : ApiRecord;

internal sealed record PathView(string Path, string Says) : ApiRecord;
