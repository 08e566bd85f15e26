using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Checks that a station's timer fires at the last requested time, however often the timer was rescheduled.</summary>
public class StationTimersTests
{
    private const long DayMs = 86_400_000;

    /// <summary>Simulates a one-day interval that alternates with the one-second idle timeout after each charging order.</summary>
    [Fact]
    public void Moving_a_timer_earlier_and_back_does_not_accumulate_queue_entries()
    {
        var timers = new StationTimers();
        var timer = timers.Of("S1");
        timers.Set(timer, DayMs);
        for (var now = 0L; now < 10_000_000; now += 10_000)
        {
            timers.Set(timer, now + 1_000);
            timers.TakeDue(now + 999).ShouldBeNull();
            timers.TakeDue(now + 1_000).ShouldBe("S1");
            timers.TakeDue(now + 1_000).ShouldBeNull();
            timers.Set(timer, DayMs);
        }

        timers.QueuedCount.ShouldBe(1);
        timers.Find("S1").ShouldBe(timer);
        timers.TakeDue(DayMs).ShouldBe("S1");
        timers.TakeDue(DayMs).ShouldBeNull();
        (timers.QueuedCount, timers.Find("S1")).ShouldBe((0, null));
    }

    [Fact]
    public void Timers_fire_only_at_the_last_requested_times()
    {
        var random = TestSeed.Random(11);
        var timers = new StationTimers();
        var wanted = new Dictionary<string, long>();
        for (var now = 0L; now < 20_000; now += random.Next(20))
        {
            List<string> fired = [];
            while (timers.TakeDue(now) is { } id) fired.Add(id);
            var due = wanted.Where(pair => pair.Value <= now).Select(pair => pair.Key).ToList();
            fired.ShouldBe(due, ignoreOrder: true);
            foreach (var id in due) wanted.Remove(id);
            if (wanted.Count > 0) (timers.NextDueMs <= wanted.Values.Min()).ShouldBeTrue();
            for (var count = random.Next(4); count > 0; count--)
            {
                var id = $"S{random.Next(5)}";
                if (random.Next(5) == 0)
                {
                    if (timers.Find(id) is { } known) known.DueMs = null;
                    wanted.Remove(id);
                }
                else
                {
                    wanted[id] = now + 1 + random.Next(random.Next(3) == 0 ? 2_000 : 50);
                    timers.Set(timers.Of(id), wanted[id]);
                }
            }
        }
    }
}
