using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Shards;

/// <summary>A topic and the number of its station events applied since the takeover.</summary>
internal sealed class AppliedTopic(TopicConfiguration configuration)
{
    public TopicConfiguration Configuration => configuration;
    public long Count { get; set; }
}

/// <summary>
/// Per-partition state of the fast path for plain records of a keyed topic. A plain record is one JSON object that is a single item of the station in
/// its key.
/// </summary>
/// <param name="topic">Null if no record of the partition can use the fast path.</param>
/// <param name="context">The context of the topic's windows.</param>
internal sealed class PlainSource(SourcePartition source, AppliedTopic? topic, WindowContext? context)
{
    private readonly FastItemReader? item = context is null ? null : new FastItemReader(context.Topic, context.Plan.Locator);

    public SourcePartition Source => source;

    /// <summary>How far the timestamp of a plain record may be ahead of the clock, in milliseconds.</summary>
    public required long AheadMaxMs { get; init; }
    public AppliedTopic Topic => topic!;

    /// <summary>The partition's deduplication offset; null until the first plain record.</summary>
    public DedupOffsets.DedupOffset? Dedup { get; set; }

    /// <summary>Returns true if the record is plain and matches its key. The windows then reuse the located fields until <see cref="End"/> is called.</summary>
    public bool TryBegin(in LogRecord record)
    {
        if (item is null || record.Origin is { Length: > 0 } || record.IsRecomputed || record.Encoded?.Failure is not null) return false;
        if (record.Key is not { } key) return false;
        try
        {
            if (!item.TryRead(record.Value, out var id) || !id.SequenceEqual(key.Span)) return false;
        }
        catch (Exception)
        {
            // The general path reads the record again, and turns an exception into a dead letter.
            return false;
        }

        context!.FastReader = item;
        return true;
    }

    /// <summary>Releases the record after it has been applied.</summary>
    public void End()
    {
        context!.FastReader = null;
        item!.Release();
    }
}
