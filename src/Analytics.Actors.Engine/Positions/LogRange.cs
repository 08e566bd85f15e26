namespace Analytics.Actors.Engine.Positions;

/// <summary>The range of offsets that a partition's log holds.</summary>
/// <param name="Low">The log start offset.</param>
/// <param name="High">The log end offset, which the next record receives.</param>
internal readonly record struct LogRange(long Low, long High)
{
    /// <summary>Returns true if reading can continue at this position. The log end offset is a valid position.</summary>
    public bool Contains(long position) => position >= Low && position <= High;

    /// <summary>True if the log has a record at this offset, or had one before compaction.</summary>
    public bool HasOffset(long offset) => offset >= Low && offset < High;

    public override string ToString() => $"{Low} to {High}";
}
