using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Runs one seed with the chargers of a <see cref="PlantedFleet"/>, either in real time or as a backlog of three days. No checkpoint may
/// contain a false outage. The last one must contain the planted timelines and attempts, both for each charger and for its site, and they
/// must equal those of <c>report</c>. In some seeds, the lookup of the sites changes: see <see cref="MovingViews"/>.
/// </summary>
internal static class ReliabilitySimulator
{
    private const string Frames = "frames";
    private const int HeartbeatMs = 4_000, Beats = 30, Chargers = 5, Partitions = 3, CutOffMs = 25_000;

    // The backlog is longer than a charger keeps its events, and its limit for silences comes from the heartbeats.
    private const int BacklogHeartbeatMs = 5_400_000, BacklogBeats = 48;

    private static readonly Dictionary<string, string> Sites =
        new() { ["C0"] = "S0", ["C1"] = "S0", ["C2"] = "S1", ["C3"] = "S1", ["C4"] = "S0" };

    private static readonly ConcurrentDictionary<string, PipelineConfiguration> Pipelines = new();

    private static PipelineConfiguration PipelineOf(bool isBacklog, (string Name, Dictionary<string, string> Entries)? lookup)
    {
        var limit = isBacklog ? "" : """ "offlineAfter": "12s", """;
        var lookups = lookup is var (name, entries) ? $$""" "{{name}}": { "entries": {{JsonSerializer.Serialize(entries)}} } """ : "";
        var station = lookup is null ? "" : $$""", "station": { "lookup": "{{lookup.Value.Name}}", "by": "charger" }""";
        return Pipelines.GetOrAdd($$"""
            { "timeZone": "Z",
              "sources": { "frames": { "format": "log" } },
              "lookups": { {{lookups}} },
              "topics": {
                "STATES": { "source": "frames", "start": "earliest", {{limit}} "ocpp": "availability" },
                "ATTEMPTS": { "source": "frames", "ocpp": "attempts" },
                "{{MovingViews.States}}": { "source": "frames", {{limit}} "ocpp": "availability" {{station}} },
                "{{MovingViews.Attempts}}": { "source": "frames", "ocpp": "attempts" {{station}} } },
              "modules": { "alerts": { "topics": ["STATES"], "retries": 10, "callTimeout": "5min" } } }
            """, text => ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation").Configuration!);
    }

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0 };
        // The checker needs every record, and clocks that agree with the record timestamps.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallHangs = 0, ClockJumpEveryMs = 0, ClockSkewMs = 0,
        };
        var isBacklog = world.Chance(0.3) || scenario.IsOfflineBacklog;
        var moving = faults.ApplyEveryMs > 0 && seed % 3 != 0 ? new MovingViews(onlyAdds: seed % 3 == 1) : null;
        var pipeline = PipelineOfVersion(1);
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, pipeline), faults, bug)
        {
            Sources = [.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(Frames, partition))],
            PipelineOf = PipelineOfVersion,
        };
        var fleet = isBacklog
            ? new PlantedFleet(world.Random, World.StartMs - BacklogBeats * BacklogHeartbeatMs, BacklogHeartbeatMs, BacklogBeats, Chargers,
                queuesOften: scenario.IsOfflineBacklog)
            : new PlantedFleet(world.Random, World.StartMs + 1_000, HeartbeatMs, Beats, Chargers);
        return Simulator.Judge(seed, cluster, () =>
        {
            foreach (var record in isBacklog ? fleet.Records : []) Append(cluster.Log, record);
            cluster.Start();
            new Disturbances(cluster).Start(Beats * HeartbeatMs);
            if (!faults.RestoresBackup && world.Chance(0.3)) world.After(world.Between(3_000, Beats * HeartbeatMs / 2), cluster.Reshard);
            foreach (var record in isBacklog ? [] : fleet.Records)
                world.After(record.ProducedMs - world.NowMs, () => Append(cluster.Log, record));
            // The chargers keep sending while the cluster cannot read for twice the limit.
            var cutOffMs = world.Between(10_000, Beats * HeartbeatMs - CutOffMs - 1_000);
            for (var offsetMs = 0; offsetMs < CutOffMs; offsetMs += 100) world.After(cutOffMs + offsetMs, () => cluster.Log.IsDown = true);
            world.After(cutOffMs + CutOffMs, () => cluster.Log.IsDown = false);
            world.Run(World.StartMs + 1_001 + Beats * HeartbeatMs);
            cluster.Heal();
            world.Run(world.NowMs + 60_000);
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            string[] views = moving is null ? [.. pipeline.Topics.Keys] : ["STATES", "ATTEMPTS"];
            var problems = ProblemsOf(cluster, fleet, views, PipelineOf(isBacklog, ("sites", Sites)))
                .Concat(moving?.ProblemsOf(cluster) ?? []);
            foreach (var problem in problems.OfType<string>().Distinct()) cluster.Checkers.Report(new Finding(problem));
            return true;
        });

        PipelineConfiguration PipelineOfVersion(long version) =>
            PipelineOf(isBacklog, moving is null ? ("sites", Sites) : moving.LookupOf(version));
    }

    // The frames of one charger are log entries, whose key is the host of a shipper.
    private static void Append(SimulatedLog log, FleetRecord record)
    {
        var (key, value) = record.Charger == "C1" ? ("host", $"[chargeBoxId=C1, sessionId=7] {record.Frame}") : (record.Charger, record.Frame);
        log.Append(
            new TopicPartition(Frames, Murmur2.Partition(record.Charger, Partitions)), record.TimestampMs, Encoding.UTF8.GetBytes(key),
            Encoding.UTF8.GetBytes(value), null);
    }

    private static IEnumerable<string?> ProblemsOf(Cluster cluster, PlantedFleet fleet, string[] views, PipelineConfiguration pipeline)
    {
        var report = new ReportedFleet(pipeline, Frames, fleet.Records);
        var versions = cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Checkpoint.Entities)
            .Where(row => row is { Kind: EntityKind.Window, State: not null } && views.Contains(StationRows.NameOf(row.Key).ToString()))
            .ToLookup(row => row.Key, row => WindowState.Parser.ParseFrom(row.State));
        foreach (var gun in versions.SelectMany(window => window).SelectMany(window => window.Availability?.Guns ?? []).Where(gun => NumberOf(gun.Gun) != "0"))
            yield return fleet.FindFalseOutage(gun.Charger, NumberOf(gun.Gun), gun.Intervals);

        var last = versions.Select(window => window.Last()).ToList();
        var timelines = last.SelectMany(window => window.Availability?.Guns ?? []).ToList();
        if (timelines.Count != views.Length / 2 * fleet.Timelines.Count)
            yield return $"there are timelines of {string.Join(", ", timelines.Select(gun => gun.Gun))}";
        foreach (var gun in timelines.Where(gun => NumberOf(gun.Gun) != "0"))
        {
            yield return fleet.CheckTimeline(gun.Charger, NumberOf(gun.Gun), gun.Intervals);
            yield return report.CompareTimeline(gun.Charger, NumberOf(gun.Gun), gun.Intervals, fleet.EndMs - fleet.HeartbeatMs);
        }

        foreach (var attempts in last.Select(window => window.Attempts).OfType<AttemptsState>())
        {
            foreach (var gun in attempts.Guns.Where(gun => gun.Attempts.Sum() > 0 || NumberOf(gun.Gun) != "0"))
            {
                var recent = attempts.Recent.Where(attempt => attempt.Gun == gun.Gun).ToList();
                yield return fleet.CheckAttempts(gun.Charger, NumberOf(gun.Gun), recent, gun);
                yield return report.CompareAttempts(gun.Charger, NumberOf(gun.Gun), recent);
            }
        }
    }

    private static string NumberOf(string gun) => gun.Split('/')[^1];
}
