namespace Analytics.Actors.Core.Records.Lenient;

/// <summary>
/// Tracks where each item of a record's list is in the original bytes during lenient parsing, so that dead letters contain the item as it was
/// received.
/// </summary>
internal sealed class LenientItems(int rank, ReadOnlyMemory<byte> source)
{
    private readonly List<(int Start, int End)> ranges = [];
    private readonly Dictionary<int, Rejection> broken = [];

    /// <summary>The rank of the list in the envelope. The lowest rank wins.</summary>
    public int Rank => rank;

    public int Count => ranges.Count;

    /// <param name="rejection">The reason why the item is unusable, or null if it is usable.</param>
    public void Add(int start, int end, Rejection? rejection = null)
    {
        if (rejection is { } reason) broken.Add(ranges.Count, reason);
        ranges.Add((start, end));
    }

    /// <summary>Returns the rejection with the item's original bytes and its root cause.</summary>
    public RejectedItem WithOriginal(RejectedItem rejected)
    {
        if (rejected.Form != RejectedForm.Item || rejected.Index >= ranges.Count) return rejected;
        var (start, end) = ranges[rejected.Index];
        return rejected with { Bytes = source[start..end], Reason = broken.TryGetValue(rejected.Index, out var reason) ? reason : rejected.Reason };
    }
}
