using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop;

namespace Analytics.Actors.Integration;

/// <summary>Runs the <c>demo</c> command as a process, and tests its report, its detection of injected faults and its shutdown.</summary>
public class DemoTests
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(180);
    private static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(180);

    [Fact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_dropped_and_a_duplicated_record_are_reported_and_fail_the_run()
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(folder, 1, "--duration", "10s", "--stations", "50", "--fault", "drop=1,dup=1", "--pipeline", Pipeline(folder));
        report.GetProperty("records_lost").GetInt64().ShouldBe(1);
        report.GetProperty("records_duplicated").GetInt64().ShouldBe(1);
        report.GetProperty("verdict").GetString().ShouldBe("failed");
    }

    [Fact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task The_demo_passes_with_additional_modules_that_fail_for_some_stations_are_slow_or_have_no_code()
    {
        using var folder = new TestFolder();
        Directory.CreateDirectory(folder.File("modules"));
        await File.WriteAllTextAsync(folder.File("modules/odd.py"), """
            import time
            def raises(station_id, module_input): return {"a": 1 / (sum(station_id.encode()) % 2)}
            def nothing(station_id, module_input): return None
            def slow(station_id, module_input): time.sleep(0.2); return {"a": 1}
            """);
        var pipeline = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "cluster-config", "pipeline.json"));
        await File.WriteAllTextAsync(folder.File("pipeline.json"), pipeline.Replace("\n  \"modules\": {", """

              "modules": {
                "m_raises": { "topics": ["SCHEDULE-STATION-REALTIME-DATA"], "code": "python:odd:raises" },
                "m_nothing": { "topics": ["SCHEDULE-CAR-PRICE"], "code": "python:odd:nothing" },
                "m_slow": { "topics": ["SCHEDULE-STATION-PARAM"], "code": "python:odd:slow", "batch": { "deadline": "10min" } },
                "m_by_the_clock": { "topics": ["SCHEDULE-DEVICE-GUN"], "code": "python:odd:nothing", "batch": "none", "trigger": { "interval": "2s" } },
                "m_without_code": { "topics": ["SCHEDULE-DEVICE-METER"] },
            """, StringComparison.Ordinal));
        var report = await DemoReports.RunAsync(folder, 0, "--duration", "10s", "--stations", "30", "--pipeline", folder.File("pipeline.json"));
        report.GetProperty("verdict").GetString().ShouldBe("passed");
        report.GetProperty("calls").GetInt64().ShouldBeGreaterThan(report.GetProperty("results").GetInt64());
    }

    [Fact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Killing_one_of_three_nodes_loses_and_duplicates_nothing()
    {
        using var folder = new TestFolder();
        var (file, kept) = (folder.File("report.json"), folder.File("kept"));
        using var demo = AnalyticsProcess.Start(folder.Path, "demo", "--duration", "10min", "--stations", "50", "--rate", "200", "--nodes", "3",
            "--keep", kept, "--report", file, "--pipeline", Pipeline(folder));
        var before = await demo.LineAsync(line => Progress(line, "uploads") > 0, StartLimit);
        Signals.Send(NodesOf(kept, "demo-2.json").Single(), Signal.Kill, demo.State);
        await demo.LineAsync(line => line == "demo-2 exited unexpectedly with code 137", StartLimit);
        await demo.LineAsync(line => Progress(line, "records") >= Progress(before, "records") + 2_000, StartLimit);
        demo.Send(Signal.Terminate);
        (await demo.ExitAsync(EndLimit)).ShouldBe(0, demo.State());
        DemoReports.CheckPassed(DemoReports.Read(file));
    }

    [Fact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_demo_that_is_killed_leaves_no_node_behind()
    {
        using var folder = new TestFolder();
        using var demo = AnalyticsProcess.Start(folder.Path, "demo", "--duration", "10min", "--stations", "10", "--nodes", "2", "--keep", folder.File("kept"),
            "--pipeline", Pipeline(folder));
        await Wait.UntilAsync(() => NodesOf(folder.File("kept")).Count == 2, StartLimit, demo.State);
        demo.Send(Signal.Kill);
        await Wait.UntilAsync(() => NodesOf(folder.File("kept")).Count == 0, StartLimit, () => "nodes still run");
    }

    private static IReadOnlyList<int> NodesOf(string directory, string file = "") =>
        [.. Directory.EnumerateDirectories("/proc").Where(process => IsNodeOf(process, Path.Combine(directory, file)))
            .Select(process => int.Parse(Path.GetFileName(process), CultureInfo.InvariantCulture))];

    private static bool IsNodeOf(string process, string directory)
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline")).Contains($"node\0--config\0{directory}", StringComparison.Ordinal);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task Two_hundred_simulated_stations_lose_and_duplicate_nothing_until_SIGTERM() =>
        DemoReports.CheckSimulatedFleet(await RunUntilAsync(Signal.Terminate, line => Progress(line, "dead letters") >= 20, "--stations", "200", "--rate", "200"));

    [Fact]
    public async Task A_demo_serves_its_dashboard_on_the_given_port_and_Ctrl_C_stops_it_with_its_report()
    {
        using var folder = new TestFolder();
        using var port = new ReservedPort();
        string? dashboard = null;
        var isExplained = false;
        await RunUntilAsync(Signal.Interrupt, HasOutputs, "--stations", "50", "--port", $"{port.Number}", "--pipeline", Pipeline(folder));
        dashboard.ShouldNotBeNull().ShouldContain($"127.0.0.1:{port.Number}/");

        bool HasOutputs(string line)
        {
            if (line.Contains("dashboard http", StringComparison.Ordinal)) dashboard = line;
            isExplained |= line.Contains("dead letters are expected", StringComparison.Ordinal);
            if (Progress(line, "dead letters") > 0) isExplained.ShouldBeTrue("the demo explains its dead letters before it counts them");
            // The first upload can precede the records that make a station ready. The first bad record follows them.
            return Progress(line, "uploads") > 0 && Progress(line, "dead letters") > 0;
        }
    }

    [SharedDataFact]
    [Trait(Suite.Trait, Suite.Properties)]
    public async Task Real_data_are_neither_lost_nor_duplicated()
    {
        using var folder = new TestFolder();

        var report = await DemoReports.RunAsync(folder, 0, "--data", SharedData.Path("data"), "--duration", "15s");

        DemoReports.CheckRealData(report);
    }

    /// <summary>
    /// Returns the pipeline for tests of the demo command itself. It disables the Python modules, whose worker processes take
    /// most of a short demo's CPU time.
    /// </summary>
    private static string Pipeline(TestFolder folder)
    {
        var pipeline = ShippedPipeline.Read();
        foreach (var (_, module) in pipeline["modules"]!.AsObject())
        {
            if (module!["code"] is not null) module["enabled"] = false;
        }

        File.WriteAllText(folder.File("pipeline.json"), pipeline.ToJsonString());
        return folder.File("pipeline.json");
    }

    /// <summary>Runs a demo until a progress line satisfies the condition, stops the demo with the signal, and returns its checked report.</summary>
    private static async Task<JsonElement> RunUntilAsync(Signal signal, Predicate<string> isEnough, params string[] arguments)
    {
        using var folder = new TestFolder();
        var file = folder.File("report.json");
        using var demo = AnalyticsProcess.Start(folder.Path, ["demo", "--duration", "10min", "--report", file, .. arguments]);
        await demo.LineAsync(isEnough, StartLimit);

        demo.Send(signal);
        (await demo.ExitAsync(EndLimit)).ShouldBe(0, demo.State());
        var report = DemoReports.Read(file);
        DemoReports.CheckPassed(report);
        report.GetProperty("seconds").GetDouble().ShouldBeLessThan(600, "the signal ends the demo before its duration is over");
        return report;
    }

    /// <summary>Reads a counter from a progress line such as "5 s running: 2500 records, ...". Returns 0 for any other line.</summary>
    private static long Progress(string line, string counter) => line.Contains(" running: ", StringComparison.Ordinal)
        ? long.Parse(Regex.Match(line, $@"(\d+) {counter},").Groups[1].Value, CultureInfo.InvariantCulture)
        : 0;

    [Theory]
    [InlineData("dance", "dance")]
    [InlineData("demo --speed 3", "--speed")]
    [InlineData("demo --duration fast", "fast")]
    [InlineData("demo --duration 30", "30")]
    [InlineData("demo --stations 0", "--stations 0")]
    [InlineData("demo --nodes 0", "--nodes 0")]
    [InlineData("demo --port 70000", "--port 70000")]
    [InlineData("demo --stations many", "many")]
    [InlineData("demo --fault drop", "--fault drop")]
    [InlineData("demo --fault dup=x", "--fault dup=x")]
    [InlineData("demo --fault lose=1", "--fault lose=1")]
    [InlineData("demo --data FOLDER/no-such-folder", "no-such-folder")]
    [InlineData("demo --pipeline FOLDER/no-such-file.json", "no-such-file.json")]
    [InlineData("demo --pipeline FOLDER/wrong.json", "wrong.json: modules.load_prediction.topics")]
    [InlineData("demo --pipeline FOLDER/own.json", "own.json does not declare the topic SCHEDULE-")]
    [InlineData("demo --data FOLDER", "charged_mel")]
    public async Task Bad_arguments_exit_with_2_and_report_the_problem(string arguments, string message)
    {
        using var folder = new TestFolder();
        await File.WriteAllTextAsync(folder.File("wrong.json"), """{"topics": {}, "modules": {"load_prediction": {"topics": ["SCHEDULE-UNKNOWN"]}}}""");
        await File.WriteAllTextAsync(folder.File("own.json"), """{"topics": {"METERS": {}}, "modules": {}}""");
        string[] words = [.. arguments.Split(' ').Select(word => word.Replace("FOLDER", folder.Path, StringComparison.Ordinal))];
        using var output = new StringWriter();
        using var error = new StringWriter();

        // Only the workshop program can read measurements.
        var workshop = words.Contains("--data") ? Workbench.Commands : null;
        var exitCode = await CommandRoot.RunAsync(words, new CliContext(TimeProvider.System, false), output, error, CancellationToken.None, workshop);

        exitCode.ShouldBe(2, $"{output}{error}");
        error.ToString().ShouldContain(message);
        output.ToString().ShouldNotContain("passed");
    }

    [Fact]
    public async Task The_process_reports_a_bad_argument_on_standard_error_and_exits_with_2()
    {
        using var folder = new TestFolder();
        using var program = AnalyticsProcess.Start(folder.Path, "demo", "--pipeline", "no-such-file.json");

        (await program.ExitAsync(StartLimit)).ShouldBe(2, program.State());
        program.Errors.ShouldContain("no-such-file.json");
        program.Output.ShouldNotContain("passed");
    }
}
