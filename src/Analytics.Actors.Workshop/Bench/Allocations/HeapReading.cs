using System.Text.Json;

namespace Analytics.Actors.Workshop.Bench.Allocations;

/// <summary>The allocation counters of a node's process, as totals since its start. The process sends them to the benchmark as one line.</summary>
/// <param name="Bytes">The bytes allocated on the managed heap by all threads.</param>
/// <param name="ModuleBytes">The share of <paramref name="Bytes"/> that was allocated during the calls of a <see cref="MeteredModule"/>.</param>
/// <param name="PauseSeconds">The time for which the garbage collector has paused the process.</param>
internal sealed record HeapReading(long Bytes, long ModuleBytes, double PauseSeconds, double ProcessorSeconds)
{
    /// <summary>The input line that makes the process print a reading.</summary>
    public const string Request = "heap";

    private const string Prefix = "heap: ";

    public static HeapReading Take() => new(
        GC.GetTotalAllocatedBytes(precise: true), MeteredModule.Bytes, GC.GetTotalPauseDuration().TotalSeconds, Environment.CpuUsage.TotalTime.TotalSeconds);

    public static async Task<HeapReading> RequestAsync(BenchProcess process, CancellationToken cancellation)
    {
        var line = await process.RequestAsync(Request, line => line.StartsWith(Prefix, StringComparison.Ordinal), TimeSpan.FromSeconds(60), cancellation)
            .ConfigureAwait(false);
        return JsonSerializer.Deserialize<HeapReading>(line[Prefix.Length..])!;
    }

    public string ToLine() => Prefix + JsonSerializer.Serialize(this);

    public HeapReading Since(HeapReading start) => new(
        Bytes - start.Bytes, ModuleBytes - start.ModuleBytes, PauseSeconds - start.PauseSeconds, ProcessorSeconds - start.ProcessorSeconds);
}
