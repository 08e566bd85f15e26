using Analytics.Actors.Engine.Fetching.Merging;

namespace Analytics.Actors.Tests.Engine.Fetching;

public sealed class FetchPatienceTests
{
    private const long Now = 1_763_000_000_000, HourAgo = Now - 3_600_000;

    private readonly FetchPatience patience = new();

    [Fact]
    public void Only_a_backlog_waits()
    {
        CanWait(20_000, null, Now).ShouldBeFalse();
        CanWait(0, HourAgo, Now).ShouldBeTrue();
        CanWait(0, Now - 60_000, Now).ShouldBeFalse();
    }

    [Fact]
    public void A_long_wait_suspends_further_waits()
    {
        CanWait(6_000, HourAgo, Now).ShouldBeFalse();
        CanWait(0, HourAgo, Now + 10_000).ShouldBeFalse();
        CanWait(0, HourAgo, Now + 40_000).ShouldBeTrue();
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(20, true)]
    public void Short_waits_continue_only_while_the_backlog_shrinks_quickly(int speed, bool keepsWaiting) =>
        Enumerable.Range(0, 600).All(second => CanWait(500, Now - 86_400_000 + (speed * second * 1_000L), Now + (second * 1_000L))).ShouldBe(keepsWaiting);

    private bool CanWait(long waitedMs, long? reachedMs, long nowMs)
    {
        patience.Update(waitedMs, reachedMs, nowMs);
        return patience.CanWait;
    }
}
