using Analytics.Actors.Core;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Node.Metrics;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Tests the metrics and warnings for exceptions to the timestamp order.</summary>
[Trait("Tier", "Component")]
public sealed class OrderWarningsTests
{
    [Fact]
    public void Every_event_is_counted_and_each_cause_is_logged_once_per_interval()
    {
        var time = new FakeTimeProvider();
        using var log = new LogLines();
        using var observer = new NodeObserver(log, LiveNode.Meters, time);

        RaiseAfter(minutes: 0).ShouldBe((2, 1, 1));
        RaiseAfter(minutes: 9).ShouldBe((2, 1, 1));
        RaiseAfter(minutes: 1).ShouldBe((2, 2, 2));
        RaiseAfter(minutes: 50).ShouldBe((4, 3, 3));

        log.Of("TableAfterHistory").Count.ShouldBe(3);

        var metrics = ExpositionFormat.Parse(observer.Metrics.Text.Render());
        metrics.Families["data_analysis_out_of_order_records_total"].Samples.Select(sample => $"{sample.Labels["topic"]} {sample.Value}")
            .ShouldBe(["A 48", "B 16"], ignoreOrder: true);
        metrics.Value("data_analysis_results_not_awaited_total").ShouldBe(32);

        (int, int, int) RaiseAfter(int minutes)
        {
            time.Advance(TimeSpan.FromMinutes(minutes));
            foreach (var shard in Enumerable.Range(0, 4).Select(number => new ShardId(number)))
            {
                observer.OnEvents([new RecordsOutOfOrder(shard, new("A", 0), 3), new RecordsOutOfOrder(shard, new("B", 2), 1)], 0);
                observer.OnEvents([new ResultsNotAwaited(shard, ["A", "B"], 2), new InputStalled(shard, "A[0]"), new TableAfterHistory(shard, "B", "A")], 0);
            }

            return (log.Of("RecordsOutOfOrder").Count, log.Of("ResultsNotAwaited").Count, log.Of("InputStalled").Count);
        }
    }
}
