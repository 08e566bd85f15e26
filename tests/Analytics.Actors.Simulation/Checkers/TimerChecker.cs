using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks that a station's interval timer fires once per due time. The due time changes only when the timer fires, or moves back by at most as much
/// as the clock did.
/// </summary>
internal sealed class TimerChecker(Cluster cluster)
{
    private readonly Dictionary<string, long> due = [];

    public void Verify(Action<Finding> report)
    {
        foreach (var committed in cluster.Store.Timeline.OfType<Committed>())
        {
            var fired = committed.Events.OfType<TimerFired>().Where(timer => timer.Kind == "interval").Select(timer => timer.Entity).ToHashSet();
            var written = new HashSet<string>();
            // A forgotten station has no interval. Its next record starts a new one.
            foreach (var gone in committed.Events.OfType<StationCommandExecuted>().Where(command => command.Command == StationCommand.Forget)) due.Remove(gone.Station);
            foreach (var row in committed.Checkpoint.Entities.Where(entity => entity.Kind == EntityKind.Station))
            {
                written.Add(row.Key);
                var state = row.State is null ? null : StationState.Parser.ParseFrom(row.State);
                var dueMs = state?.Intervals.FirstOrDefault(interval => interval.Module == Workload.Watch)?.DueMs;
                var key = row.Key;
                // An empty station is deleted with its interval. The window checks find a station that is deleted with data.
                if (state is null) due.Remove(key);
                if (due.TryGetValue(key, out var before))
                {
                    if (dueMs is null)
                        report(new Finding($"the interval of station {row.Key} is gone in checkpoint {committed.Checkpoint.Number} of shard {committed.Shard}",
                            row.Key));
                    else if (dueMs == before && fired.Contains(row.Key))
                        report(new Finding($"the interval of station {row.Key} fired and stands as it was", row.Key));
                    else if ((dueMs > before || dueMs < before - cluster.ClockSpreadMs) && !fired.Contains(row.Key))
                        report(new Finding(
                            $"the interval of station {row.Key} moved by {dueMs - before} ms and did not fire, in checkpoint {committed.Checkpoint.Number} "
                                + $"of shard {committed.Shard}", row.Key));
                }

                if (dueMs is not null) due[key] = dueMs.Value;
            }

            foreach (var station in fired.Where(station => !written.Contains(station)
                && !committed.Events.OfType<StationCommandExecuted>().Any(command => command.Station == station)))
                report(new Finding($"the interval of station {station} fired and was not stored", station));
        }
    }
}
