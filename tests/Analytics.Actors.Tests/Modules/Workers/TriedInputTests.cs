using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests <c>modules try --save-input</c>, and breakpoints without a debugger.</summary>
[Trait("Tier", "Component")]
public sealed class TriedInputTests : IAsyncLifetime
{
    private readonly ModuleFolder folder = new();

    private string Saved => Path.Combine(folder.Root, "input.json");

    [NumPyTheory]
    [InlineData("lists", "[[1], [None], [2.5]]")]
    [InlineData("numpy", "datetime64[s]")]
    public async Task A_saved_input_equals_the_arguments_of_the_call(string arrays, string part)
    {
        var tried = await TryAsync("""
            def f(station_id, module_input, state):
                seen = repr((station_id, module_input, state))
                state["calls"] = state.get("calls", 0) + 1
                return {"seen": ascii(seen)}
            """, $$""", "arrays": "{{arrays}}" """, "--json", "--save-input", Saved, "--set", $"code.pythons={NumPy.Python}");
        tried.Code.ShouldBe(0, tried.Error);

        var loaded = await NumPy.RunAsync(
            "from analytics_actors.testing import load_input; print(ascii(repr(tuple(load_input('input.json')))))", folder: folder.Root);

        loaded.ShouldBe((string?)JsonNode.Parse(tried.Output)!["result"]!["seen"]);
        foreach (var expected in (string[])[part, @"S\xfc", "{'calls': 1}"]) loaded.Replace(@"\'", "'", StringComparison.Ordinal).ShouldContain(expected);
    }

    [Fact]
    public async Task The_input_of_a_failed_call_is_saved()
    {
        (await TryAsync("def f(station_id, module_input): return 1 / 0", "", "--save-input", Saved)).Code.ShouldBe(1);
        ((string?)JsonNode.Parse(await File.ReadAllTextAsync(Saved))!["station"]).ShouldBe("Sü");
    }

    [Theory]
    [InlineData("records.jsonl", "This file is also the input")]
    [InlineData("absent/input.json", "Cannot create a file")]
    public async Task An_unusable_file_is_refused(string name, string problem)
    {
        var path = Path.Combine(folder.Root, name);
        var tried = await TryAsync("def f(station_id, module_input): pass", "", "--save-input", path);
        tried.Code.ShouldBe(2);
        tried.Error.ShouldStartWith($"--save-input {path}: {problem}");
    }

    [NumPyTheory]
    [InlineData("{}\n{}")]
    [InlineData("[1]")]
    public async Task Another_file_is_not_loaded_as_an_input(string content)
    {
        folder.Write("other.json", content);
        (await NumPy.RunAsync("""
            from analytics_actors.testing import load_input
            try: load_input("other.json")
            except ValueError as wrong: print(wrong)
            """, folder: folder.Root)).ShouldStartWith("other.json is not a saved input");
    }

    [Theory]
    [InlineData("breakpoint()", 0, "Skipped breakpoint() at m.py:2")]
    [InlineData("import pdb; pdb.set_trace()", 1, "analytics modules try --debug")]
    public async Task A_breakpoint_without_a_debugger_names_the_option(string statement, int code, string advice)
    {
        var tried = await TryAsync($"def f(station_id, module_input):\n    {statement}\n    return {{}}", "");
        tried.Code.ShouldBe(code, tried.Error);
        tried.Error.ShouldContain(advice);
    }

    [Fact]
    public async Task A_module_in_another_language_cannot_be_debugged()
    {
        var tried = await CommandRun.RunAsync("modules", "try", "load_prediction", "--station", "S1", "--debug");
        tried.Code.ShouldBe(2);
        tried.Error.ShouldStartWith("--debug applies only to Python modules");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await folder.DisposeAsync();

    private Task<CommandRun> TryAsync(string code, string keys, params string[] options)
    {
        folder.Write("modules/m.py", code).Write("pipeline.json", $$"""
            { "timeZone": "Z", "modules": { "m": { "topics": ["T"], "code": "python:m:f" {{keys}} } },
              "topics": { "T": { "time": "t", "mode": "merge", "period": "1h", "window": 3,
                "shape": { "kind": "grid", "times": "t", "keys": "gun", "series": ["kw"] } } } }
            """).Write("records.jsonl", """
            {"stationId": "Sü", "t": "2025-11-04T10:00:00Z", "gun": ["01"], "kw": [1]}
            {"stationId": "Sü", "t": "2025-11-04T12:00:00Z", "gun": ["01"], "kw": [2.5]}
            """);
        return CommandRun.RunAsync(
        [
            "modules", "try", "m", "--pipeline", Path.Combine(folder.Root, "pipeline.json"), "--records", Path.Combine(folder.Root, "records.jsonl"),
            .. options,
        ]);
    }
}
