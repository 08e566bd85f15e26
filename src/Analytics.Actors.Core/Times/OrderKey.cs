namespace Analytics.Actors.Core.Times;

/// <summary>The place of a record in the time order of related topics. The fields after the time decide ties.</summary>
/// <param name="Rank">The rank of the record's topic. Timers have the rank 0, so they precede the records of their millisecond.</param>
/// <param name="Index">Orders the forwarded events of one record.</param>
internal readonly record struct OrderKey(long TimeMs, int Rank = 0, int Partition = 0, long Offset = 0, int Index = 0) : IComparable<OrderKey>
{
    /// <summary>The number of calls that lie between the record or timer and an item. Fewer come first, as in an offline run.</summary>
    public int Hops { get; init; }

    /// <summary>Orders the items of one record or timer. Each call on the way appends its own place. Null if there is no such call.</summary>
    public string? Path { get; init; }

    public static OrderKey Last => new(long.MaxValue);

    public int CompareTo(OrderKey other) => Precedes(other) ? -1 : Convert.ToInt32(other.Precedes(this));

    public bool Precedes(in OrderKey other) => TimeMs != other.TimeMs ? TimeMs < other.TimeMs : CompareTies(other) < 0;

    private int CompareTies(in OrderKey other)
    {
        var order = (Rank, Partition, Offset, Hops, Index).CompareTo((other.Rank, other.Partition, other.Offset, other.Hops, other.Index));
        return order != 0 ? order : string.CompareOrdinal(Path, other.Path);
    }
}
