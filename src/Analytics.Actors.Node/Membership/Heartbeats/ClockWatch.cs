using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership.Heartbeats;

/// <summary>Warns if this machine's wall clock differs from the store's clock, or if it steps. With SQLite, only a step can show a wrong clock.</summary>
internal sealed class ClockWatch(TimeProvider time, ILogger logger)
{
    private (DateTimeOffset Time, long Timestamp)? last;
    private long aheadSeconds;

    /// <inheritdoc cref="Engine.Cluster.NodeReport.ClockAheadSeconds"/>
    public long AheadSeconds => Interlocked.Read(ref aheadSeconds);

    /// <summary>Describes how the clocks differ. Null if they agree.</summary>
    public string? Warning => AheadSeconds is not 0 and var seconds ? ClockSkew.Describe("this node", seconds) : null;

    /// <summary>Records a heartbeat that has just been stored. Calls must not overlap.</summary>
    /// <param name="sent">This machine's time before the request.</param>
    /// <param name="storedMs">The store's time during the request.</param>
    public void Add(DateTimeOffset sent, long storedMs)
    {
        var (now, timestamp) = (time.GetUtcNow(), time.GetTimestamp());
        var step = last is { } before ? now - before.Time - time.GetElapsedTime(before.Timestamp, timestamp) : TimeSpan.Zero;
        last = (now, timestamp);
        if (step.Duration().TotalSeconds > ClockSkew.ToleratedSeconds) logger.ClockStepped(step.TotalSeconds);

        var haveAgreed = AheadSeconds == 0;
        Interlocked.Exchange(ref aheadSeconds, ClockSkew.AheadSeconds(sent, storedMs, now));
        if (haveAgreed && Warning is { } warning) logger.ClocksDiffer(warning);
    }
}
