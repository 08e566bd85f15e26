using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Shards;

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
        if (!Executed().Any(steered => steered.Number == ended.Number))
            report(new Finding($"{process.Name} says that order {ended.Number} is done, and no checkpoint holds it"));
    }

    public void Verify(Action<Finding> report)
    {
        foreach (var twice in Executed().GroupBy(steered => steered.Number).Where(group => group.Count() > 1))
            report(new Finding($"order {twice.Key} was carried out {twice.Count()} times", twice.First().Station));
        foreach (var steered in Executed().Where(steered => refused.Contains(steered.Number)))
            report(new Finding($"order {steered.Number} was carried out, and its operator heard that it was not", steered.Station));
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
                if (happened is not StationCommandExecuted steered) continue;
                if (steered.Order == StationCommand.Pause) paused.Add(steered.Station);
                else paused.Remove(steered.Station);
                if (steered.Order != StationCommand.Forget) continue;
                forgotten.Add(steered.Station);
                gone.Add(steered.Station);
            }

            void Wrong(string station, string text) =>
                report(new Finding($"shard {committed.Shard}, checkpoint {committed.Checkpoint.Number} of epoch {committed.Epoch}: {text}", station));
            var steeredNow = committed.Events.OfType<StationCommandExecuted>().Select(steered => steered.Station).ToHashSet();
            foreach (var answer in Outcomes(committed))
            {
                var wasPaused = before.Contains(answer.Station);
                if (wasPaused && !steeredNow.Contains(answer.Station) && answer.Outcome != Outcome.Nothing)
                    Wrong(answer.Station, $"station {answer.Station} is paused and answered batch {answer.Module} {answer.BatchId} with {answer.Outcome}");
                if (answer.Reason == Paused && !wasPaused
                    && !committed.Events.OfType<StationCommandExecuted>().Any(steered => steered.Order == StationCommand.Pause && steered.Station == answer.Station))
                    Wrong(answer.Station, $"station {answer.Station} answered that it is paused, and was not");
                if (answer.Reason == Forgotten && !forgotten.Contains(answer.Station))
                    Wrong(answer.Station, $"station {answer.Station} answered that it was forgotten, and was not");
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
    private IEnumerable<Answer> Outcomes(Committed committed) => committed.Checkpoint.OutboxAdded
        .Where(entry => entry.Destination.Topic.StartsWith(MessageChannel.Batches, StringComparison.Ordinal))
        .SelectMany(entry => BatchEnvelope.Parser.ParseFrom(entry.Value).Answers);
}
