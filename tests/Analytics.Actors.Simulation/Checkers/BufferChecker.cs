using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks that a stopped process has released every run, by the buffers of the runs. A second release throws in the production code. A release that
/// comes too early shows as wrong data, because released buffers are overwritten.
/// </summary>
internal sealed class BufferChecker
{
    private readonly List<(SimulatedProcess Process, RecordChunk Chunk)> rented = [];

    /// <summary>The living processes that still hold a buffer, with the number of such buffers.</summary>
    public IEnumerable<(string Process, int Count)> Holders =>
        rented.Where(entry => entry.Process.IsAlive && entry.Chunk.Held > 0).CountBy(entry => entry.Process.Name).Select(pair => (pair.Key, pair.Value));

    public void Rented(SimulatedProcess process, RecordChunk chunk) => rented.Add((process, chunk));

    public void Verify(Action<Finding> report)
    {
        foreach (var (process, count) in Holders) report(new Finding($"{process} has stopped, and has never released {count} buffers of runs", process));
    }
}
