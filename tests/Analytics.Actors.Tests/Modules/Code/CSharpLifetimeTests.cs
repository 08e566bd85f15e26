using System.Runtime.Loader;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Core.Windows;
using Analytics.Actors.Tests.Modules.Workers;
using Analytics.Actors.Tests.Node.Hosting.Deployments;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests that new C# code cannot end a node, and that retired code stops.</summary>
[Trait("Tier", "Gate")]
public sealed class CSharpLifetimeTests
{
    private static readonly string Code = $"csharp:Analytics.Actors.Tests.dll#{typeof(LifetimeModule).FullName}";

    [Theory]
    [InlineData("constructor overflow", "Stack overflow. | Repeated")]
    [InlineData("constructor exit", "exited with code 0")]
    [InlineData("constructor abort", "no licence")]
    [InlineData("constructor thread", "Unhandled exception. System.InvalidOperationException: in the background")]
    [InlineData("dispose overflow", "Stack overflow.")]
    public async Task Code_that_ends_its_process_is_not_loaded(string fault, string cause)
    {
        await using var folder = new ModuleFolder(probes: true);
        var problem = (await folder.CheckAsync(Settings(folder.Root, fault), Code)).ShouldNotBeNull();
        problem.ShouldContain("would end the node");
        problem.ShouldContain(cause);
        folder.Use(Settings(folder.Root, fault), Code).Warnings.ShouldHaveSingleItem().ShouldContain(cause);
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task A_crash_rejects_the_deployment_even_if_failures_are_accepted()
    {
        await using var cluster = new DeploymentCluster();
        await cluster.BeginAsync(count: 2);
        File.Copy(typeof(LifetimeModule).Assembly.Location, cluster.PathOf("modules/Analytics.Actors.Tests.dll"));
        foreach (var (fault, option) in new[] { ("constructor overflow", "--no-rehearsal"), ("constructor exit", "--yes"), ("S5 overflow", "--accept-failures") })
        {
            cluster.Write("unused", pipeline: DeploymentCluster.Text($", {Settings(cluster.PathOf(""), fault)}").Replace("python:meter:f", Code));
            var run = await cluster.TryDeployAsync(option);
            run.Output.ShouldContain("would end the node", customMessage: run.Output + run.Error);
            run.Code.ShouldBe(2);
        }

        await cluster.SendAsync("first");
    }

    [Theory]
    [InlineData("", "", "constructor dispose unloading")]
    [InlineData("", ", \"vectorized\": true", "constructor dispose unloading")]
    [InlineData("constructor throw", "", "constructor unloading")]
    public async Task Code_that_is_only_checked_is_released(string fault, string keys, string events)
    {
        await using var folder = new ModuleFolder();
        await folder.CheckAsync(Settings(folder.Root, fault) + keys, Code);
        await UntilAsync(folder, () => EventsIn(folder) == events);
    }

    [Theory]
    [InlineData("dispose throw")]
    [InlineData("dispose thread")]
    public async Task Replaced_code_is_released_after_its_last_call_even_if_its_cleanup_fails(string fault)
    {
        await using var folder = new ModuleFolder("def f(station, data): return {}");
        var old = folder.Use(Settings(folder.Root, fault), Code).Module;
        using var threads = new CallThreads("test", 1, _ => old, TimeProvider.System);
        var call = new ModuleCall(default, ModuleFolder.Pipeline().Modules["m"], WorkerGroupTests.Input("waits"));
        threads.Enqueue([call], (_, _) => { });
        await UntilAsync(folder, () => EventsIn(folder) == "constructor waits");
        await folder.Use().CallAsync();
        threads.Drop(_ => true);
        await UntilAsync(folder, () => EventsIn(folder) == "constructor waits returned dispose unloading" && !folder.Warnings.IsEmpty);
        folder.Warnings.ShouldHaveSingleItem().ShouldContain("during or after its disposal: InvalidOperationException");
        var late = new TaskCompletionSource<CallOutcome?>();
        threads.Enqueue([call], (_, report) => late.SetResult(report.Outcome));
        (await late.Task.EventuallyAsync())!.Value.Kind.ShouldBe(CallOutcomeKind.Deferred);
    }

    [Fact]
    public async Task An_exception_in_the_background_of_live_code_is_a_warning()
    {
        await using var folder = new ModuleFolder();
        folder.Use(Settings(folder.Root, "S1 thread"), Code);
        for (var count = 0; count < 2; count++) (await folder.CallAsync()).IsNothing.ShouldBeFalse();
        folder.Warnings.ShouldHaveSingleItem().ShouldStartWith("An instance of module m has failed in its background work: InvalidOperationException");
    }

    [Fact]
    public async Task A_rehearsed_call_has_the_input_the_result_and_the_version_of_a_live_call()
    {
        var window = TopicWindows.Create(PipelineFiles.Valid(PipelineFiles.WithTopic("""
            "time": "t", "mode": "merge", "period": "1h", "window": 3, "shape": { "kind": "grid", "times": "times", "keys": "gun", "series": ["kw"] }
            """)).Topics["T"], LocalClock.Utc);
        const long AtMs = 1_762_214_400_000;
        window.Apply(DefaultTopics.Items($$"""{"t": {{AtMs}}, "gun": 1, "kw": 0.1}"""), AtMs, AtMs);
        var quality = WorkerGroupTests.Input("S1").Quality with { AgeSeconds = [new("T", 1.5)], FilledPeriods = [new("T", 2)], StaleTopics = ["T"] };
        var input = new ModuleInput("Süd\n1", AtMs, [new("T", window.Shape())], quality) { Span = new(0, AtMs, 2), State = """{"n":1}"""u8.ToArray() };
        List<string> seen = [];
        foreach (var isRehearsal in (bool[])[false, true])
        {
            await using var folder = new ModuleFolder { Limits = new WorkerLimits(1, 1) { IsRehearsal = isRehearsal } };
            var result = await folder.Use(code: Code).Module.CallAsync(input, default).AsTask().EventuallyAsync();
            (folder.Module is WorkerModule).ShouldBe(isRehearsal);
            seen.Add($"{ModuleFolder.Text(result.Json)} {ModuleFolder.Text(result.State)} {result.Version}");
        }

        seen.Distinct().ShouldHaveSingleItem().ShouldContain("NaN NaN 0.1");
    }

    [Fact]
    public async Task A_constructor_can_detect_that_it_only_runs_in_a_probe()
    {
        await using var folder = new ModuleFolder(probes: true);

        folder.Use(Settings(folder.Root, "names its process"), Code).Module.ShouldNotBeNull();

        EventsIn(folder).Split(' ').Where(step => step is "rehearsal" or "live").ShouldBe(["rehearsal", "live"]);
    }

    [Fact]
    public async Task The_child_processes_of_a_worker_are_killed_with_it()
    {
        var listener = new BlockedListener();
        var start = WorkerProcess.StartInfo("setsid", ["sh", "-c", "sleep 600 >/dev/null 2>&1 & echo $! >&2; printf '%013d' 0 | tr 0 '\\0'; wait"]);
        var worker = new WorkerProcess(start, [], listener, (_, _) => { });
        var child = await listener.Output.Task.EventuallyAsync();
        await listener.IsBlocked.Task.EventuallyAsync();

        worker.Kill();

        // The program could exit now, before the worker's own threads have seen the exit.
        var status = ReadStatus(child);
        listener.Release.SetResult();
        status.ShouldMatch(@"^$|State:\s+[ZX]|ShdPnd:\s+0*100\b");
    }

    private static string ReadStatus(string process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/status");
        }
        catch (IOException)
        {
            return "";
        }
    }

