using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed in which a table changes at random, and checks the invariant <c>table-follows-source</c> in the store.</summary>
internal static class TableSimulator
{
    private const string Topic = "TABLE";

    private const string Text = """
        {
          "timeZone": "Z",
          "sources": { "TABLE": { "start": "earliest", "unwrap": "UNWRAP" } },
          "topics": {
            "TABLE": { "window": 20, "fields": ["id", "kw", "note"] },
            "LATEST": { "source": "TABLE", "mode": "device", "device": "connector_id", "shape": { "kind": "devices", "member": "connectors" } }
          },
          "modules": { "cost": { "topics": ["TABLE", "LATEST"], "retries": 20, "callTimeout": "5min", "batch": { "deadline": "10min", "retention": "1s" } } }
        }
        """;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0 };
        // The checker needs every record, so the faults that may discard one are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, RestoresBackup = false, CallLate = 0, CallHangs = 0,
        };
        var forms = Enum.GetValues<ChangeForm>().Where(form => form != ChangeForm.StationKey).ToArray();
        var encoder = new ChangeEncoder(seed % 2 == 0 ? ChangeForm.KeyOnly : forms[seed / 2 % forms.Length], World.StartMs - 3_600_000);
        var pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Text.Replace("UNWRAP", encoder.Unwrap, StringComparison.Ordinal)), "simulation").Configuration!;
        // Only one partition orders a truncation among the other changes.
        var table = encoder.NewTable(world.Random);
        TopicPartition[] sources = table.Truncates ? [new(Topic, 0)] : [new(Topic, 0), new(Topic, 1)];
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, pipeline), faults, bug) { Sources = sources, PipelineOf = _ => pipeline };
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            for (var number = 0; number < Math.Min(scenario.Records, 80); number++) world.After(world.Between(0, 15_000), Change);
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            Verify(cluster, table, encoder);
            return true;
        });

        void Change()
        {
            foreach (var (key, value) in encoder.Encode(table.Next()))
            {
                var keyBytes = key is null ? null : Encoding.UTF8.GetBytes(key);
                var source = sources[Murmur2.Partition(key ?? "", sources.Length)];
                cluster.Log.Append(source, world.NowMs, keyBytes, Encoding.UTF8.GetBytes(value ?? ""), null, isEmpty: value is null);
            }
        }
    }

    private static void Verify(Cluster cluster, SourceTable table, ChangeEncoder encoder)
    {
        var rows = Enumerable.Range(0, cluster.Scenario.Shards)
            .SelectMany(shard => cluster.Store.WindowRows(new ShardId(shard)))
            .ToDictionary(row => row.Key, row => row.State!);
        foreach (var station in (string[])["S0", "S1", "S2"])
        {
            var stored = rows.GetValueOrDefault($"{station}{EntityState.KeySeparator}{Topic}") is { } state ? WindowState.Parser.ParseFrom(state) : null;
            var found = (stored?.Entries.Entries ?? []).Select(entry => Describe(JsonNode.Parse(entry.Item.Span)!)).Order(StringComparer.Ordinal).ToList();
            var expected = table.Rows.Where(row => row.Station == station).Select(row => Describe(encoder.Plain(row))).Order(StringComparer.Ordinal).ToList();
            if (!found.SequenceEqual(expected))
                cluster.Checkers.Report(new Finding($"{station} has the rows {string.Join(' ', found)}, but the table has {string.Join(' ', expected)}", station));
        }

        static string Describe(JsonNode row) => $"({row["id"]}, {row["connector_id"]}, {row["kw"]}, {row["note"]})";
    }
}
