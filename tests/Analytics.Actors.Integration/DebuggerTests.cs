using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration;

/// <summary>Runs <c>modules try --debug</c> in a pseudo-terminal, and types commands at the prompt of pdb.</summary>
public sealed class DebuggerTests : IDisposable
{
    private const string ControlC = "\u0003", Terminate = "SIGTERM";

    // Runs a shell command in a pseudo-terminal. Each further argument is typed when the prompt appears. "TEXT>KEYS" waits for another text.
    // The argument SIGTERM sends that signal to the command.
    private const string Terminal = """
        import os, pty, signal, sys, termios
        child, terminal = pty.fork()
        if child == 0:
            os.execvp("sh", ["sh", "-c", sys.argv[1]])
        steps, unread = [step.rpartition(">") for step in sys.argv[2:]], ""
        while True:
            try:
                text = os.read(terminal, 4096).decode(errors="replace")
            except OSError:
                text = ""
            if not text:
                assert termios.tcgetattr(terminal)[3] & termios.ECHO, "the terminal has no echo"
                sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) if not steps else f"no prompt for {steps}")
            print(text, end="", flush=True)
            unread += text
            if steps and (steps[0][0] or "(Pdb) ") in unread:
                keys, unread = steps.pop(0)[2], ""
                if keys == "SIGTERM":
                    os.kill(child, signal.SIGTERM)
                else:
                    os.write(terminal, (keys if "\x03" in keys else keys + "\n").encode())
        """;

    private readonly TestFolder folder = new();

    [Theory]
    [InlineData("def", "--records records.jsonl")]
    [InlineData("async def", "--records - < records.jsonl")]
    public async Task A_breakpoint_stops_the_call_for_longer_than_its_timeout(string keyword, string records)
    {
        var output = await DebugAsync(0, $$"""
            {{keyword}} f(station_id, module_input):
                doubled = 2 * module_input["kw"]
                breakpoint()
                return {"doubled": doubled}
            """, ["p doubled + 1000", "!import time; time.sleep(1.5)", "c"], records, """, "callTimeout": "100ms" """);
        foreach (var part in (string[])["Input for station S1", "1006", "doubled: 6"]) output.ShouldContain(part);
    }

    [Theory]
    [InlineData("def f(station_id, module_input):\n    divisor = 0\n    return {'a': 1 / divisor}", "", 1)]
    [InlineData("def f(inputs):\n    divisor = 0\n    return {'a': 1 / divisor}", """, "vectorized": true""", 1)]
    [InlineData("def load(settings):\n    divisor = 0\n    return 1 / divisor\ndef f(station_id, module_input): pass", "", 2)]
    public async Task An_exception_starts_one_post_mortem(string code, string keys, int exitCode)
    {
        var output = await DebugAsync(exitCode, code, ["p divisor + 1234", "q"], keys: keys);
        output.ShouldContain("\n1234");
        output.ShouldContain("ZeroDivisionError: division by zero (m.py:3");
        output.Split("Entering the post-mortem").Length.ShouldBe(2);
    }

    [Fact]
    public async Task Only_the_last_call_of_a_module_with_state_stops()
    {
        var output = await DebugAsync(1, """
            def f(station_id, module_input, state):
                state["sum"] = state.get("sum", 0) + module_input["kw"]
                breakpoint()
                return state
            """, ["p state", "q"]);
        output.ShouldContain("{'sum': 6}");
        output.ShouldContain("the debugger was quit");
    }

    [Fact]
    public async Task Control_C_shows_where_a_call_hangs()
    {
        var output = await DebugAsync(1, """
            def f(station_id, module_input):
                while True:
                    print("looping")
                    sum(range(1_000_000))
            """, [$"looping>{ControlC}", "p station_id * 2", "q"]);
        output.ShouldContain("'S1S1'");
        output.ShouldContain("m raised KeyboardInterrupt");
    }

    [Fact]
    public async Task Control_C_shows_where_an_async_call_waits() => (await DebugAsync(1, """
        import asyncio
        async def f(station_id, module_input):
            asyncio.get_running_loop().call_soon(print, "waiting")
            await asyncio.Event().wait()
        """, [$"waiting>{ControlC}", "q"])).ShouldContain("CancelledError (m.py:4");

    // Do not type Ctrl-C at the prompt. If the signal arrives before readline waits for input, Python runs its handler only after the next line.
    [Fact]
    public async Task A_command_that_is_stopped_at_the_prompt_restores_the_terminal() => (await DebugAsync(1, """
        def f(station_id, module_input):
            breakpoint()
        """, [Terminate])).ShouldContain("interrupted by a signal");

    [Fact]
    public async Task A_call_that_crashes_is_not_repeated()
    {
        var output = await DebugAsync(1, "import os\ndef f(station_id, module_input):\n    print('called')\n    os._exit(3)", []);
        output.Split("called").Length.ShouldBe(2);
        output.ShouldContain("exited with code 3");
    }

    public void Dispose() => folder.Dispose();

    private async Task<string> DebugAsync(int exitCode, string code, string[] typed, string records = "--records records.jsonl", string keys = "")
    {
        Directory.CreateDirectory(folder.File("modules"));
        await File.WriteAllTextAsync(folder.File("modules/m.py"), code);
        await File.WriteAllTextAsync(folder.File("pipeline.json"), $$"""
            { "topics": { "T": {} }, "modules": { "m": { "topics": ["T"], "code": "python:m:f" {{keys}} } } }
            """);
        await File.WriteAllLinesAsync(folder.File("records.jsonl"), Enumerable.Range(1, 3).Select(kw => $$"""{"stationId": "S1", "kw": {{kw}}}"""));
        var command = $"exec {AnalyticsProcess.ShellCommand} modules try m --debug {records}";
        using var terminal = AnalyticsProcess.Start(folder.Path, [("TERM", "dumb"), ("PYTHONBREAKPOINT", "pdb.set_trace")], ["-c", Terminal, command, .. typed], program: "python3");
        (await terminal.ExitAsync(Waiting.Timeout)).ShouldBe(exitCode, terminal.State());
        terminal.Errors.ShouldBeEmpty(terminal.State());
        return terminal.Output;
    }
}
