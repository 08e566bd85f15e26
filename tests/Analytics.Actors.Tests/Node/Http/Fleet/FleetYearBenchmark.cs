using System.Diagnostics;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Google.Protobuf;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>Measures the fleet page's request for 12 months of 10,000 chargers with two connectors, each with two outages a week.</summary>
[Trait("Suite", "performance")]
public sealed class FleetYearBenchmark(ITestOutputHelper output)
{
    private const int Chargers = 10_000, Days = 400;
    private const long HourMs = 3_600_000, DayMs = 24 * HourMs;

    [Fact]
    public async Task The_fleet_page_responds_within_two_seconds()
    {
        var chargers = string.Concat(Enumerable.Range(0, Chargers).Select(number => $",[{number + 2},\"CP{number}\",\"S{number / 10}\"]"));
        await using var cluster = new ChargerCluster(fleet: $$"""
            { "chargersRows": [[1,"charger","site"]{{chargers}}],
              "excludedRows": [[1,"from","until"],[2,"{{DateTime.UtcNow.AddDays(-50):yyyy-MM-dd}}","{{DateTime.UtcNow.AddDays(-48):yyyy-MM-dd}}"]] }
            """);
        await StoreFleetAsync(cluster);
        var node = await cluster.StartAsync();

        var watch = Stopwatch.StartNew();
        var fleet = (await node.ReadAsync("/api/v1/fleet?period=12m"))["fleet"]!;
        output.WriteLine($"First request: {watch.Elapsed.TotalSeconds:0.00} s");

        watch.Elapsed.ShouldBeLessThan(TimeSpan.FromSeconds(2));
        ((int)fleet["station_count"]!).ShouldBe(Chargers);
        ((double)fleet["adjusted_uptime"]!).ShouldBeGreaterThan((double)fleet["uptime"]!);
    }

    private static async Task StoreFleetAsync(ChargerCluster cluster)
    {
        var options = cluster.Options();
        var nowMs = cluster.MsAgo(0);
        var random = TestSeed.Random(1);
        await using var store = options.Store.Connect();
        await store.OpenAsync(options.Group, options.Shards, default);
        foreach (var shard in Enumerable.Range(0, Chargers).Select(number => $"CP{number}").GroupBy(options.ShardOf))
        {
            var checkpoint = new ShardCheckpoint
            {
                Shard = shard.Key, Epoch = (await store.TakeOverAsync(shard.Key, "earlier", default)).Epoch, Number = 1, Release = true,
                ShardState = new ShardState { Stations = shard.Count(), InternalTopicsRead = true }.ToByteArray(),
                Entities = [.. shard.SelectMany(charger => RowsOf(charger, nowMs, random))],
                Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
            };
            await store.CommitAsync([checkpoint], default);
        }
    }

    private static IEnumerable<EntityState> RowsOf(string charger, long nowMs, Random random)
    {
        var timelines = new AvailabilityState();
        var attempts = new AttemptsState();
        foreach (var gun in new[] { "1", "2" })
        {
            timelines.Guns.Add(new GunAvailability { Gun = gun, Charger = charger, AsOfMs = nowMs, Intervals = { IntervalsUntil(nowMs, random) } });
            attempts.Guns.Add(new GunAttempts
            {
                Gun = gun, Charger = charger, FirstDay = (int)(nowMs / DayMs) - Days + 1,
                Attempts = { Enumerable.Repeat(4, Days) }, Failed = { Enumerable.Repeat(1, Days) },
            });
        }

        yield return new(EntityKind.Window, StationRows.WindowKey(charger, "UP"), new WindowState { Availability = timelines }.ToByteArray());
        yield return new(EntityKind.Window, StationRows.WindowKey(charger, "TRIES"), new WindowState { Attempts = attempts }.ToByteArray());
    }

    // Only the last eight days keep their sessions.
    private static IEnumerable<GunInterval> IntervalsUntil(long nowMs, Random random)
    {
        for (var timeMs = nowMs - Days * DayMs; timeMs < nowMs - 2 * HourMs;)
        {
            var isRecent = timeMs > nowMs - 8 * DayMs;
            yield return new GunInterval { StartMs = timeMs, State = isRecent ? Availability.Occupied : Availability.Faulted };
            yield return new GunInterval { StartMs = timeMs + HourMs, State = isRecent ? Availability.Available : Availability.Up };
            timeMs += (isRecent ? 6 : random.Next(2, 167)) * HourMs;
        }
    }
}
