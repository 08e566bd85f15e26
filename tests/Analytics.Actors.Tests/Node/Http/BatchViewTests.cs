using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Tests.Engine;
using Microsoft.Extensions.Logging.Abstractions;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests how the API reports open batches, and ended batches that are retained for late outcomes.</summary>
public class BatchViewTests
{
    [Fact]
    public void Open_batches_come_first_and_ended_batches_are_kept_while_outcomes_are_pending()
    {
        var node = new CoreNode(OneModule(Deadline)).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3"));
        node.Complete("m", "S2", Result("{}"));
        node.Advance(5_000);
        node.Complete("m", "S1", Result("{}"));
        node.Produce(Meters, Values(2, "S4"));
        node.Advance(1_000);
        WorkViews.Batches([WorkViews.BatchLines(new(node.Core), "n", 10)], 10).Select(ApiJson.Write).ShouldBe(
        [
            $$"""{"batch_id":"METERS:0:1","module":"m","node":"n","shard":0,"open":true,"expected":1,"answered":0,"opened":{{StartMs + 5_000}},"deadline":{{StartMs + 10_000}},"ended":null,"retained_until":null,"revision":0,"waits_for":["S4"],"reason":"calls"}""",
            $$"""{"batch_id":"METERS:0:0","module":"m","node":"n","shard":0,"open":false,"expected":3,"answered":2,"opened":{{StartMs}},"deadline":null,"ended":{{StartMs + 5_000}},"retained_until":null,"revision":2,"waits_for":["S3"]}""",
        ]);
        new ReadOnlyNode(node.Core).Running.SelectMany(WorkViews.OpenBatches).ShouldBe([KeyValuePair.Create("m", 1)]);
    }

    [Fact]
    public void An_overdue_batch_says_what_it_waits_for()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 2, QueuesHeldCalls = true });
        var far = 1 - Murmur2.Partition("METERS:0:0", 2);
        node.Module("m", call => call.Call.Id.Shard.Value == far ? null : Result("{}")).Produce(Meters, Values(1, "S1", "S2", "S3", "S4", "S5", "S6"));
        string? Reason()
        {
            node.Advance(10_000);
            return WorkViews.BatchLines(new(node.Core), "n", 10).Single(line => line.View.Deadline is null).View.Reason;
        }

        Reason().ShouldBe("queued calls of m");
        foreach (var held in node.WaitingCalls) node.Send(new CallRunning(held.Call.Id, 3_000));
        Reason().ShouldBe("a call of m (3 s)");
        node.Send(new ModuleSuspended("m"));
        Reason().ShouldBe("an outage of m");
        node.Send(new ShardsLost([new ShardId(far)]));
        Reason().ShouldBe($"shard {far}, which does not respond");
    }

    [Theory]
    [InlineData("", "slow", "Station slow was a straggler")]
    [InlineData(Deadline, "slow", "remove batch.deadline")]
    [InlineData("", "large", "max.message.bytes of MODULE-OUTPUT-M")]
    public void Split_batches_raise_a_warning_with_their_cause(string options, string station, string cause)
    {
        var node = new CoreNode(OneModule(options), new CoreNodeOptions { Adjust = settings => settings with { OutputBytesMax = 1_500 } })
            .Module("m", call => call.Station == "slow" ? null : Result($$"""{"x":"{{new string('x', 800)}}"}"""));
        node.Produce(Meters, Values(0, "S1"));
        for (var value = 1; value <= 2; value++) node.Produce(Meters, Values(value, "S1", station));
        node.Advance(6_000);
        var time = new FakeTimeProvider();
        using var observer = new NodeObserver(NullLogger.Instance, node.Settings.Pipeline, time);
        observer.OnEvents(node.Events, node.NowMs);

        observer.Splits.Warnings().ShouldHaveSingleItem().ShouldMatch($"^Module m: 2 batches were split .* METERS:0:2.*{cause}");
        observer.Metrics.BatchesWhole.ShouldBe(1);
        time.Advance(TimeSpan.FromHours(2));
        observer.Splits.Warnings().ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true, 19_000, 0)]
    [InlineData(true, 21_000, 1)]
    [InlineData(false, 21_000, 0)]
    public void Only_a_long_queue_shows_that_a_module_cannot_keep_up(bool isQueued, long waitMs, int warnings)
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { QueuesHeldCalls = isQueued }).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Produce(Meters, Values(2, "S1", "S2"));
        node.Advance(waitMs);
        SlowModules.Warnings(SlowModules.QueuesOf(new(node.Shard), node.NowMs), node.Settings.Pipeline)
            .Count(text => text.Contains("raise pools.default", StringComparison.Ordinal)).ShouldBe(warnings);
    }
}
