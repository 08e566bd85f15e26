using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks operator commands for stations. A command reported as done was executed exactly once, and a command reported as not executed had no effect.
/// A paused station returns no results, even after its shard moves. A forgotten station has no state until its next record.
/// </summary>
internal sealed class CommandChecker(Cluster cluster)
{
    private const string Paused = "the station is paused", Forgotten = "the station's state was deleted (forget)";

    private readonly HashSet<long> refused = [];

    /// <summary>The number of commands that were reported as done.</summary>
    public long Done { get; private set; }

    public static bool IsReason(string reason) => reason is Paused or Forgotten;

    public void Ended(SimulatedProcess process, StationCommandEnded ended, Action<Finding> report)
    {
        cluster.World.Log(() => $"{process.Name}: order {ended.Number} ended: {ended.Outcome}");
        if (ended.Outcome is StationCommandOutcome.NotCarriedOut or StationCommandOutcome.UnknownStation) refused.Add(ended.Number);
        if (ended.Outcome != StationCommandOutcome.Done) return;
        Done++;
        if (!Executed().Any(command => command.Number == ended.Number))
            report(new Finding($"{process.Name} says that order {ended.Number} is done, and no checkpoint holds it"));
    }

    public void Verify(Action<Finding> report)
    {
        foreach (var twice in Executed().GroupBy(command => command.Number).Where(group => group.Count() > 1))
            report(new Finding($"order {twice.Key} was carried out {twice.Count()} times", twice.First().Station));
        foreach (var command in Executed().Where(command => refused.Contains(command.Number)))
            report(new Finding($"order {command.Number} was carried out, and its operator heard that it was not", command.Station));
        Walk(report);
    }

    private IEnumerable<StationCommandExecuted> Executed() =>
        cluster.Store.Timeline.OfType<Committed>().SelectMany(committed => committed.Events.OfType<StationCommandExecuted>());

    private void Walk(Action<Finding> report)
    {
        var paused = new HashSet<string>();
        var rows = new HashSet<(EntityKind Kind, string Key)>();
        foreach (var committed in cluster.Store.Timeline.OfType<Committed>())
        {
            var before = paused.ToHashSet();
            var forgotten = new HashSet<string>();
            var gone = new HashSet<string>();
            foreach (var happened in committed.Events)
            {
                if (happened is EventApplied applied) gone.Remove(applied.Station);
                if (happened is not StationCommandExecuted { Command: not StationCommand.ResetState } command) continue;
                if (command.Command == StationCommand.Pause) paused.Add(command.Station);
                else paused.Remove(command.Station);
                if (command.Command != StationCommand.Forget) continue;
                forgotten.Add(command.Station);
                gone.Add(command.Station);
            }

            void Wrong(string station, string text) =>
                report(new Finding($"shard {committed.Shard}, checkpoint {committed.Checkpoint.Number} of epoch {committed.Epoch}: {text}", station));
            var commanded = committed.Events.OfType<StationCommandExecuted>().Select(command => command.Station).ToHashSet();
            foreach (var outcome in Outcomes(committed))
            {
                var wasPaused = before.Contains(outcome.Station);
                if (wasPaused && !commanded.Contains(outcome.Station) && outcome.Outcome != Outcome.Nothing)
                    Wrong(outcome.Station, $"station {outcome.Station} is paused and answered batch {outcome.Module} {outcome.BatchId} with {outcome.Outcome}");
                if (outcome.Reason == Paused && !wasPaused
                    && !committed.Events.OfType<StationCommandExecuted>().Any(command => command.Command == StationCommand.Pause && command.Station == outcome.Station))
                    Wrong(outcome.Station, $"station {outcome.Station} answered that it is paused, and was not");
                if (outcome.Reason == Forgotten && !forgotten.Contains(outcome.Station))
                    Wrong(outcome.Station, $"station {outcome.Station} answered that it was forgotten, and was not");
            }

            foreach (var row in committed.Checkpoint.Entities.Where(row => row.Kind is EntityKind.Station or EntityKind.Window))
            {
                if (row.State is null) rows.Remove((row.Kind, row.Key));
                else rows.Add((row.Kind, row.Key));
            }

            foreach (var (kind, key) in rows)
            {
                var station = kind == EntityKind.Station ? key : StationRows.StationOf(key);
                if (gone.Contains(station)) Wrong(station, $"station {station} was forgotten, and its row {kind} {key.Replace('\u001f', ' ')} is there");
            }
        }
    }

    // Outcomes wait for the checkpoint that sends them, so these were produced since the previous checkpoint.
    private IEnumerable<BatchOutcome> Outcomes(Committed committed) => committed.Checkpoint.OutboxAdded
        .Where(entry => entry.Destination.Topic.StartsWith(MessageChannel.Batches, StringComparison.Ordinal))
        .SelectMany(entry => BatchEnvelope.Parser.ParseFrom(entry.Value).SingleOutcomes());
}
