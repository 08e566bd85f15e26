using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the private states of modules. After every checkpoint, the stored state is the result of applying each committed successful call exactly
/// once and in order. Failed attempts leave no trace, an unchanged state is not written again, and no state leaves its station.
/// </summary>
internal sealed class StateChecker(Cluster cluster)
{
    private const string Infix = "\u001f#state:";

    private readonly Dictionary<(string Station, string Module), string> expected = [];
    private readonly Dictionary<(string Station, string Module), string> stored = [];

    public void Verify(Action<Finding> report)
    {
        foreach (var committed in cluster.Store.Timeline.OfType<Committed>())
        {
            void Wrong(string station, string text) =>
                report(new Finding($"shard {committed.Shard}, checkpoint {committed.Checkpoint.Number} of epoch {committed.Epoch}: {text}", station));
            var changed = Apply(committed.Events);
            foreach (var row in committed.Checkpoint.Entities.Where(row => row.Kind == EntityKind.Window))
            {
                if (row.Key.Split(Infix) is not [var station, var module]) continue;
                if (!changed.Contains((station, module))) Wrong(station, $"the state of {module} for {station} was written although it did not change");
                stored[(station, module)] = row.State is null ? "" : PrivateState.Parser.ParseFrom(row.State).Json.ToStringUtf8();
            }

            foreach (var key in changed.Where(key => stored.GetValueOrDefault(key, "") != expected[key]))
            {
                Wrong(key.Station, $"the state of {key.Module} for {key.Station} is '{stored.GetValueOrDefault(key)}', and its calls give '{expected[key]}'");
                return;
            }

            foreach (var entry in committed.NewOutputs.Where(sent => sent.Value.AsSpan().IndexOf(Encoding.UTF8.GetBytes(Workload.StateMark)) >= 0))
                Wrong($"shard {committed.Shard}", $"a record for {entry.Destination} contains a private state");
        }
    }

    // Returns the states that the events have changed, including those that were changed back.
    private HashSet<(string Station, string Module)> Apply(IEnumerable<ShardEvent> events)
    {
        HashSet<(string Station, string Module)> changed = [];
        void Set((string, string) key, string state)
        {
            if (expected.GetValueOrDefault(key, "") != state) changed.Add(key);
            expected[key] = state;
        }

        foreach (var happened in events)
        {
            if (happened is CallEnded(_, var station, var module, CallOutcomeKind.Result or CallOutcomeKind.Nothing, _, _, _) { InputTimeMs: var inputMs }
                && Workload.HasState(module))
            {
                var next = Encoding.UTF8.GetString(Workload.NextState(Encoding.UTF8.GetBytes(expected.GetValueOrDefault((station, module), "")), inputMs));
                Set((station, module), next == "{}" ? "" : next);
            }

            if (happened is StationCommandExecuted { Command: StationCommand.ResetState } reset) Set((reset.Station, reset.Module), "");
            if (happened is not StationCommandExecuted { Command: StationCommand.Forget } forgotten) continue;
            foreach (var key in expected.Keys.Where(key => key.Station == forgotten.Station).ToList()) Set(key, "");
        }

        return changed;
    }
}
