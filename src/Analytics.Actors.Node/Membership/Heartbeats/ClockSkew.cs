namespace Analytics.Actors.Node.Membership.Heartbeats;

/// <summary>Compares a machine's wall clock with that of the database. Membership does not depend on them, but windows and timers do.</summary>
internal static class ClockSkew
{
    public const int ToleratedSeconds = 3;

    /// <summary>Returns how far this machine's clock is certainly ahead, or 0 if the difference may be within the tolerance.</summary>
    /// <param name="sent">This machine's time before the request that has read the database's clock.</param>
    /// <param name="received">This machine's time after the response.</param>
    public static long AheadSeconds(DateTimeOffset sent, long databaseMs, DateTimeOffset received)
    {
        var leastMs = sent.ToUnixTimeMilliseconds() - databaseMs;
        var mostMs = received.ToUnixTimeMilliseconds() - databaseMs;
        var certainMs = leastMs > 0 ? leastMs : Math.Min(0, mostMs);
        return Math.Abs(certainMs) > ToleratedSeconds * 1_000 ? (long)Math.Round(certainMs / 1_000.0) : 0;
    }

    /// <param name="machine">Names the machine, such as "this node".</param>
    public static string Describe(string machine, long aheadSeconds) =>
        $"The clock of {machine} is {Math.Abs(aheadSeconds)} s {(aheadSeconds > 0 ? "ahead of" : "behind")} the database's clock. "
        + "If the node's clock is wrong, windows can close at the wrong time. Synchronize both machines with NTP.";
}
