using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Storage;
using Analytics.Actors.Tests.Workshop.Bench;
using Google.Protobuf;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>
/// The time limit for the fleet's page with 10,000 passivated chargers. Each has two guns with a history of 400 days, eight sessions per day and an
/// outage every ten days, and a large row of another topic.
/// </summary>
[Trait("Suite", "performance")]
[Collection(IsolatedTests.Name)]
public sealed class FleetPerformanceTests(Browser browser, ITestOutputHelper output) : IClassFixture<Browser>
{
    private const int Chargers = 10_000, Days = 400, Shards = 16;
    private const long HourMs = 3_600_000, DayMs = 24 * HourMs;

    [BrowserTheory]
    [InlineData("SQLite")]
    [InlineData("PostgreSQL")]
    public async Task The_first_visit_of_the_page_takes_less_than_a_second(string database)
    {
        using var server = database == "PostgreSQL" ? new PostgreSqlServer() : null;
        await using var cluster = new ChargerCluster();
        var options = cluster.Options() with { Shards = Shards };
        if (server is not null) options = options with { Store = new StoreOptions { Url = server.NewSchema() } };
        await FillAsync(options, cluster.MsAgo(0));
        var node = await cluster.StartAsync(options);

        await using var shown = await browser.OpenAsync(node.Server.Address!, "modules");
        var cpuBefore = Environment.CpuUsage.TotalTime;
        var tookMs = await shown.Page.EvaluateFunctionAsync<double>("""
            () => new Promise(resolve => {
              const start = performance.now();
              new MutationObserver(() => document.querySelector(".filters") && requestAnimationFrame(() => resolve(performance.now() - start)))
                .observe(document.querySelector("main"), { childList: true });
              location.hash = "#/stations";
            })
            """);
        output.WriteLine($"{database}: {tookMs:0} ms, with {(Environment.CpuUsage.TotalTime - cpuBefore).TotalMilliseconds:0} ms of CPU time in the node");
        (await shown.TextAsync()).ShouldContain("20,000 connectors at 10,000 stations");
        (await FleetTests.InMemoryAsync(node)).ShouldBe(0);
        tookMs.ShouldBeLessThan(1_000);
    }

    private static async Task FillAsync(NodeOptions options, long nowMs)
    {
        var random = new Random(1);
        await using var store = options.Store.Connect();
        await store.OpenAsync(options.Group, Shards, default);
        foreach (var chargers in Enumerable.Range(0, Chargers).Select(number => $"CP{number:D5}").GroupBy(options.ShardOf))
        {
            var recovered = await store.TakeOverAsync(chargers.Key, "earlier", default);
            var checkpoint = new ShardCheckpoint
            {
                Shard = chargers.Key, Epoch = recovered.Epoch, Number = 1, Release = true,
                ShardState = new ShardState { Stations = chargers.Count(), InternalTopicsRead = true }.ToByteArray(),
                Entities = [.. chargers.SelectMany(charger => RowsOf(charger, nowMs, random))],
                Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
            };
            (await store.CommitAsync([checkpoint], default)).ShouldBe([CheckpointOutcome.Committed]);
        }
    }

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
