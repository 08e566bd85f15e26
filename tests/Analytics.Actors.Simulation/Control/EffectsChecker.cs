using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>effects-once</c> in what has committed. Each successful call's note is applied once. A checkpoint stores the timers that its
/// calls have left, and each of them fires once unless it is replaced or canceled.
/// </summary>
internal sealed class EffectsChecker(Cluster cluster)
{
    private readonly Dictionary<(string Station, string Module, string Name), long> timers = [];
    private readonly Dictionary<string, int> notes = [];

    public void Verify(Action<Finding> report)
    {
        foreach (var committed in cluster.Store.Timeline.OfType<Committed>())
        {
            var calls = committed.Events.OfType<CallEnded>()
                .Count(ended => ended.Outcome is CallOutcomeKind.Result or CallOutcomeKind.Nothing && ControlModules.NoteSenders.Contains(ended.Module));
            var sent = committed.Events.OfType<ItemsSent>().Where(items => items.Topic == "NOTES").SelectMany(items => items.Items).ToList();
            if (calls != sent.Count) report(new Finding($"a checkpoint of shard {committed.Shard} has {calls} successful calls and {sent.Count} notes"));
            foreach (var item in sent) notes[item.Key] = notes.GetValueOrDefault(item.Key) + 1;
            foreach (var applied in committed.Events.OfType<EventApplied>().Where(applied => applied.Source.Topic == "NOTES"))
                notes[applied.Station] = notes.GetValueOrDefault(applied.Station) - 1;
            VerifyTimers(committed, report);
        }
        foreach (var (key, count) in notes.Where(pair => pair.Value != 0))
            report(new Finding($"{key} has applied {Math.Abs(count)} notes {(count > 0 ? "less" : "more")} than it was sent", key));
        foreach (var ((station, module, name), dueMs) in timers)
            report(new Finding($"the timer {name} of {module} for {station} at {dueMs} never fired", station));
    }

    private void VerifyTimers(Committed committed, Action<Finding> report)
    {
        HashSet<string> changed = [];
        foreach (var happened in committed.Events)
        {
            if (happened is TimerChanged change)
            {
                changed.Add(change.Station);
                if (change.DueMs is { } dueMs) timers[(change.Station, change.Module, change.Name)] = dueMs;
                else timers.Remove((change.Station, change.Module, change.Name));
            }
            if (happened is not TimerFired { Module: { } module, Name: { } name, Entity: var station }) continue;
            changed.Add(station);
            if (!timers.Remove((station, module, name))) report(new Finding($"the timer {name} of {module} for {station} fired without being set", station));
        }
        foreach (var row in committed.Checkpoint.Entities.Where(row => row.Kind == EntityKind.Station && changed.Contains(row.Key)))
        {
            var stored = StationState.Parser.ParseFrom(row.State ?? []).Timers.Select(timer => (timer.Module, timer.Name, timer.DueMs)).ToHashSet();
            if (!stored.SetEquals(timers.Where(timer => timer.Key.Station == row.Key).Select(timer => (timer.Key.Module, timer.Key.Name, timer.Value))))
                report(new Finding($"the stored timers of {row.Key} are not those that its calls have left", row.Key));
        }
    }
}
