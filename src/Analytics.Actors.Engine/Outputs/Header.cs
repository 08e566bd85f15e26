using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>The names of the Kafka headers on the records that a node produces.</summary>
internal static class Header
{
    /// <summary>Identifies the writer of the record. See <see cref="Core.Origin"/>.</summary>
    public const string Origin = "aa-origin";

    /// <summary>The id of the batch that the record belongs to.</summary>
    public const string Batch = "aa-batch";

    /// <summary>The revision of an upload, as a decimal number.</summary>
    public const string Revision = "aa-revision";

    /// <summary><see cref="BatchRevision.IsComplete"/>, as <c>true</c> or <c>false</c>.</summary>
    public const string Complete = "aa-complete";

    /// <summary>See <see cref="UploadVersion"/>. The values are empty if they are unknown.</summary>
    public const string Version = "aa-version", PipelineVersion = "aa-pipeline-version";

    /// <summary>With the value <c>true</c>, marks history: the record updates windows and calls no module.</summary>
    public const string Warm = "aa-warm";

    /// <summary>With the value <c>true</c>, marks a past result that was computed again. Nodes skip the record.</summary>
    public const string Recomputed = "aa-recomputed";

    /// <summary>Identifies a recomputed single result without an event-time window.</summary>
    public const string ResultId = "aa-result-id";

    /// <summary>Marks a row, and holds what its value lacks of a single result.</summary>
    public const string Row = "aa-row";

    /// <summary>The value of <see cref="Row"/> in the tombstone of a row.</summary>
    public const string DeletedRow = "deleted";

    /// <summary>The W3C trace context. An outbox entry may have the contexts of several records, but the produced record has only one.</summary>
    public const string TraceParent = "traceparent";

    /// <summary>The vendor-specific part of the W3C trace context.</summary>
    public const string TraceState = "tracestate";

    /// <summary>True if the value of <see cref="Warm"/> or <see cref="Recomputed"/> is <c>true</c>, in any letter case.</summary>
    public static bool IsTrue(ReadOnlySpan<byte> value) => System.Text.Ascii.EqualsIgnoreCase(value, "true"u8);

    /// <summary>Returns the origin header of an entry, or null if the entry has none.</summary>
    public static string? OriginOf(OutboxEntry entry) => entry.Headers.FirstOrDefault(header => header.Key == Origin).Value;

    /// <summary>Returns the entry with another value for one of its headers.</summary>
    public static OutboxEntry With(OutboxEntry entry, KeyValuePair<string, string> changed) =>
        entry with { Headers = [.. entry.Headers.Select(header => header.Key == changed.Key ? changed : header)] };
}
