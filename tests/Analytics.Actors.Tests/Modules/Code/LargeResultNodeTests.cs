using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests what the commands say about results and uploads that exceed maxRecordBytes.</summary>
[Trait("Tier", "Component")]
public sealed class LargeResultNodeTests : IAsyncLifetime
{
    private const string Pipeline = """
        {
          "topics": { "METERS": { "envelope": "list", "fields": ["n"], "start": "earliest" } },
          "modules": {
            "m": { "topics": ["METERS"], "code": "python:large:f", "callTimeout": "10min", "batch": { "deadline": "10min" } },
            "single": { "topics": ["METERS"], "code": "python:large:f", "callTimeout": "10min", "batch": "none" }
          }
        }
        """;

    private readonly RecomputeCluster cluster = new(Pipeline);

    public async Task InitializeAsync()
    {
        await File.WriteAllTextAsync(cluster.PathOf("modules/large.py"), "def f(station_id, data): return {'text': 'x' * data['n']}");
        await cluster.StartNodeAsync(options => options with { MaxRecordBytes = 16_000 });
    }

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Theory]
    [InlineData(15_900)]
    [InlineData(100_000)]
    public async Task A_station_whose_result_was_too_large_is_not_OK_until_its_next_result(int bytes)
    {
        await cluster.SendAsync("METERS", 0, $$"""[{"stationId":"S1","n":{{bytes}}},{"stationId":"S2","n":1}]""", RecomputeCluster.NowMs);
        await cluster.Node!.WaitUntilAsync("two dead letters", async () => (await cluster.Node.ReadAsync("/api/v1/dead-letters")).AsArray().Count == 2);

        var why = await WhyAsync();

        why.ShouldNotStartWith("OK");
        foreach (var module in (string[])["m", "single"]) why.ShouldContain($"Module {module} failed");
        await cluster.SendAsync("METERS", 0, """[{"stationId":"S1","n":1}]""", RecomputeCluster.NowMs);
        await cluster.Node.WaitUntilAsync("the station is OK", async () => (await WhyAsync()).StartsWith("OK", StringComparison.Ordinal));
        await cluster.Node.DisposeAsync();
        await cluster.StartNodeAsync(options => options with { MaxRecordBytes = 16_000 });
        (await WhyAsync()).ShouldNotContain("dead letter:");
    }

    [Fact]
    public async Task The_results_and_the_check_of_the_demo_count_the_stations_that_a_part_does_not_list()
    {
        List<string> stations = [.. Enumerable.Range(0, 130).Select(number => $"S{number}".PadRight(90, '-'))];
        var items = stations.Select(station => $$"""{"stationId":"{{station}}","n":400}""");
        await cluster.SendAsync("METERS", 0, $"[{string.Join(',', items)}]", RecomputeCluster.NowMs);
        await cluster.Node!.WaitUntilAsync("the last part", async () => (await cluster.OutputsAsync("m")).Any(part => part.Header("aa-complete") == "true"));
        var parts = (await cluster.OutputsAsync("m")).ConvertAll(part => DemoUpload.Read(part.Record.Value).Upload!);
        var count = parts[0].MissingCount.ShouldNotBeNull();

        (await cluster.RunAsync("results", "m", "--limit", "500")).Output.ShouldContain($"missing: {count}, not listed");
        (await cluster.RunAsync("results", "m", "--limit", "500", "--json")).Output.ShouldContain($"\"missing_count\":{count}");
        OpenBatch? open = null;
        foreach (var part in parts)
        {
            BatchCheck.InBatch(part, stations, open).ShouldBeEmpty();
            open = BatchCheck.After(part, stations, open, 0);
        }

        open.ShouldBeNull();
        BatchCheck.InBatch(parts[0] with { MissingCount = count - 1 }, stations, null).ShouldHaveSingleItem();
    }

    private async Task<string> WhyAsync() => (await CommandRun.AtAsync(cluster.Node!, "station", "S1", "why")).Output;
}
