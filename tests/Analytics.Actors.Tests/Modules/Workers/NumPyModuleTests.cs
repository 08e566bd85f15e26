using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Modules.Workers;
using static Analytics.Actors.Tests.Modules.Workers.ModuleFolder;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests modules with <c>"arrays": "numpy"</c> in real worker processes, and the Python helpers that accept arrays.</summary>
[Trait("Tier", "Component")]
public sealed class NumPyModuleTests
{
    private const string Arrays = """ "arrays": "numpy" """;

    [NumPyTheory]
    [InlineData("f", "")]
    [InlineData("many", """, "vectorized": true""")]
    public async Task Writing_into_an_array_affects_no_other_station_and_no_later_call(string function, string more)
    {
        await using var folder = new ModuleFolder("""
            def f(station_id, module_input):
                module_input["kw"] *= 2
                return {"kw": module_input["kw"]}
            def many(inputs):
                return {station: f(station, module_input) for station, module_input in inputs.items()}
            """, python: NumPy.Python).Use(Arrays + more, $"python:m:{function}");
        var shared = JsonFragment.Parse("""{"kw":[1,null]}"""u8.ToArray());

        var results = await Task.WhenAll(Enumerable.Range(0, 20).Select(call => folder.Module.CallAsync(
            new ModuleInput($"S{call % 10}", 0, [new("T", shared)], WorkerGroupTests.Input("S").Quality), CancellationToken.None).AsTask()))
            .EventuallyAsync();

        results.Select(result => Text(result.Json)).Distinct().ShouldBe(["""{"kw":[2.0,null]}"""]);
    }

    [NumPyFact]
    public async Task Only_a_module_that_asks_for_NumPy_imports_it()
    {
        await using var folder = new ModuleFolder("import sys\ndef f(s, i): return {'loaded': 'numpy' in sys.modules}", python: NumPy.Python);

        Text((await folder.Use().CallAsync()).Json).ShouldBe("""{"loaded":false}""");
        Text((await folder.Use(Arrays).CallAsync()).Json).ShouldBe("""{"loaded":true}""");
    }

