using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Tracks the event-time windows in the store that still need a module call, including those of passivated stations.</summary>
internal sealed class OpenWindows(Cluster cluster)
{
    private readonly Dictionary<string, string> open = [];
    private int generation;

    /// <summary>Descriptions of the pending windows. Windows of modules that the newest version does not have are excluded.</summary>
    public IEnumerable<string> All
    {
        get
        {
            if (open.Count == 0) return [];
            if (cluster.Bug.Workload is not (WorkloadKind.Standard or WorkloadKind.Transactions)) return open.Values;
            var modules = Workload.GatheringIn(cluster.Settings.Pipeline, cluster.Store.Version).Select(module => "@" + module.Name).ToList();
            return open.Where(window => modules.Exists(window.Key.Split('#')[0].EndsWith)).Select(window => window.Value);
        }
    }

    public void Committed(Committed committed)
    {
        if (generation != cluster.Store.Generation)
        {
            generation = cluster.Store.Generation;
            open.Clear();
            foreach (var earlier in cluster.Store.Timeline.OfType<Committed>()) Take(earlier);
        }

        Take(committed);
    }

    private void Take(Committed committed)
    {
        foreach (var row in committed.Checkpoint.Entities)
        {
            if (row.Kind != EntityKind.Window || !row.Key.Contains('@', StringComparison.Ordinal)) continue;
            open.Remove(row.Key);
            if (row.State is null) continue;
            // Only the first row of a window is a WindowState.
            var isFirstRow = !row.Key.Contains('#', StringComparison.Ordinal);
            var spans = (isFirstRow ? WindowState.Parser.ParseFrom(row.State).Spans : SpansState.Parser.ParseFrom(row.State)).Spans;
            if (spans.FirstOrDefault(span => span.OverMs == 0 || span.CorrectionDueMs > 0) is { } waits)
                open[row.Key] =
                    $"station {StationRows.StationOf(row.Key)} has a window from {waits.StartMs} "
                        + $"that {row.Key[(row.Key.IndexOf('@', StringComparison.Ordinal) + 1)..]} is to be called for";
        }
    }
}
