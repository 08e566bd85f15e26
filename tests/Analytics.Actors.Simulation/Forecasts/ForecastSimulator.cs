using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Runs one seed with <see cref="ForecastWorkload"/>. Whatever fails, each forecast value must be scored exactly once: in the totals of the shards, in
/// the ledgers of the stations, and in the events of the committed checkpoints.
/// </summary>
internal static class ForecastSimulator
{
    private const int Partitions = 2;

    private static readonly PipelineConfiguration Pipeline =
        ChargingPipeline.Read(Encoding.UTF8.GetBytes(ForecastWorkload.Pipeline), "simulation").Configuration!;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0 };
        // The reference needs every record and the result of every call, so the faults that may discard them are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallFails = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
        };
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, Pipeline), faults, bug)
        {
            Sources = [.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(ForecastWorkload.Topic, partition))],
            PipelineOf = _ => Pipeline,
        };
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            if (!faults.RestoresBackup && world.Chance(0.35)) world.After(world.Between(3_000, Simulator.FaultPhaseMs - 4_000), cluster.Reshard);
            List<LoadRow> rows = [.. Enumerable.Range(0, 4).SelectMany(number => Plan(cluster, number))];
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            if (RunUntilScored(cluster) is not { } shards) return Simulator.Fail(cluster);
            Verify(cluster, rows, shards);
            ForecastStartChecker.Verify(cluster);
            return Simulator.RunUntilIdle(world, cluster);
        });
    }

    private static List<LoadRow> Plan(Cluster cluster, int number)
    {
        var world = cluster.World;
        var rows = ForecastWorkload.Draw(world.Random, $"S{number}");
        var delaysMs = rows.Select(_ => world.Between(0, Simulator.FaultPhaseMs - 2_000)).Order().ToList();
        var partition = new TopicPartition(ForecastWorkload.Topic, number % Partitions);
        var key = Encoding.UTF8.GetBytes(rows[0].Station);
        foreach (var (row, delayMs) in rows.Zip(delaysMs))
            world.After(delayMs, () => cluster.Log.Append(partition, world.NowMs, key, Encoding.UTF8.GetBytes(row.ToJson()), null));
        return rows;
    }

    // Returns null if the cluster does not become idle.
    private static List<Shard>? RunUntilScored(Cluster cluster)
    {
        var world = cluster.World;
        for (var limitMs = world.NowMs + Simulator.HealingLimitMs; world.NowMs < limitMs; world.Run(world.NowMs + 250))
        {
            // An owner that has nothing to commit may never learn that the store has a higher epoch, so the newest running owner counts.
            var shards = cluster.Alive.SelectMany(process => process.Executors.Running)
                .GroupBy(shard => shard.Id).Select(owners => owners.MaxBy(shard => shard.Epoch.Value)!).ToList();
            if (shards.Count == cluster.Settings.ShardCount && !cluster.PendingWork.Any()
                && shards.TrueForAll(shard => shard is { IsDirty: false, IsCommitting: false, IsScanned: true }))
                return shards;
        }

        return null;
    }

    private static void Verify(Cluster cluster, List<LoadRow> rows, List<Shard> shards)
    {
        var committed = cluster.Store.Timeline.OfType<Committed>().ToList();
        Check("the shards' totals", rows, VersionScores.Merge(shards.SelectMany(shard => shard.Scores.Modules.Values))?.Scores ?? default);
        foreach (var station in rows.GroupBy(row => row.Station))
        {
            var events = committed.SelectMany(entry => entry.Events).OfType<ForecastScored>().Where(scored => scored.Station == station.Key);
            Check($"the events of {station.Key}", station, events.Aggregate(default(ForecastScores), (sum, scored) => sum + scored.Scores));
            var stored = committed.SelectMany(entry => entry.Checkpoint.Entities)
                .LastOrDefault(row => ForecastRows.IsLedger(row.Key) && StationRows.StationOf(row.Key) == station.Key);
            Check($"the ledger of {station.Key}", station, (stored is null ? null : ForecastRows.Read(stored, Pipeline))?.Ledger.Totals?.Scores ?? default);
        }

        void Check(string what, IEnumerable<LoadRow> sent, ForecastScores scores)
        {
            if (ReferenceScores.Compare(sent, scores) is { } difference) cluster.Checkers.Report(new Finding($"{what}, {difference}"));
        }
    }
}
