using Analytics.Actors.Node.Tuning;

namespace Analytics.Actors.Tests.Node.Tuning;

/// <summary>Tests when a node returns memory to the operating system.</summary>
public class MemoryTrimmerTests
{
    private const long Megabyte = 1024 * 1024;

    [Theory]
    // Under steady load, the headroom above the live heap is appropriate at any allocation rate.
    [InlineData(100, 100, 3_600, 120, 60, MemoryStep.None)]
    [InlineData(100, 120, 3_600, 500, 260, MemoryStep.None)]
    // The load has dropped after a burst.
    [InlineData(24, 100, 30, 120, 60, MemoryStep.Compact)]
    [InlineData(26, 100, 30, 120, 60, MemoryStep.None)]
    // The load was never high.
    [InlineData(1, 31, 30, 120, 60, MemoryStep.None)]
    // Records arrive every ten seconds. The gaps must not count as the end of a burst, or each gap would pause all threads.
    [InlineData(0, 100, 10, 120, 60, MemoryStep.None)]
    // An idle node compacts occasionally, to release the memory that was freed meanwhile.
    [InlineData(1, 1, 599, 120, 60, MemoryStep.None)]
    [InlineData(1, 1, 600, 120, 60, MemoryStep.Compact)]
    // A burst has left more memory than the current load needs. The minimum delay still applies.
    [InlineData(100, 100, 30, 130, 60, MemoryStep.Compact)]
    [InlineData(100, 100, 29, 130, 60, MemoryStep.None)]
    [InlineData(100, 100, 30, 230, 120, MemoryStep.None)]
    // The live heap is too large for a blocking collection.
    [InlineData(24, 100, 30, 500, 300, MemoryStep.Background)]
    // The collection stays in the background even if a burst has left much garbage.
    [InlineData(24, 100, 30, 900, 300, MemoryStep.Background)]
    [InlineData(1, 1, 600, 900, 300, MemoryStep.Background)]
    [InlineData(100, 100, 30, 900, 300, MemoryStep.None)]
    internal void The_trimmer_collects_after_a_burst_has_ended_or_has_left_too_much_memory(
        int allocated, int peak, int seconds, int committed, int live, MemoryStep step) =>
        MemoryTrimmer.Decide(Reading(allocated, peak, seconds, committed, live, MemoryTrimmer.MinDelay)).ShouldBe(step);

    /// <summary>
    /// Uses measured values: 62 MB of live data, 300 MB allocated per second, and a heap that regrows within half a minute of each collection.
    /// </summary>
    [Fact]
    public void A_busy_node_is_not_paused_every_half_minute()
    {
        var delay = MemoryTrimmer.MinDelay;
        List<int> collected = [];
        for (int second = 5, last = 0; second <= 4 * 3_600; second += 5)
        {
            var reading = Reading(1_500, 1_600, second - last, 170, 75, delay);
            if (MemoryTrimmer.Decide(reading) == MemoryStep.None) continue;
            collected.Add(second - last);
            last = second;
            delay = MemoryTrimmer.NextDelay(reading);
        }

        collected.ShouldBe([30, 60, 120, 240, 480, 960, 1_920, 3_600, 3_600]);
        MemoryTrimmer.NextDelay(Reading(100, 1_600, 60, 170, 75, delay)).ShouldBe(MemoryTrimmer.MinDelay, "a flood was over");
    }

    private static MemoryReading Reading(int allocated, int peak, int seconds, int committed, int live, TimeSpan delay) =>
        new(allocated * Megabyte, peak * Megabyte, TimeSpan.FromSeconds(seconds), committed * Megabyte, live * Megabyte, delay);
}
