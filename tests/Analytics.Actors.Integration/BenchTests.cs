using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration;

/// <summary>
/// Runs the Kafka benchmarks at a tiny scale. Each scenario compares what its nodes applied and uploaded with what it produced, and fails if a record
/// is lost or duplicated. Speed is not checked.
/// </summary>
[Trait(Suite.Trait, Suite.Benchmarks)]
public class BenchTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    [Theory]
    [InlineData("mix", "keyed; keyed, processor; not keyed; not keyed, against consume; not keyed, processor", "--records", "4000", "--stations", "50")]
    [InlineData("latency", "keyed, p50; keyed, p99; keyed, p99.9; keyed, load; keyed, maximum; keyed, processor; "
        + "not keyed, p50; not keyed, p99; not keyed, p99.9; not keyed, load; not keyed, maximum; not keyed, processor", "--records",
        "1000", "--stations", "50", "--seconds", "1")]
    [InlineData("questions", "question, p50; question, p99; record, p50; record, p99; node's processor", "--stations", "50", "--seconds", "1")]
    [InlineData("control", "reading to command, p50; reading to command, p99; CPU time under load; CPU time with pending timers; "
        + "CPU time with the same keys and no timers", "--stations", "200", "--records", "2000", "--seconds", "1")]
    [InlineData("rehearsal", "dry run", "--stations", "30")]
    [InlineData("scale-out", "unkeyed-1, CPU of all nodes; unkeyed-1, node / busiest thread; unkeyed-1, bytes fetched / in topics; "
        + "unkeyed-2, CPU of all nodes; unkeyed-2, CPU of the busiest node; unkeyed-2, projected speed-up; unkeyed-2, bytes fetched / in topics; "
        + "keyed-1, CPU of all nodes; keyed-1, node / busiest thread; keyed-1, bytes fetched / in topics; "
        + "catch-up-1, CPU of all nodes; catch-up-1, node / busiest thread; catch-up-1, bytes fetched / in topics",
        "--cases", "unkeyed-1,unkeyed-2,keyed-1,catch-up-1", "--records", "2000", "--stations", "50")]
    public async Task A_scenario_counts_every_record_once_and_removes_its_temporary_files(string scenario, string variants, params string[] options)
    {
        using var folder = new TestFolder();
        using var bench = Start(folder, [scenario, "--runs", "1", "--no-warm-up", "--json", .. options]);
        (await bench.ExitAsync(Limit)).ShouldBe(0, bench.State());
        using var document = JsonDocument.Parse(bench.Output);
        var figures = document.RootElement.EnumerateArray().ToList();
        string.Join("; ", figures.Select(figure => figure.GetProperty("variant").GetString())).ShouldBe(variants);
        foreach (var figure in figures.Where(figure => figure.GetProperty("unit").GetString() is "records/s" or "s"))
            figure.GetProperty("value").GetDouble().ShouldBeGreaterThan(0, figure.GetRawText());
        Left(folder).ShouldBeEmpty();
    }

    [NumPyFact]
    public Task The_vectorized_scenario_reports_every_variant() => A_scenario_counts_every_record_once_and_removes_its_temporary_files(
        "vectorized", "nothing, single calls; nothing, vectorized; model, plain Python; model, single calls; model, vectorized; "
        + "model, vectorized, overhead; nothing, single calls, node CPU; nothing, single calls, Python CPU; nothing, vectorized, node CPU; "
        + "nothing, vectorized, Python CPU; model, single calls, node CPU; model, single calls, Python CPU; model, vectorized, node CPU; "
        + "model, vectorized, Python CPU", "--stations", "50");

    [Fact]
    public async Task Ctrl_C_stops_the_benchmark_and_all_its_child_processes()
    {
        using var folder = new TestFolder();
        // The benchmark has so many runs that it cannot finish before the signal arrives.
        using var bench = Start(folder, "mix", "--records", "4000", "--stations", "50", "--runs", "1000");
        // The node's folder exists once the broker and the node are running.
        await Wait.UntilAsync(() => Left(folder).Count > 0, Limit, bench.State);
        var children = Children(bench.Id);
        children.ShouldNotBeEmpty();
        bench.Send(Signal.Interrupt);
        (await bench.ExitAsync(Limit)).ShouldBe(1, bench.State());
        bench.Errors.ShouldContain("interrupted by a signal");
        Left(folder).ShouldBeEmpty();
        await Wait.UntilAsync(() => children.All(child => !Directory.Exists($"/proc/{child}")), Limit, () => "its children have ended");
    }

    private static AnalyticsProcess Start(TestFolder folder, params string[] arguments) =>
        AnalyticsProcess.Start(folder.Path, [("TMPDIR", folder.Path)], ["bench", .. arguments], program: AnalyticsProcess.Workshop);

    private static List<string> Left(TestFolder folder) => [.. Directory.EnumerateDirectories(folder.Path, "analytics-bench-*")];

    private static List<string> Children(int process) => [.. Directory.EnumerateDirectories($"/proc/{process}/task").SelectMany(ChildrenOfThread)];

    private static string[] ChildrenOfThread(string task)
    {
        try
        {
            return File.ReadAllText(Path.Combine(task, "children")).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        }
        catch (IOException)
        {
            // The thread has exited since the directory was listed.
            return [];
        }
    }
}
