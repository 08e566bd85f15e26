using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Runs <c>bench live</c> with short phases. Only the added round trips are checked for their time.</summary>
[Trait(Suite.Trait, Suite.Benchmarks)]
public class LiveBenchTests
{
    [KafkaStreamsFact]
    public async Task Both_programs_upload_every_record_through_restarts_and_a_crash()
    {
        await using var kafka = await KafkaServer.StartAsync();
        using var folder = new TestFolder();
        string[] arguments =
        [
            "bench", "live", "--cases", "distant,streams-tuned", "--stations", "200", "--seconds", "4", "--json",
            "--bootstrap", kafka.Bootstrap, "--postgres", await SharedPostgreSql.CreateDatabaseAsync(),
            .. KafkaStreamsFactAttribute.Libraries.SelectMany(jars => (string[])["--kafka-libs", jars]),
        ];
        using var bench = AnalyticsProcess.Start(
            folder.Path, [("TMPDIR", folder.Path), ("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")], arguments, program: AnalyticsProcess.Workshop);
        (await bench.ExitAsync(TimeSpan.FromMinutes(12))).ShouldBe(0, bench.State());

        var figures = JsonNode.Parse(bench.Output)!.AsArray().ToDictionary(figure => (string)figure!["variant"]!, figure => (double)figure!["value"]!);
        figures.Count.ShouldBe(2 * 8);
        figures.Values.ShouldAllBe(value => value > 0);
        figures["distant: steady, median wait"].ShouldBeGreaterThan(4 * 20, "a record waits for two commits of two round trips");
        Directory.GetDirectories(folder.Path, "analytics-bench-*").ShouldBeEmpty();
    }
}
