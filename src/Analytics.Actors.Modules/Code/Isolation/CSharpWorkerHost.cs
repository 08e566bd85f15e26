using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Win32.SafeHandles;

namespace Analytics.Actors.Modules.Code.Isolation;

/// <summary>The child process of a <see cref="CSharpWorker"/>. It follows the protocol of a Python worker, and ends with its standard input.</summary>
internal sealed partial class CSharpWorkerHost(CSharpCode code, Stream replies)
{
    private const int StandardInput = 0, StandardOutput = 1, StandardError = 2, KillSignal = 9, Niceness = 10;

    // A timer or a thread that the constructor has started gets this long to fail.
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan DisposeLimit = TimeSpan.FromSeconds(2);

    private readonly Lock writing = new();
    private readonly ConcurrentDictionary<uint, CancellationTokenSource> open = new();
    private volatile VersionedModule? module;

    public static void Run()
    {
        Environment.SetEnvironmentVariable(CSharpWorker.HooksVariable, null);
        _ = setpgid(0, 0);
        RaiseOomScore();
        using var nothing = File.OpenHandle("/dev/null", share: FileShare.ReadWrite);
        using var requests = new StreamReader(Redirect(StandardInput, (int)nothing.DangerousGetHandle(), FileAccess.Read));
        using var replies = Redirect(StandardOutput, StandardError, FileAccess.Write);
        if (requests.ReadLine() is { } line && JsonSerializer.Deserialize<CSharpRequests.Definition>(line) is var (code, threads))
            new CSharpWorkerHost(code, replies).Serve(requests, threads);
        // This also ends the module's threads and child processes.
        _ = kill(-Environment.ProcessId, KillSignal);
        Environment.Exit(0);
    }

    // Moves a pipe out of the reach of the module, which may use the console.
    private static FileStream Redirect(int descriptor, int replacement, FileAccess access)
    {
        var pipe = new FileStream(new SafeFileHandle(dup(descriptor), ownsHandle: true), access, bufferSize: 0);
        _ = dup2(replacement, descriptor);
        return pipe;
    }

    private static void RaiseOomScore()
    {
        try
        {
            File.WriteAllText("/proc/self/oom_score_adj", "1000");
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            // Only Linux has this file.
        }
    }

    private static WorkerMessage MessageOf(CallOutcome outcome) => outcome.Kind == CallOutcomeKind.Result
        ? new(WorkerReply.Result, 0, outcome.Json.ToArray()) { State = outcome.State, Effects = outcome.Effects }
        : Text(outcome.IsSuccess ? WorkerReply.Nothing : WorkerReply.Error, outcome.Reason) with { State = outcome.State, Effects = outcome.Effects };

    private static WorkerMessage Text(WorkerReply kind, string? text) => new(kind, 0, Encoding.UTF8.GetBytes(text ?? ""));

    private void Serve(StreamReader requests, int threads)
    {
        // The runtime needs a while to abort, and no reply may claim success meanwhile.
        AppDomain.CurrentDomain.UnhandledException += (_, _) => writing.Enter();
        var calls = new BlockingCollection<CSharpRequests.Request>();
        new Thread(() => Load(isProbe: threads == 0)).Start();
        for (var count = 0; count < threads; count++) new Thread(() => Work(calls)).Start();
        while (requests.ReadLine() is { } line && JsonSerializer.Deserialize<CSharpRequests.Request>(line) is { } request)
        {
            if (request.Kind == WorkerRequest.Cancel) _ = open.GetValueOrDefault(request.Number)?.CancelAsync();
            // A recall is ignored, because the module has no other process.
            else if (request.Kind != WorkerRequest.Recall && open.TryAdd(request.Number, new CancellationTokenSource())) calls.Add(request);
        }

        if (open.IsEmpty) Unload();
    }

    private void Load(bool isProbe)
    {
        WorkerMessage reply;
        try
        {
            var log = new WorkerLog(code.Name, NullLogger.Instance, _ => { }, TimeProvider.System)
            {
                OnLoss = payload => Send(new WorkerMessage(WorkerReply.Loss, 0, payload)),
            };
            module = ModuleVersions.Create(code, ModuleServices.None with { Log = log });
            var report = new { version = module.Version, python = (string?)null, unusedSettings = module.UnusedSettings };
            reply = Text(WorkerReply.Ready, JsonSerializer.Serialize(report));
        }
        catch (ModuleLoadException failure)
        {
            reply = Text(WorkerReply.Failed, failure.Message);
        }

        Thread.Sleep(SettleTime);
        if (isProbe) Unload();
        Send(reply);
    }

    private void Unload()
    {
        if (Interlocked.Exchange(ref module, null) is { } loaded) RetiredCode.UnloadAsync([loaded.Code]).Wait(DisposeLimit);
    }

    private void Work(BlockingCollection<CSharpRequests.Request> calls)
    {
        // On Linux, each thread has its own priority.
        _ = setpriority(0, 0, Niceness);
        foreach (var call in calls.GetConsumingEnumerable())
        {
            var inputs = Array.ConvertAll(call.Inputs, input => input.Restore());
            var begunAt = Stopwatch.GetTimestamp();
            WorkerMessage reply;
            try
            {
                var outcomes = VectorizedCode.CallAsync(module, inputs, open[call.Number].Token).AsTask().GetAwaiter().GetResult();
                reply = code.IsVectorized ? new(WorkerReply.Result, 0, GroupMessages.Join(outcomes.Select(MessageOf))) : MessageOf(outcomes[0]);
            }
            catch (Exception failure)
            {
                reply = MessageOf(ModuleErrors.Outcome(failure));
            }

            open.TryRemove(call.Number, out _);
            Send(reply with { Number = call.Number, Ran = Stopwatch.GetElapsedTime(begunAt) });
        }
    }

    private void Send(WorkerMessage reply)
    {
        lock (writing) replies.Write(WorkerMessages.Encode(reply, isEntry: false));
    }

    [LibraryImport("libc")]
    private static partial int dup(int descriptor);

    [LibraryImport("libc")]
    private static partial int dup2(int descriptor, int target);

    [LibraryImport("libc")]
    private static partial int kill(int process, int signal);

    [LibraryImport("libc")]
    private static partial int setpgid(int process, int group);

    [LibraryImport("libc")]
    private static partial int setpriority(int which, int who, int priority);
}
