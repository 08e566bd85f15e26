using Analytics.Actors.Core;
using Analytics.Actors.Tool.Demo;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests the faults of <c>demo --fault</c>.</summary>
public sealed class FaultInjectorTests
{
    // The OCPP demo subtracts this number from its backlog. A higher number would disable its backpressure, and a lower one would stall it.
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(1_000_000)]
    public void The_number_of_dropped_events_is_known_after_every_event(int drop)
    {
        var (faults, dropped) = (new FaultInjector(drop, 2, _ => true), 0);
        for (var events = 1; events <= 500; events++)
        {
            if (faults.Times(default, new EventOffset(events, 0, 0)) == 0) dropped++;
            FaultInjector.DroppedOf(events, drop).ShouldBe(dropped);
        }
    }

    [Fact]
    public void Concurrent_executors_get_exactly_the_requested_faults()
    {
        var faults = new FaultInjector(drop: 9_000, duplicate: 990, _ => true);
        var times = new int[100_000];
        Parallel.For(0, times.Length, index => times[index] = faults.Times(default, default));
        (times.Count(count => count == 0), times.Count(count => count == 2)).ShouldBe((9_000, 990));
    }
}
