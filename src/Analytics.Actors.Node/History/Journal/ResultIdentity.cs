using System.Globalization;
using System.Text.RegularExpressions;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// Decides whether a result is new, a higher revision, or a duplicate. The decision compares the result with stored events and uses no high-water
/// mark, so it does not depend on the order of delivery.
/// </summary>
internal static partial class ResultIdentity
{
    // Equal single results with the same record time are separate results if their uploads are this close. Otherwise the record was reprocessed.
    private const long SamePassMs = 5_000;

    /// <summary>
    /// Returns the event-time window or the batch id of a result that belongs to a time span, and null for other results. The revisions of such a
    /// result can have different record times. Other batch ids are unique only together with the time, because a re-created topic reuses offsets.
    /// </summary>
    public static string? SpanOf(StationResult result) =>
        result.BatchId is { } batch ? (EndsWithTime().IsMatch(batch) ? batch : null) : result.WindowStart;

    /// <summary>Returns the event to persist, or null if the journal already has this revision or a higher one.</summary>
    /// <param name="related">The station's events of the same module and span, or of the same module and time if the result has no span.</param>
    public static StationResult? Admit(StationResult result, IReadOnlyList<StationResult> related)
    {
        var id = SpanOf(result) ?? (result.BatchId is { } batch ? BatchResultId(result, batch, related) : SingleResultId(result, related));
        var timeMs = result.TimeMs;
        foreach (var stored in related)
        {
            if (stored.Id != id) continue;
            if (stored.Revision >= result.Revision) return null;
            timeMs = stored.TimeMs;
        }

        return result with { Id = id, TimeMs = timeMs, ResultId = null };
    }

    // A recomputed run cannot know the NUMBER of TOPIC:STATION:NUMBER. It counts the results of each millisecond instead, and so does this id.
    private static string BatchResultId(StationResult result, string batch, IReadOnlyList<StationResult> related)
    {
        if (related.FirstOrDefault(stored => stored.BatchId == batch) is { } same) return same.Id;
        var prefix = batch[..(batch.LastIndexOf(':') + 1)];
        if (!prefix.EndsWith($":{result.Station}:", StringComparison.Ordinal)) return OnOtherBrokers(result, prefix, related)?.Id ?? batch;
        if (result.IsRecomputed) return batch.AsSpan(prefix.Length).StartsWith("recomputed-", StringComparison.Ordinal) ? RecomputedId(prefix, batch) : batch;
        // Reprocessing and a restored backup repeat a result under another NUMBER.
        var original = related.FirstOrDefault(
            stored => !stored.IsRecomputed && stored.Id.StartsWith($"{prefix}#", StringComparison.Ordinal) && Repeats(result, stored));
        return original?.Id ?? NextId(prefix, related);
    }

    // After a switch of brokers, a record of the same partition and time has another offset. Only its result shows that it is the same record.
    private static StationResult? OnOtherBrokers(StationResult result, string prefix, IReadOnlyList<StationResult> related)
    {
        var shift = OffsetNumbering.ShiftIn(result.BatchId!);
        return related.FirstOrDefault(stored => IsOfOtherBrokers(stored) && HasSameContent(stored) && !IsTaken(stored));

        bool IsOfOtherBrokers(StationResult stored) =>
            stored.BatchId is { } batch && batch.StartsWith(prefix, StringComparison.Ordinal) && OffsetNumbering.ShiftIn(batch) != shift;

        bool HasSameContent(StationResult stored) => result.IsRecomputed || result.Json.Span.SequenceEqual(stored.Json.Span);

        bool IsTaken(StationResult stored) => related.Any(other => other.Id == stored.Id && OffsetNumbering.ShiftIn(other.BatchId ?? "") == shift);
    }

    private static string SingleResultId(StationResult result, IReadOnlyList<StationResult> related) => result.IsRecomputed
        ? RecomputedId("", result.ResultId ?? "1")
        : related.FirstOrDefault(stored => stored is { BatchId: null, IsRecomputed: false } && Repeats(result, stored))?.Id ?? NextId("", related);

    private static bool Repeats(StationResult result, StationResult stored)
    {
        if (result.Origin is null || stored.Origin is null) return result.Json.Span.SequenceEqual(stored.Json.Span);
        // A restored backup has a new store id, and uploads the results since the backup again.
        if (result.Origin == stored.Origin || !StoreOf(result.Origin).SequenceEqual(StoreOf(stored.Origin))) return true;
        return Math.Abs(result.UploadedMs - stored.UploadedMs) > SamePassMs && result.Json.Span.SequenceEqual(stored.Json.Span);
    }

    private static ReadOnlySpan<char> StoreOf(string origin) => origin.AsSpan(0, Math.Max(0, origin.IndexOf('.')));

    private static string NextId(string prefix, IReadOnlyList<StationResult> related)
    {
        var start = $"{prefix}#";
        var live = related.Where(stored => !stored.IsRecomputed && stored.Id.StartsWith(start, StringComparison.Ordinal)).DistinctBy(stored => stored.Id);
        return string.Create(CultureInfo.InvariantCulture, $"{start}{live.Count() + 1}");
    }

    // The id of a recomputed result ends with MILLISECONDS-COUNT.
    private static string RecomputedId(string prefix, string id) => $"{prefix}#{id[(id.LastIndexOf('-') + 1)..]}";

    [GeneratedRegex(@":\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$")]
    private static partial Regex EndsWithTime();
}
