using Analytics.Actors.Core;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Tests.Engine.Batches;

public class BatchTimersTests
{
    [Fact]
    public void Batches_become_due_in_order_of_time_and_key_and_no_timer_is_missed()
    {
        var (random, timers, set) = (TestSeed.Random(28), new BatchTimers(), new Dictionary<Batch, long>());
        var batches = Enumerable.Range(10, 30).Select(id => new Batch(new PendingBatch($"{id}", new SourcePartition("T", 0, 0), id), "m")).ToList();
        for (var nowMs = 0L; nowMs < 5_000; nowMs += random.Next(3))
        {
            Set(batches[random.Next(batches.Count)], random.Next(3) == 0 ? null : nowMs + random.Next(-2, 40));
            if (set.Count == 0) timers.NextDueMs.ShouldBeNull();
            else timers.NextDueMs.ShouldNotBeNull().ShouldBeLessThanOrEqualTo(set.Values.Min());
            if (random.Next(4) > 0) continue;
            foreach (var (batch, _) in set.Where(one => one.Value <= nowMs).OrderBy(one => (one.Value, one.Key.Opening.Offset)).ToList())
            {
                timers.FirstDue(nowMs).ShouldBe(batch.Key);
                Set(batch, null);
            }

            timers.FirstDue(nowMs).ShouldBeNull();
            (timers.NextDueMs <= nowMs).ShouldBeFalse("the loop would never rest");
        }

        void Set(Batch batch, long? dueMs)
        {
            timers.Set(batch, dueMs);
            if (dueMs is { } due) set[batch] = due;
            else set.Remove(batch);
        }
    }
}
