using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Tool.Export;

/// <summary>Tests the <c>export</c> command and the Python iterator that runs it.</summary>
[Trait("Tier", "Component")]
public sealed class ExportCommandTests : IDisposable
{
    private const long StartMs = 1_700_006_400_000, HourMs = 3_600_000;

    // The code and the model file of the exported module do not exist.
    private const string Pipeline = """
        {
          "timeZone": "+00:00",
          "topics": {
            "load": {
              "time": "time", "mode": "merge", "window": 4, "period": "1h", "align": "period", "fill": "zero", "ttl": "9h",
              "shape": { "kind": "grid", "times": "time", "rowSeries": ["kw"], "keys": "guns.no", "keysName": "gun", "series": ["guns.amps"] }
            },
            "site": { "shape": "fields", "fields": ["size"], "absent": "omit", "ttl": "5h", "triggers": false }
          },
          "modules": {
            "model": {
              "code": "python:model:forecast", "files": ["model.txt"], "topics": ["load", "site"], "requires": ["load"], "onIncomplete": "wait",
              "forecast": { "values": "next", "of": "kw", "horizon": 2 }
            },
            "timed": { "topics": ["load", "site"], "requires": "any", "trigger": { "interval": "50min" } },
            "strict": { "topics": ["load", "site"], "requires": "all", "onIncomplete": "wait" },
            "counter": { "code": "python:counter:count", "topics": ["load"], "dependsOn": [{ "module": "counter", "wait": false }], "requires": ["load"] }
          }
        }
        """;

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-export-").FullName;

    public ExportCommandTests() => File.WriteAllText(PathOf("pipeline.json"), Pipeline);

    public void Dispose() => Directory.Delete(folder, true);

    [Fact]
    public async Task A_label_has_the_measured_values_of_the_next_periods()
    {
        var rows = Rows(await ExportAsync("model", Hours(0, 1, 2, 3, 5, 6), "--out", "-"));

        rows.Select(row => row["label"]!.ToJsonString()).ShouldBe(["[11,12]", "[12,13]", "[13,null]", "[null,15]", "[16,null]", "[null,null]"]);
        rows.Select(row => (bool)row["window_full"]!).ShouldBe([false, false, false, true, true, true]);
        rows[4]["input"]!["kw"]!.ToJsonString().ShouldBe("[12,13,0,15]");
        ((string?)rows[4]["station"], (string?)rows[4]["batch_id"], (string?)rows[4]["origin"]).ShouldBe(("s1", "load:0:4", "2023-11-15T05:00:00.000Z"));
    }

    [Theory]
    [InlineData("--out=/dev/stdout")]
    [InlineData("--out:/dev/fd/1")]
    [InlineData("--out=/proc/self/fd/1")]
    public async Task A_path_of_standard_output_is_not_opened(string option) => Rows(await ExportAsync("model", Hours(0, 1), option)).Count.ShouldBe(2);

    [Fact]
    public async Task The_calls_of_different_stations_run_concurrently_and_the_rows_keep_their_order()
    {
        // The first call of each of these stations returns only while the other one runs.
        await File.WriteAllTextAsync(PathOf("counter.py"), """
            import asyncio, pathlib
            async def count(station, data):
                here = pathlib.Path(__file__).parent
                (here / station).touch()
                while not ((here / "s1").exists() and (here / "s2").exists()): await asyncio.sleep(0.01)
                return {"sum": data.get("sum", 0) + int(data["kw"][-1])}
            """);
        await File.WriteAllTextAsync(PathOf("node.json"), """
            {"pipeline": "pipeline.json", "kafka": {"bootstrapServers": "127.0.0.1:9"}, "store": {"path": "unused.db"},
             "code": {"folders": ["."]}, "pools": {"default": 2}}
            """);
        await File.WriteAllLinesAsync(PathOf("records.jsonl"), Enumerable.Range(0, 3).SelectMany(hour => new[] { Load(hour, "s1"), Load(hour, "s2") }));

        var rows = Rows(await CommandRun.RunAsync(
            "export", "--module", "counter", "--config", PathOf("node.json"), "--records", PathOf("records.jsonl"), "--out", "-"));

        rows.Select(row => $"{row["station"]} {row["input"]!["sum"]}").ShouldBe(["s1 ", "s2 ", "s1 10", "s2 10", "s1 21", "s2 21"]);
    }

