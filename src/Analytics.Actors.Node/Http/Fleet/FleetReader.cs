using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The stations of some shards, as their last checkpoints describe them.</summary>
/// <param name="AtMs">The time at which the figures end.</param>
/// <param name="Stations">Sorted by id.</param>
internal sealed record FleetSnapshot(
    IReadOnlyList<SourceViews> Views, IReadOnlyList<ShardId> Shards, long AtMs, IReadOnlyList<FleetStation> Stations)
{
    /// <summary>The times of all guns on each day of the period, oldest first.</summary>
    public IReadOnlyList<FleetFigures> Days { get; init; } = [];
}

/// <summary>
/// Reads the fleet from the store, so that passivated stations count and stay passivated. Nothing is read until somebody asks, and
/// concurrent callers share one read.
/// </summary>
/// <param name="pauseFactor">A snapshot is reused for this multiple of the time that it took to read, which limits the load on the
/// store.</param>
internal sealed class FleetReader(StoredRows stored, TimeProvider time, int pauseFactor, TimeSpan maxAge)
{
    // More concurrent reads would take all connections from the shards that load stations.
    private const int ShardsAtOnce = 2;

    private static readonly TimeSpan MinAge = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private (IReadOnlyList<SourceViews> Views, IReadOnlyList<ShardId> Shards, Task<FleetSnapshot> Snapshot)? latest;
    private long finishedAt;
    private TimeSpan lifetime;
    private volatile FleetSnapshot? lastCompleted;

    /// <summary>The result of the last successful read, of any age, views and shards. Null before the first one.</summary>
    public FleetSnapshot? LastCompleted => lastCompleted;

    public static IReadOnlyList<ShardId> AllShards(INodeInfo node) =>
        [.. Enumerable.Range(0, node.Options.Shards).Select(number => new ShardId(number))];

    public Task<FleetSnapshot> ReadAsync(IReadOnlyList<SourceViews> views, IReadOnlyList<ShardId> shards)
    {
        lock (gate)
        {
            if (latest is not { } known || !known.Views.SequenceEqual(views) || !known.Shards.SequenceEqual(shards)
                || IsOutdated(known.Snapshot))
                latest = (views, shards, Task.Run(() => ReadStoreAsync(views, shards)));
            return latest.Value.Snapshot;
        }
    }

    private bool IsOutdated(Task<FleetSnapshot> snapshot) =>
        snapshot.IsCompleted && (!snapshot.IsCompletedSuccessfully || time.GetElapsedTime(finishedAt) >= lifetime);

    private async Task<FleetSnapshot> ReadStoreAsync(IReadOnlyList<SourceViews> views, IReadOnlyList<ShardId> shards)
    {
        var startedAt = time.GetTimestamp();
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        List<string> topics = [.. views.SelectMany(source => source.Names)];
        List<(SourceViews Views, FleetPeriod Period)> sources = [.. views.Select(source => (source, source.PeriodAt(nowMs)))];
        var stations = new List<FleetStation>[topics.Count == 0 ? 0 : shards.Count];
        var days = new FleetFigures[stations.Length][];
        await Parallel.ForAsync(0, stations.Length, new ParallelOptions { MaxDegreeOfParallelism = ShardsAtOnce }, async (index, _) =>
        {
            var rows = await stored.WindowsOfTopicsAsync(shards[index], topics).ConfigureAwait(false);
            var trend = new FleetTrend(views.Main(), nowMs);
            stations[index] = StationsOf(shards[index], rows, sources, trend);
            days[index] = trend.Days;
        }).ConfigureAwait(false);
        var snapshot = new FleetSnapshot(
            views, shards, nowMs, [.. stations.SelectMany(shard => shard).OrderBy(station => station.Id, StringComparer.Ordinal)])
        {
            Days = [.. Enumerable.Range(0, FleetPeriod.Days).Select(day => FleetFigures.Sum(days.Select(shard => shard[day])))],
        };
        lock (gate)
        {
            lastCompleted = snapshot;
            finishedAt = time.GetTimestamp();
            lifetime = TimeSpan.FromTicks(Math.Clamp(time.GetElapsedTime(startedAt).Ticks * pauseFactor, MinAge.Ticks, maxAge.Ticks));
        }

        return snapshot;
    }

    private static List<FleetStation> StationsOf(
        ShardId shard, IReadOnlyList<EntityState> rows, List<(SourceViews Views, FleetPeriod Period)> sources, FleetTrend trend) =>
    [
        .. rows.GroupBy(row => StationRows.StationOf(row.Key), StringComparer.Ordinal)
            .Select(own => new FleetStation(own.Key, shard.Value, GunsOf(own, sources).ConvertAll(trend.Take)))
            .Where(station => station.Guns.Count > 0),
    ];

    private static List<FleetGun> GunsOf(IEnumerable<EntityState> rows, List<(SourceViews Views, FleetPeriod Period)> sources) =>
        [.. sources.SelectMany(source => GunsOf(rows, source.Views, source.Period)).GroupBy(gun => gun.Key).Select(same => FleetGun.Merge([.. same]))];

    private static IEnumerable<FleetGun> GunsOf(IEnumerable<EntityState> rows, SourceViews views, FleetPeriod period)
    {
        var timelines = StoredGuns.ReadTimelines(RowOf(views.Availability), period);
        return FleetGun.Of(views, period, timelines, StoredGuns.ReadAttempts(RowOf(views.Attempts), period));

        byte[] RowOf(string? topic) =>
            rows.FirstOrDefault(row => topic is not null && StationRows.NameOf(row.Key).SequenceEqual(topic))?.State ?? [];
    }
}
