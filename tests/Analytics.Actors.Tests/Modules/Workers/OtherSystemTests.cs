using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests Python workers without the features that only Linux has.</summary>
[Trait("Tier", "Component")]
[SupportedOSPlatform("linux")]
public sealed class OtherSystemTests : IDisposable
{
    // An interpreter without prctl, in which the folders in HIDDEN do not exist. It has an inherited file descriptor.
    private const string Interpreter = """
        #!/usr/bin/env python3
        import builtins, ctypes, os, runpy, sys

        def hide(function):
            def call(path, *arguments, **keywords):
                if str(path).startswith(HIDDEN):
                    raise FileNotFoundError(path)
                return function(path, *arguments, **keywords)
            return call

        os.listdir, builtins.open, ctypes.CDLL = hide(os.listdir), hide(open), lambda name: object()
        os.dup2(os.open(os.devnull, os.O_RDONLY), 200)
        del sys.argv[0]
        sys.path[0] = os.path.dirname(sys.argv[0])
        runpy.run_path(sys.argv[0], run_name="__main__")
        """;

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-system-").FullName;

    [Theory]
    [InlineData("'/proc'")]
    [InlineData("('/proc', '/dev/fd')")]
    public async Task A_worker_runs_and_closes_inherited_descriptors(string hidden)
    {
        await using var modules = new ModuleFolder("""
            import os
            def f(station_id, module_input):
                return {"inherited": os.path.exists("/dev/fd/200"), "leads": os.getpgrp() == os.getpid()}
            """, python: WriteInterpreter(hidden));
        ModuleFolder.Text((await modules.CallAsync()).Json).ShouldBe("""{"inherited":false,"leads":true}""");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_worker_that_holds_the_interpreter_lock_ends_with_its_killed_node(bool isLinux)
    {
        // The script stands for the node. Its output ends when the worker has ended too. The alarm ends the worker of a failed test.
        await File.WriteAllTextAsync(Path.Combine(folder, "m.py"), "import re, signal\nsignal.alarm(600)\nprint('busy')\nre.match('(a+)+b', 'a' * 99)\n");
        var definition = new JsonObject { ["folders"] = new JsonArray(folder), ["files"] = new JsonObject(), ["place"] = "m", ["sources"] = null };
        var start = new ProcessStartInfo(CodeOptions.DefaultPython,
        [
            "-c", """
                import struct, subprocess, sys, time
                worker = subprocess.Popen(sys.argv[2:], stdin=subprocess.PIPE)
                worker.stdin.write(struct.pack("<BII", 0, 0, len(sys.argv[1])) + sys.argv[1].encode())
                worker.stdin.flush()
                time.sleep(600)
                """,
            definition.ToJsonString(), isLinux ? CodeOptions.DefaultPython : WriteInterpreter("'/proc'"),
            Path.Combine(AppContext.BaseDirectory, "python", "analytics_worker.py"), "m",
        ]) { RedirectStandardError = true };
        using var node = Process.Start(start)!;
        var first = await node.StandardError.ReadLineAsync().EventuallyAsync();
        node.Kill();
        first.ShouldBe("busy");
        (await node.StandardError.ReadToEndAsync().EventuallyAsync()).ShouldBeEmpty();
    }

    [Fact]
    public void A_system_without_proc_reports_no_memory_shortage()
    {
        var memory = new MachineMemory(folder);
        (memory.ShareOf(1), memory.OomKills).ShouldBe((null, 0));
    }

    [Fact]
    public async Task On_Windows_a_Python_module_fails_with_the_advice_to_use_WSL()
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "m.py"), "def f(station_id, module_input): pass");
        await using var loader = new ModuleLoader(
            new CodeOptions { Folders = [folder] }, _ => new WorkerLimits(1, 1), NullLogger.Instance, _ => { }, TimeProvider.System) { IsWindows = true };
        (await loader.CheckAsync(ModuleFolder.Pipeline())).ShouldHaveSingleItem().Problem.ShouldContain("Install WSL 2");
    }

    public void Dispose() => Directory.Delete(folder, true);

    private string WriteInterpreter(string hidden)
    {
        var path = Path.Combine(folder, "python");
        File.WriteAllText(path, Interpreter.Replace("HIDDEN", hidden, StringComparison.Ordinal));
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        return path;
    }
}
