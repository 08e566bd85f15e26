using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Lints the Java sources of <c>bench kafka-streams</c>, and runs the scenario at a tiny scale. Speed is not checked.</summary>
[Trait(Suite.Trait, Suite.Benchmarks)]
public class KafkaStreamsBenchTests
{
    [KafkaStreamsFact]
    public async Task The_jobs_compile_without_warnings()
    {
        using var folder = new TestFolder();
        var sources = Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "kafka-streams"), "*.java");
        sources.SelectMany(File.ReadLines).Where(line => line.Length > 140).ShouldBeEmpty();
        var jars = KafkaStreamsFactAttribute.Libraries.SelectMany(library => Directory.GetFiles(library, "*.jar"));
        var classPath = string.Join(Path.PathSeparator, jars);
        // The category "path" concerns the manifests of the jars, which can name files that Kafka does not ship.
        await using var compiler = new JavaProcess(
            ["com.sun.tools.javac.Main", "-Xlint:all,-path", "-Werror", "-proc:none", "-cp", classPath, "-d", folder.Path, .. sources]);
        (await compiler.ExitAsync()).ShouldBe(0, compiler.LastLines(40));
    }

    [KafkaStreamsFact]
    public async Task Both_programs_account_for_all_records_and_all_energy()
    {
        await using var kafka = await KafkaServer.StartAsync();
        using var folder = new TestFolder();
        string[] arguments =
        [
            "bench", "kafka-streams", "--stations", "10", "--records", "2800", "--runs", "1", "--json", "--exactly-once", "--bootstrap", kafka.Bootstrap,
            .. KafkaStreamsFactAttribute.Libraries.SelectMany(jars => (string[])["--kafka-libs", jars]),
        ];
        // Optimizing JIT compilation would cost more CPU time than it saves in so short a run.
        using var bench = AnalyticsProcess.Start(
            folder.Path, [("TMPDIR", folder.Path), ("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")], arguments,
            program: AnalyticsProcess.Workshop);
        (await bench.ExitAsync(TimeSpan.FromMinutes(8))).ShouldBe(0, bench.State());

        var figures = JsonNode.Parse(bench.Output)!.AsArray().ToDictionary(figure => (string)figure!["variant"]!, figure => figure!);
        figures.Keys.Count(name => !name.EndsWith("brokers", StringComparison.Ordinal)).ShouldBe((5 * 5) + 3);
        foreach (var name in (string[])["main", "main-plain", "main-python"])
            ((double)figures[$"{name}, exactly-once: results"]["value"]!).ShouldBe(2 * 2_800);
        foreach (var (name, figure) in figures) ((double)figure["ratio"]!).ShouldBePositive(name);
        ((double)figures["uc2, exactly-once: results"]["value"]!).ShouldBeGreaterThanOrEqualTo(10 * 5);
        ((double)figures["ocpp, exactly-once: results"]["limit"]!).ShouldBe(10 * 12);
        Directory.GetDirectories(folder.Path, "analytics-bench-*").ShouldBeEmpty();
    }
}
