using System.CommandLine;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the arguments, output and exit code of the <c>bench</c> command. The measurements of the scenarios are not tested here.</summary>
public sealed class BenchCommandTests
{
    private static readonly BenchFigure Fast = new("sums", "fast", 812_345.6, "records/s", 1_000_000, 0.8123456, 5) { Goal = BenchGoal.RatioAtLeast(0.8) };
    private static readonly BenchFigure Slow = new("sums", "slow", 312.49, "ms", null, null, 5) { Goal = BenchGoal.AtMost(250) };
    private static readonly BenchFigure NoGoal = new("sums", "told", 2.345, "us/record", 1.2, 1.954, 3);

    [Fact]
    public async Task The_table_shows_each_figure_with_its_goal_and_whether_the_goal_is_met()
    {
        var run = await RunAsync([new Fixed("sums", Fast, Slow, NoGoal)], "bench");
        run.Code.ShouldBe(0);
        run.Row("scenario").ShouldBe(["scenario", "variant", "value", "limit", "unit", "ratio", "goal", "met", "runs"]);
        run.Row("sums      fast").ShouldBe(["sums", "fast", "812,346", "1,000,000", "records/s", "0.81", ">=", "0.8", "x", "yes", "5"]);
        run.Row("sums      slow").ShouldBe(["sums", "slow", "312", "-", "ms", "-", "<=", "250", "no", "5"]);
        run.Row("sums      told").ShouldBe(["sums", "told", "2.35", "1.20", "us/record", "1.95", "-", "-", "3"]);
        run.Error.ShouldContain("half of it is done");
    }

    [Fact]
    public async Task JSON_output_is_only_a_list_of_figures()
    {
        var run = await RunAsync([new Fixed("sums", Fast, Slow)], "bench", "--json");
        using var document = JsonDocument.Parse(run.Output);
        var figures = document.RootElement.EnumerateArray().ToList();
        figures.Count.ShouldBe(2);
        foreach (var figure in figures)
            figure.EnumerateObject().Select(property => property.Name).ShouldBe(["scenario", "variant", "value", "unit", "limit", "ratio", "runs"]);
        figures[0].GetProperty("value").GetDouble().ShouldBe(812_350);
        figures[0].GetProperty("ratio").GetDouble().ShouldBe(0.81235);
        figures[1].GetProperty("limit").ValueKind.ShouldBe(JsonValueKind.Null);
        figures[1].GetProperty("ratio").ValueKind.ShouldBe(JsonValueKind.Null);
    }

