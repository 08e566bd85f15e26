using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests.Storage;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Runs the main job of <c>bench scale-out</c> at a small scale. Speed is not checked.</summary>
[Trait(Suite.Trait, Suite.Benchmarks)]
public class ScaleOutBenchTests(PostgreSqlServer database) : IClassFixture<PostgreSqlServer>
{
    [Fact]
    public async Task The_main_job_reports_the_work_of_the_database_and_needs_no_commit_per_station()
    {
        using var folder = new TestFolder();
        string[] arguments =
        [
            "bench", "scale-out", "--cases", "main-1,model-1,model-2", "--records", "2000", "--seconds", "5", "--no-warm-up", "--json",
            "--postgres", database.Administration,
        ];
        using var bench = AnalyticsProcess.Start(folder.Path, [("TMPDIR", folder.Path)], arguments, program: AnalyticsProcess.Workshop);
        (await bench.ExitAsync(TimeSpan.FromMinutes(8))).ShouldBe(0, bench.State());

        var figures = JsonNode.Parse(bench.Output)!.AsArray().ToDictionary(figure => (string)figure!["variant"]!, figure => (double)figure!["value"]!);
        foreach (var name in (string[])["main-1, rows", "main-1, WAL", "model-1, CPU of PostgreSQL", "model-2, measured speed-up"])
            figures[name].ShouldBeGreaterThan(0, name);
        figures["model-1, commits"].ShouldBeInRange(1, 25);
        database.Execute("SELECT count(*) FROM pg_replication_slots").ShouldBe(0L);
    }
}
