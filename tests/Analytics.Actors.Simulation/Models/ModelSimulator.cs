using System.Text.Json;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>Checks the invariant <c>whole-batches</c> with the <see cref="ModelWorkload"/>. A batch that stays open keeps the cluster from becoming idle.</summary>
internal static class ModelSimulator
{
    private const int CalmEvery = 5, WorkLimitMs = 3_600_000, SmallOutboxBytes = 100_000, PromptMs = 500;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0, RetainedStationsMax = 100_000 };
        if (seed % 7 < 3) scenario = scenario with { OpenBatchBytesMax = 20_000 };
        var isCalm = seed % CalmEvery == 0;
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with { RecreateEveryMs = 0, CommandEveryMs = 0, RestoresBackup = false };
        var workload = new ModelWorkload(world, scenario);
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, workload.Pipeline), isCalm ? Faults.None : faults, bug)
        {
            Sources = workload.Sources, PipelineOf = _ => workload.Pipeline, CreatePool = process => new SimulatedPool(process, workload),
            Wanted = isCalm ? [.. Enumerable.Range(0, scenario.Nodes)] : null,
        };
        return Simulator.Judge(seed, cluster, () =>
        {
            if (isCalm && scenario.OutboxBytesMax > SmallOutboxBytes) CheckPromptEnds(cluster);
            cluster.Start();
            new Disturbances(cluster).Start(ModelWorkload.DurationMs);
            workload.Plan(cluster);
            world.Run(World.StartMs + ModelWorkload.DurationMs);
            cluster.Heal();
            while (world.NowMs - workload.CalledMs < 15_000 && world.NowMs < World.StartMs + WorkLimitMs) world.Run(world.NowMs + 5_000);
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            foreach (var module in (string[])[ModelWorkload.Model, ModelWorkload.Dependent]) Verify(cluster, workload, module, isCalm);
            return true;
        });
    }

    // A small outbox makes shards refuse outcomes, which then wait for a resend.
    private static void CheckPromptEnds(Cluster cluster)
    {
        var workedMs = 0L;
        cluster.Checkers.Raised += happened =>
        {
            if (happened is CallEnded { Module: ModelWorkload.Model } or BatchOpened) workedMs = cluster.World.NowMs;
            if (happened is BatchCompleted { Module: ModelWorkload.Model } batch && cluster.World.NowMs - workedMs is > PromptMs and var lateMs)
                cluster.Checkers.Report(new Finding($"batch {batch.BatchId} has ended {lateMs} ms after its last call", batch.BatchId));
        };
    }

    private static void Verify(Cluster cluster, ModelWorkload workload, string module, bool isCalm)
    {
        var checkpoints = cluster.Store.Timeline.OfType<Committed>().Select(committed => committed.Checkpoint).ToList();
        var uploads = checkpoints.SelectMany(checkpoint => checkpoint.OutboxAdded)
            .Where(entry => entry.Destination.Topic == workload.Pipeline.Modules[module].OutputTopic).ToLookup(entry => HeaderOf(entry, Header.Batch));
        // A call fails if its process crashes during every attempt.
        var hasFailedCalls = checkpoints.SelectMany(checkpoint => checkpoint.DeadLettersAdded)
            .Any(deadLetter => deadLetter.Reason.Detail.Contains("the process terminated", StringComparison.Ordinal));
        foreach (var (seq, (partition, offset)) in workload.Places.Index())
        {
            var id = $"{partition.Topic}:{partition.Partition}:{offset}";
            var revisions = uploads[id].Select(StationsOf).ToList();
            var text = string.Join(" | ", revisions.Select(stations => string.Join(' ', stations)));
            void Wrong(string what) => cluster.Checkers.Report(new Finding($"batch {module} {id} {what}: {text}", id));
            cluster.Checkers.Uploads += revisions.Count;
            cluster.Checkers.Revisions += Math.Max(0, revisions.Count - 1);
            if (revisions.Count > 1 && !(workload.HasStraggler && revisions is [_, [ModelWorkload.SlowStation]])) Wrong("is split without a straggler");
            if (isCalm && seq == 0 && workload is { HasStraggler: true, HasErrors: false } && revisions.Count < 2) Wrong("has waited for its straggler");
            if (hasFailedCalls || cluster.Checkers.IsSkipped(partition, offset)) continue;
            if (!revisions.SelectMany(stations => stations).Order().SequenceEqual(workload.Records[seq].Order())) Wrong("lacks or repeats a station");
            else if (HeaderOf(uploads[id].Last(), Header.Complete) != "true") Wrong("is not declared complete");
        }
    }

    private static string HeaderOf(OutboxEntry entry, string name) => entry.Headers.Single(header => header.Key == name).Value;

    private static List<string> StationsOf(OutboxEntry entry)
    {
        var upload = JsonElement.Parse(entry.Value);
        return
        [
            .. upload.GetProperty("stations").EnumerateArray().Select(item => item.GetProperty("station_id"))
                .Concat(upload.GetProperty("failed").EnumerateArray()).Select(station => station.GetString()!),
        ];
    }
}
