using Analytics.Actors.Node.Logging;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Node.Hosting;

public class RecentLogTests
{
    [Fact]
    public void Warnings_are_kept_when_debug_entries_overflow_the_log()
    {
        using var log = new RecentLog(TimeProvider.System);
        var logger = log.CreateLogger("node");
        logger.LogWarning("a call failed");
        for (var line = 0; line < RecentLog.Kept; line++) logger.LogDebug("a detail");
        log.Take(null, 10, LogLevel.Warning, null).ShouldHaveSingleItem().Message.ShouldBe("a call failed");
        log.Take(null, RecentLog.Kept + 10, LogLevel.Trace, null).Count.ShouldBe(RecentLog.Kept + 1);
        for (var line = 0; line < RecentLog.Kept + RecentLog.WarningsKept + 10; line++) logger.LogWarning("another");
        log.Take(null, 10_000, LogLevel.Trace, null).Count.ShouldBe(RecentLog.Kept + RecentLog.WarningsKept);
    }
}
