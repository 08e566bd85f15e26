using System.Globalization;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.Http.Administration;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>The position of a page in a station's history. A time alone is not enough, because a page may end among results with the same time.</summary>
/// <param name="TimeMs">The time of the oldest result that earlier pages have returned.</param>
/// <param name="Returned">The number of results with that time that earlier pages have returned.</param>
internal readonly record struct HistoryCursor(long TimeMs, int Returned)
{
    private const int ReturnedMax = 10_000_000;

    /// <summary>Returns null for an empty text.</summary>
    /// <exception cref="RequestRefusedException">The text is not a cursor.</exception>
    public static HistoryCursor? Parse(string text) =>
        text.Length == 0 ? null
        : text.Split('_') is [var time, var count]
            && long.TryParse(time, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var timeMs) && timeMs < long.MaxValue
            && int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var returned) && returned <= ReturnedMax
            ? new HistoryCursor(timeMs, returned)
            : throw CommandBody.Refused($"before: value \"{text}\": must be the field \"next\" of the previous page");

    /// <summary>Returns the newest results before a cursor, oldest first, and the cursor of the older results if there are any.</summary>
    public static async Task<(IReadOnlyList<HistoryEntry> Entries, HistoryCursor? Next)> ReadPageAsync(
        IResultHistory history, HistoryQuery query, HistoryCursor? before, CancellationToken cancellation)
    {
        var limit = query.Limit;
        if (before is { } from && !(query.UntilMs <= from.TimeMs)) query = query with { UntilMs = from.TimeMs + 1, Limit = limit + from.Returned };
        var page = await history.ReadAsync(query, cancellation).ConfigureAwait(false);
        var repeated = before is { } last ? Math.Min(last.Returned, page.Entries.Count(entry => entry.TimeMs == last.TimeMs)) : 0;
        List<HistoryEntry> entries = [.. page.Entries.SkipLast(repeated).TakeLast(limit)];
        if (!page.HasOlder && entries.Count + repeated == page.Entries.Count) return (entries, null);
        // The history may return fewer results than requested, to limit the size of a response.
        if (entries is not [var oldest, ..]) throw new HistoryUnavailableException("Too many results have the same time. Select one module.");
        var returned = entries.Count(entry => entry.TimeMs == oldest.TimeMs) + (oldest.TimeMs == before?.TimeMs ? repeated : 0);
        return (entries, new HistoryCursor(oldest.TimeMs, returned));
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{TimeMs}_{Returned}");
}
