namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>
/// Estimates from acknowledgement times when a station closed the one-second window of a charging order. A window opens at its first acknowledgement.
/// It closes at the first acknowledgement of a later second, or one second after its last acknowledgement, whichever comes first. An order for an
/// earlier second joins the open window, as it does in the station. The station sees records shortly after their acknowledgement, so the estimate is
/// never late, and latencies measured from it are never understated.
/// </summary>
internal sealed class OrderSeconds
{
    private const int Kept = 64;
    private const long SilenceMs = 1_000;
    private readonly (long Second, long FirstAckMs, long LastAckMs)[] seconds = new (long, long, long)[Kept];
    private long count;

    public void Acknowledged(long timestampMs, long ackMs)
    {
        var second = timestampMs / 1000;
        if (count > 0)
        {
            ref var open = ref seconds[(count - 1) % Kept];
            if (second <= open.Second && ackMs <= open.LastAckMs + SilenceMs)
            {
                open.LastAckMs = Math.Max(open.LastAckMs, ackMs);
                return;
            }

            second = Math.Max(second, open.Second);
        }

        seconds[count % Kept] = (second, ackMs, ackMs);
        count++;
    }

    /// <summary>
    /// Returns the closing time of the window that contained an order acknowledged at <paramref name="ackMs"/>, or null if that window has been evicted.
    /// </summary>
    public long? ClosedAtMs(long ackMs)
    {
        for (var number = count - 1; number >= Math.Max(0, count - Kept); number--)
        {
            var second = seconds[number % Kept];
            if (second.FirstAckMs > ackMs) continue;
            var silent = second.LastAckMs + SilenceMs;
            return number + 1 < count ? Math.Min(silent, seconds[(number + 1) % Kept].FirstAckMs) : silent;
        }

        return null;
    }
}
