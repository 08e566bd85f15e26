using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tests.Demo;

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

    [Fact]
    public void Existing_records_of_the_topics_are_not_read()
    {
        var text = """
            {
              // Text of users.
              "topics": { "A": { "start": "earliest" }, "B": {}, "C": { "keyed": true, "start": "group:old", "outOfRange": "earliest" } },
              "modules": { "m": { "topics": ["A", "B", "C"] }, }
            }
            """;
        var pipeline = PipelineReader.Read(Encoding.UTF8.GetBytes(text), "test").Configuration!;
        var fromNowOn = DemoTopics.StartAtLatest(pipeline);
        fromNowOn.Topics.Values.ShouldAllBe(topic => topic.Start.Kind == StartKind.Latest);
        fromNowOn.Topics.Keys.ShouldBe(pipeline.Topics.Keys);
        fromNowOn.Topics["C"].Keyed.ShouldBeTrue();
        DemoTopics.StartAtLatest(fromNowOn).ShouldBeSameAs(fromNowOn);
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
