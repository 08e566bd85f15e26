using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Checks that progress is printed often to a terminal and rarely to a file.</summary>
public class ProgressLineTests
{
    [Theory]
    [InlineData(true, 500, "\r2 done\u001b[K\r\u001b[K")]
    [InlineData(false, 10_000, "2 done\n")]
    public void Progress_is_printed_only_after_the_interval_has_passed(bool isRedrawn, int everyMs, string written)
    {
        var time = new FakeTimeProvider();
        using var error = new StringWriter();
        var progress = new ProgressLine(error, isRedrawn, time);
        progress.Report(() => "1 done");
        time.Advance(TimeSpan.FromMilliseconds(everyMs));
        progress.Report(() => "2 done");
        progress.Report(() => "3 done");
        progress.Clear();
        error.ToString().Replace(Environment.NewLine, "\n", StringComparison.Ordinal).ShouldBe(written);
    }
}
