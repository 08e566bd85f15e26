using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tool.Demo;

/// <summary>A record that the demo produces, with its expected effects.</summary>
/// <param name="Key">The station id if the record is about one station; otherwise null.</param>
/// <param name="TimestampMs">The record's timestamp in Unix milliseconds.</param>
internal sealed record DemoRecord(string Topic, string? Key, long TimestampMs, byte[] Value, Expectation Expectation)
{
    /// <summary>Returns the same record as part of a burst.</summary>
    public DemoRecord InBurst() => this with { Expectation = Expectation with { IsBurst = true } };
}

/// <summary>
/// A station event that must be applied exactly once. It covers all items of one station in a record, and has the index of the first item and ordinal
/// 0.
/// </summary>
internal readonly record struct ExpectedEvent(string Station, int Index);

/// <summary>A dead letter that must be written: the item's index in the record (0 for a whole record) and the reason code.</summary>
internal readonly record struct ExpectedRejection(int Index, string Code);

/// <summary>The expected effects of a demo record. They follow from how the record was built, and are never computed by the code under test.</summary>
internal sealed record Expectation
{
    /// <summary>True if the record applies to all current and future stations. Each shard applies it once, at index 0 and ordinal 0.</summary>
    public bool IsGlobal { get; init; }

    /// <summary>One event per station, in the order of the stations' first items. Empty for a global record.</summary>
    public IReadOnlyList<ExpectedEvent> Events { get; init; } = [];

    public IReadOnlyList<ExpectedRejection> Rejections { get; init; } = [];

    /// <summary>The record's defect, or null for a valid record.</summary>
    public BadRecordKind? Bad { get; init; }

    /// <summary>True if the record is part of a burst. The demo reports the latency separately while the cluster works on such a record.</summary>
    public bool IsBurst { get; init; }

    /// <summary>True if no part of the record can be applied.</summary>
    public bool IsRejectedWhole => !IsGlobal && Events.Count == 0;

    /// <summary>The expectation for a valid global record.</summary>
    public static readonly Expectation Global = new() { IsGlobal = true };

    /// <summary>Returns the expectation for a valid record about one station.</summary>
    public static Expectation Of(string station) => new() { Events = [new ExpectedEvent(station, 0)] };

    public static Expectation Rejected(BadRecordKind kind, string code) =>
        new() { Bad = kind, Rejections = [new ExpectedRejection(0, code)] };
}
