using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Tests the messages that explain an offset gap to operators.</summary>
public sealed class GapMessagesTests
{
    [Fact]
    public void Each_reason_begins_with_the_words_that_the_manual_explains()
    {
        var manual = File.ReadAllText(Path.Combine(Repository.Root, "docs", "operations.md"));
        foreach (var reason in Enum.GetValues<GapReason>().Where(reason => reason != GapReason.Operator))
        {
            var words = GapMessages.Explain(reason, new LogRange(0, 990)).Split(": ");
            words.Length.ShouldBe(2);
            manual.ShouldContain($"`{words[0]}`");
        }
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(6, true)]
    public void Only_a_topic_with_too_many_partitions_may_need_to_be_deleted(int partitions, bool mentionsDeletion) =>
        GapMessages.PartitionMismatch("METERS", shards: 4, partitions).Contains("re-create", StringComparison.OrdinalIgnoreCase).ShouldBe(mentionsDeletion);
}
