using Analytics.Actors.Node.Hosting.Consuming;

namespace Analytics.Actors.Tests.Node.Hosting;

public sealed class RequestPauseTests
{
    [Fact]
    public void The_pause_grows_while_requests_keep_coming_and_is_short_again_after_an_idle_second()
    {
        var time = new FakeTimeProvider();
        var pause = new RequestPause(time);
        ((int[])[0, 20, 40, 80, 160, 250, 600, 1_000]).Select(afterMs =>
        {
            time.Advance(TimeSpan.FromMilliseconds(afterMs));
            return pause.Next().TotalMilliseconds;
        }).ToList().ShouldBe([20, 40, 80, 160, 250, 250, 250, 20]);
    }
}
