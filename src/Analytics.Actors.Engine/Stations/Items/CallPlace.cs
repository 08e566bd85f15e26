using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Stations.Items;

/// <summary>The place of a call's cause among those of its group in one shard. Calls end in any order, but their items leave in this one.</summary>
/// <param name="ClockMs">The time of the group's clock. Unlike the time of the key, it does not go back for a late record.</param>
/// <param name="Sequence">Orders the records of one millisecond. It is 0 for a timer, because timers precede those records.</param>
/// <param name="Key">The place in the merges of the receivers. It is the same for any number of shards.</param>
internal sealed record CallPlace(long ClockMs, long Sequence, OrderKey Key) : IComparable<CallPlace>
{
    /// <summary>The node's time at which the shard has created or loaded the place.</summary>
    public long SinceMs { get; init; }

    /// <summary>True if the group's clock was behind by then. A late record of live traffic does not count.</summary>
    public bool IsOfBacklog => !RecordAge.IsLive(ClockMs, SinceMs);

    public static CallPlace Of(CallPlaceState saved, long nowMs) => new(saved.ClockMs, saved.Sequence, saved.Key.Key) { SinceMs = nowMs };

    public CallPlaceState Save() => new() { ClockMs = ClockMs, Sequence = Sequence, Key = EventOrder.Of(Key) };

    public int CompareTo(CallPlace? other) => (ClockMs, Sequence, Key).CompareTo((other!.ClockMs, other.Sequence, other.Key));

    public bool Precedes(CallPlace other) => CompareTo(other) < 0;
}
