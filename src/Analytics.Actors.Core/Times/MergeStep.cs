namespace Analytics.Actors.Core.Times;

/// <summary>What the merge knows about the record that it passes to its shard.</summary>
/// <param name="IsComplete">True if no older record of the group is missing, so idle timers may fire up to the record's time.</param>
/// <param name="Overtakes">True for a live record that passes the older records of a running import.</param>
internal readonly record struct MergeStep(OrderKey Key, bool IsComplete = false, bool Overtakes = false);
