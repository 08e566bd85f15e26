using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Vectorized modules in real Python processes.</summary>
[Trait("Tier", "Component")]
public sealed class PythonVectorizedTests : VectorizedConformance
{
    private const string Vectorized = "\"vectorized\": true";

    public PythonVectorizedTests() => Folder.Write("m.py", """
        import os, time
        from analytics_actors import NoResult

        def f(inputs, settings, state):
            kinds = {station.rstrip("0123456789") for station in inputs}
            with open(settings["log"], "a") as log:
                log.write(f"{len(inputs)}{' hangs' if 'hang' in kinds else ''}\n")
            for station in inputs:
                state[station]["n"] += 1
            if "hang" in kinds: time.sleep(1000)
            if "crash" in kinds: os._exit(3)
            if "raise" in kinds: raise ValueError("bad data")
            if "null" in kinds: return None
            if "unknown" in kinds: return {"other": {}}
            special = {"fail": KeyError("no tariff"), "none": NoResult("no battery"), "invalid": [1]}
            return {station: special.get(station, {"id": inputs.pop(station)["stationId"]}) for station in reversed(list(inputs)) if station != "omit"}
        """);

    private protected override string Code => "python:m:f";

    [Fact]
    [Trait("Tier", "Gate")]
    public Task A_station_that_kills_its_process_fails_alone() => ShouldFailAloneAsync("crash", "the worker process died: the process exited with code 3");

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Neighbors_that_kill_their_processes_do_not_disable_the_module()
    {
        await StartAsync();
        ShouldSucceed(await CallAsync(["crash1", "crash2", "crash3", "crash4", .. Healthy(4)]), 4);
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task A_module_that_always_crashes_starts_few_processes()
    {
        await StartAsync();
        var all = await CallAsync([.. Enumerable.Range(0, 3_000).Select(number => $"crash{number}")]);
        all.Values.ShouldAllBe(outcome => outcome.Reason.Contains("exited with code 3"));
        Log.Length.ShouldBeLessThanOrEqualTo(20);
    }

    [Theory]
    [InlineData("async def f(inputs): return {s: {'a': 1} for s in inputs}", """{"a":1}""", "")]
    [InlineData("async def f(inputs, state):\n  state['S1'] = {'b': state['S1']['n']}\n  return {}", "", """{"b":1}""")]
    [InlineData("def f(inputs, *, state):\n  state.clear()\n  return {}", "", "{}")]
    [InlineData("def f(inputs, state): return {'S1': None}", "", "")]
    [InlineData("from analytics_actors import State\ndef f(inputs, state: dict[str, State] = {}): return state", """{"n":1}""", "")]
    public async Task Each_form_of_function_receives_and_saves_the_state(string code, string result, string state)
    {
        var returned = await Folder.Write("m.py", code).Use(Vectorized).CallAsync(state: """{"n":1}""");
        (ModuleFolder.Text(returned.Json), ModuleFolder.Text(returned.State)).ShouldBe((result, state));
    }

    [Theory]
    [InlineData("state['count'] = 1", "added to the state the key 'count', which is not a station of this call")]
    [InlineData("state['S1'] = 1", "state['S1'] has the type int")]
    [InlineData("state['S1']['text'] = 'x' * 300_000", "the limit is 262144")]
    [InlineData("return [{}]", "returned a value of type list")]
    public async Task A_misused_state_or_return_value_is_explained(string statement, string reason)
    {
        Folder.Write("m.py", $"def f(inputs, state):\n  {statement}\n  return {{}}").Use(Vectorized);
        (await Should.ThrowAsync<ModuleCallException>(() => Folder.CallAsync())).Message.ShouldContain(reason);
    }

    [Theory]
    [InlineData("station_id, module_input", Vectorized, "remove \"vectorized\"")]
    [InlineData("inputs", "", "add \"vectorized\": true")]
    [InlineData("inputs, state", "", "add \"vectorized\": true")]
    [InlineData("stations, settings", "", "add \"vectorized\": true")]
    public async Task A_signature_that_does_not_match_the_declaration_fails_to_load(string parameters, string keys, string remedy) =>
        (await Folder.Write("m.py", $"def f({parameters}): pass").CheckAsync(keys)).ShouldNotBeNull().ShouldContain(remedy);

    [Fact]
    public async Task Changing_the_declaration_loads_the_module_again()
    {
        Folder.Write("m.py", "def f(*args): return {'S1': {'n': len(args)}}");
        ModuleFolder.Text((await Folder.CallAsync()).Json).ShouldBe("""{"S1":{"n":2}}""");
        ModuleFolder.Text((await Folder.Use(Vectorized).CallAsync()).Json).ShouldBe("""{"n":1}""");
    }

    [Fact]
    public async Task The_test_kit_keeps_the_state_of_a_failed_station()
    {
        Folder.Write("m.py", """
            from analytics_actors.testing import call_vectorized

            def count(inputs, state):
                for station in inputs: state[station]["n"] = 1
                return {"A": {}, "B": ValueError()}

            def f(station_id, module_input):
                state = {"B": {"n": 0}}
                call_vectorized(count, {"A": {}, "B": {}}, state)
                return state
            """);
        ModuleFolder.Text((await Folder.CallAsync()).Json).ShouldBe("""{"B":{"n":0},"A":{"n":1}}""");
    }
}
