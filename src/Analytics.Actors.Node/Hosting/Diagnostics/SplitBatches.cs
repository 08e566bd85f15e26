using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Counts the batches that did not have one whole upload, by module and cause, for the warnings of the health report. Thread-safe.</summary>
internal sealed class SplitBatches(TimeProvider time)
{
    // With hourly data, a warning must last until the next batch has ended.
    private static readonly TimeSpan ShownFor = TimeSpan.FromMinutes(90);

    private readonly Lock gate = new();
    private readonly SortedDictionary<(string Module, SplitCause Cause), Entry> entries = [];

    /// <param name="subject">The output topic for <see cref="SplitCause.Size"/>, and otherwise a station without an outcome.</param>
    public void Add(string module, SplitCause cause, string batchId, string subject)
    {
        var now = time.GetUtcNow();
        lock (gate)
        {
            var before = entries.GetValueOrDefault((module, cause)) is { } known && now - known.Last < ShownFor ? known : null;
            // A part of an upload can be divided again.
            if (before?.BatchId == batchId) return;
            entries[(module, cause)] = new Entry((before?.Count ?? 0) + 1, before?.First ?? now, now, batchId, subject);
        }
    }

    public IReadOnlyList<string> Warnings()
    {
        var now = time.GetUtcNow();
        lock (gate)
        {
            return
            [
                .. from pair in entries
                   let entry = pair.Value
                   where now - entry.Last < ShownFor
                   select $"Module {pair.Key.Module}: {(entry.Count == 1 ? "1 batch was" : $"{entry.Count} batches were")} split since {entry.First:u}, "
                       + $"most recently {entry.BatchId}. {Explain(pair.Key.Cause, entry.Subject)}",
            ];
        }
    }

    /// <summary>Returns the cause and the remedy.</summary>
    public static string Explain(SplitCause cause, string subject) => cause switch
    {
        SplitCause.Deadline => "The deadline passed before all calls had ended. Raise or remove batch.deadline.",
        SplitCause.Straggler => $"Station {subject} was a straggler: its call took much longer than the others. To wait for stragglers, set a long "
            + $"batch.deadline. Run: analytics station {CommandText.Quote(subject)} why",
        SplitCause.StalledShard => $"The shard of station {subject} had no owner or made no progress for batch.retention. Run: analytics sources",
        SplitCause.SkippedRecord => $"The shard of station {subject} skipped the record after a gap or a change of its position. "
            + "To restore the results, use analytics recompute --deployed.",
        SplitCause.Size => $"The upload exceeded maxRecordBytes or the max.message.bytes of {subject}. "
            + "Return smaller results, or raise the topic's limit if it is the lower one.",
        _ => "The module was removed.",
    };

    private sealed record Entry(long Count, DateTimeOffset First, DateTimeOffset Last, string BatchId, string Subject);
}
