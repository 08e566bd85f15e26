using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Cli.Authoring;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the module commands as module authors use them, from creating a module to its first result.</summary>
[Trait("Tier", "Component")]
public sealed class ModuleCommandTests : IDisposable
{
    private const string Record =
        """{"topic": "SCHEDULE-STATION-REALTIME-DATA", "partition": 0, "offset": 7, "timestamp": 1762225200000, "value": {"realTimeData": [{"stationId": "S1", "sendTime": "2025-11-04 10:00:00", "gunPower": {"gunNo": ["01"], "outputPowerPerGunAvg": [30], "outputPowerPerGunMax": [72.5]}}]}}""";

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-modules-").FullName;
    private readonly string pipeline;

    public ModuleCommandTests()
    {
        pipeline = Path.Combine(folder, "pipeline.json");
        File.Copy(PipelineFiles.Default, pipeline);
        File.WriteAllText(Path.Combine(folder, "records.jsonl"), Record);
    }

    [Fact]
    public async Task A_new_module_has_code_a_test_and_a_pipeline_entry_and_returns_a_result()
    {
        var before = File.ReadAllLines(pipeline);
        var made = await CommandRun.RunAsync("modules", "new", "peak_power", "--pipeline", pipeline);
        made.Code.ShouldBe(0, made.Error);
        made.Output.ShouldContain("python3 -m unittest discover");
        // The pipeline gains one line and keeps all comments.
        File.ReadAllLines(pipeline).Except(before).ShouldHaveSingleItem().ShouldContain("\"python:peak_power:peak_power\"");
        File.Exists(Path.Combine(folder, "modules", "test_peak_power.py")).ShouldBeTrue();

        var tried = await CommandRun.RunAsync("modules", "try", "peak_power", "--pipeline", pipeline, "--records", Path.Combine(folder, "records.jsonl"));
        tried.Code.ShouldBe(0, tried.Error);
        tried.Output.ShouldContain("peakKw: 72.5");
        var json = await CommandRun.RunAsync("modules", "try", "peak_power", "--pipeline", pipeline, "--records", Path.Combine(folder, "records.jsonl"),
            "--json");
        JsonNode.Parse(json.Output)!["result"]!["peakKw"]!.GetValue<double>().ShouldBe(72.5);
        JsonNode.Parse(json.Output)!["input"]!["stationId"]!.GetValue<string>().ShouldBe("S1");

        var again = await CommandRun.RunAsync("modules", "new", "peak_power", "--pipeline", pipeline);
        (again.Code, again.Error.Trim()).ShouldBe((2, $"Module \"peak_power\" already exists in {pipeline}."));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_module_that_raises_is_shown_with_its_line_and_its_traceback()
    {
        await CommandRun.RunAsync("modules", "new", "bad", "--pipeline", pipeline);
        await File.WriteAllTextAsync(Path.Combine(folder, "modules", "bad.py"), "def bad(station_id, module_input):\n    return module_input['nothing']\n");
        var tried = await CommandRun.RunAsync("modules", "try", "bad", "--pipeline", pipeline, "--records", Path.Combine(folder, "records.jsonl"));
        tried.Code.ShouldBe(1);
        tried.Error.ShouldContain("Traceback");
        tried.Error.ShouldContain("bad raised KeyError: 'nothing' (bad.py:2, in bad)");
        (await CommandRun.RunAsync("config", "check", "--pipeline", pipeline)).Code.ShouldBe(0);
        await File.WriteAllTextAsync(Path.Combine(folder, "modules", "bad.py"), "import nothing_like_it\n");
        tried = await CommandRun.RunAsync("modules", "try", "bad", "--pipeline", pipeline, "--records", Path.Combine(folder, "records.jsonl"));
        tried.Code.ShouldBe(2);
        tried.Error.ShouldContain("Cannot load module bad: ModuleNotFoundError: No module named 'nothing_like_it' (bad.py:1, in <module>); install the package for /");
        tried.Error.ShouldContain("the node's code.pythons");
        using var error = new StringWriter();
        ConfigCheck.Run(pipeline, null, new Dictionary<string, string>(), false, TextWriter.Null, error).ShouldBe(2);
        error.ToString().Trim()
            .ShouldStartWith($"{pipeline}: modules.bad.code: value \"python:bad:bad\": ModuleNotFoundError: No module named 'nothing_like_it' (bad.py:1, in "
                + $"<module>); install the package for /");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Try_runs_a_module_with_the_configured_Python_interpreter_and_call_timeout()
    {
        await CommandRun.RunAsync("modules", "new", "mine", "--pipeline", pipeline);
        var code = Path.Combine(folder, "modules", "mine.py");
        await File.WriteAllTextAsync(code, "import only_there\ndef mine(station_id, module_input):\n    return {'is': only_there.IS}\n");
        var environment = Path.Combine(folder, "environment");
        using (var making = Process.Start("python3", ["-m", "venv", "--without-pip", environment])) await making.WaitForExitAsync();
        await File.WriteAllTextAsync(
            Path.Combine(Directory.GetDirectories(environment, "site-packages", SearchOption.AllDirectories)[0], "only_there.py"), "IS = 7\n");

        string[] words = ["modules", "try", "mine", "--pipeline", pipeline, "--records", Path.Combine(folder, "records.jsonl")];
        (await CommandRun.RunAsync(words)).Error.ShouldContain("No module named 'only_there'");
        var tried = await CommandRun.RunAsync([.. words, "--set", $"code.pythons={environment}"]);
        tried.Output.ShouldContain("is: 7", customMessage: tried.Error);
        tried.Error.Split("ModuleLoaded").Length.ShouldBe(2, tried.Error);

        var declared = await File.ReadAllTextAsync(pipeline);
        await File.WriteAllTextAsync(pipeline, declared.Replace("\"mine\": {", "\"mine\": { \"callTimeout\": \"200ms\",", StringComparison.Ordinal));
        await File.WriteAllTextAsync(code, "import time\ndef mine(station_id, module_input):\n    time.sleep(60)\n");
        tried = await CommandRun.RunAsync(words);
        (tried.Code, tried.Error.Contains("timed out after 200 ms", StringComparison.Ordinal)).ShouldBe((1, true), tried.Error);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Watch_calls_the_module_again_when_a_file_is_saved_even_after_an_error()
    {
        await CommandRun.RunAsync("modules", "new", "mine", "--pipeline", pipeline);
        var (code, helper) = (Path.Combine(folder, "modules", "mine.py"), Path.Combine(folder, "modules", "helper.py"));
        Queue<(string Written, Action Next)> steps = new(
        [
            ("peakKw: 72.5", () => File.WriteAllText(code, "def mine(station_id, module_input) return\n")),
            ("SyntaxError", () => File.WriteAllText(code, "import helper\ndef mine(station_id, module_input):\n    return {'is': helper.IS}\n")),
            ("No module named 'helper'", () => File.WriteAllText(helper, "IS = 7\n")),
            ("is: 7", () => File.WriteAllText(helper, "IS = 80\n")),
            ("is: 80", () => { }),
        ]);
        var run = await CommandRun.UntilAsync(false, text =>
        {
            if (steps.TryPeek(out var step) && text.Contains(step.Written, StringComparison.Ordinal)) steps.Dequeue().Next();
            return steps.Count == 0;
        }, "modules", "try", "mine", "--watch", "--pipeline", pipeline, "--records", Path.Combine(folder, "records.jsonl"));
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldContain("helper.py was saved");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_dependent_module_receives_the_upstream_result_for_the_requested_station()
    {
        await File.WriteAllTextAsync(pipeline, """
            { "topics": { "T": { "fields": ["kw"] } }, "modules": {
              "load": { "topics": ["T"], "code": "python:fees:load" },
              "fee": { "topics": ["T"], "dependsOn": ["load"], "code": "python:fees:fee" },
              "other": { "topics": ["T"], "code": "python:nowhere:other" } } }
            """);
        Directory.CreateDirectory(Path.Combine(folder, "modules"));
        await File.WriteAllTextAsync(Path.Combine(folder, "modules", "fees.py"), """
            def load(station_id, module_input):
                return {"expected": 2 * module_input["kw"]}

            def fee(station_id, module_input):
                return {"fee": module_input["expected"] + 1}
            """);
        var records = Path.Combine(folder, "records.jsonl");
        await File.WriteAllTextAsync(records, """
            {"topic": "T", "value": {"stationId": "S1", "kw": 20}}
            {"topic": "T", "value": {"stationId": "S2", "kw": 30}}
            """);
        (await CommandRun.RunAsync("modules", "try", "fee", "--pipeline", pipeline, "--records", records)).Output.ShouldContain("fee: 61");
        var first = await CommandRun.RunAsync("modules", "try", "fee", "--pipeline", pipeline, "--records", records, "--station", "S1");
        first.Output.ShouldContain("fee: 41");
        first.Error.ShouldNotContain("nowhere");
        (await CommandRun.RunAsync("modules", "try", "fee", "--pipeline", pipeline, "--records", records, "--station", "S3")).Error
            .ShouldContain("do not trigger fee for station S3");
    }

    [Theory]
    [InlineData("a module", "letters, digits and underscores")]
    [InlineData("../m", "letters, digits and underscores")]
    [InlineData("load_prediction", "already exists in")]
    public async Task A_name_that_cannot_be_used_is_refused_and_nothing_is_written(string name, string expected)
    {
        var run = await CommandRun.RunAsync("modules", "new", name, "--pipeline", pipeline);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(expected);
        Directory.Exists(Path.Combine(folder, "modules")).ShouldBeFalse();
        File.ReadAllText(pipeline).ShouldBe(File.ReadAllText(PipelineFiles.Default));
    }

    [Theory]
    [InlineData("{ \"topics\": { \"T\": {} }, \"modules\": {} }")]
    [InlineData("{\n  \"topics\": { \"T\": {} },\n  \"modules\": { // mine\n    \"a\": { \"topics\": [\"T\"] },\n  },\n}\n")]
    [Trait("Tier", "Gate")]
    public async Task A_module_entry_can_be_added_to_any_pipeline_layout(string text)
    {
        await File.WriteAllTextAsync(pipeline, text);
        var run = await CommandRun.RunAsync("modules", "new", "extra", "--csharp", "--pipeline", pipeline);
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldNotContain("analytics demo", customMessage: "its stations do not send T");
        var configured = PipelineFiles.Valid(await File.ReadAllTextAsync(pipeline));
        configured.Modules["extra"].Code.ShouldBe(ModuleCode.TryParse("csharp:Extra/bin/Extra.dll#Modules.Extra"));
        configured.Modules["extra"].Topics.ShouldBe(["T"]);
    }

    [Fact]
    public async Task The_test_project_of_a_CSharp_module_includes_the_files_that_ship_with_a_node()
    {
        (await CommandRun.RunAsync("modules", "new", "extra", "--csharp", "--pipeline", pipeline)).Code.ShouldBe(0);
        var tests = Path.Combine(folder, "modules", "Extra.Tests");
        var project = XDocument.Load(Path.Combine(tests, "Extra.Tests.csproj"));
        var program = Path.GetFullPath(Path.Combine(tests, project.Descendants("AnalyticsHome").Single().Value));
        // The test needs these files in its output folder to run Python modules and shipped modules.
        foreach (var (place, pattern) in new[] { ("python", "analytics_worker.py"), ("cluster-config/modules", "Analytics.Actors.Samples.dll") })
        {
            File.Exists(Path.Combine(program, place, pattern)).ShouldBeTrue();
            project.Descendants("None").ShouldContain(item => item.Attribute("LinkBase")!.Value == place && item.Attribute("Include")!.Value.StartsWith($"$(AnalyticsHome)/{place}/"));
        }
    }

    [Fact]
    public async Task The_example_of_the_README_reads_a_price_in_quotes_as_a_number()
    {
        var (example, records) = (Path.Combine(Tidy.Repository.Root, "docs", "example"), Path.Combine(folder, "quoted.jsonl"));
        await File.WriteAllTextAsync(records, (await File.ReadAllTextAsync($"{example}/records.jsonl")).Replace("\"pricePerKw\": 2.0", "\"pricePerKw\": \"2\""));
        (await CommandRun.RunAsync("trace", "--records", records, "--pipeline", $"{example}/pipeline.json")).Output.ShouldContain("\"cost\":80");
    }

    [Fact]
    public async Task Try_lists_the_topics_of_a_module_that_no_record_triggers()
    {
        var records = Path.Combine(folder, "meter.jsonl");
        await File.WriteAllTextAsync(records,
            """{"topic": "SCHEDULE-DEVICE-METER", "partition": 0, "offset": 0, "timestamp": 1762225200000, "value": {"stationId": "S1", "meterPower": 1}}""");
        var run = await CommandRun.RunAsync("modules", "try", "station_guidance", "--records", records, "--pipeline", pipeline);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain("These records do not trigger station_guidance, which reads SCHEDULE-CAR-ORDER");
        (await CommandRun.RunAsync("modules", "try", "station_guidance", "--pipeline", pipeline)).Error.ShouldContain("requires --records FILE or --station ID");
        (await CommandRun.RunAsync("modules", "try", "station_guidanc", "--records", "-", "--pipeline", pipeline)).Error.ShouldContain(
            "did you mean \"station_guidance\"?");
    }

    public void Dispose() => Directory.Delete(folder, true);
}
