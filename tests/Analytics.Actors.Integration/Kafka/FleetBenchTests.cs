using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests.Storage;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Runs <c>bench fleet</c> at a tiny scale. Speed is not checked.</summary>
[Trait(Suite.Trait, Suite.Benchmarks)]
public class FleetBenchTests(PostgreSqlServer database) : IClassFixture<PostgreSqlServer>
{
    [RealKafkaFact]
    public async Task The_week_case_calls_modules_only_for_its_backlog_and_drops_its_schema()
    {
        await using var kafka = await KafkaServer.StartAsync();
        using var folder = new TestFolder();

        // The benchmark fails unless the node catches up within --seconds, which can take over two minutes on a busy machine.
        string[] arguments =
        [
            "bench", "fleet", "--cases", "week", "--stations", "3", "--seconds", "240", "--json",
            "--bootstrap", kafka.Bootstrap, "--postgres", database.Administration,
        ];
        using var bench = AnalyticsProcess.Start(folder.Path, [("TMPDIR", folder.Path)], arguments, program: AnalyticsProcess.Workshop);
        (await bench.ExitAsync(TimeSpan.FromMinutes(12))).ShouldBe(0, bench.State());

        var figures = JsonNode.Parse(bench.Output)!.AsArray().ToDictionary(figure => (string)figure!["variant"]!, figure => (double)figure!["value"]!);
        figures["3 chargers, full week: backlog, module calls"].ShouldBeInRange(3, 20);
        figures["3 chargers, full week: backlog, WAL without page images"].ShouldBeInRange(0.1, figures["3 chargers, full week: backlog, WAL"]);
        figures["3 chargers, full week: stored state"].ShouldBeGreaterThan(10);
        database.Execute("SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'analytics_bench%'").ShouldBe(0L);
        database.Execute("SELECT count(*) FROM pg_replication_slots").ShouldBe(0L);
    }
}
