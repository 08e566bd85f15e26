using static Analytics.Actors.Node.History.Journal.JournalDatabase;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>Deletes the expired events of all stations.</summary>
internal sealed class JournalSweep(JournalDatabase database)
{
    /// <summary>
    /// Events of an unknown module stay this long after they were written. Their writer may have a newer pipeline than this node.
    /// </summary>
    public static readonly TimeSpan UnknownModuleGrace = TimeSpan.FromHours(1);

    /// <summary>
    /// A forget event outlives the longest retention by this time, so that it still applies if the retention is raised soon afterwards.
    /// </summary>
    public static readonly TimeSpan ForgottenGrace = TimeSpan.FromDays(7);

    private const int StationsPerStep = 200;

    // Steps from one persistence id to the next in the index. SELECT DISTINCT would read every event in PostgreSQL.
    private static readonly string NextStations = $"""
        WITH RECURSIVE stations(id) AS (
          SELECT min(persistence_id) FROM {Table} WHERE persistence_id > @p0
          UNION ALL
          SELECT (SELECT min(persistence_id) FROM {Table} WHERE persistence_id > id) FROM stations WHERE id IS NOT NULL)
        SELECT id FROM stations WHERE id IS NOT NULL LIMIT {StationsPerStep}
        """;

    // A station's last event holds its sequence number, so it is deleted only when it is the only event.
    private const string KeepsSequence = $"""
        (sequence_number < (SELECT max(sequence_number) FROM {Table} WHERE persistence_id = e.persistence_id)
          OR sequence_number = (SELECT min(sequence_number) FROM {Table} WHERE persistence_id = e.persistence_id))
        """;

    /// <summary>Returns the number of deleted events.</summary>
    public async Task<long> RunAsync(IReadOnlyDictionary<string, long> retentionMs, DateTimeOffset now, CancellationToken cancellation)
    {
        var ranges = ExpiredRanges(retentionMs, now);
        var total = 0L;
        var last = "";
        while (await database.QueryAsync(NextStations, [last], row => row.GetString(0), cancellation)
            .ConfigureAwait(false) is { Count: > 0 } stations)
        {
            var condition = $"persistence_id IN ({string.Join(',', stations.Select((_, index) => $"@p{index + 3}"))}) "
                + $"AND tags >= @p0 AND tags < @p1 AND created < @p2 AND {KeepsSequence}";
            // A second pass finds the last events that became the only events through a later range.
            for (var pass = 0; pass < 2; pass++)
            {
                var before = total;
                foreach (var (from, to, createdBefore) in ranges)
                    total += await database.DeleteAsync(condition, [from, to, createdBefore, .. stations], cancellation)
                        .ConfigureAwait(false);
                if (total == before) break;
            }

            last = stations[^1];
        }

        return total;
    }

    // The journal writes the column "created" in ticks.
    private static List<(string From, string To, long CreatedBefore)> ExpiredRanges(
        IReadOnlyDictionary<string, long> retentionMs, DateTimeOffset now)
    {
        var forgottenMs = retentionMs.Values.DefaultIfEmpty().Max() + (long)ForgottenGrace.TotalMilliseconds;
        var known = retentionMs.Append(new(EventTags.Forgotten, forgottenMs))
            .OrderBy(module => EventTags.After(module.Key), StringComparer.Ordinal);
        var unknownBefore = (now - UnknownModuleGrace).UtcTicks;
        List<(string, string, long)> ranges = [];
        var previous = "";
        foreach (var (module, keptMs) in known)
        {
            var start = EventTags.From(module, 0);
            ranges.Add((previous, start, unknownBefore));
            ranges.Add((start, EventTags.From(module, now.ToUnixTimeMilliseconds() - keptMs), long.MaxValue));
            previous = EventTags.After(module);
        }

        ranges.Add((previous, EventTags.End, unknownBefore));
        return ranges;
    }
}
