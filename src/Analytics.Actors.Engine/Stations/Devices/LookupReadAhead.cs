using Analytics.Actors.Core;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Stations.Devices;

/// <summary>
/// Reads one partition of a lookup topic up to its end offset to collect the <see cref="FirstEntries"/>. The shard then consumes the same records
/// again in timestamp order.
/// </summary>
internal sealed class LookupReadAhead(FirstEntries entries, TopicPartition partition)
{
    public bool IsActive { get; private set; } = true;

    /// <summary>The next offset to read ahead, or null if the pass has not begun or has ended.</summary>
    public long? Next { get; private set; }

    /// <summary>Reads a run. Returns true if the second pass can use the run too, which it otherwise fetches again to save memory.</summary>
    public bool Read(RoutedRun run, long position)
    {
        if (!IsActive) return true;
        var isFirst = Next is null;
        entries.Read(run, Next ?? position);
        Next = run.To;
        return isFirst;
    }

    public void End() => (IsActive, Next) = (false, null);

    /// <summary>Returns to the shard's position. The entries of another incarnation no longer count.</summary>
    public void Rewind(bool isNewIncarnation)
    {
        Next = null;
        if (!isNewIncarnation) return;
        IsActive = true;
        entries.Remove(partition);
    }
}
