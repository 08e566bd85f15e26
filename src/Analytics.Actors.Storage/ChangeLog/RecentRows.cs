using System.Runtime.InteropServices;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.ChangeLog;

/// <summary>
/// Finds out whether the large checkpoints of a shard rewrite the same windows. Only then does a change log save writes. A backlog of a large fleet
/// changes other stations in each checkpoint, so the log would only write their rows twice.
/// </summary>
internal sealed class RecentRows
{
    // A log has space for the net changes of a few large checkpoints, so a later rewrite would miss it.
    private const int Remembered = 3;

    // The hash of each window's key, with the count of the checkpoint that last had it.
    private readonly Dictionary<int, long> seen = [];
    private long count;

    /// <summary>Adds a checkpoint. Returns true for the first one, and if the last few had at least a quarter of its windows.</summary>
    public bool AreRewrittenBy(ShardCheckpoint checkpoint)
    {
        count++;
        var (windows, rewritten) = (0, 0);
        foreach (var entity in checkpoint.Entities.Where(entity => entity.Kind == EntityKind.Window))
        {
            CollectionsMarshal.GetValueRefOrAddDefault(seen, entity.Key.GetHashCode(StringComparison.Ordinal), out var isKnown) = count;
            windows++;
            if (isKnown) rewritten++;
        }

        foreach (var (hash, last) in seen)
            if (count - last >= Remembered) seen.Remove(hash);
        return count == 1 || 4 * rewritten >= windows;
    }
}
