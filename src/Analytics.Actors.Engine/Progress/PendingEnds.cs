namespace Analytics.Actors.Engine.Progress;

/// <summary>The known ends of a log that its reader has not reached.</summary>
/// <remarks>A reader with a steady lag never reaches the newest end, so the oldest end that it has not reached is kept too.</remarks>
internal struct PendingEnds<TEnd> where TEnd : struct
{
    private TEnd? oldest;

    public TEnd? Newest { get; private set; }

    public readonly TEnd? Oldest => oldest ?? Newest;

    /// <param name="isUnchanged">True if the log has not grown since <see cref="Oldest"/>.</param>
    public void Add(TEnd end, bool isUnchanged = false)
    {
        oldest = isUnchanged ? null : Oldest;
        Newest = end;
    }

    /// <summary>Removes the ends that the reader has reached, and returns the newest of them.</summary>
    public TEnd? TakeReached<TState>(TState state, Func<TEnd, TState, bool> isReached)
    {
        if (Newest is { } newest && isReached(newest, state))
        {
            this = default;
            return newest;
        }

        if (oldest is not { } end || !isReached(end, state)) return null;
        oldest = null;
        return end;
    }
}
