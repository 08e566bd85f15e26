using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Tests.Workshop.Bench;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Reports takeover times and checkpoint sizes for the scenario of <see cref="StateSizeTests"/>.</summary>
[Trait("Suite", "performance")]
[Collection(IsolatedTests.Name)]
public sealed class StateSizePerformanceTests(PostgreSqlServer server, ITestOutputHelper output) : IClassFixture<PostgreSqlServer>
{
    [Fact]
    public async Task Takeover_and_steady_state_with_up_to_a_hundred_thousand_stations()
    {
        foreach (var isPostgreSql in new[] { false, true })
        {
            foreach (var (stations, changed) in new[] { (100, 10), (1_000, 10), (10_000, 10), (100_000, 10), (1_000, 100), (100_000, 100) })
            {
                var watch = new Stopwatch();
                List<double> takeoverMs = [];
                var cost = await StateSizeTests.MeasureAsync(
                    server, isPostgreSql, stations, changed, watch.Restart, () => takeoverMs.Add(watch.Elapsed.TotalMilliseconds));
                var medianMs = takeoverMs.Order().ElementAt(takeoverMs.Count / 2);
                var log = isPostgreSql ? string.Create(CultureInfo.InvariantCulture, $", {cost.LogBytes:0} bytes of write-ahead log") : "";
                output.WriteLine(string.Create(CultureInfo.InvariantCulture,
                    $"{(isPostgreSql ? "PostgreSQL" : "SQLite")}, {stations} stations with full windows: median {medianMs:0.0} ms from assignment "
                        + $"to the first processed record, {cost.Loaded} rows read; {changed} stations change: {cost.Rows:0.0} rows, {cost.Bytes:0} "
                        + $"bytes{log}"));
                cost.TakenOver.ShouldBe(0);
            }
        }
    }
}
