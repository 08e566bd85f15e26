using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests the timers and items of Python modules, with real workers, the test kit and the offline commands.</summary>
[Trait("Tier", "Component")]
public sealed class PythonEffectTests
{
    private const string Code = """
        from datetime import timedelta

        def report(station, data, call):
            if data["kw"] < 0:
                call.send("NOWHERE", "X", {})
            if call.timer is None:
                call.set_timer("silent", call.time + timedelta(minutes=1))
            call.send("DEMAND", "X", {"id": station, "kw": 0 if call.timer else data["kw"]})

        def many(inputs, call):
            return {station: report(station, data, call[station]) for station, data in inputs.items()}

        async def later(station, data, call):
            report(station, data, call)

        def site(key, data):
            return {"kw": sum(charger["kw"] for charger in data["chargers"])}
        """;

    private const string Records = """
        {"topic": "METERS", "timestamp": 1762250400000, "value": {"stationId": "C1", "kw": 5}}
        {"topic": "METERS", "timestamp": 1762250401000, "value": {"stationId": "C2", "kw": 7}}
        """;

    [Theory]
    [InlineData(""" "code": "python:m:report" """)]
    [InlineData(""" "code": "python:m:later" """)]
    [InlineData(""" "code": "python:m:many", "vectorized": true """)]
    public async Task The_kit_runs_steps_without_adding_time(string declaration)
    {
        await using var folder = Project(declaration);
        await RunPythonAsync(folder, """
            import asyncio
            from datetime import timedelta
            from analytics_actors import testing

            with testing.start("pipeline.json") as run:
                start = run.now
                run.send("METERS", {"stationId": "C1", "kw": 5})
                run.send("METERS", {"stationId": "C2", "kw": 7}, timestamp=start + timedelta(seconds=30))
                run.advance(timedelta(seconds=29.999))
                assert [result["kw"] for result in run.results("site")] == [5, 12]
                assert run.timers("report", "C1") == {"silent": start + timedelta(minutes=1)}
                asyncio.run(run.advance_async(timedelta(milliseconds=1)))
                assert run.results("site")[-1]["kw"] == 7 and run.timers("report", "C1") == {}
                assert run.items("report")[-1] == ("DEMAND", "X", {"id": "C1", "kw": 0})
                for topic, value, error, text in [("DEMAND", {}, ValueError, "It reads METERS"),
                    ("METERS", {"stationId": "C3", "kw": -1}, AssertionError, "NOWHERE")]:
                    try:
                        run.send(topic, value)
                    except error as refused:
                        assert text in str(refused), refused
                    else:
                        raise SystemExit(f"{topic} was accepted")
            """);
    }

    [Fact]
    public async Task Modules_try_shows_the_effects_and_saves_the_cause()
    {
        await using var folder = Project(""" "code": "python:m:report" """);
        var run = await RunAsync(folder, "modules", "try", "report", "--station", "C2", "--save-input", $"{folder.Root}/saved.json");
        run.Output.ShouldContain("""send to X of DEMAND: {"id":"C2","kw":0}""", customMessage: run.Error);
        await RunPythonAsync(folder, """
            import sys
            from analytics_actors import testing
            sys.path.append("modules")
            from m import report

            saved, call = testing.load_input("saved.json"), testing.load_call("saved.json")
            report(saved.station_id, saved.module_input, call)
            assert (call.timer, call.time.timestamp(), call.items[0].key) == ("silent", 1762250461, "X")
            """);
    }

    [Fact]
    public async Task An_offline_run_for_one_key_calls_the_senders_of_all_keys()
    {
        await using var folder = Project(""" "code": "python:m:report" """);
        folder.Write("records.jsonl", Records.Replace("5}}", "5}}\n" +
            Records.Split('\n')[0].Replace("C1", "C0", StringComparison.Ordinal), StringComparison.Ordinal));
        var run = await RunAsync(folder, "modules", "try", "site", "--station", "X", "--json");
        foreach (var charger in (string[])["C0", "C1", "C2"]) run.Output.ShouldContain(charger, customMessage: run.Error);
    }

    private static ModuleFolder Project(string declaration) => new ModuleFolder().Write("modules/m.py", Code).Write("records.jsonl", Records)
        .Write("pipeline.json", $$"""
            { "topics": { "METERS": { "fields": ["kw"] },
                          "DEMAND": { "from": ["report"], "mode": "device", "device": "id", "shape": { "kind": "devices", "member": "chargers" } } },
              "modules": { "report": { "topics": ["METERS"], {{declaration}} }, "site": { "topics": ["DEMAND"], "code": "python:m:site" } } }
            """);

    private static Task<CommandRun> RunAsync(ModuleFolder folder, params string[] command) =>
        CommandRun.RunAsync([.. command, "--pipeline", $"{folder.Root}/pipeline.json", "--records", $"{folder.Root}/records.jsonl"]);

    private static async Task RunPythonAsync(ModuleFolder folder, string script)
    {
        using var python = CallEnvironmentTests.StartPython(folder, script);
        var errors = await python.StandardError.ReadToEndAsync().EventuallyAsync();
        await python.WaitForExitAsync().EventuallyAsync();
        python.ExitCode.ShouldBe(0, errors);
    }
}
