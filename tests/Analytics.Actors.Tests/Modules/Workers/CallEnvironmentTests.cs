using System.Diagnostics;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Tool.Cli;
using static Analytics.Actors.Tests.Modules.Workers.ModuleFolder;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests that a Python call finds the same options wherever it runs.</summary>
[Trait("Tier", "Component")]
public sealed class CallEnvironmentTests
{
    [Theory]
    [InlineData("def", "def", 1)]
    [InlineData("def", "def", 3)]
    [InlineData("def", "async def", 3)]
    [InlineData("async def", "def", 1)]
    [InlineData("async def", "async def", 1)]
    public async Task A_call_has_the_options_that_load_has_set(string load, string call, int threads)
    {
        await using var folder = new ModuleFolder($$"""
            import contextvars, decimal
            tenant = contextvars.ContextVar("tenant")
            {{load}} load(settings):
                decimal.getcontext().rounding = decimal.ROUND_HALF_UP
                tenant.set("north")
            {{call}} f(station, data):
                return {"fee": decimal.Decimal("4.125").quantize(decimal.Decimal("0.01")), "tenant": tenant.get()}
            """) { Limits = new WorkerLimits(1, threads) };
        Text((await folder.CallAsync()).Json).ShouldBe("""{"fee":4.13,"tenant":"north"}""");
    }

    [Fact]
    public async Task A_module_can_run_the_event_loop_of_the_main_thread_itself()
    {
        await using var folder = new ModuleFolder("""
            import asyncio, threading
            asyncio.set_event_loop(loop := asyncio.new_event_loop())
            threading.Thread(target=loop.run_forever, daemon=True).start()
            async def f(station, data): return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(asyncio.sleep(0.1, {"n": 1}), loop))
            """);
        Text((await folder.CallAsync()).Json).ShouldBe("""{"n":1}""");
        folder.Warnings.ShouldBeEmpty();
    }

    [NumPyFact]
    public async Task Several_threads_have_the_error_handling_of_NumPy()
    {
        const string Code = "import numpy\nnumpy.seterr(divide='raise')\ndef f(station, data): return {'x': numpy.ones(1) / 0}";
        await using var folder = new ModuleFolder(Code, python: NumPy.Python) { Limits = new WorkerLimits(1, 2) };
        (await Should.ThrowAsync<ModuleCallException>(() => folder.CallAsync())).Message.ShouldStartWith("FloatingPointError");
    }

    [Theory]
    [InlineData("", """{"threads":"3"}""")]
    [InlineData("\"vectorized\": true", """{"threads":null}""")]
    public async Task Only_a_vectorized_module_may_use_all_processors(string keys, string expected)
    {
        await using var folder = new ModuleFolder("""
            import os
            result = {"threads": os.environ.get("OMP_NUM_THREADS")}
            def f(*arguments): return result if len(arguments) == 2 else {"S1": result}
            """) { Limits = new WorkerLimits(1, 1) { NativeThreads = 3 } };
        var own = Environment.GetEnvironmentVariable("OMP_NUM_THREADS");
        Text((await folder.Use(keys).CallAsync()).Json).ShouldBe(own is null ? expected : $$"""{"threads":"{{own}}"}""");
        new WorkerLimits(Environment.ProcessorCount, 1).NativeThreads.ShouldBe(1);
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task The_commands_and_the_test_kit_have_the_result_and_the_warning_of_a_node()
    {
        await using var folder = new ModuleFolder("""
            import os, signal, sqlite3
            def load(settings):
                global database
                database = sqlite3.connect(":memory:")
            def f(station, data, state):
                signal.signal(signal.SIGALRM, signal.SIG_IGN)
                state["last"] = list(database.execute("SELECT 7").fetchone())
                return {"seen": "-".join(map(str, [*state["last"], hash("text"), os.environ["OMP_NUM_THREADS"]])), "ratio": float("inf")}
            """) { Limits = NodeConfiguration.CodeFor("pipeline.json").WorkersOf("default") };
        var seen = Text((await folder.CallAsync()).Json).Split('"')[3];
        var warning = folder.Warnings.ShouldHaveSingleItem();
        folder.Write("modules/m.py", await File.ReadAllTextAsync($"{folder.Root}/m.py")).Write("pipeline.json", Pipeline().Text)
            .Write("records.jsonl", string.Concat(Enumerable.Repeat("""{"topic": "T", "value": {"stationId": "S1"}}""" + "\n", 3)));
        foreach (var command in (string[])["trace", "modules try m", "modules try m --debug"])
        {
            var run = await CommandRun.RunAsync([.. command.Split(' '), "--pipeline", $"{folder.Root}/pipeline.json", "--records", $"{folder.Root}/records.jsonl"]);
            run.Output.ShouldContain(seen, customMessage: run.Error);
            run.Error.Split('\n').Count(line => line == warning).ShouldBe(1, command);
        }

        using var kit = StartPython(folder, "from analytics_actors import testing; testing.run('records.jsonl', 'pipeline.json')");
        (await kit.StandardError.ReadToEndAsync().EventuallyAsync()).ShouldContain($"ConversionWarning: {warning}");
    }

    [Fact]
    public async Task The_child_processes_of_a_killed_worker_end_without_the_help_of_the_node()
    {
        await using var folder = new ModuleFolder();
        using var worker = StartPython(folder, """
            import os, subprocess, time
            from analytics_actors import process
            process.prepare([])
            subprocess.Popen(["sleep", "300"])
            if os.fork() == 0:
                time.sleep(300)
            print("started", flush=True)
            os.kill(os.getpid(), 9)
            """);
        // The pipe ends with the last process that has inherited it.
        (await worker.StandardOutput.ReadToEndAsync().EventuallyAsync()).ShouldBe("started\n");
    }

    [Fact]
    public void A_worker_gets_only_those_credentials_of_the_node_that_are_allowed()
    {
        var start = new ProcessStartInfo();
        start.Environment.Clear();
        foreach (var name in (string[])["PGPASSWORD", "PGHOST", "OTEL_EXPORTER_OTLP_HEADERS", "OTEL_EXPORTER_OTLP_LOGS_HEADERS"]) start.Environment[name] = "x";

        NodeVariables.RemoveCredentials(start, allowed: ["OTEL_EXPORTER_OTLP_LOGS_HEADERS"]);

        start.Environment.Keys.ShouldBe(["PGHOST", "OTEL_EXPORTER_OTLP_LOGS_HEADERS"], ignoreOrder: true);
    }

    internal static Process StartPython(ModuleFolder folder, string script)
    {
        var start = WorkerProcess.StartInfo("python3", ["-B", "-c", script]);
        start.WorkingDirectory = folder.Root;
        start.Environment["PYTHONPATH"] = Path.Combine(AppContext.BaseDirectory, "python");
        start.Environment["ANALYTICS"] = Path.Combine(AppContext.BaseDirectory, "analytics");
        return Process.Start(start)!;
    }
}
