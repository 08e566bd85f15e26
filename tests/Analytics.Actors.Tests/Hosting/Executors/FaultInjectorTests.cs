using Analytics.Actors.Tool.Demo;

namespace Analytics.Actors.Tests.Hosting.Executors;

/// <summary>Tests the demo's fault injection, which all shard executors call at once.</summary>
public class FaultInjectorTests
{
    [Fact]
    public void Concurrent_executors_get_exactly_the_requested_faults()
    {
        var faults = new FaultInjector(drop: 9_000, duplicate: 990, _ => true);
        var times = new int[100_000];
        Parallel.For(0, times.Length, index => times[index] = faults.Times(default, default));
        (times.Count(count => count == 0), times.Count(count => count == 2)).ShouldBe((9_000, 990));
    }
}
