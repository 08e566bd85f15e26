using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests functions in real Python processes: the values that they may return, and the ways in which they can fail.</summary>
[Trait("Tier", "Component")]
public sealed class PythonModuleTests : IAsyncLifetime
{
    private const int Kills = 12, NoTimeoutMs = 3_600_000;
    private static readonly TimeSpan Limit = Waiting.Timeout;

    // The environment variable selects a Python version other than the system's.
    private static readonly string Python = Environment.GetEnvironmentVariable("ANALYTICS_TEST_PYTHON") is { Length: > 0 } named
        ? named
        : CodeOptions.DefaultPython;

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-python-").FullName;
    private readonly SemaphoreSlim happened = new(0);
    private readonly Lines log;
    private readonly ConcurrentQueue<string> warnings = new();
    private readonly PausedClock clock = new();
    private ModuleLoader? loader;

    public PythonModuleTests() => log = new Lines(happened);

    [Theory]
    [InlineData("return {'a': 1, 'b': [1.5, None, True], 'ü': 'ß'}", """{"a":1,"b":[1.5,null,true],"ü":"ß"}""")]
    [InlineData("return {'huge': 12345678901234567890123, 'nan': float('nan'), 'inf': [float('inf')]}",
        """{"huge":12345678901234567890123,"nan":null,"inf":[null]}""")]
    [InlineData("return {1: 2, (1, 'b'): 3, None: 4, 'set': {5}}", """{"1":2,"1.b":3,"null":4,"set":[5]}""")]
    [InlineData("import dataclasses, datetime, decimal, enum\n    @dataclasses.dataclass\n    class R:\n        at: datetime.date\n        price: "
        + "decimal.Decimal\n    return R(datetime.date(2025, 5, 1), decimal.Decimal('0.25'))", """{"at":"2025-05-01","price":0.25}""")]
    [InlineData("module_input['mine'] = station_id\n    return {'keys': sorted(module_input), 'mine': module_input['mine']}",
        """{"keys":["_data_quality","mine","stationId"],"mine":"S1"}""")]
    public async Task The_return_value_of_a_function_becomes_JSON(string body, string expected)
    {
        var result = await CallAsync(Load($"def f(station_id, module_input):\n    {body}\n"));
        JsonNode.DeepEquals(JsonNode.Parse(result!), JsonNode.Parse(expected)).ShouldBeTrue(result);
    }

    [Theory]
    [InlineData("def")]
    [InlineData("async def")]
    public async Task A_function_can_give_a_reason_for_no_result(string keyword)
    {
        var module = Load($"from analytics_actors import NoResult\n{keyword} f(station_id, module_input):\n    return NoResult(station_id + ' ü' * 999)\n");
        var result = await module.CallAsync(WorkerGroupTests.Input("S1"), CancellationToken.None).AsTask().EventuallyAsync();
        result.IsNothing.ShouldBeTrue();
        result.Reason.ShouldStartWith("S1 ü ü");
        result.Reason!.Length.ShouldBe(300);
    }

    [Fact]
    public async Task A_worker_has_a_higher_OOM_score_than_its_node()
    {
        var own = int.Parse(await File.ReadAllTextAsync("/proc/self/oom_score_adj"), System.Globalization.CultureInfo.InvariantCulture);
        (await CallAsync(Load("def f(station_id, module_input):\n    return {'score': int(open('/proc/self/oom_score_adj').read())}\n")))
            .ShouldBe($$"""{"score":{{Math.Min(1000, own + 500)}}}""");
    }

    [Theory]
    [InlineData("shims", 1)]
    // A user's own wrapper script must run for each process, because it may prepare the environment.
    [InlineData("bin", 3)]
    [Trait("Tier", "Gate")]
    public async Task A_version_manager_shim_runs_once_and_its_interpreter_is_then_started_directly(string place, int expected)
    {
        var script = Path.Combine(Directory.CreateDirectory(Path.Combine(folder, place)).FullName, "python3");
        var runs = Path.Combine(folder, "runs");
        await File.WriteAllTextAsync(script, $"#!/bin/sh\necho run >> '{runs}'\nexec {Python} \"$@\"\n");
        using (var permitted = Process.Start("chmod", ["+x", script])) await permitted.WaitForExitAsync();
        await File.WriteAllTextAsync(runs, "");
        for (var process = 0; process < 3; process++)
        {
            await using var module = Load("def f(station_id, module_input):\n    return {'is': 1}\n", python: script);
            (await CallAsync(module)).ShouldBe("""{"is":1}""");
        }

        (await File.ReadAllLinesAsync(runs)).Length.ShouldBe(expected);
    }

