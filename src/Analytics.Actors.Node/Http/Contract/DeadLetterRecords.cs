using System.ComponentModel.DataAnnotations;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>A dead letter without its payload.</summary>
internal record DeadLetterView : ApiRecord
{
    public string Id { get; init; } = "";

    [AllowedValues("open", "replayed", "discarded")]
    public string State { get; init; } = "";

    public string Topic { get; init; } = "";

    public int Partition { get; init; }

    public int Incarnation { get; init; }

    public long Offset { get; init; }

    /// <summary>The index of the item in its record.</summary>
    public int Index { get; init; }

    public string? Station { get; init; }

    public string Reason { get; init; } = "";

    public string Detail { get; init; } = "";

    /// <summary>What the dead letter contains. items is a list of several items of one record. internal means that it contains no source data.</summary>
    [AllowedValues("internal", "record", "item", "items", "element")]
    public string Holds { get; init; } = "";

    /// <summary>The payload length in bytes.</summary>
    public long Length { get; init; }

    /// <summary>The time at which the dead letter was written.</summary>
    public long Timestamp { get; init; }

    /// <summary>The dead letter whose replay failed and produced this one.</summary>
    public string? ReplayOf { get; init; }

    public string? ChangedBy { get; init; }

    public long? Changed { get; init; }

    /// <summary>Only the dead letter of a module call has this field, and values in the next four.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Module { get; init; }

    public string? BatchId { get; init; }

    /// <summary>The version of the code that has failed.</summary>
    public string? Version { get; init; }

    /// <summary>The number of calls, which exceeds 1 only for the reason calls-dropped.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Calls { get; init; }

    /// <summary>For a skipped call, the dead letters of its dependencies.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Causes { get; init; }
}

/// <summary>A dead letter with its payload.</summary>
internal sealed record DeadLetterDetailsView : DeadLetterView
{
    public DeadLetterDetailsView()
    {
    }

    public DeadLetterDetailsView(DeadLetterView known)
        : base(known)
    {
    }

    /// <summary>The timestamp of the record.</summary>
    public long RecordTimestamp { get; init; }

    /// <summary>The checksum of the complete payload.</summary>
    public uint Crc32c { get; init; }

    /// <summary>The number of payload bytes that were kept, at most 65536.</summary>
    public int Kept { get; init; }

    public ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>The reason why the dead letter cannot be replayed.</summary>
    public string? NotReplayable { get; init; }

    /// <summary>The input of a call.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JsonObject? Input { get; init; }

    /// <summary>The module's private state before the call, or null.</summary>
    public JsonNode? PrivateState { get; init; }

    /// <summary>The call in an internal format, for modules try. Absent while the input is incomplete.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public byte[]? Snapshot { get; init; }
}

/// <summary>Failed calls of one module whose errors differ only in stations and numbers.</summary>
/// <param name="Detail">The error of the example.</param>
/// <param name="From">The timestamp of the oldest record.</param>
/// <param name="To">The timestamp of the newest record.</param>
/// <param name="Example">The id of one dead letter of the group.</param>
internal sealed record CallGroupView(string Module, string Reason, string Detail, long Calls, long Stations, long From, long To, string Example) : ApiRecord;

/// <summary>Selects dead letters by ids, by the filters of the list route, or with all.</summary>
/// <param name="By">The name of the operator who issues the command.</param>
/// <param name="Since">A time (UTC unless it has a zone), or a duration before the current time.</param>
/// <param name="Until">A time (UTC unless it has a zone), or a duration before the current time.</param>
/// <param name="Limit">From 1 to 10000.</param>
/// <param name="WithHandler">Also replay the calls of modules with a batch handler, and call the handler.</param>
/// <param name="CallsOnly">Ignore all dead letters other than those of module calls.</param>
internal sealed record DeadLetterOrder(
    string By, IReadOnlyList<string>? Ids = null, bool All = false, string? Topic = null, string? Reason = null, string? Station = null,
    string? Module = null, string? Since = null, string? Until = null, int? Limit = null, bool WithHandler = false,
    bool CallsOnly = false) : ApiRequest;

/// <summary>The result of a replay or a discard.</summary>
/// <param name="Done">The ids of the affected dead letters.</param>
/// <param name="More">True if the limit was reached. Repeat the request for the remaining dead letters.</param>
/// <param name="Unlisted">The number of refused calls after the first 1,000. Absent if it is 0.</param>
internal sealed record ReceiptView(
    [AllowedValues("replayed", "discarded")] string State, IReadOnlyList<string> Done, IReadOnlyList<RefusalView> Refused, bool More,
    int Unlisted = 0, IReadOnlyList<string>? Warnings = null) : ApiRecord;

internal sealed record RefusalView(string Letter, string Why) : ApiRecord;
