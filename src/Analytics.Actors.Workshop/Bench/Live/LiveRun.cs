using System.Diagnostics;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>One measured value of a <see cref="LiveRun"/>. For all of them, less is better.</summary>
internal sealed record LiveValue(string Name, double Value, string Unit);

/// <summary>Takes three processes under live traffic through a steady phase, a rolling restart, a leave, a join and a crash.</summary>
/// <param name="steadyTime">The length of the steady phase. The warm-up and the pauses between the other phases are proportional to it.</param>
internal sealed class LiveRun(ILiveCluster cluster, LiveTraffic traffic, TimeSpan steadyTime, Action<string> report, CancellationToken cancellation)
{
    public const int Partitions = 4;

    private const int Processes = 3, Last = Processes - 1;
    private const string Steady = "steady";

    private readonly List<(string Name, long From, long To)> phases = [];

    private double ProcessorSeconds => cluster.Running.Sum(process => process.ProcessorSeconds() + process.ChildProcessorSeconds());

    public async Task<List<LiveValue>> MeasureAsync(bool warmsUp)
    {
        for (var number = 0; number < Processes; number++) await cluster.StartAsync(number, cancellation).ConfigureAwait(false);
        await cluster.AwaitBalanceAsync(cancellation).ConfigureAwait(false);
        await traffic.StartAsync().ConfigureAwait(false);
        if (warmsUp) await Task.Delay(1.5 * steadyTime, cancellation).ConfigureAwait(false);
        await traffic.AwaitUploadsAsync(cancellation).ConfigureAwait(false);

        var secondsBefore = ProcessorSeconds;
        await RunPhaseAsync(Steady, () => Task.Delay(steadyTime, cancellation)).ConfigureAwait(false);
        var cores = (ProcessorSeconds - secondsBefore) / steadyTime.TotalSeconds;
        var megabytes = cluster.Running.Average(process => process.ResidentBytes() + process.ChildResidentBytes()) / 1e6;
        await traffic.AwaitUploadsAsync(cancellation).ConfigureAwait(false);

        await RunPhaseAsync("rolling restart", RollAsync).ConfigureAwait(false);
        await RunPhaseAsync("leave", () => ChangeAsync(StopAsync(Last))).ConfigureAwait(false);
        await RunPhaseAsync("join", () => ChangeAsync(cluster.StartAsync(Last, cancellation))).ConfigureAwait(false);
        await RunPhaseAsync("crash", () => ChangeAsync(cluster.KillAsync(Last))).ConfigureAwait(false);
        await traffic.FinishAsync(cancellation).ConfigureAwait(false);
        report(Invariant($"{Steady}: {cores:0.00} busy cores, {megabytes:0} MB per process"));
        return [new($"{Steady}, busy cores", cores, "cores"), new($"{Steady}, memory per process", megabytes, "MB"), .. phases.SelectMany(WaitsIn)];
    }

    private async Task RunPhaseAsync(string name, Func<Task> run)
    {
        report(name);
        var from = Stopwatch.GetTimestamp();
        await run().ConfigureAwait(false);
        phases.Add((name, from, Stopwatch.GetTimestamp()));
    }

    private async Task RollAsync()
    {
        for (var number = 0; number < Processes; number++)
        {
            await StopAsync(number).ConfigureAwait(false);
            await ChangeAsync(cluster.StartAsync(number, cancellation)).ConfigureAwait(false);
        }
    }

    // A process that does not stop in time is killed, and its phase would then measure a crash.
    private async Task StopAsync(int number)
    {
        var time = Stopwatch.StartNew();
        await cluster.StopAsync(number).ConfigureAwait(false);
        if (time.Elapsed >= BenchProcess.EndLimit)
            throw new BenchFailedException(Invariant($"Process {number + 1} did not stop within {BenchProcess.EndLimit.TotalSeconds:0} s."));
    }

    // The next change must not begin before the cluster has recovered from this one.
    private async Task ChangeAsync(Task change)
    {
        await change.ConfigureAwait(false);
        await cluster.AwaitBalanceAsync(cancellation).ConfigureAwait(false);
        await traffic.AwaitUploadsAsync(cancellation).ConfigureAwait(false);
        await Task.Delay(steadyTime / 4, cancellation).ConfigureAwait(false);
    }

    private LiveValue[] WaitsIn((string Name, long From, long To) phase)
    {
        var waits = LiveWait.EndingBetween(phase.From, phase.To, traffic.Waits());
        if (waits.Count == 0) throw new BenchFailedException($"No upload was read in the phase \"{phase.Name}\". Increase --seconds.");
        var median = Medians.Of(waits);
        var p99 = waits[(int)(0.99 * waits.Count)];
        var longest = waits[^1];
        var slow = waits.Count(ms => ms > 1_000);
        report(Invariant($"{phase.Name}: {waits.Count} records; median {median:0} ms, p99 {p99:0} ms, longest {longest:0} ms; {slow} above 1 s"));
        return phase.Name == Steady
            ? [new($"{Steady}, median wait", median, "ms"), new($"{Steady}, p99 wait", p99, "ms")]
            : [new($"{phase.Name}, longest wait", longest, "ms")];
    }
}
