using System.Numerics;

namespace Analytics.Actors.Node.Metrics;

/// <summary>
/// The measurements of one label set. Each processor adds to a cell of its own, so that the shard executors do not wait for each other.
/// </summary>
internal sealed class MetricSeries
{
    private const int CellsMax = 16;

    private readonly Cell[] cells;

    /// <param name="buckets">The number of histogram buckets, including the one above all bounds.</param>
    /// <param name="isStriped">False for a series with only one cell: a gauge, or a series that is recorded once per rendering.</param>
    public MetricSeries(KeyValuePair<string, object?>[] labels, int buckets, bool isStriped)
    {
        Labels = labels;
        cells = new Cell[isStriped ? BitOperations.RoundUpToPowerOf2((uint)Math.Min(Environment.ProcessorCount, CellsMax)) : 1];
        for (var index = 0; index < cells.Length; index++) cells[index] = new Cell(buckets);
    }

    public KeyValuePair<string, object?>[] Labels { get; }

    public void Set(double value)
    {
        // A gauge usually repeats its value. A write would take the cache line away from the other processors.
        if (!Volatile.Read(ref cells[0].Value).Equals(value)) Volatile.Write(ref cells[0].Value, value);
    }

    public void Add(double value, int bucket)
    {
        var cell = cells[Thread.GetCurrentProcessorId() & (cells.Length - 1)];
        lock (cell)
        {
            cell.Value += value;
            cell.Counts[bucket]++;
        }
    }

    /// <summary>Returns the sum of the measurements, or the value of a gauge, and the number of measurements in each bucket.</summary>
    public (double Value, long[] Counts) Read()
    {
        var value = 0.0;
        var counts = new long[cells[0].Counts.Length];
        foreach (var cell in cells)
        {
            lock (cell)
            {
                value += Volatile.Read(ref cell.Value);
                for (var bucket = 0; bucket < counts.Length; bucket++) counts[bucket] += cell.Counts[bucket];
            }
        }

        return (value, counts);
    }

    private sealed class Cell(int buckets)
    {
        public readonly long[] Counts = new long[buckets];
        public double Value;
    }
}
