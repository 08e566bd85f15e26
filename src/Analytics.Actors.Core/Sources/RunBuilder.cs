using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;

namespace Analytics.Actors.Core.Sources;

/// <summary>
/// Groups fetched records into runs (consecutive records of one partition). It splits each record once, with the routing rules that apply at its
/// offset. Records of keyed topics stay unparsed. The builder has no authoritative state, so all readers produce the same runs. It is not
/// thread-safe.
/// </summary>
/// <param name="versions">Returns the settings of a configuration version. It must know every version that an opening refers to.</param>
internal sealed class RunBuilder(Func<long, ShardSettings> versions)
{
    // Size limit of a run. One delivery to a shard must be small compared with the shard's backpressure limits.
    private const long RunBytesMax = 256 * 1024;

    private readonly Dictionary<long, RecordRouting> rules = [];

    /// <summary>Builds runs from consecutive records.</summary>
    /// <param name="from">The offset that follows the previous read.</param>
    /// <param name="to">The offset up to which the log is known to hold no other records.</param>
    /// <param name="end">The last known log end offset.</param>
    public void Read(SourceOpening opening, long from, IReadOnlyList<LogRecord> records, long to, long end, List<RoutedRun> runs)
    {
        if (from < opening.WarmUntil) BuildWarm(opening, from, records, to, end, runs);
        else Build(opening, from, records, to, end, runs);
    }

    // No run crosses the end of the warm history, because a shard may have to wait there.
    private void BuildWarm(SourceOpening opening, long from, IReadOnlyList<LogRecord> records, long to, long end, List<RoutedRun> runs)
    {
        var until = opening.WarmUntil;
        List<LogRecord> warm = [.. records.TakeWhile(record => record.Offset < until).Select(record => record with { IsWarm = true })];
        var hasLive = warm.Count < records.Count || to > until;
        Build(opening, from, warm, hasLive ? until : to, end, runs);
        if (hasLive) Build(opening, until, [.. records.Skip(warm.Count)], to, end, runs);
    }

    private void Build(SourceOpening opening, long from, IReadOnlyList<LogRecord> records, long to, long end, List<RoutedRun> runs)
    {
        RoutedRun? run = null;
        var shards = 0;
        if (opening.Reader is not null && records.Count > 0)
        {
            // The only reader of a partition need not agree with other shards, so it splits the records itself with its current rules.
            run = RunPool.Rent();
            run.Begin(opening, opening.Rules.VersionAt(records[^1].Offset), from);
            run.Add(records);
            run.End(to, Math.Max(0, end - Math.Max(to, run.To)), shards);
            runs.Add(run);
            return;
        }

        if (opening.Barrier < to) to = opening.Barrier.Value;
        for (var index = 0; index < records.Count; index++)
        {
            var record = records[index];
            if (record.Offset >= opening.Barrier)
            {
                // The log has no further record before the resharding barrier.
                to = opening.Barrier.Value;
                record.Chunk?.Release();
                continue;
            }

            var version = opening.Rules.VersionAt(record.Offset);
            if (run is not null && (run.Version != version || run.Bytes > RunBytesMax))
            {
                run.End(record.Offset, end - record.Offset, shards);
                from = run.To;
                runs.Add(run);
                run = null;
            }

            var routing = RulesOf(version);
            shards = routing.ShardCount;
            if (run is null)
            {
                run = RunPool.Rent();
                run.Begin(opening, version, from);
            }

            run.Add(routing, record);
        }

        if (run is null)
        {
            if (to <= from) return;
            run = RunPool.Rent();
            run.Begin(opening, opening.Rules.VersionAt(from), from);
        }

        run.End(to, Math.Max(0, end - Math.Max(to, run.To)), shards);
        runs.Add(run);
    }

    /// <summary>The settings that apply to the record at this offset.</summary>
    public ShardSettings SettingsAt(SourceOpening opening, long offset) => versions(opening.Rules.VersionAt(offset));

    private RecordRouting RulesOf(long version)
    {
        if (!rules.TryGetValue(version, out var found)) rules.Add(version, found = new RecordRouting(versions(version)));
        return found;
    }
}