    [Fact]
    public async Task Every_keeps_the_first_input_of_each_station_and_interval()
    {
        var records = Enumerable.Range(2, 12).SelectMany(hour => new[] { Load(hour, "s1"), Load(hour, "s2") });

        var rows = Rows(await ExportAsync("model", records, "--out", "-", "--every", "6h"));

        rows.Select(row => $"{row["station"]} {((string)row["time"]!)[11..13]} {row["label"]![0]}").Order(StringComparer.Ordinal)
            .ShouldBe(["s1 02 13", "s1 06 17", "s1 12 23", "s2 02 13", "s2 06 17", "s2 12 23"]);
    }

    [Fact]
    public async Task Records_before_since_only_fill_the_windows()
    {
        var rows = Rows(await ExportAsync("model", Hours(0, 1, 2, 3), "--out", "-", "--since", "2023-11-15T03:00:00Z"));

        rows.ShouldHaveSingleItem()["input"]!["kw"]!.ToJsonString().ShouldBe("[10,11,12,13]");
    }

    [Theory]
    [InlineData("timed")]
    [InlineData("strict")]
    [Trait("Tier", "Gate")]
    public async Task The_inputs_equal_those_of_trace_when_data_expires_between_records(string module)
    {
        var (random, hour) = (TestSeed.Random(1), 0);
        List<string> records = [];
        for (var count = 0; count < 300; count++)
        {
            hour += random.Next(4) == 0 ? random.Next(14) : 0;
            records.Add(random.Next(3) == 0 ? Site(hour, $"s{random.Next(3)}", $"{count}") : Load(hour, $"s{random.Next(3)}"));
        }

        var rows = Rows(await ExportAsync(module, records, "--out", "-"));
        var trace = await CommandRun.RunAsync("trace", "--pipeline", PathOf("pipeline.json"), "--records", PathOf("records.jsonl"), "--advance", "60s");

        rows.Count.ShouldBeGreaterThan(20);
        ByStation(rows).ShouldBe(ByStation(Rows(trace).Where(row => (string?)row["event"] == "call" && (string?)row["module"] == module)));

        // Timers of different stations that are due at the same time have no defined order.
        static IEnumerable<string> ByStation(IEnumerable<JsonNode> calls) =>
            calls.OrderBy(call => (string?)call["station"], StringComparer.Ordinal).Select(call => call["input"]!.ToJsonString());
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Parquet_has_the_values_of_JSON_Lines_when_fields_appear_late_and_change_type()
    {
        List<string> records = [.. Enumerable.Range(0, 1_100).Select(hour => Load(hour, "s1")), Site(1_100, "s1", "7"), Load(1_100, "s1", hasGuns: true)];
        records.AddRange([Site(1_101, "s1", "\"large\""), Load(1_102, "s1", hasGuns: true)]);

        (await ExportAsync("model", records, "--out", PathOf("out.jsonl"))).Code.ShouldBe(0);
        var run = await ExportAsync("model", records, "--out", PathOf("out.parquet"));

        run.Error.ShouldEndWith($"Wrote 1,102 examples to {PathOf("out.parquet")}. Columns with JSON text: _data_quality, size.\n");
        var columns = ParquetTableWriterTests.Read(PathOf("out.parquet"));
        columns["station"].Count.ShouldBe(1_102);
        foreach (var (index, line) in File.ReadLines(PathOf("out.jsonl")).Index())
        {
            var row = JsonNode.Parse(line)!;
            foreach (var name in (string[])["station", "batch_id", "label", "window_full"]) Same(columns[name][index], row[name]);
            foreach (var name in (string[])["kw", "gun", "amps"]) Same(columns[name][index], row["input"]![name]);
            foreach (var name in (string[])["size", "_data_quality"]) Same(JsonNode.Parse((string?)columns[name][index] ?? "null"), row["input"]![name]);
            Same(columns["input_time"][index], row["input"]!["time"]);
            Same(columns["time"][index], ((string)row["time"]!)[..19].Replace('T', ' '));
        }

        static void Same(JsonNode? stored, JsonNode? expected) => (stored?.ToJsonString()).ShouldBe(expected?.ToJsonString());
    }

    [Fact]
    public async Task A_module_that_reads_its_own_output_is_called_and_its_failures_are_counted()
    {
        Directory.CreateDirectory(PathOf("modules"));
        await File.WriteAllTextAsync(PathOf("modules/counter.py"), """
            def count(station_id, module_input):
                if module_input["kw"][-1] > 12:
                    raise ValueError(module_input["kw"][-1])
                return {"calls": module_input.get("calls", 0) + 1}
            """);

        var run = await ExportAsync("counter", Hours(0, 1, 2, 3, 4), "--out", "-");

        Rows(run).Select(row => (int?)row["input"]!["calls"]).ShouldBe([null, 1, 2, 3, 3]);
        run.Error.ShouldContain("Failed calls of counter: 2, first for station s1: ValueError: 13");
    }

    [Fact]
    public async Task Dead_letters_are_counted_by_reason_with_a_line()
    {
        var run = await ExportAsync("model", [Load(0, "s1"), Load(1, "0"), Load(2, "0"), """{"topic":"load","raw":"ew=="}"""], "--out", "-");

        run.Error.ShouldContain($"Dead letters: 3\n  2 invalid-id, first at {PathOf("records.jsonl")}:2: ");
        run.Error.ShouldContain($"first at {PathOf("records.jsonl")}:4: ");
    }

    [Theory]
    [InlineData("2023-11-15")]
    [InlineData("2026-03-01")]
    public async Task Leading_lines_without_a_time_get_the_first_time_of_the_history(string day)
    {
        string[] records =
        [
            """{"topic":"load","value":{"stationId":"s1","time":"n/a","kw":1}}""",
            """{"topic":"site","value":{"stationId":"s1","size":4}}""",
            $$$"""{"topic":"load","value":{"stationId":"s1","time":"{{{day}}} 01:00:00","kw":1}}""",
        ];

        var run = await ExportAsync("model", records, "--out", "-", "--until", $"{day} 02:00");

        var row = Rows(run).ShouldHaveSingleItem();
        ((string?)row["time"]).ShouldStartWith($"{day}T01:00:0");
        ((int?)row["input"]!["size"]).ShouldBe(4);
        run.Error.ShouldContain("Dead letters: 1\n  1 bad-time");
    }

    [Theory]
    [InlineData("strict", "s1", "out.parquet", "It waits for data of its required topics site.")]
    [InlineData("model", "0", "out.jsonl", "All records of load were rejected or filtered out.")]
    [InlineData("counter", null, "out.jsonl", "There are no records of its topics (load).")]
    [InlineData("model", null, "out.parquet", "It waits for data of its required topics load.")]
    public async Task A_run_without_inputs_explains_why_and_keeps_the_existing_file(string module, string? station, string file, string cause)
    {
        await File.WriteAllTextAsync(PathOf(file), "earlier");

        var run = await ExportAsync(module, [station is null ? Site(0, "s1", "1") : Load(0, station)], "--out", PathOf(file));

        run.Code.ShouldBe(1);
        run.Error.ShouldContain($"Module {module} was never called. {cause}");
        (await File.ReadAllTextAsync(PathOf(file))).ShouldBe("earlier");
        Directory.GetFiles(folder).Select(Path.GetFileName).ShouldBe([file, "pipeline.json", "records.jsonl"], ignoreOrder: true);
    }

    [Theory]
    [InlineData("out.csv", "must end with .parquet or .jsonl")]
    [InlineData("absent/out.parquet", "Cannot create a file in")]
    [InlineData("records.jsonl", "is also the input")]
    public async Task An_unusable_output_is_refused(string file, string message)
    {
        var run = await ExportAsync("model", Hours(0), "--out", PathOf(file));

        run.Code.ShouldBe(2);
        run.Error.ShouldContain(message);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_Python_iterator_is_lazy_stops_its_process_and_reports_errors()
    {
        await File.WriteAllLinesAsync(PathOf("records.jsonl"), Enumerable.Range(0, 2_000).Select(hour => Load(hour, "s1")));
        await File.WriteAllTextAsync(PathOf("check.py"), """
            import os, sys
            from analytics_actors.examples import ExportError, examples

            with open("analytics", "w") as script:
                script.write(f'#!/bin/sh\necho $$ > pid\nexec dotnet "{sys.argv[1]}" "$@"\n')
            os.chmod("analytics", 0o755)
            os.environ["ANALYTICS"] = os.path.abspath("analytics")

            found = examples("model", "records.jsonl", pipeline="pipeline.json")
            assert not os.path.exists("pid")
            first = next(found)
            print(first.station, first.time.isoformat(), first.input["kw"], first.label, first.window_full)
            pid = int(open("pid").read())
            os.kill(pid, 0)
            del found
            try:
                os.kill(pid, 0)
            except ProcessLookupError:
                print("stopped")
            print(sum(1 for _ in examples("model", "records.jsonl", pipeline="pipeline.json", every="1d")))
            try:
                list(examples("modle", "records.jsonl", pipeline="pipeline.json"))
            except ExportError as error:
                print(error)
            """);
        var start = new ProcessStartInfo(CodeOptions.DefaultPython, ["-B", "check.py", Path.Combine(AppContext.BaseDirectory, "analytics.dll")])
        {
            WorkingDirectory = folder, RedirectStandardOutput = true, RedirectStandardError = true,
            Environment = { ["PYTHONPATH"] = Path.Combine(AppContext.BaseDirectory, "python") },
        };

        using var python = Process.Start(start)!;
        var (output, errors) = (python.StandardOutput.ReadToEndAsync(), python.StandardError.ReadToEndAsync());
        await python.WaitForExitAsync().EventuallyAsync();

        python.ExitCode.ShouldBe(0, await errors);
        (await output).ShouldStartWith("s1 2023-11-15T00:00:00+00:00 [0, 0, 0, 10] [11, 12] False\nstopped\n84\n"
            + "analytics export failed with exit code 2:\nThe pipeline has no module modle.");
    }

    private static IEnumerable<string> Hours(params int[] hours) => hours.Select(hour => Load(hour, "s1"));

    private static string Load(int hour, string station, bool hasGuns = false)
    {
        var time = DateTime.UnixEpoch.AddMilliseconds(StartMs + hour * HourMs).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        var guns = hasGuns ? ""","guns":[{"no":"a","amps":1.5},{"no":"b","amps":2}]""" : "";
        var value = $$"""{"stationId":"{{station}}","time":"{{time}}","kw":{{10 + hour}}{{guns}}}""";
        return $$"""{"topic":"load","timestamp":{{StartMs + hour * HourMs}},"value":{{value}}}""";
    }

    private static string Site(int hour, string station, string size) =>
        $$$"""{"topic":"site","timestamp":{{{StartMs + hour * HourMs}}},"value":{"stationId":"{{{station}}}","size":{{{size}}}}}""";

    private static List<JsonNode> Rows(CommandRun run)
    {
        run.Code.ShouldBe(0, run.Error);
        return [.. run.Lines.Select(line => JsonNode.Parse(line)!)];
    }

    private string PathOf(string name) => Path.Combine(folder, name);

    private async Task<CommandRun> ExportAsync(string module, IEnumerable<string> records, params string[] more)
    {
        await File.WriteAllLinesAsync(PathOf("records.jsonl"), records);
        return await CommandRun.RunAsync(["export", "--module", module, "--pipeline", PathOf("pipeline.json"), "--records", PathOf("records.jsonl"), .. more]);
    }
}
