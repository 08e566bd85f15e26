using Analytics.Actors.Charging;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tests.Tool.Demo;

public class DemoTopicsTests
{
    [Fact]
    public void Topics_are_classified_by_their_purpose()
    {
        var topics = new DemoTopics(DemoPipeline.Create(), "g", 8);
        topics.Internal.ShouldBe(new Dictionary<string, int> { ["g.dead-letters"] = 2, ["g.replays"] = 2 }, ignoreOrder: true);
        topics.Sources.Keys.ShouldBe(ScheduleTopics.All, ignoreOrder: true);
        // A disabled module has no output topic.
        topics.Outputs.Keys.ShouldBe([DemoPipeline.LoadOutput, DemoPipeline.EvaluationOutput, DemoPipeline.GuidanceOutput], ignoreOrder: true);
    }

    [Theory]
    [InlineData("pipeline.json")]
    [InlineData("pipeline.ocpp.json")]
    public void A_prefix_renames_every_topic(string file)
    {
        var text = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "cluster-config", file));
        var pipeline = ChargingPipeline.Read(text, file).Configuration!;
        var before = new DemoTopics(pipeline, "g", 4);

        var after = new DemoTopics(DemoTopics.WithPrefix(pipeline, "g."), "g", 4);

        after.Sources.Keys.ShouldBe(before.Sources.Keys.Select(topic => $"g.{topic}"));
        after.Outputs.Keys.ShouldBe(before.Outputs.Keys.Select(topic => $"g.{topic}"));
    }

    [Fact]
    public void Records_without_a_key_stay_with_a_partition_until_a_batch_is_full()
    {
        var partitions = new StickyPartitioner();
        Enumerable.Range(0, 12).Select(_ => partitions.Next("a", 3, 4 * 1024)).ShouldBe([0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2, 2]);
        partitions.Next("b", 3, 1).ShouldBe(0);
        (partitions.Next("a", 3, 300_000), partitions.Next("a", 3, 1)).ShouldBe((0, 1));
    }
}
