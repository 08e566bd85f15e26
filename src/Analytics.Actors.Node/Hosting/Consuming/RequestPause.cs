namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// The pause after a request for end offsets. Every record with an old timestamp can cause a request, and managed services limit their rate. The pause
/// therefore grows while requests keep coming. Those records are already seconds old.
/// </summary>
internal sealed class RequestPause(TimeProvider time)
{
    private const int MinMs = 20, MaxMs = 250;

    private static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(1);

    private long? requestedAt;
    private int pauseMs;

    public TimeSpan Next()
    {
        var keepComing = requestedAt is { } last && time.GetElapsedTime(last) < IdleAfter;
        pauseMs = keepComing ? Math.Min(2 * pauseMs, MaxMs) : MinMs;
        requestedAt = time.GetTimestamp();
        return TimeSpan.FromMilliseconds(pauseMs);
    }
}
