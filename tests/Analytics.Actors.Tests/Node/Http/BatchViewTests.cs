using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Tests.Core;
using static Analytics.Actors.Tests.Core.CoreNode;
using static Analytics.Actors.Tests.Core.SmallPipelines;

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
        WorkViews.Batches([WorkViews.BatchLines(node.Core, 10)], 10).Select(batch => batch!.ToJsonString()).ShouldBe(
        [
            $$"""{"batch_id":"METERS:0:1","module":"m","shard":0,"open":true,"expected":1,"answered":0,"opened":{{StartMs + 5_000}},"deadline":{{StartMs + 10_000}},"ended":null,"retained_until":null,"revision":0,"waits_for":["S4"]}""",
            $$"""{"batch_id":"METERS:0:0","module":"m","shard":0,"open":false,"expected":3,"answered":2,"opened":{{StartMs}},"deadline":null,"ended":{{StartMs + 5_000}},"retained_until":null,"revision":2,"waits_for":["S3"]}""",
        ]);
        node.Core.Running.SelectMany(WorkViews.OpenBatches).ShouldBe([KeyValuePair.Create("m", 1)]);
    }
}
