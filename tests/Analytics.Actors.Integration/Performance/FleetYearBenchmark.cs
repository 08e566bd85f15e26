using System.Diagnostics;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Google.Protobuf;
using Xunit.Abstractions;
using static Analytics.Actors.Integration.Performance.StoredFleet;

namespace Analytics.Actors.Integration.Performance;

/// <summary>Measures the fleet page's request for 12 months of 10,000 chargers with two connectors, each with two outages a week.</summary>
[Trait(Suite.Trait, Suite.Performance)]
public sealed class FleetYearBenchmark(ITestOutputHelper output)
{
    [Fact]
    public Task The_first_request() => Comparison.RunAsync(output, async build =>
    {
        var chargers = string.Concat(Enumerable.Range(0, Chargers).Select(number => $",[{number + 2},\"{IdOf(number)}\",\"S{number / 10}\"]"));
        var tables = $$"""
            { "chargersRows": [[1,"charger","site"]{{chargers}}],
              "excludedRows": [[1,"from","until"],[2,"{{DateTime.UtcNow.AddDays(-50):yyyy-MM-dd}}","{{DateTime.UtcNow.AddDays(-48):yyyy-MM-dd}}"]] }
            """;
        var random = TestSeed.Random(1);
        using var node = await StartAsync(build, isPostgreSql: false, tables, (charger, nowMs) => RowsOf(charger, nowMs, random));

        var watch = Stopwatch.StartNew();
        var fleet = (await node.GetAsync("/api/v1/fleet?period=12m")).GetProperty("fleet");
        watch.Stop();

        fleet.GetProperty("station_count").GetInt32().ShouldBe(Chargers);
        fleet.GetProperty("adjusted_uptime").GetDouble().ShouldBeGreaterThan(fleet.GetProperty("uptime").GetDouble());
        return [new Figure("fleet page: first request for 12 months, ms", watch.Elapsed.TotalMilliseconds, "< 2,000")];
    });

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
