using System.Text.Json.Serialization;
using Analytics.Actors.Node.Http.Fleet;

namespace Analytics.Actors.Node.Http.Monitoring;

// The items of /shards, /batches and /sources, shared by the API and its clients. openapi.json describes the fields. Their names and their order
// are the JSON format (see ApiJson). Times are in Unix milliseconds. A new field must be nullable, because nodes of the previous release do not send it.

/// <summary>The fields that <see cref="Peers.ClusterMerge"/> adds to an item.</summary>
internal abstract record NodeItem
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)] public string? Node { get; init; }
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)] public bool Stale { get; init; }
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)] public double? AgeSeconds { get; init; }
}

internal sealed record ShardView(
    int Shard, string Phase, long? Epoch, long? Checkpoint, long? Stations, long? StationsInMemory, long? Lag, long? WaitingRecords, long? Batches,
    long? Outbox, long? OutboxBytes, long? RunningCalls, bool? Full, long? MissingRecords, long? RepeatedParts,
    [property: JsonPropertyName("late_answers")] long? LateOutcomes,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyList<SilentSourceView>? SilentSources,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyList<WaitView>? Waits,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyList<SourceFreshness>? OcppSources) : NodeItem
{
    public bool IsRunning => Phase == "running";
}

/// <summary>The fields of a <see cref="ShardView"/> that are known for a shard that no node reported.</summary>
internal sealed record StoredShardView(int Shard, string Phase, long Epoch);

internal sealed record SilentSourceView(string Topic, long Since);

/// <summary>A <see cref="TopicWait"/>. The reason is a string, because later releases may add reasons.</summary>
internal sealed record WaitView(
    IReadOnlyList<string>? Topics, IReadOnlyList<int>? Shards, string Reason, long Since, long? Clock, IReadOnlyList<string>? Awaited,
    IReadOnlyList<string>? Stalled, string? Module);

/// <summary>A batch, or a pending call of a batch handler.</summary>
internal sealed record BatchView(
    string BatchId, string Module, int Shard, bool Open, int Expected, [property: JsonPropertyName("answered")] int Reported,
    long? Opened, long? Deadline, long? Ended, long? RetainedUntil,
    int Revision, IReadOnlyList<string> WaitsFor, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Handler = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Reason = null) : NodeItem
{
    public bool IsClosed => Ended is not null;

    public string StateText => Handler ?? (IsClosed ? "closed" : Open ? "open" : "not announced");

    public bool BelongsTo(string module) => Module == module || Module == $"{module}.handler";
}

/// <summary>A source partition. <see cref="WaitViews.AddTo"/> adds the waits.</summary>
internal sealed record SourceView(
    string Topic, int Partition, int? Shard, long Position, long? End, long? Lag, long? Warm, long? LastRecord, double? RecordsPerSecond,
    int Incarnation, GapView? Gap, long? Misplaced, string? Stopped) : NodeItem
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)] public IReadOnlyList<WaitView>? Waits { get; init; }
}

/// <summary>The fields of a <see cref="SourceView"/> that are known for a partition that no node reported.</summary>
internal sealed record StoredSourceView(string Topic, int Partition, long Position, long? End, long? Lag, int Incarnation, GapView? Gap, string? Stopped);

/// <param name="At">The time in ISO 8601 format.</param>
internal sealed record GapView(long? From, long? To, string Reason, string At);
