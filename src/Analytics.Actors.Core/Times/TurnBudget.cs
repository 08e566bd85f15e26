namespace Analytics.Actors.Core.Times;

/// <summary>Measures the work of an executor. The host implements it, because the engine reads no clock.</summary>
internal interface IWorkMeter
{
    /// <summary>Counts a finished step, such as an applied station event or a fired timer, as progress. Returns the cost of that step.</summary>
    long Step();
}

/// <summary>Limits the work that a shard does without interruption, so that expensive records delay neither commits nor other shards.</summary>
/// <remarks>Invariant: a shard whose turn is over applies no further record until its next turn starts. A turn never ends within a record.</remarks>
/// <param name="meter">Without a meter, a turn never ends.</param>
internal sealed class TurnBudget(IWorkMeter? meter, long costMax)
{
    private long cost;

    public bool IsSpent => cost >= costMax;

    /// <summary>Call this only for finite work. The host cannot detect an endless loop that counts steps.</summary>
    public void Step() => cost += meter?.Step() ?? 0;

    public void Renew() => cost = 0;
}