    [Fact]
    public async Task JSON_is_written_to_a_file_while_the_table_is_still_printed()
    {
        var file = Path.GetTempFileName();
        try
        {
            var run = await RunAsync([new Fixed("sums", Fast)], "bench", "--json", file);
            run.Output.ShouldContain("812,346");
            using var document = JsonDocument.Parse(await File.ReadAllTextAsync(file));
            document.RootElement.GetArrayLength().ShouldBe(1);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Check_fails_if_a_goal_is_missed()
    {
        (await RunAsync([new Fixed("sums", Fast, NoGoal)], "bench", "--check")).Code.ShouldBe(0);
        (await RunAsync([new Fixed("sums", Fast, Slow)], "bench", "--check")).Code.ShouldBe(1);
        (await RunAsync([new Fixed("sums", Fast, Slow)], "bench")).Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_failed_scenario_fails_the_command_and_the_other_scenarios_are_still_reported()
    {
        var run = await RunAsync([new Fixed("broken"), new Fixed("sums", Fast)], "bench");
        run.Code.ShouldBe(1);
        run.Error.ShouldContain("failed: nothing was measured");
        run.Output.ShouldContain("812,346");
    }

    [Fact]
    public async Task Scenarios_are_selected_by_name_and_receive_the_options()
    {
        var (first, second, third) = (new Fixed("first", Fast), new Fixed("second", Fast), new Fixed("third", Fast));
        await RunAsync([first, second, third], "bench", "third", "first", "--runs", "7", "--records", "5000", "--stations", "10", "--seconds", "3",
            "--no-warm-up");
        first.Asked.ShouldBe(new BenchOptions { Runs = 7, WarmUp = false, Records = 5_000, Stations = 10, Seconds = 3 });
        second.Asked.ShouldBeNull();
        third.Asked.ShouldNotBeNull();
        await RunAsync([second], "bench");
        second.Asked.ShouldBe(new BenchOptions());
        second.Asked!.Runs.ShouldBe(5);
    }

    [Fact]
    public async Task The_list_names_every_scenario()
    {
        var run = await CommandRun.InWorkshopAsync("bench", "--list");
        run.Code.ShouldBe(0);
        foreach (var scenario in BenchScenarios.All) run.Row(scenario.Name + " ").Length.ShouldBeGreaterThan(3);
    }

    [Theory]
    [InlineData("Unknown scenario \"nonsense\". Available scenarios: mix, ", "nonsense")]
    [InlineData("--runs 0: must be an integer from 1 to 1000", "mix", "--runs", "0")]
    [InlineData("--records 1e6: must be an integer from 1000 to 100000000", "--records", "1e6")]
    [InlineData("--bootstrap nowhere: The value must be one or more HOST:PORT addresses, separated by commas", "--bootstrap", "nowhere")]
    public async Task Wrong_arguments_are_refused(string message, params string[] arguments)
    {
        var run = await CommandRun.InWorkshopAsync(["bench", .. arguments]);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(message);
    }

    [Fact]
    public async Task Unreachable_brokers_are_reported_once_and_immediately()
    {
        var run = await CommandRun.InWorkshopAsync("bench", "mix", "latency", "--bootstrap", "127.0.0.1:1");
        (run.Code, run.Output, run.Error.TrimEnd()).ShouldBe((1, "", "Cannot reach a broker at 127.0.0.1:1: the connection was refused."));
    }

    [Fact]
    public void Renaming_topics_updates_all_references_in_a_pipeline()
    {
        const string Pipeline = """{"topics":{"A":{"station":["A"]},"B":{}},"modules":{"m":{"topics":["A","B"]},"n":{"topics":["B"],"output":"A"}}}""";
        BenchPipelines.Rename(Pipeline, new Dictionary<string, string> { ["A"] = "r.A", ["MODULE-OUTPUT-M"] = "r.M" })
            .ShouldBe("""{"topics":{"r.A":{"station":["r.A"]},"B":{}},"modules":{"m":{"topics":["r.A","B"],"output":"r.M"},"n":{"topics":["B"],"output":"r.A"}}}""");
        BenchPipelines.Rename(Pipeline, new Dictionary<string, string> { ["A"] = "A" }).ShouldBeSameAs(Pipeline);
    }

    [Theory]
    [InlineData("bench")]
    [InlineData("bench", "mix", "--runs", "3")]
    [InlineData("evaluate", "--data", "measurements")]
    [InlineData("replay")]
    [InlineData("demo", "--data", "measurements")]
    [Trait("Tier", "Gate")]
    public async Task Without_the_workshop_tool_its_commands_print_how_to_install_it(params string[] arguments)
    {
        var run = await CommandRun.RunAsync(arguments);
        var words = arguments[0] == "demo" ? "demo --data" : arguments[0];
        run.ShouldBe(new CommandRun(2, "", $"analytics {words} needs the workshop tool. Install it with: {WorkshopTool.InstallCommand}\n"));
        WorkshopTool.InstallCommand.ShouldMatch(@"^dotnet tool install -g Analytics\.Actors\.Workshop --version \d[^ +]*$");
        WorkshopTool.IsNeeded(arguments).ShouldBeTrue();
        WorkshopTool.IsNeeded(["demo", "--duration", "5s"]).ShouldBeFalse();
    }

    [Fact]
    public async Task The_help_has_examples()
    {
        var run = await CommandRun.InWorkshopAsync("bench", "--help");
        run.Output.ShouldContain("Examples:");
        run.Output.ShouldNotContain("bench-node");
    }

    [Fact]
    public void The_log_detects_a_record_that_is_missing_or_applied_twice()
    {
        var partition = new TopicPartition("METER", 3);
        var log = new BenchLog([partition], _ => partition);
        var workload = new ScaleWorkload(1);
        for (var number = 0; number < 3; number++) log.Add(workload.At(number), hasEvent: number != 1);
        (log.Records, log.Events).ShouldBe((3, 2));
        AppliedChecksum Applied(params int[] offsets)
        {
            var checksum = offsets.Aggregate(default(EventChecksum), (sum, offset) => sum.With(new EventOffset(offset, 0, 0)));
            return new AppliedChecksum(partition.Partition, partition.Topic, partition.Partition, checksum.Count, checksum.Hash);
        }

        log.Difference([Applied(0, 2)]).ShouldBeEmpty();
        log.Difference([Applied(0)]).ShouldContain("1 records were applied and 2 were expected");
        log.Difference([Applied(0, 2, 2)]).ShouldContain("3 records were applied and 2 were expected");
        log.Difference([Applied(0, 1)]).ShouldContain("not applied exactly once");
        log.Difference([]).ShouldContain("0 records were applied and 2 were expected");
    }

    [Fact]
    public void A_figure_is_the_median_of_its_runs_and_ratios_are_computed_per_run()
    {
        var figure = Medians.Figure("s", "v", [10, 40, 30], "x", [10, 20, 60]);
        (figure.Value, figure.Limit, figure.Ratio, figure.Runs).ShouldBe((30, 20, 1, 3));
        Medians.Of([1, 2, 3, 10]).ShouldBe(2.5);
    }

    private static async Task<CommandRun> RunAsync(IReadOnlyList<IBenchScenario> scenarios, params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var root = new RootCommand { new BenchCommand(scenarios).Command() };
        var code = await root.Parse(arguments)
            .InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, Output = output, Error = error });
        return new CommandRun(code, output.ToString(), error.ToString());
    }

    /// <summary>A scenario that returns fixed figures. It fails if it has none.</summary>
    private sealed class Fixed(string name, params BenchFigure[] figures) : IBenchScenario
    {
        public string Name => name;

        public string Description => "figures that are known";

        public BenchOptions? Asked { get; private set; }

        public Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
        {
            Asked = options;
            progress.Report("half of it is done");
            return figures.Length > 0 ? Task.FromResult<IReadOnlyList<BenchFigure>>(figures) : throw new BenchFailedException("nothing was measured");
        }
    }
}
