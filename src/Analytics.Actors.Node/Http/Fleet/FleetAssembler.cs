using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Builds one <see cref="FleetSnapshot"/> from the rows of shards. Several threads may add shards at once.</summary>
internal sealed class FleetAssembler(FleetRequest request, long nowMs)
{
    private readonly GunCalculator[] sources = [.. request.Views.Select(views => new GunCalculator(views, request.Policy, request.Period, nowMs))];
    private readonly Lock gate = new();
    private readonly List<FleetStation> stations = [];
    private readonly List<FleetTrend> trends = [];

    // A replaced id ends when its successor begins, which can be in any shard.
    private readonly List<StoredStation> renamed = [];

    private ChargerTable Chargers => request.Policy.Chargers;

    public void Add(ShardId shard, IReadOnlyList<EntityState> rows)
    {
        var trend = NewTrend();
        List<FleetStation> complete = [];
        List<StoredStation> waiting = [];
        foreach (var own in rows.GroupBy(row => StationRows.StationOf(row.Key), StringComparer.Ordinal))
        {
            var station = new StoredStation(own.Key, shard.Value, Array.ConvertAll(sources, source => Read(own, source)));
            if (station.Chargers.Any(Chargers.HasSeveralIds)) waiting.Add(station);
            else complete.Add(Calculate(station, trend, null));
        }

        lock (gate)
        {
            stations.AddRange(complete);
            renamed.AddRange(waiting);
            trends.Add(trend);
        }
    }

    public FleetSnapshot Finish()
    {
        if (sources.Length == 0) return new FleetSnapshot(request, nowMs, []);
        var trend = NewTrend();
        trends.Add(trend);
        var separate = CalculateRenamed(trend);
        List<GunPlace> places =
            [.. stations.Concat(separate).SelectMany(station => station.Guns, (station, gun) => new GunPlace(station.Id, gun.Charger, gun.Name))];
        stations.AddRange(Join(separate));
        var period = request.Period.At(request.Views.Main().Clock, nowMs);
        var listed = stations.Select(station => station.WithoutAbsentGuns()).Where(station => station.Guns.Count > 0);
        return new FleetSnapshot(request, nowMs, [.. listed.OrderBy(station => station.Id, StringComparer.Ordinal)])
        {
            Days = [.. trends.Select(part => part.Days).Aggregate(AddDays)],
            TableWarnings = request.IsWholeFleet ? [.. request.Policy.DescribeUnmatchedRows(places, new UtcRange(period.FromMs, period.UntilMs))] : [],
        };
    }

    private static StoredViews Read(IEnumerable<EntityState> rows, GunCalculator source)
    {
        return new StoredViews(
            StoredGuns.ReadTimelines(RowOf(source.Views.Availability), source.Period), StoredGuns.ReadAttempts(RowOf(source.Views.Attempts), source.Period));

        byte[] RowOf(string? topic) =>
            rows.FirstOrDefault(row => topic is not null && StationRows.NameOf(row.Key).SequenceEqual(topic))?.State ?? [];
    }

    private static IEnumerable<FleetFigures> AddDays(IEnumerable<FleetFigures> sum, IEnumerable<FleetFigures> days) =>
        [.. sum.Zip(days, (one, other) => FleetFigures.Sum([one, other]))];

    private FleetTrend NewTrend() =>
        request.HasTrend ? new(request.Views.Main().Clock, request.Period.At(request.Views.Main().Clock, nowMs)) : FleetTrend.Empty;

    private FleetStation Calculate(StoredStation station, FleetTrend trend, Func<string, long?>? firstMsInFleet)
    {
        var guns = sources.Zip(station.Sources, (source, stored) => source.GunsOf(station.Id, stored.Timelines, stored.Attempts, firstMsInFleet))
            .SelectMany(ofSource => ofSource).GroupBy(gun => gun.Key).Select(same => FleetGun.Merge([.. same]));
        return new FleetStation(station.Id, station.Shard, [.. guns.Select(trend.Add)]);
    }

    private List<FleetStation> CalculateRenamed(FleetTrend trend)
    {
        var starts = renamed.SelectMany(station => station.Sources).SelectMany(stored => stored.Timelines).Where(gun => gun.Intervals.Length > 0)
            .ToLookup(gun => gun.Charger, gun => (long?)gun.Intervals[0].StartMs, StringComparer.Ordinal);
        Func<string, long?>? firstMsInFleet = request.IsWholeFleet ? charger => starts[charger].Min() : null;
        return renamed.ConvertAll(station => Calculate(station, trend, firstMsInFleet));
    }

    // All figures of a charger go to the station of its id in service, even if a former id belongs to another station.
    private IEnumerable<FleetStation> Join(List<FleetStation> separate) =>
        from station in separate
        from gun in station.Guns
        group (Station: station, Gun: gun) by Chargers.CurrentIdOf(gun.Charger) into charger
        let latest = charger.MaxBy(entry => (entry.Gun.IsInService, entry.Gun.Recency))
        let isOwnStation = latest.Gun.Name == latest.Gun.Connector
        from joined in FleetGun.Join(charger.Select(entry => entry.Gun), charger.Key, isOwnStation)
        group (Gun: joined, latest.Station.Shard) by isOwnStation ? charger.Key : latest.Station.Id into guns
        select new FleetStation(guns.Key, guns.First().Shard, [.. guns.Select(entry => entry.Gun)]);

    private sealed record StoredViews(List<CompactTimeline> Timelines, List<GunAttempts> Attempts);

    private sealed record StoredStation(string Id, int Shard, StoredViews[] Sources)
    {
        public IEnumerable<string> Chargers =>
            Sources.SelectMany(stored => stored.Timelines.Select(gun => gun.Charger).Concat(stored.Attempts.Select(gun => gun.Charger)));
    }
}
