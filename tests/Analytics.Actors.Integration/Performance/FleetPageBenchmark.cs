using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Google.Protobuf;
using Xunit.Abstractions;
using static Analytics.Actors.Integration.Performance.StoredFleet;

namespace Analytics.Actors.Integration.Performance;

/// <summary>
/// Measures the fleet's page with 10,000 passivated chargers. Each has two guns with a history of 400 days, eight sessions per day and an
/// outage every ten days, and a large row of another topic.
/// </summary>
[Trait(Suite.Trait, Suite.Performance)]
public sealed class FleetPageBenchmark(Browser browser, ITestOutputHelper output) : IClassFixture<Browser>
{
    [BrowserTheory]
    [InlineData("SQLite")]
    [InlineData("PostgreSQL")]
    public Task The_first_visit(string database) => Comparison.RunAsync(output, async build =>
    {
        var random = TestSeed.Random(1);
        using var node = await StartAsync(build, isPostgreSql: database == "PostgreSQL", fleet: null, (charger, nowMs) => RowsOf(charger, nowMs, random));

        await using var shown = await browser.OpenAsync(node.Address, "modules");
        var tookMs = await shown.Page.EvaluateFunctionAsync<double>("""
            () => new Promise(resolve => {
              const start = performance.now();
              new MutationObserver(() => document.querySelector(".filters") && requestAnimationFrame(() => resolve(performance.now() - start)))
                .observe(document.querySelector("main"), { childList: true });
              location.hash = "#/stations";
            })
            """);
        (await shown.TextAsync()).ShouldContain("20,000 connectors at 10,000 stations");
        return [new Figure($"fleet page: first visit with 10,000 chargers, {database}, ms", tookMs, "< 1,000")];
    });

    private static IEnumerable<EntityState> RowsOf(string charger, long nowMs, Random random)
    {
        var (availability, attempts) = (new AvailabilityState(), new AttemptsState());
        foreach (var gun in new[] { "1", "2" })
        {
            availability.Guns.Add(new GunAvailability { Gun = gun, Charger = charger, AsOfMs = nowMs, Intervals = { TimelineOf(nowMs, random) } });
            attempts.Guns.Add(new GunAttempts
            {
                Gun = gun, Charger = charger, FirstDay = (int)(nowMs / DayMs) + 1 - Days,
                Attempts = { Enumerable.Range(0, Days).Select(_ => random.Next(4, 13)) }, Failed = { Enumerable.Range(0, Days).Select(_ => random.Next(2)) },
            });
        }

        attempts.Recent.AddRange(Enumerable.Range(0, 100).Select(_ => nowMs - random.NextInt64(6 * DayMs)).Order()
            .Select(startMs => new ChargeAttempt { Gun = "1", StartMs = startMs, EndMs = startMs + HourMs, Kwh = 50 * random.NextDouble() }));
        var grid = new byte[16_000];
        random.NextBytes(grid);
        yield return new EntityState(EntityKind.Window, StationRows.WindowKey(charger, "POWER"), grid);
        yield return new EntityState(EntityKind.Window, StationRows.WindowKey(charger, "UP"), new WindowState { Availability = availability }.ToByteArray());
        yield return new EntityState(EntityKind.Window, StationRows.WindowKey(charger, "TRIES"), new WindowState { Attempts = attempts }.ToByteArray());
    }

    private static IEnumerable<GunInterval> TimelineOf(long nowMs, Random random)
    {
        for (var atMs = nowMs - Days * DayMs; atMs < nowMs - 8 * DayMs; atMs += 10 * DayMs)
        {
            yield return new GunInterval { StartMs = atMs, State = Availability.Offline };
            yield return new GunInterval { StartMs = atMs + random.NextInt64(1, 12 * HourMs), State = Availability.Up };
        }

        for (var atMs = nowMs - 8 * DayMs; atMs < nowMs; atMs += 3 * HourMs)
        {
            yield return new GunInterval { StartMs = atMs, State = Availability.Occupied };
            yield return new GunInterval { StartMs = atMs + random.NextInt64(1, HourMs), State = Availability.Available };
        }

        if (random.Next(30) == 0)
            yield return new GunInterval { StartMs = nowMs - random.NextInt64(HourMs), State = Availability.Faulted, ErrorCodes = { "GroundFailure" } };
    }
}