    [NumPyFact]
    public async Task An_interpreter_without_NumPy_is_a_load_error()
    {
        await using var scripts = new ModuleFolder().Write("python", $"#!/bin/sh\nexec '{NumPy.Python}' -S \"$@\"\n");
        var python = Path.Combine(scripts.Root, "python");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(python, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        await using var folder = new ModuleFolder("def f(s, i): pass", python: python);

        (await folder.CheckAsync()).ShouldBeNull();
        (await folder.CheckAsync(Arrays)).ShouldNotBeNull().ShouldContain("\"arrays\": \"numpy\" needs NumPy, which is not installed for");
    }

    [NumPyFact]
    [Trait("Tier", "Gate")]
    public async Task Training_examples_and_the_test_kit_have_the_types_that_the_module_receives()
    {
        await using var folder = new ModuleFolder().Write("pipeline.json", """
            {
              "timeZone": "+08:00",
              "topics": {
                "load": { "time": "t", "mode": "merge", "window": 2, "period": "1h", "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"] } }
              },
              "modules": {
                "first": { "code": "python:m:first", "topics": ["load"], "arrays": "numpy" },
                "second": { "code": "python:m:second", "topics": ["load"], "dependsOn": ["first"], "arrays": "numpy", "vectorized": true }
              }
            }
            """).Write("modules/m.py", """
            def show(i):
                return " ".join(f"{i[name].dtype}{i[name].astype(str).tolist()}" for name in ("t", "kw", "twice"))
            def first(station_id, module_input):
                return {"twice": module_input["kw"] * 2}
            def second(inputs):
                return {station: {"seen": show(module_input)} for station, module_input in inputs.items()}
            """).Write("records.jsonl", """
            {"topic":"load","partition":0,"offset":0,"timestamp":1746086400000,"value":{"stationId":"s1","t":"2025-05-01 08:00:00","kw":3}}
            """).Write("analytics", $"#!/bin/sh\nexec dotnet '{Path.Combine(AppContext.BaseDirectory, "analytics.dll")}' \"$@\"\n");

        var seen = await NumPy.RunAsync("""
            import os, sys
            from analytics_actors.examples import examples
            from analytics_actors.testing import run
            from modules.m import show
            os.chmod("analytics", 0o755)
            os.environ["ANALYTICS"] = os.path.abspath("analytics")
            os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
            traced = run("records.jsonl", "pipeline.json")
            print(traced.results("second")[0]["seen"])
            print(show(traced.inputs("second")[0][1]))
            print(*[show(example.input) for example in examples("second", "records.jsonl", pipeline="pipeline.json", quiet=True)])
            """, folder: folder.Root);

        seen.Split('\n').ShouldBe(
            Enumerable.Repeat("datetime64[s]['2025-05-01T07:00:00', '2025-05-01T08:00:00'] float64['nan', '3.0'] float64['nan', '6.0']", 3));
    }

    [NumPyFact]
    public async Task Returned_arrays_become_JSON_with_null_for_missing_values()
    {
        var json = await NumPy.RunAsync("""
            import numpy as np
            from analytics_actors.results import to_json
            print(to_json({
                "a": np.array([1.5, np.nan, np.inf]), "b": np.array([[1, np.nan]], "float32"), "c": np.arange(2), "d": np.array(np.nan),
                "e": np.array(["2025-05-01T08:00", "NaT"], "datetime64[s]"), "f": np.ma.array([1.0, 2.0], mask=[0, 1]), "g": np.array([1e308, 1e308]),
            }).decode())
            """);

        json.ShouldBe("""{"a":[1.5,null,null],"b":[[1.0,null]],"c":[0,1],"d":null,"e":["2025-05-01T08:00:00",null],"f":[1.0,null],"g":[1e+308,1e+308]}""");
    }

    [NumPyFact]
    public async Task Returned_times_and_durations_have_the_same_text_in_every_unit()
    {
        var lines = await NumPy.RunAsync("""
            import datetime
            import numpy as np
            from analytics_actors.results import to_json
            def show(*values):
                print(*sorted({to_json({"v": value}).decode()[5:-1] for value in values}))
            units = ["h", "m", "15m", "s", "ms", "us", "ns"]
            times = [np.array([["2025-05-01T08", "NaT"]], f"datetime64[{unit}]") for unit in units]
            show(*times, *[time.astype(time.dtype.newbyteorder()) for time in times], *[np.ma.array(time[:, [0, 0]], mask=[[0, 1]]) for time in times])
            show(*[time[0, 0] for time in times], np.array(times[-1][0, 0]), datetime.datetime(2025, 5, 1, 8))
            show(*[np.datetime64("1970-01-01", unit) for unit in "YMWD"])
            show(*[np.datetime64("1969-12-31T23:59:59.5", unit) for unit in ["ms", "us", "ns", "ps", "fs", "as"]])
            show([np.datetime64("2025-05-01T08:00:00.000000001"), np.datetime64("12025-05-01T08"), np.datetime64("NaT"), np.timedelta64("NaT")])
            show(*[np.timedelta64(25, "h").astype(f"timedelta64[{unit}]") for unit in units], datetime.timedelta(hours=25))
            show([np.array([1500, -1], "timedelta64[ms]"), np.timedelta64(2, "W"), np.timedelta64(3, "M"), np.array([], "datetime64[ns]")])
            show(np.array([(times[-1][0, 0], 1.5)], [("at", "datetime64[ns]"), ("kw", float)]))
            show({times[-1][0, 0]: 1})
            """);

        lines.Split('\n').ShouldBe(
        [
            """[["2025-05-01T08:00:00",null]]""",
            "\"2025-05-01T08:00:00\"",
            "\"1970-01-01\"",
            "\"1969-12-31T23:59:59.500000\"",
            """["2025-05-01T08:00:00.000000001","12025-05-01T08:00:00",null,null]""",
            "\"P1DT1H0M0S\"",
            """[["P0DT0H0M1.5S","P-1DT23H59M59.999S"],"P14DT0H0M0S","P3M",[]]""",
            """[["2025-05-01T08:00:00",1.5]]""",
            """{"2025-05-01T08:00:00":1}""",
        ]);
    }

    [NumPyFact]
    [Trait("Tier", "Gate")]
    public async Task The_node_formats_returned_arrays_as_Python_would()
    {
        await using var folder = new ModuleFolder("""
            import numpy as np
            from analytics_actors.results import to_json
            def f(station_id, module_input, state):
                random = np.random.default_rng(43)
                any_bits = random.integers(0, 2**64, 5000, "uint64").view(float)
                short = np.concatenate([(random.normal(size=200) * 10.0**size).round(places) for size in range(-6, 13) for places in range(9)])
                result = {
                    "any": any_bits[~((abs(any_bits) >= 1e15) & (abs(any_bits) < 1e17))], "text": station_id, "short": short.reshape(-1, 4).T,
                    "edges": np.array([0, -0.0, 1e-4, 1e-5, 1e9, 1e22, np.nan, -np.inf]), "swapped": np.ones(2, ">f8"), "empty": np.ones((2, 0)),
                }
                state["json"] = len(to_json(result))
                return {"json": to_json(result).decode()} if station_id.startswith("expected") else {**result, "text": "expected" + station_id}
            """, python: NumPy.Python);

        foreach (var text in (string[])["", "\"\0array"])
        {
            var expected = System.Text.Json.JsonElement.Parse((await folder.CallAsync("expected" + text)).Json.Span).GetProperty("json").GetString();
            var result = await folder.CallAsync(text);
            Text(result.Json).Split(',').Zip(expected!.Split(',')).Where(pair => pair.First != pair.Second).Take(5).ShouldBeEmpty();
            result.Json.Length.ShouldBe(expected.Length);
            result.State.IsEmpty.ShouldBeFalse();
        }
    }

    [Fact]
    public void A_damaged_result_with_arrays_is_refused_without_an_exception()
    {
        byte[] valid = [(byte)'A', 5, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, .. "{\"a\":"u8, .. BitConverter.GetBytes(1.5), 1, .. new byte[11], (byte)'}'];
        Text(ArrayResult.ToJson(valid)).ShouldBe("""{"a":[1.5]}""");
        for (var length = 1; length < valid.Length; length++) ArrayResult.ToJson(valid.AsSpan(0, length)).ShouldBeNull();
        var random = TestSeed.Random(43);
        for (var round = 0; round < 5_000; round++)
        {
            byte[] damaged = [.. valid];
            damaged[random.Next(1, damaged.Length)] = (byte)random.Next(256);
            (ArrayResult.ToJson(damaged)?.Length ?? 0).ShouldBeLessThan(100);
        }
    }

    [NumPyFact]
    public async Task Hourly_gives_the_same_values_for_arrays_and_lists()
    {
        var compared = await NumPy.RunAsync("""
            import random
            import numpy as np
            from analytics_actors.grids import SERIES, hourly
            random.seed(43)
            shortened = 0
            for _ in range(300):
                count, minutes, guns = random.randrange(14), random.choice([15, 30, 60]), random.randrange(1, 3)
                times = np.datetime64("2025-05-01T00:00:00") + (np.arange(count) + random.randrange(4)) * minutes * 60
                value = lambda: random.choice([None, None, random.randrange(99)])
                lists = {name: [[value() for _ in range(guns)] if "Gun" in name else value() for _ in times] for name in SERIES}
                arrays = {name: np.array(rows, float) for name, rows in lists.items()}
                expected, found = hourly({**lists, "sendTime": times.astype(str).tolist()}), hourly({**arrays, "sendTime": times})
                assert found["sendTime"].astype(str).tolist() == expected["sendTime"]
                for name in SERIES:
                    np.testing.assert_array_equal(found[name].ravel(), np.array(expected[name], float).ravel())
                shortened += 0 < len(expected["sendTime"]) < count
            print(shortened > 100)
            """);

        compared.ShouldBe("True");
    }
}
