using System.Runtime.InteropServices;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Sources;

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
        else Build(opening, from, AsSpan(records), to, end, runs);
    }

    // No run crosses the end of the warm history, because a shard may have to wait there.
    private void BuildWarm(SourceOpening opening, long from, IReadOnlyList<LogRecord> records, long to, long end, List<RoutedRun> runs)
    {
        var until = opening.WarmUntil;
        List<LogRecord> warm = [.. records.TakeWhile(record => record.Offset < until).Select(record => record with { IsWarm = true })];
        var hasLive = warm.Count < records.Count || to > until;
        Build(opening, from, AsSpan(warm), hasLive ? until : to, end, runs);
        if (hasLive) Build(opening, until, AsSpan(records)[warm.Count..], to, end, runs);
    }

    private void Build(SourceOpening opening, long from, ReadOnlySpan<LogRecord> records, long to, long end, List<RoutedRun> runs)
    {
        if (opening.Reader is not null && !records.IsEmpty)
        {
            // The only reader of a partition need not agree with other shards, so it splits the records itself with its current rules.
            Begin(opening, opening.Rules.VersionAt(records[^1].Offset), from, records, runs).End(to, end);
            return;
        }

        if (opening.Barrier < to) to = opening.Barrier.Value;
        while (!records.IsEmpty && records[^1].Offset >= opening.Barrier)
        {
            // The log has no further record before the resharding barrier.
            to = opening.Barrier.Value;
            records[^1].Chunk?.Release();
            records = records[..^1];
        }

        if (records.IsEmpty && to > from) Begin(opening, opening.Rules.VersionAt(from), from, [], runs).End(to, end);
        while (!records.IsEmpty)
        {
            var version = opening.Rules.VersionAt(records[0].Offset);
            var count = RunLength(opening, version, records);
            var run = Begin(opening, version, from, records[..count], runs);
            run.Split(RulesOf(version));
            records = records[count..];
            run.End(records.IsEmpty ? to : records[0].Offset, end);
            from = run.To;
        }
    }

    private static RoutedRun Begin(SourceOpening opening, long version, long from, ReadOnlySpan<LogRecord> records, List<RoutedRun> runs)
    {
        var run = RunPool.Rent();
        run.Begin(opening, version, from, records);
        runs.Add(run);
        return run;
    }

    // A run ends when it exceeds its size limit, or where another configuration version begins.
    private static int RunLength(SourceOpening opening, long version, ReadOnlySpan<LogRecord> records)
    {
        var count = 1;
        long bytes = records[0].Value.Length;
        while (count < records.Length && bytes <= RunBytesMax && opening.Rules.VersionAt(records[count].Offset) == version)
            bytes += records[count++].Value.Length;
        return count;
    }

    private static ReadOnlySpan<LogRecord> AsSpan(IReadOnlyList<LogRecord> records) => records switch
    {
        List<LogRecord> list => CollectionsMarshal.AsSpan(list),
        LogRecord[] array => array,
        ArraySegment<LogRecord> segment => segment.AsSpan(),
        _ => records.ToArray(),
    };

    /// <summary>The settings that apply to the record at this offset.</summary>
    public ShardSettings SettingsAt(SourceOpening opening, long offset) => versions(opening.Rules.VersionAt(offset));

    private RecordRouting RulesOf(long version)
    {
        if (!rules.TryGetValue(version, out var found)) rules.Add(version, found = new RecordRouting(versions(version)));
        return found;
    }
}
