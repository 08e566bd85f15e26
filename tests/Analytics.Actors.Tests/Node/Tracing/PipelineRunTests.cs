using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Testing;

namespace Analytics.Actors.Tests.Node.Tracing;

/// <summary>Tests the module test kit as module authors use it, and uses the kit to test how a pipeline calls modules.</summary>
public sealed class PipelineRunTests : IDisposable
{
    private const string Records = """
        {"topic": "A", "partition": 0, "offset": 0, "timestamp": 1762225200000, "value": {"stationId": "S1", "a": 1}}
        {"topic": "B", "partition": 0, "offset": 0, "timestamp": 1762225200100, "value": [{"stationId": "S1", "b": 2}, {"stationId": "S2", "b": 3}]}
        {"topic": "A", "partition": 0, "offset": 1, "timestamp": 1762225200200, "value": {"stationId": "S1", "a": 4}}
        """;

    private readonly string file = Path.GetTempFileName();

    [Fact]
    public async Task Inputs_results_and_uploads_match_those_of_a_node()
    {
        var run = await RunAsync("");
        run.InputsOf("sum").Select(input => input.Station).ShouldBe(["S1", "S1", "S1", "S2"], ignoreOrder: true);
        run.ResultsOf("sum").Select(result => result.GetProperty("sum").GetDouble()).ShouldBe([1, 3, 6, 3], ignoreOrder: true);
        run.UploadsOf("sum").Select(upload => upload.GetProperty("batch_id").GetString()).ShouldBe(["A:0:0", "B:0:0", "A:0:1"], ignoreOrder: true);
        Should.Throw<ArgumentException>(() => run.UploadsOf("other"));
    }

    [Fact]
    public async Task Only_the_trigger_topics_call_a_module_and_open_its_batches()
    {
        var run = await RunAsync(""", "trigger": { "event": ["B"] }""");
        run.InputsOf("sum").Select(input => input.Station).ShouldBe(["S1", "S2"], ignoreOrder: true);
        var upload = run.UploadsOf("sum").ShouldHaveSingleItem();
        upload.GetProperty("batch_id").GetString().ShouldBe("B:0:0");
        upload.GetProperty("expected_count").GetInt32().ShouldBe(2);
        // The input still contains the data of the other topic.
        run.ResultsOf("sum").Select(result => result.GetProperty("sum").GetDouble()).ShouldBe([3, 3]);
    }

    [Theory]
    [InlineData("at")]
    [InlineData("reading.meter.at")]
    public async Task A_time_field_orders_items_and_selects_their_batch_at_any_nesting_depth(string path)
    {
        await File.WriteAllTextAsync(file, $$"""
            {
              "topics": { "A": { "envelope": "list", "time": "{{path}}", "orderBy": "{{path}}", "fields": ["a"] } },
              "modules": { "sum": { "topics": ["A"], "batch": { "kind": "window", "length": "1min" } } }
            }
            """);
        var run = await PipelineRun.OfAsync(file, $"[{Item(2, "2025-11-04T03:07:20Z")}, {Item(1, "2025-11-04T03:07:10Z")}]", new Sum());
        run.ResultsOf("sum").ShouldHaveSingleItem().GetProperty("sum").GetDouble().ShouldBe(2);
        run.UploadsOf("sum").ShouldHaveSingleItem().GetProperty("batch_id").GetString().ShouldBe("A:2025-11-04T03:07:00Z");

        static string Item(int a, string at) => $$"""{"stationId": "S1", "a": {{a}}, "at": "{{at}}", "reading": {"meter": {"at": "{{at}}"} } }""";
    }

    [Fact]
    public async Task An_invalid_pipeline_or_record_is_reported()
    {
        (await Should.ThrowAsync<BadArgumentsException>(() => RunAsync(""", "triger": 1"""))).Message.ShouldContain("did you mean \"trigger\"?");
        await File.WriteAllTextAsync(file, """{ "topics": { "A": {} }, "modules": {} }""");
        (await Should.ThrowAsync<Analytics.Actors.Node.Tracing.TraceInputException>(() => PipelineRun.OfAsync(file, "no record"))).Message.ShouldContain(
            "records:1");
    }

    public void Dispose() => File.Delete(file);

    private async Task<PipelineRun> RunAsync(string options)
    {
        await File.WriteAllTextAsync(file, $$"""
            {
              "topics": { "A": { "fields": ["a"] }, "B": { "envelope": "list", "fields": ["b"] } },
              "modules": { "sum": { "topics": ["A", "B"], "requires": "any"{{options}} } }
            }
            """);
        return await PipelineRun.OfAsync(file, Records, new Sum());
    }

    private sealed class Sum : SynchronousModule
    {
        public override string Name => "sum";

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
            ModuleResult.Write(writer => writer.WriteNumber("sum", Number(input, "a") + Number(input, "b")));

        private static double Number(ModuleInput input, string name) => input.Contains(name) ? input.GetElement(name).GetDouble() : 0;
    }
}
