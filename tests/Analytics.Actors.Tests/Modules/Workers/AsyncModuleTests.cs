using System.Diagnostics;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using static Analytics.Actors.Tests.Modules.Workers.ModuleFolder;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests that async Python code behaves in a worker as it does in a script under <c>asyncio.run</c>.</summary>
[Trait("Tier", "Component")]
public class AsyncModuleTests
{
    private const string Preamble = """
        import asyncio, functools, pathlib, time
        def note(event):
            with open(pathlib.Path(__file__).with_name("events"), "a") as events: events.write(event + " ")
        def wrapped(function):
            @functools.wraps(function)
            def wrapper(*arguments, **keywords): return function(*arguments, **keywords)
            return wrapper

        """;

    protected virtual string Python => CodeOptions.DefaultPython;

    [Theory]
    [InlineData("@wrapped\nasync def f(station, data): return await result(station)", "", 1)]
    [InlineData("@wrapped\nasync def f(station, data, state):\n    state['n'] = 1\n    return await result(station)", "", 3)]
    [InlineData("@wrapped\nasync def f(inputs): return {station: await result(station) for station in inputs}", "\"vectorized\": true", 1)]
    [InlineData("f = lambda station, data: result(station)", "", 3)]
    [InlineData("def f(station, data): return result(station) if station > 'S3' else {'id': station}", "", 2)]
    [InlineData("def f(station, data): return asyncio.run(result(station))\nf.__wrapped__ = g", "", 1)]
    public async Task Any_awaitable_result_is_awaited(string function, string keys, int threads)
    {
        const string Result = "async def result(station): return await asyncio.sleep(0.01, {'id': station})\nasync def g(station, data): pass\n";
        await using var folder = Create(Result + function, threads).Use(keys);
        var stations = Enumerable.Range(1, 9).Select(number => $"S{number}").ToList();

        foreach (var round in (List<string>[])[stations, [.. stations.AsEnumerable().Reverse()]])
        {
            var results = await Task.WhenAll(round.Select(station => folder.CallAsync(station)));
            results.Select(result => Text(result.Json)).ShouldBe(round.Select(station => $$"""{"id":"{{station}}"}"""));
            results.ShouldAllBe(result => result.State.IsEmpty != function.Contains("state"));
        }

        folder.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_task_factory_of_the_module_does_not_affect_its_calls()
    {
        // The eager factory of Python 3.12 finishes a call before it returns the task. This one also works in earlier versions.
        await using var folder = Create("""
            def factory(loop, coroutine, **options):
                task = loop.create_future()
                try: coroutine.send(None)
                except StopIteration as stop: task.set_result(stop.value)
                return task
            async def load(settings): asyncio.get_running_loop().set_task_factory(getattr(asyncio, "eager_task_factory", factory))
            async def f(station, data): return {"id": station}
            """).Use();

        Text((await folder.CallAsync()).Json).ShouldBe("""{"id":"S1"}""");
    }

    [Fact]
    public async Task The_calls_of_a_decorated_function_run_concurrently_on_the_loop_of_load()
    {
        await using var folder = Create("""
            async def load(settings):
                global loop, arrived
                loop, arrived = asyncio.get_running_loop(), set()
            @wrapped
            async def f(station, data):
                arrived.add(station)
                while len(arrived) < 3: await asyncio.sleep(0.01)
                return {"same": loop is asyncio.get_running_loop()}
            """, threads: 3);

        var results = await Task.WhenAll(folder.CallAsync("S1"), folder.CallAsync("S2"), folder.CallAsync("S3"));

        results.ShouldAllBe(result => Text(result.Json) == """{"same":true}""");
    }

    [Fact]
    public async Task A_call_that_is_canceled_before_its_first_step_frees_its_thread() => (await RunAsync("""
        import asyncio
        from analytics_actors.runners import Coroutines
        class Channel:
            def write(self, kind, number, payload=b"", seconds=0.0):
                print(number, payload.decode())
                if number == 2: calls.stop()
        async def call(payload, state): return {}
        calls = Coroutines(Channel(), call, [], 1)
        calls.begin(1, b"", b"")
        calls.begin(2, b"", b"")
        calls.cancel(1)
        calls.loop.call_later(60, calls.stop)
        calls.run()
        """)).ShouldMatch(@"^1 CancelledError\n2 ");

    [Theory]
    [InlineData("", false)]
    [InlineData("@wrapped", false)]
    [InlineData("", true)]
    public async Task A_stopping_worker_finishes_short_tasks_unloads_and_awaits_the_canceled_tasks(string decorator, bool hasRunningCall)
    {
        await using var folder = Create($$"""
            async def forever():
                try: await asyncio.Event().wait()
                finally:
                    await asyncio.sleep(0)
                    note("finally")
            async def short():
                await asyncio.sleep(0.2)
                note("short")
            async def unload():
                await asyncio.sleep(0)
                note("unload")
            {{decorator}}
            async def f(station, data):
                if station == "hangs":
                    note("hangs")
                    await asyncio.Event().wait()
                global tasks
                tasks = [asyncio.create_task(forever()), asyncio.create_task(short())]
                return {}
            """, threads: 2);
        if (hasRunningCall) await StartHangingCallAsync(folder);
        await folder.CallAsync();

        await folder.Loader.DisposeAsync();

        EventsIn(folder).ShouldEndWith("short unload finally ");
        folder.Warnings.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("def", "def")]
    [InlineData("def", "async def")]
    [InlineData("async def", "def")]
    public async Task A_reload_unloads_the_old_worker(string call, string unload)
    {
        await using var folder = Create($"{call} f(station, data): return {{}}\n{unload} unload(): note('unload')");
        await folder.CallAsync();

        (await folder.Loader.ReloadAsync("m")).ShouldBeNull();

        await UntilAsync(folder, "unload ");
    }

    [Theory]
    [InlineData("def unload(): raise OSError('cannot flush')", "OSError: cannot flush (m.py:")]
    [InlineData("async def unload(): raise SystemExit(3)", "SystemExit: 3")]
    [InlineData("async def unload(): await asyncio.Event().wait()", "The function unload did not finish within 5 s")]
    [InlineData("async def unload(): raise asyncio.CancelledError", "The function unload ended with CancelledError")]
    [InlineData("async def load(settings):\n    global task\n    task = asyncio.create_task(asyncio.sleep(600))", "These tasks were canceled: sleep")]
    [InlineData("""
        async def load(settings):
            global task
            task = asyncio.create_task(first())
        async def first():
            global task
            await asyncio.sleep(0.1)
            task = asyncio.create_task(second())
        async def second():
            await asyncio.sleep(0.1)
            raise OSError('cannot send')
        """, "OSError: cannot send")]
    [InlineData("def unload(): time.sleep(600)", "still running after 9 s")]
    [InlineData("""
        async def load(settings):
            global task
            task = asyncio.create_task(stubborn())
        def unload(): pass
        async def stubborn():
            try: await asyncio.Event().wait()
            finally: await asyncio.Event().wait()
        """, "did not end within 2 s of their cancellation: stubborn")]
    [Trait("Tier", "Gate")]
    public async Task A_cleanup_that_fails_or_hangs_causes_a_warning(string code, string cause)
    {
        // With virtual time, the node does not kill the worker.
        await using var folder = new ModuleFolder($"{Preamble}{code}\ndef f(station, data): return {{}}", new FakeTimeProvider(), python: Python);
        await folder.CallAsync();

        await folder.Loader.DisposeAsync().AsTask().EventuallyAsync();

        folder.Warnings.ShouldHaveSingleItem().ShouldContain(cause);
    }

    [Fact]
    public async Task An_exception_that_a_background_task_handles_causes_no_warning()
    {
        await using var folder = Create("""
            async def send():
                await asyncio.sleep(0.2)
                raise OSError("cannot send")
            async def supervise():
                try: await asyncio.create_task(send())
                except OSError: note("handled")
            async def f(station, data):
                global task
                task = asyncio.create_task(supervise())
                return {}
            """);
        await folder.CallAsync();

        await folder.Loader.DisposeAsync();

        EventsIn(folder).ShouldBe("handled ");
        folder.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_function_unload_with_parameters_is_not_called()
    {
        await using var folder = Create("def unload(battery=None): note('unload')\ndef f(station, data): return {}");
        await folder.CallAsync();

        await folder.Loader.DisposeAsync();

        EventsIn(folder).ShouldBeEmpty();
        folder.Warnings.ShouldHaveSingleItem().ShouldContain("\"unload\" has parameters");
    }

    [Fact]
    public async Task The_test_kit_keeps_one_event_loop() => (await RunAsync("""
        import asyncio
        from analytics_actors import testing
        async def load():
            global loop, task
            loop, task = asyncio.get_running_loop(), asyncio.create_task(forever())
        async def forever():
            try: await asyncio.Event().wait()
            finally: print("finally")
        async def f(station, data, state): return {"same": loop is asyncio.get_running_loop() and not task.done()}
        async def g(inputs): return {"S1": await f("S1", {}, {})}
        testing.run_async(load())
        asyncio.run(asyncio.sleep(0))
        print(testing.call(f, "S1", {}, {}), testing.call(f, "S1", {}, {}), testing.call_vectorized(g, {"S1": {}}))
        """)).ShouldBe("{'same': True} {'same': True} {'S1': {'same': True}}\nfinally\n");

    private protected ModuleFolder Create(string code, int threads = 1) => new(Preamble + code, python: Python) { Limits = new WorkerLimits(1, threads) };

    private static string EventsIn(ModuleFolder folder) => File.Exists($"{folder.Root}/events") ? File.ReadAllText($"{folder.Root}/events") : "";

    private static Task UntilAsync(ModuleFolder folder, string events) =>
        Waiting.UntilAsync(() => Task.FromResult(EventsIn(folder) == events), () => Task.FromResult($"other events than: {EventsIn(folder)}"));

    private static Task StartHangingCallAsync(ModuleFolder folder)
    {
        var call = new ModuleCall(default, ModuleFolder.Pipeline().Modules["m"], WorkerGroupTests.Input("hangs"));
        folder.Module.ShouldBeOfType<PythonModule>().Workers.Enqueue([call], (_, _) => { });
        return UntilAsync(folder, "hangs ");
    }

    private async Task<string> RunAsync(string script)
    {
        var start = WorkerProcess.StartInfo(Python, ["-B", "-W", "error::ResourceWarning", "-c", script]);
        start.Environment["PYTHONPATH"] = Path.Combine(AppContext.BaseDirectory, "python");
        using var python = Process.Start(start)!;
        var errors = python.StandardError.ReadToEndAsync();
        var output = await python.StandardOutput.ReadToEndAsync().EventuallyAsync();
        await python.WaitForExitAsync();
        python.ExitCode.ShouldBe(0, await errors);
        return output;
    }
}

[Trait("Suite", "versions")]
public sealed class OldestPythonTests : AsyncModuleTests
{
    protected override string Python => OtherVersions.Python("3.9");
}

[Trait("Suite", "versions")]
public sealed class NewestPythonTests : AsyncModuleTests
{
    private const string Imports = """
        from dataclasses import dataclass
        from typing import TYPE_CHECKING
        from analytics_actors import State
        if TYPE_CHECKING: from elsewhere import Missing
        @dataclass
        class Settings:
            n: int = 7

        """;

    protected override string Python => OtherVersions.Python("3.14");

    [Theory]
    [InlineData("def f(station: str, data: Missing) -> Missing: return {'n': 7}")]
    [InlineData("@wrapped\ndef f(station, data: Missing, settings: Settings, state: State | None = None): return {'n': settings.n + len(state)}")]
    [InlineData("class F:\n    def __call__(self, station, data: Missing, settings: Settings): return {'n': settings.n}\nf = F()")]
    [InlineData("def load(settings: Settings) -> Missing: global n; n = settings.n\ndef unload() -> Missing: pass\ndef f(station, data): return {'n': n}")]
    public async Task An_annotation_can_name_a_type_that_only_type_checkers_import(string code)
    {
        await using var folder = Create(Imports + code);
        Text((await folder.CallAsync()).Json).ShouldBe("""{"n":7}""");
    }

    [Fact]
    public async Task The_type_of_the_settings_must_exist()
    {
        await using var folder = Create(Imports + "def f(station, data, settings: Missing): pass");
        (await folder.CheckAsync()).ShouldNotBeNull().ShouldContain("cannot resolve the type annotation Missing");
    }
}
