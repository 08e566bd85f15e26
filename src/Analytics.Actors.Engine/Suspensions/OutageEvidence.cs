using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Engine.Suspensions;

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
    private (int Count, long TimeMs) shared;

    /// <summary>The number of stations on this node, up to <see cref="StationsNeeded"/>.</summary>
    public int Count => stations.Count;

    /// <summary>The timestamp of the newest record among the failed calls.</summary>
    public long NewestRecordMs { get; private set; }

    /// <summary>When the count must be sent to the other nodes.</summary>
    public long? DueMs { get; private set; }

    /// <summary>A shard of this node, which sends the count.</summary>
    public ShardId Messenger { get; set; }

    /// <summary>True for new code after a skip, which has failed the previous call of every station.</summary>
    public bool CountsAllStations { get; set; }

    public bool IsSufficient(long nowMs)
    {
        if (Count == 0) return false;
        var current = others.Where(other => other.Key != node && nowMs - other.Value.SeenMs < ValidMs);
        return Count + current.Sum(other => other.Value.Count) >= StationsNeeded;
    }

    /// <summary>Returns true if the call adds a station.</summary>
    public bool Add(ModuleCall call)
    {
        if (!call.HasWorked && !CountsAllStations) return false;
        NewestRecordMs = Math.Max(NewestRecordMs, call.PlausibleRecordMs);
        if (Count == StationsNeeded) return false;
        return stations.Add(call.Input.Station);
    }

    public void Clear()
    {
        stations.Clear();
        NewestRecordMs = 0;
    }

    public void Receive(FailureEvidence evidence, long nowMs) => others[evidence.Node] = (evidence.Stations, nowMs);

    /// <param name="repeats">True to send the count again before it expires.</param>
    /// <param name="unrefuted">The stations whose failures have been followed only by successes for older records.</param>
    public void Share(bool repeats, int unrefuted, long nowMs)
    {
        var count = Math.Max(Count, unrefuted);
        var hasFallen = count < shared.Count;
        if (DueMs <= nowMs || hasFallen)
        {
            shared = (count, nowMs);
            host.Post(new EvidenceCounted(Messenger, new FailureEvidence { Node = node, Module = module, Stations = count }));
        }

        if (count != shared.Count) DueMs = Math.Min(DueMs ?? long.MaxValue, nowMs + ShareDelayMs);
        else if (repeats && count > 0) DueMs = shared.TimeMs + ShareEveryMs;
        else DueMs = null;
    }
}
