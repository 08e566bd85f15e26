using System.Diagnostics;
using System.Reflection;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Isolation;

/// <summary>Runs untested C# code in a child process, because no .NET process survives a stack overflow or a crash in native code.</summary>
/// <remarks>
/// The child is the current program with a startup hook. It therefore has the node's runtime and assemblies, also if an application embeds the node.
/// </remarks>
internal static class CSharpWorker
{
    public const string HooksVariable = "DOTNET_STARTUP_HOOKS";

    /// <summary>False on Windows, under a native host, and in an application that has disabled startup hooks.</summary>
    public static bool IsSupported => !OperatingSystem.IsWindows() && Environment.ProcessPath is not null && Assembly.GetEntryAssembly() is not null
        && (!AppContext.TryGetSwitch("System.StartupHookProvider.IsSupported", out var hasHooks) || hasHooks);

    public static IWorker Start(CSharpCode code, int threads, IWorkerListener listener) =>
        new WorkerProcess(StartInfo(code), CSharpRequests.Define(code, threads), listener, CSharpRequests.Write);

    /// <summary>Constructs and disposes the module in a child process. An exception there is ignored, because the node's own load reports it.</summary>
    /// <exception cref="ModuleLoadException">The code has ended the process.</exception>
    /// <exception cref="TimeoutException">The constructor has not returned.</exception>
    public static async Task ProbeAsync(CSharpCode code, TimeProvider time)
    {
        var probe = new Probe();
        var worker = Start(code, threads: 0, probe);
        try
        {
            // A process that has not started, as after an update of the program's files, says nothing about the code.
            if (await probe.Crash.Task.WaitAsync(WorkerGroup.StartLimit, time).ConfigureAwait(false) is { } how && worker.ProcessId > 0)
                throw new ModuleLoadException($"{code.TypeName} would end the node. A separate process has constructed and disposed it, and {how}");
        }
        finally
        {
            worker.Kill();
        }
    }

    private static ProcessStartInfo StartInfo(CSharpCode code)
    {
        var host = Environment.ProcessPath!;
        List<string> arguments = [];
        if (Path.GetFileName(host) == "dotnet")
        {
            // A test host runs with the files of another assembly.
            const string Suffix = ".deps.json";
            var dependencies = $"{AppContext.GetData("APP_CONTEXT_DEPS_FILES")}".Split(';')[0];
            if (dependencies.StartsWith(AppContext.BaseDirectory, StringComparison.Ordinal) && File.Exists(dependencies))
                arguments = ["exec", "--depsfile", dependencies, "--runtimeconfig", $"{dependencies[..^Suffix.Length]}.runtimeconfig.json"];
            arguments.Add(Assembly.GetEntryAssembly()!.Location);
        }

        // The last argument only names the process in listings.
        var start = WorkerProcess.StartInfo(host, [.. arguments, $"--module-worker={code.TypeName}"]);
        start.Environment[HooksVariable] = typeof(CSharpWorker).Assembly.GetName().Name;
        start.Environment[NodeVariables.Rehearsal] = "1";
        start.Environment["DOTNET_gcServer"] = "0";
        // A killed process would leave its diagnostic sockets behind.
        start.Environment["DOTNET_EnableDiagnostics"] = "0";
        return start;
    }

    private sealed class Probe : IWorkerListener
    {
        private bool hasSurvived;

        /// <summary>Completes when the process has ended, and has thus released its files and ports.</summary>
        public TaskCompletionSource<string?> Crash { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TimeSpan OnMessages(IWorker worker, List<WorkerMessage> messages)
        {
            hasSurvived = true;
            worker.Kill();
            return TimeSpan.Zero;
        }

        public void OnExited(IWorker worker, string how, WorkerExit end) => Crash.TrySetResult(hasSurvived ? null : how);

        public void OnOutput(IWorker worker, string line)
        {
        }
    }
}
