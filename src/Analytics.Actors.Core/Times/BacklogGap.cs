namespace Analytics.Actors.Core.Times;

/// <summary>
/// The time between the last record of a backlog and the present. It does not count as waiting time for the records of that backlog: they may come
/// from an import that continues, or from a producer whose clock is behind.
/// </summary>
/// <param name="BacklogFromMs">The clock's time at the first record of the backlog.</param>
/// <param name="FromMs">The clock's time after the backlog.</param>
internal readonly record struct BacklogGap(long BacklogFromMs, long FromMs, long UntilMs)
{
    /// <summary>Returns the start of a wait, moved behind the gap if the wait began during the backlog.</summary>
    /// <remarks>A wait can begin within the gap if its station comes from a shard or a group whose clock was further ahead.</remarks>
    public long Skip(long sinceMs) => sinceMs >= BacklogFromMs && sinceMs <= UntilMs ? UntilMs - Math.Max(0, FromMs - sinceMs) : sinceMs;
}
