using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Node.Tracing;

/// <summary>
/// Sets the virtual time of recorded lines to their timestamps. A timestamp in the future, or one of a topic with an estimated order, is replaced if a
/// later record shows that it was far ahead of the clock.
/// </summary>
internal static class RecordClock
{
    private const long AheadMaxMs = 3_600_000;
    private const int BlockLines = 1024;

    /// <summary>Enumerates the lines once now and again for each enumeration of the result. It keeps one number per block of lines.</summary>
    public static IEnumerable<RecordedLine> Apply(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines, long nowMs)
    {
        List<long> earliest = [.. lines.Select(line => line.VirtualTimeMs == RecordTimestamp.None ? long.MaxValue : line.VirtualTimeMs).Chunk(BlockLines)
            .Select(times => times.Min()), long.MaxValue];
        for (var block = earliest.Count - 2; block >= 0; block--) earliest[block] = Math.Min(earliest[block], earliest[block + 1]);
        return lines.Chunk(BlockLines).SelectMany((block, index) => Limit(block, earliest[index + 1], IsSuspect));

        bool IsSuspect(RecordedLine line) => line.VirtualTimeMs > nowMs || (line.Topic is { } topic && pipeline.HasEstimatedOrder(topic));
    }

    private static RecordedLine[] Limit(RecordedLine[] block, long earliestLater, Func<RecordedLine, bool> isSuspect)
    {
        for (var index = block.Length - 1; index >= 0; index--)
        {
            var timeMs = block[index].VirtualTimeMs;
            if (timeMs == RecordTimestamp.None) continue;
            if (earliestLater < timeMs - AheadMaxMs && isSuspect(block[index])) block[index] = block[index] with { ClockMs = earliestLater };
            earliestLater = Math.Min(earliestLater, timeMs);
        }

        return block;
    }
}