    [Theory]
    [InlineData("tariff_tabel", "tariff_tabel.py was not found in", "Did you mean tariff_table.py?")]
    [InlineData("tensorflow_of_nobody", "install the package for", "code.pythons")]
    public async Task A_failed_import_suggests_a_similar_file_or_a_package_installation(string import, string expected, string named)
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "tariff_table.py"), "");
        var failure = await LoadAsync($"import {import}\ndef f(station_id, module_input):\n    pass\n");
        failure.ShouldNotBeNull().ShouldContain(expected);
        failure.ShouldContain(named);
    }

    [Fact]
    public async Task None_is_no_result() => (await CallAsync(Load("def f(station_id, module_input):\n    pass\n"))).ShouldBeNull();

    [Theory]
    [InlineData("return {'a': map(float, [1]), 'b': float('nan')}", "TypeError: the module's result contains a map, which is not JSON serializable")]
    [InlineData("return 5", "TypeError: the module returned an int. Return a dict, a dataclass, or None for no result")]
    [InlineData("return {'a': object()}", "TypeError: the module's result contains an object, which is not JSON serializable")]
    [InlineData("return {'a': '\\ud800'}", "ValueError: a contains a string with an unpaired surrogate")]
    [InlineData("return {}['gone']", "KeyError: 'gone' (m.py:2, in f)")]
    [InlineData("import sys; sys.exit(3)", "SystemExit: 3 (m.py:2, in f)")]
    [InlineData("raise ValueError('two\\nlines')", "ValueError: two lines (m.py:2, in f)")]
    [InlineData("a = []; a.append(a); return {'a': a}", "ValueError: a is nested more than 64 levels deep")]
    [InlineData("import sys; sys.setrecursionlimit(10 ** 7); a = {}; a['a'] = a; return a", "ValueError: a is nested more than 64 levels deep")]
    [Trait("Tier", "Gate")]
    public async Task A_failed_call_is_reported_in_one_line_with_its_location_in_the_module_code(string body, string expected)
    {
        var module = Load($"def f(station_id, module_input):\n    {body}\n");
        (await Should.ThrowAsync<ModuleCallException>(() => CallAsync(module))).Message.ShouldBe(expected);
        // The process keeps running, and the log contains the traceback.
        log.Texts.ShouldContain(line => line.StartsWith("ModuleRaised: m: ", StringComparison.Ordinal));
        module.Workers.Status.Processes.ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData("import nothing_like_this\ndef f(a, b): pass", "ModuleNotFoundError: No module named 'nothing_like_this' (m.py:1, in <module>)")]
    [InlineData("def f(a b): pass", "(m.py:1)")]
    [InlineData("def g(a, b): pass", "AttributeError: m has no attribute f. Available functions: g")]
    [InlineData("f = 5", "TypeError: m:f is not a function")]
    [InlineData("def f(a): pass", "cannot be called with (station_id, module_input)")]
    [InlineData("import os\nos._exit(7)", "the process exited with code 7")]
    [Trait("Tier", "Gate")]
    public async Task A_load_failure_is_reported_with_its_reason(string code, string expected) =>
        (await LoadAsync(code)).ShouldNotBeNull().ShouldContain(expected);

    [Fact]
    public async Task A_failed_reload_keeps_the_running_code_and_raises_no_warning()
    {
        await using var module = Load("def f(station_id, module_input):\n    return {'is': 1}\n");
        (await CallAsync(module)).ShouldBe("""{"is":1}""");
        await File.WriteAllTextAsync(Path.Combine(folder, "m.py"), "import absent\n");
        (await loader!.ReloadAsync(module.Name)).ShouldNotBeNull().ShouldContain("No module named 'absent'");
        (await CallAsync(module)).ShouldBe("""{"is":1}""");
        warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_function_of_an_imported_module_is_rejected()
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "m.py"), "import os\n");
        (await Make("python:m:os.getenv").Workers.LoadAsync().EventuallyAsync()).ShouldNotBeNull().ShouldContain("os is an imported module");
    }

    [Fact]
    public async Task Settings_are_validated_against_the_declaration_of_the_module()
    {
        const string Code =
            "import dataclasses\nfrom typing import Optional\n@dataclasses.dataclass\nclass S:\n    hours: int\n    price: float = 0.5\n    name: "
                + "Optional[str] = None\ndef f(s, i, settings: S): return dataclasses.asdict(settings)\n";
        (await CallAsync(Load(Code, """{"hours": 3, "price": 1}"""))).ShouldBe("""{"hours":3,"price":1.0,"name":null}""");
        (await LoadAsync(Code)).ShouldBe("SettingsError: settings.hours: is required and must be an integer");
        (await LoadAsync(Code, """{"hours": "3"}""")).ShouldBe("SettingsError: settings.hours: must be an integer");
        (await LoadAsync(Code, """{"hour": 3}""")).ShouldBe("SettingsError: settings.hour: unknown setting. Did you mean \"hours\"?");
        (await LoadAsync("def f(a, b): pass\n", """{"hours": 3}""")).ShouldNotBeNull().ShouldContain("does not accept settings");
        (await CallAsync(
            Load("import dataclasses\n@dataclasses.dataclass\nclass S:\n    kinds: dict\n    n: int = 1\ndef f(s, i, settings: S): return settings\n"))).ShouldBe("""{"kinds":{"00":"peak"},"n":1}""");
        (await CallAsync(Load("def f(s, i, settings): return settings\n", """{"any": [1]}"""))).ShouldBe("""{"any":[1]}""");
    }

    [Fact]
    public async Task Settings_tolerate_annotations_for_type_checkers_and_errors_never_reveal_their_values()
    {
        const string Code =
            "from __future__ import annotations\nimport dataclasses, enum\nclass M(enum.Enum):\n    A = 'a'\n@dataclasses.dataclass\nclass S:\n    mode: "
                + "M\ndef f(s, i: OnlyForCheckers, settings: S): return {'mode': settings.mode}\n";
        (await CallAsync(Load(Code, """{"mode": "a"}"""))).ShouldBe("""{"mode":"a"}""");
        (await LoadAsync(Code, """{"mode": "secret"}""")).ShouldBe("SettingsError: settings.mode: cannot be converted to M");
        (await LoadAsync("from __future__ import annotations\ndef f(s, i, settings: Gone): return {}\n")).ShouldNotBeNull()
            .ShouldContain("cannot resolve the type annotation");
    }

    [Fact]
    public async Task A_module_may_use_processes_of_its_own()
    {
        var module = Load(
            "import multiprocessing\ndef square(n): return n * n\ndef f(s, i):\n    with multiprocessing.get_context('fork').Pool(2) as pool:\n        "
                + "return {'squares': pool.map(square, range(4))}\n");
        for (var call = 0; call < 5; call++) (await CallAsync(module)).ShouldBe("""{"squares":[0,1,4,9]}""");
    }

    [Fact]
    public async Task A_child_process_of_a_module_terminates_immediately_on_SIGTERM()
    {
        var module = Load("""
            import os, signal, time
            def f(station_id, module_input):
                ended = 0
                for _ in range(100):
                    child = os.fork()
                    if child == 0:
                        time.sleep(3600)
                    os.kill(child, signal.SIGTERM)
                    ended += os.waitpid(child, 0)[1] == signal.SIGTERM
                return {"ended": ended}
            """);
        (await CallAsync(module)).ShouldBe("""{"ended":100}""");
    }

    [Fact]
    public async Task Async_functions_run_concurrently_and_are_cancelled_on_timeout()
    {
        var module = Load("""
            import asyncio
            waiting = 0
            cancelled = False
            async def f(station_id, module_input):
                global waiting, cancelled
                if station_id == "hangs":
                    try:
                        await asyncio.sleep(3600)
                    except asyncio.CancelledError:
                        cancelled = True
                        raise
                # Each call returns only after all seven have started.
                waiting += 1
                while waiting < 7 or (station_id == "after" and not cancelled):
                    await asyncio.sleep(0.01)
                return {"id": station_id}
            """, threads: 8, timeoutMs: 5_000, time: clock);
        await module.Workers.LoadAsync().EventuallyAsync();
        var hanging = CallAsync(module, "hangs");
        await Task.WhenAll(Enumerable.Range(0, 7).Select(number => CallAsync(module, $"{number}")));
        clock.Advance(TimeSpan.FromSeconds(5));
        (await Should.ThrowAsync<ModuleCallException>(() => hanging)).Message.ShouldBe("timed out after 5000 ms");
        (await CallAsync(module, "after")).ShouldBe("""{"id":"after"}""");
        warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_hung_call_gets_its_process_killed_and_the_other_calls_still_complete()
    {
        var module = Load("""
            import pathlib, time
            def f(station_id, module_input):
                print("call started", flush=True)
                while station_id == "hangs" or not pathlib.Path(__file__).with_name("released").exists():
                    time.sleep(0.01)
                return {"id": station_id}
            """, threads: 4, timeoutMs: 5_000, time: clock);
        var hanging = CallAsync(module, "hangs");
        await EventuallyAsync(() => log.Texts.Any(text => text.Contains("call started", StringComparison.Ordinal)));
        clock.Advance(TimeSpan.FromSeconds(5));
        (await Should.ThrowAsync<ModuleCallException>(() => hanging)).Message.ShouldBe("timed out after 5000 ms");

        // Other calls run in the process when it is killed, one second after the timeout.
        var others = Enumerable.Range(0, 40).Select(number => CallAsync(module, $"{number}")).ToList();
        await EventuallyAsync(() => log.Texts.Count(text => text.Contains("call started", StringComparison.Ordinal)) > 1);
        clock.Advance(TimeSpan.FromSeconds(1));
        await EventuallyAsync(() => warnings.Any(warning => warning.Contains("its call for station hangs was still running", StringComparison.Ordinal)));
        await File.WriteAllTextAsync(Path.Combine(folder, "released"), "");
        (await Task.WhenAll(others)).ShouldBe(Enumerable.Range(0, 40).Select(number => $$"""{"id":"{{number}}"}"""));
        (await CallAsync(module, "after")).ShouldBe("""{"id":"after"}""");
    }

    [Fact]
    public async Task Printed_output_goes_to_the_log_and_forks_do_no_harm()
    {
        var module = Load("""
            import os, subprocess, sys
            def f(station_id, module_input):
                print("to output", station_id)
                sys.stderr.write("to error\n")
                os.write(1, b"past python\n")
                subprocess.run(["echo", "from a program"], check=True)
                if os.fork() == 0:
                    return {"who": "child"}
                return {"who": "parent"}
            """);
        (await CallAsync(module)).ShouldBe("""{"who":"parent"}""");
        (await CallAsync(module)).ShouldBe("""{"who":"parent"}""");
        foreach (var line in (string[])["to output S1", "to error", "past python", "from a program"])
        {
            await EventuallyAsync(() =>
                log.Texts.Any(text => text.StartsWith("ModuleOutput: Module m (process ", StringComparison.Ordinal) && text.EndsWith(line,
                    StringComparison.Ordinal)));
        }

        await EventuallyAsync(() => warnings.Any(warning => warning.StartsWith("Module m forks", StringComparison.Ordinal)));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Killing_processes_neither_loses_nor_duplicates_calls()
    {
        var module = Load("def f(station_id, module_input): return {'id': station_id}\n", threads: 4, processes: 2);
        await module.Workers.LoadAsync().EventuallyAsync();
        var completed = new ConcurrentDictionary<int, int>();
        var (next, killed) = (0, 0);
        using var done = new CancellationTokenSource();
        var callers = Enumerable.Range(0, 16).Select(_ => Task.Run(async () =>
        {
            while (!done.IsCancellationRequested)
            {
                var number = Interlocked.Increment(ref next);
                (await CallAsync(module, $"{number}")).ShouldBe($$"""{"id":"{{number}}"}""");
                completed.AddOrUpdate(number, 1, (_, times) => times + 1);
                if (number % 10 == 0) happened.Release();
            }
        })).ToList();
        // Run outside the test framework's scheduler, where the callers would monopolize the threads.
        await Task.Run(async () =>
        {
            for (var last = 0; killed < Kills && !callers.Exists(caller => caller.IsCompleted); last = Volatile.Read(ref next))
            {
                // Kill each process while it is working.
                await EventuallyAsync(() => Volatile.Read(ref next) > last + 20 || callers.Exists(caller => caller.IsCompleted));
                if (module.Workers.Status.Processes is not [var id, ..]) continue;
                try
                {
                    using var process = Process.GetProcessById(id);
                    process.Kill();
                    killed++;
                }
                catch (ArgumentException)
                {
                    // The previous process is gone, but its exit has not been reported yet.
                }
            }
        });
        await done.CancelAsync();
        await Task.WhenAll(callers);
        completed.Count.ShouldBe(next);
        completed.Values.ShouldAllBe(times => times == 1);
    }

    [Fact]
    public async Task Processes_end_with_the_module()
    {
        var module = Load("import atexit, pathlib\natexit.register(lambda: pathlib.Path(__file__).with_name('ended').touch())\ndef f(a, b): return {}\n");
        await CallAsync(module);
        var ids = module.Workers.Status.Processes;
        await module.DisposeAsync();
        ids.ShouldNotBeEmpty();
        File.Exists(Path.Combine(folder, "ended")).ShouldBeTrue();
        foreach (var id in ids) Directory.Exists($"/proc/{id}").ShouldBeFalse();
    }

    [Theory]
    [InlineData("def")]
    [InlineData("async def")]
    [Trait("Tier", "Gate")]
    public async Task Exit_handlers_run_if_the_channel_closes_right_after_a_reply(string keyword)
    {
        // The thread that writes the reply continues only after the worker has seen the end of the channel.
        var module = Load($$"""
            import atexit, os, pathlib, threading
            atexit.register(lambda: pathlib.Path(__file__).with_name('ended').touch())
            write = os.write
            def write_and_block(descriptor, data):
                write(descriptor, data)
                for thread in threading.enumerate():
                    if thread.name == "messages": thread.join()
            {{keyword}} f(a, b):
                os.write = write_and_block
                return {}
            """);
        await CallAsync(module);
        await module.DisposeAsync();
        File.Exists(Path.Combine(folder, "ended")).ShouldBeTrue();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (loader is not null) await loader.DisposeAsync();
        Directory.Delete(folder, true);
    }

    private PythonModule Load(
        string code, string? settings = null, int threads = 1, int processes = 1, int timeoutMs = NoTimeoutMs, string? python = null, TimeProvider? time = null)
    {
        File.WriteAllText(Path.Combine(folder, "m.py"), code);
        return Make("python:m:f", settings, threads, processes, timeoutMs, python, time);
    }

    private async Task<string?> LoadAsync(string code, string? settings = null)
    {
        await using var module = Load(code, settings);
        return await module.Workers.LoadAsync().EventuallyAsync();
    }

    private PythonModule Make(
        string code, string? settings = null, int threads = 1, int processes = 1, int timeoutMs = NoTimeoutMs, string? python = null, TimeProvider? time = null)
    {
        var pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
            { "codeTables": { "kinds": { "00": "peak" } }, "topics": { "T": {} }, "modules": { "m": { "topics": ["T"], "code": "{{code}}", "callTimeout": "{{timeoutMs}}ms" {{(settings is null ? "" : $", \"settings\": {settings}")}} } } }
            """), "test").Configuration.ShouldNotBeNull();
        loader = new ModuleLoader(new CodeOptions { Folders = [folder], Pythons = [python ?? Python] }, _ => new WorkerLimits(processes, threads), log, Warn,
            time ?? TimeProvider.System);
        return loader.Use(pipeline)["m"].ShouldBeOfType<PythonModule>();
    }

    private static async Task<string?> CallAsync(PythonModule module, string station = "S1")
    {
        var result = await module.CallAsync(WorkerGroupTests.Input(station), CancellationToken.None).AsTask().EventuallyAsync();
        return result.IsNothing ? null : Encoding.UTF8.GetString(result.Json.Span);
    }

    // Checks the condition again after each log entry, warning or other signal.
    private async Task EventuallyAsync(Func<bool> condition)
    {
        while (!condition()) (await happened.WaitAsync(Limit)).ShouldBeTrue($"nothing happened within {Limit.TotalSeconds} s");
    }

    private void Warn(string warning)
    {
        warnings.Enqueue(warning);
        happened.Release();
    }

    private sealed class Lines(SemaphoreSlim happened) : ILogger
    {
        private readonly ConcurrentQueue<string> texts = new();

        public IReadOnlyCollection<string> Texts => texts;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            texts.Enqueue(formatter(state, exception));
            happened.Release();
        }
    }
}
