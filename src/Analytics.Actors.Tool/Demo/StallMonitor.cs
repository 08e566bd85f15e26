namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Follows the polls of a demo that waits for its cluster, and distinguishes an idle cluster from a stalled one. Only time with pending work counts
/// as a stall, so slow polls of an idle cluster cannot fail the demo, and every stall has a reason.
/// </summary>
internal sealed class StallMonitor(TimeProvider time)
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private long polledAt = time.GetTimestamp();
    private long? lastProgress;
    private TimeSpan stalled;

    /// <summary>The number of consecutive polls that found neither progress nor pending work.</summary>
    public int IdlePolls { get; private set; }

    /// <param name="progress">A count of finished work.</param>
    /// <param name="pending">Describes the pending work; empty if there is none.</param>
    /// <exception cref="TimeoutException">Work has been pending for <see cref="Limit"/> without progress.</exception>
    public void Observe(long progress, string pending)
    {
        var elapsed = time.GetElapsedTime(polledAt);
        polledAt = time.GetTimestamp();
        var isProgressing = progress != lastProgress;
        lastProgress = progress;
        IdlePolls = isProgressing || pending.Length > 0 ? 0 : IdlePolls + 1;
        if (isProgressing) stalled = TimeSpan.Zero;
        else if (pending.Length > 0) stalled += elapsed;
        if (stalled > Limit) throw new TimeoutException($"no progress for {Limit.TotalSeconds:0} s: {pending}");
    }
}
