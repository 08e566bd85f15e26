using Analytics.Actors.Core.Positions;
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

    /// <summary>A truncated log can grow again beyond the stored position.</summary>
    [Fact]
    public void A_position_that_was_beyond_the_end_may_lie_within_the_current_log() =>
        GapMessages.Explain(GapReason.BeyondEnd, new LogRange(0, 990))
            .ShouldBe("beyond the end: the stored offset is past the end of the log, which has offsets 0 to 990");
}
