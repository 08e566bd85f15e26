using Analytics.Actors.Modules.Workers;
using static Analytics.Actors.Tests.Modules.Workers.ModuleFolder;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests the <c>state</c> parameter of a Python module in real worker processes.</summary>
public sealed class PythonStateTests
{
    [Theory]
    [InlineData("def")]
    [InlineData("async def")]
    public async Task The_state_is_returned_only_if_a_successful_call_changed_it(string keyword)
    {
        await using var folder = new ModuleFolder($$"""
            import datetime
            from analytics_actors import NoResult
            {{keyword}} f(station_id, module_input, state):
                if station_id == "read":
                    return dict(state)
                if station_id == "clear":
                    return state.clear()
                state["n"] = state.get("n", 0) + 1
                if station_id == "convert":
                    state["day"] = datetime.date(2025, 5, 1)
                if station_id == "key":
                    state[1] = 10
                if station_id == "object":
                    state["model"] = object()
                if station_id == "large":
                    state["history"] = "x" * 300_000
                if station_id == "raise":
                    raise ValueError("failed")
                return NoResult("waiting") if station_id == "none" else {"n": state["n"]}
            """);
        const string One = """{"n":1}""", Two = """{"n":2}""";
        (await CallAsync("count", "")).ShouldBe((One, One));
        (await CallAsync("read", "")).ShouldBe(("{}", ""));
        (await CallAsync("read", One)).ShouldBe((One, ""));
        (await CallAsync("none", One)).ShouldBe(("waiting", Two));
        (await CallAsync("clear", One)).ShouldBe(("", "{}"));
        (await FailureAsync("convert")).ShouldContain("cannot save the state");
        (await FailureAsync("key")).ShouldContain("the state has the key 1, but the next call would receive the string '1'");
        (await FailureAsync("raise")).ShouldStartWith("ValueError: failed");
        (await FailureAsync("object")).ShouldContain("cannot save the state: the state contains an object, which is not JSON serializable");
        (await FailureAsync("large")).ShouldContain("the limit is 262144. Its largest entry is 'history'");
        (await CallAsync("count", One)).ShouldBe((Two, Two));

        async Task<(string Result, string State)> CallAsync(string station, string state)
        {
            var result = await folder.CallAsync(station, state);
            return (result.Reason ?? Text(result.Json), Text(result.State));
        }

        async Task<string> FailureAsync(string station) => (await Should.ThrowAsync<ModuleCallException>(() => folder.CallAsync(station, One))).Message;
    }

    [Theory]
    [InlineData("def f(s, i, state='CA'): return {'got': state}", "\"CA\"", false)]
    [InlineData("def f(s, i, state=None): return {'got': state}", "null", true)]
    [InlineData("def f(s, state): return {'got': state['stationId']}", "\"S1\"", false)]
    [InlineData("def f(s, i, **others): return {'got': others}", "{}", false)]
    [InlineData("def f(s, i, settings, *, state): return {'got': state}", """{"n":1}""", false)]
    [InlineData("from analytics_actors import State\ndef f(s, i, state: State = None): return {'got': state}", """{"n":1}""", false)]
    [Trait("Tier", "Gate")]
    public async Task A_parameter_with_another_purpose_does_not_receive_the_state(string code, string expected, bool isHinted)
    {
        await using var folder = new ModuleFolder(code);
        Text((await folder.CallAsync(state: """{"n":1}""")).Json).ShouldBe($$"""{"got":{{expected}}}""");
        folder.Warnings.Any(warning => warning.Contains("has a default value", StringComparison.Ordinal)).ShouldBe(isHinted);
    }
}
