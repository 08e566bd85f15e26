using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Suspensions;

/// <summary>
/// Counts the stations that have failed since a module's last success, although their previous call had succeeded. Nodes exchange their counts, because
/// a node may run fewer stations than a suspension needs.
/// </summary>
internal sealed class OutageEvidence(string module, string node, ISupervisorHost host)
{
    public const int StationsNeeded = 3;

    // A busy module has a success within the delay, so its occasional errors cause no messages.
    private const long ShareDelayMs = 100, ShareEveryMs = 2_000, ValidMs = 10_000;

    private readonly HashSet<string> stations = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (int Count, long SeenMs)> others = new(StringComparer.Ordinal);
    private int sharedCount;
    private long sharedMs;

    /// <summary>The number of stations on this node, up to <see cref="StationsNeeded"/>.</summary>
    public int Count => stations.Count;

    /// <summary>The timestamp of the newest record among the failed calls.</summary>
    public long NewestRecordMs { get; private set; }

    /// <summary>When the count must be sent to the other nodes.</summary>
    public long? DueMs { get; private set; }

    /// <summary>A shard of this node, which sends the count.</summary>
    public ShardId Messenger { get; set; }

    public bool IsSufficient(long nowMs)
    {
        var count = Count;
        if (count == 0) return false;
        foreach (var other in others.Values)
            if (nowMs - other.SeenMs < ValidMs) count += other.Count;
        return count >= StationsNeeded;
    }

    /// <summary>Returns true if the call adds a station.</summary>
    public bool Add(ModuleCall call, long nowMs)
    {
        if (!call.HasWorked) return false;
        NewestRecordMs = Math.Max(NewestRecordMs, call.RecordMs);
        if (Count == StationsNeeded || !stations.Add(call.Input.Station)) return false;
        DueMs = Math.Min(DueMs ?? long.MaxValue, nowMs + ShareDelayMs);
        return true;
    }

    public void Clear(long nowMs)
    {
        if (Count == 0) return;
        stations.Clear();
        NewestRecordMs = 0;
        DueMs = sharedCount > 0 ? nowMs : null;
    }

    public void Receive(FailureEvidence evidence, long nowMs)
    {
        if (evidence.Stations > 0) others[evidence.Node] = (evidence.Stations, nowMs);
        else others.Remove(evidence.Node);
    }

    /// <param name="repeats">True to send the count again before it expires.</param>
    public void Share(bool repeats, long nowMs)
    {
        if (DueMs <= nowMs)
        {
            (sharedCount, sharedMs, DueMs) = (Count, nowMs, null);
            host.Post(new EvidenceCounted(Messenger, new FailureEvidence { Node = node, Module = module, Stations = Count }));
        }

        if (repeats && Count > 0) DueMs ??= sharedMs + ShareEveryMs;
    }
}
