namespace Analytics.Actors.Tool.Topics;

/// <summary>The position of a record in a topic. Positions sort by timestamp, then by partition and offset.</summary>
internal readonly record struct TailPosition(long TimeMs, int Partition, long Offset) : IComparable<TailPosition>
{
    public int CompareTo(TailPosition other) => (TimeMs, Partition, Offset).CompareTo((other.TimeMs, other.Partition, other.Offset));
}
