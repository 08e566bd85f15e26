namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>
/// Detects stalled output delivery. Messages never time out, so an unavailable broker shows only as in-flight messages without any recent
/// acknowledgement.
/// </summary>
internal sealed class SendProgress(TimeProvider time)
{
    private long inFlight;
    private long progressAt;

    /// <summary>The number of messages without a delivery report.</summary>
    public long InFlight => Interlocked.Read(ref inFlight);

    /// <summary>The time for which messages have been in flight without any acknowledgement. Zero if none is in flight.</summary>
    public TimeSpan StalledFor => InFlight > 0 ? time.GetElapsedTime(Interlocked.Read(ref progressAt)) : TimeSpan.Zero;

    internal void Begun()
    {
        if (Interlocked.Increment(ref inFlight) == 1) Interlocked.Exchange(ref progressAt, time.GetTimestamp());
    }

    internal void Ended(bool sent)
    {
        if (sent) Interlocked.Exchange(ref progressAt, time.GetTimestamp());
        Interlocked.Decrement(ref inFlight);
    }
}