    private static string Settings(string folder, string fault) => $"\"settings\": {JsonSerializer.Serialize(new { log = $"{folder}/events", fault })}";

    private static Task UntilAsync(ModuleFolder folder, Func<bool> condition) =>
        Waiting.UntilAsync(() => Task.FromResult(condition()), () => Task.FromResult($"other events than: {EventsIn(folder)}"));

    private static string EventsIn(ModuleFolder folder) => string.Join(' ', File.ReadAllLines($"{folder.Root}/events"));

    /// <summary>Blocks the thread that reads a worker's replies.</summary>
    private sealed class BlockedListener : IWorkerListener
    {
        public TaskCompletionSource<string> Output { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
        public TaskCompletionSource IsBlocked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
        public TaskCompletionSource Release { get; } = new();

        public TimeSpan OnMessages(IWorker worker, List<WorkerMessage> messages)
        {
            IsBlocked.SetResult();
            Release.Task.Wait();
            return TimeSpan.Zero;
        }

        public void OnExited(IWorker worker, string how, WorkerExit end)
        {
        }

        public void OnOutput(IWorker worker, string line) => Output.TrySetResult(line);
    }
}

/// <summary>Logs the events of its life, and fails at one of them.</summary>
public sealed class LifetimeModule : SynchronousModule, IDisposable
{
    private readonly Options settings;

    public LifetimeModule(Options settings)
    {
        this.settings = settings;
        AssemblyLoadContext.GetLoadContext(GetType().Assembly)!.Unloading += _ => Reach("unloading");
        Reach("constructor");
        if (settings.Fault == "names its process") Reach(Environment.GetEnvironmentVariable("ANALYTICS_REHEARSAL") == "1" ? "rehearsal" : "live");
    }

    public override string Name => "m";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        Reach(input.Station);
        if (input.Station == "waits" && cancellation.WaitHandle.WaitOne()) Reach("returned");
        var times = input.TryGetTimes("times", out var found) ? found.ToArray().Select(time => $"{time:O}") : [];
        var values = input.TryGetSeries("kw", out var series) ? series.Values.ToArray() : [];
        var seen = $"{input.TimeMs} {ModuleFolder.Text(input.ToJson())} {string.Join(' ', times)} {string.Join(' ', values)}";
        return ModuleResult.Write(json => json.WriteString("seen", seen)).WithState(input.State);
    }

    public void Dispose() => Reach("dispose");

    private static int Depth(int depth) => depth < 0 ? 0 : Depth(depth + 1) * Depth(depth + 2);

    private void Reach(string step)
    {
        // A worker's replies use its standard output.
        Console.WriteLine(step);
        if (settings.Log is not null)
        {
            using var log = new StreamWriter(File.Open(settings.Log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite));
            log.WriteLine(step);
        }

        if (settings.Fault == $"{step} overflow") Console.WriteLine(Depth(0));
        if (settings.Fault == $"{step} exit") Environment.Exit(0);
        if (settings.Fault == $"{step} abort") Environment.FailFast("no licence");
        if (settings.Fault == $"{step} throw") throw new InvalidOperationException("failed");
        if (settings.Fault != $"{step} thread") return;
        var thread = new Thread(() => throw new InvalidOperationException("in the background"));
        thread.Start();
        thread.Join();
    }

    public sealed record Options(string? Log = null, string Fault = "");
}
