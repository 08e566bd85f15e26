using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// Takes a backup while records, outcomes and uploads are in flight, lets the system continue, and then replaces the store with the backup. The topic
/// logs still contain every record, so nothing may be missing at the end.
/// </summary>
[Trait("Tier", "Gate")]
public class RestoreTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    private const int Records = 14;

    private static readonly PipelineConfiguration Pipeline = PipelineFiles.Valid(With(
        """
        "first": { "topics": ["METERS"], "batch": { "kind": "record", "deadline": "1h" } },
        "second": { "topics": [], "dependsOn": ["first"], "batch": { "kind": "record", "deadline": "1h" } }
        """));

    [Theory]
    [InlineData("sqlite", 8)]
    [InlineData("postgresql", 3)]
    [Trait("Size", "Scaled")]
    public void A_restored_and_renewed_backup_loses_no_logged_record_and_reuses_no_origin(string kind, int size)
    {
        var (seeds, rolledBack) = (TestSeed.Scaled(size), 0);
        for (var seed = 1; seed <= seeds; seed++)
        {
            using var file = new DatabaseFile();
            var node = RunWithRestore(kind == "sqlite" ? OnDisk(file) : server.NewDatabase(), seed, renewed: true);
            var context = $"seed {seed}";
            var earlier = node.Settings.EarlierStores;

            // An upload is valid if the backup contains it or the store wrote it after the restore.
            var first = Valid(node, "first", earlier).ToList();
            first.Select(upload => (string)upload["batch_id"]!).Order(StringComparer.Ordinal)
                .ShouldBe(Enumerable.Range(0, Records).Select(offset => $"METERS:0:{offset}").Order(StringComparer.Ordinal), context);
            first.ShouldAllBe(upload => upload["missing"]!.AsArray().Count == 0 && upload["failed"]!.AsArray().Count == 0, context);
            foreach (var upload in first)
                upload["stations"]!.AsArray().ShouldAllBe(station => (int)station!["first"]! == Offset(upload), context);
            var second = Valid(node, "second", earlier).ToList();
            second.Count.ShouldBe(Records, context);
            second.ShouldAllBe(upload => upload["missing"]!.AsArray().Count == 0 && upload["failed"]!.AsArray().Count == 0, context);

            node.DeadLetters.ShouldBeEmpty(context);
            node.Events.OfType<RecordMissing>().ShouldBeEmpty(context);
            node.Events.OfType<BatchTimedOut>().ShouldBeEmpty(context);
            WithoutRepeats(node, "first").Select(upload => (string)upload["batch_id"]!).Distinct().Count().ShouldBe(Records, context);
            rolledBack += node.Logs(Pipeline.Modules["first"].OutputTopic)
                .Count(entry => Origin.TryParse(entry.Origin, out var origin) && earlier.IsRolledBack(origin, Pipeline.Modules["first"].OutputTopic));
            WindowsOf(node).ShouldBe(WindowsOf(RunWithRestore(null, seed, renewed: false)), context);
            node.Close();
        }

        rolledBack.ShouldBeGreaterThan(seeds, "else nothing was lost by restoring");
    }

    [Fact]
    public void Without_renewal_readers_mistake_new_outputs_for_duplicates()
    {
        var lost = 0;
        for (var seed = 1; seed <= 10; seed++)
        {
            using var file = new DatabaseFile();
            var node = RunWithRestore(OnDisk(file), seed, renewed: false);
            lost += Records - WithoutRepeats(node, "first").Select(upload => (string)upload["batch_id"]!).Distinct().Count();
            node.Close();
        }

        lost.ShouldBeGreaterThan(0);
    }

    private static Func<ICheckpointStore> OnDisk(DatabaseFile file) => () => new SqliteCheckpointStore(file.Path);

    /// <param name="connect">Opens the database. If null, the store is in memory and nothing is restored.</param>
    private static CoreNode RunWithRestore(Func<ICheckpointStore>? connect, int seed, bool renewed)
    {
        var random = TestSeed.Random(seed);
        var (backupAt, lostAt, backupSteps, lostSteps) = (random.Next(2, 6), random.Next(7, 11), random.Next(60), random.Next(60));
        var node = new CoreNode(Pipeline, new CoreNodeOptions { Shards = 3, Seed = seed, OpenStore = connect })
            .Module("first", call => Result($$"""{"first":{{call.Input["value"]!.ToJsonString()}}}"""));
        using var backup = new MemoryStream();
        for (var number = 0; number < Records; number++)
        {
            node.Write(Meters, Values(number, [.. Enumerable.Range(0, 1 + random.Next(4)).Select(_ => $"S{random.Next(9)}").Distinct()]));
            Steps(node, number == backupAt ? backupSteps : number == lostAt ? lostSteps : 40);
            if (connect is null) continue;
            if (number == backupAt) Administer(connect, store => store.BackUpAsync(backup, default));
            if (number != lostAt) continue;
            node.Close();
            backup.Position = 0;
            Administer(connect, async store => await store.RestoreAsync(backup, default));
            if (renewed) Administer(connect, async store => await store.RenewAsync(force: false, default));
            node.Start();
        }

        node.Run();
        node.Advance(60_000);
        return node;
    }

    private static void Administer(Func<ICheckpointStore> connect, Func<IStoreAdministration, ValueTask> command)
    {
        var store = (IStoreAdministration)connect();
        command(store).AsTask().GetAwaiter().GetResult();
        store.DisposeAsync().AsTask().GetAwaiter().GetResult();
    }

    private static void Steps(CoreNode node, int count)
    {
        while (count-- > 0 && node.Step()) { }
    }

    private static long Offset(JsonObject upload) => long.Parse(((string)upload["batch_id"]!).Split(':')[2], System.Globalization.CultureInfo.InvariantCulture);

    private static IEnumerable<JsonObject> Valid(CoreNode node, string module, EarlierStores earlier)
    {
        var topic = Pipeline.Modules[module].OutputTopic;
        return node.Logs(topic).DistinctBy(entry => entry.Origin)
            .Where(entry => Origin.TryParse(entry.Origin, out var origin) && !earlier.IsRolledBack(origin, topic))
            .Select(entry => (JsonObject)JsonNode.Parse(entry.Value)!);
    }

    /// <summary>Returns the uploads that an external reader keeps if it skips records at or below the highest sequence of each origin.</summary>
    private static List<JsonObject> WithoutRepeats(CoreNode node, string module)
    {
        var highest = new Dictionary<(string, ShardId, int), long>();
        List<JsonObject> read = [];
        foreach (var entry in node.Logs(Pipeline.Modules[module].OutputTopic))
        {
            Origin.TryParse(entry.Origin, out var origin).ShouldBeTrue();
            if (origin.Sequence <= highest.GetValueOrDefault((origin.Store, origin.Shard, origin.Partition), -1)) continue;
            highest[(origin.Store, origin.Shard, origin.Partition)] = origin.Sequence;
            read.Add((JsonObject)JsonNode.Parse(entry.Value)!);
        }

        return read;
    }

    private static List<string> WindowsOf(CoreNode node) => [.. node.TakeOverAll().SelectMany(shard => shard.Entities)
        .Where(entity => entity.Kind == EntityKind.Window && entity.Key.EndsWith(Meters, StringComparison.Ordinal))
        .Select(entity => entity.Key + Convert.ToHexString(entity.State!))];
}
