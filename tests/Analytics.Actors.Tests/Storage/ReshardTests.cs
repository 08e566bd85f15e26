using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Simulation;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Checks on every store that pending calls, open batches, retained state and counters survive a change of the shard count.</summary>
[Trait("Tier", "Component")]
public class ReshardTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    private const int Records = 30;

    private static readonly PipelineConfiguration Pipeline = PipelineFiles.Valid(With(
        """
        "first": { "topics": ["METERS", "CALENDAR"], "requires": ["METERS"], "batch": { "kind": "record", "deadline": "1h" } },
        "second": { "topics": [], "dependsOn": ["first"], "batch": { "kind": "record", "deadline": "1h" } },
        "hour": { "topics": ["METERS"], "batch": { "kind": "window", "length": "1h", "deadline": "1min" } }
        """));

    private static readonly string[] Stations = [.. Enumerable.Range(0, 9).Select(number => $"S{number}")];

    [Theory]
    [InlineData("memory", 15)]
    [InlineData("sqlite", 5)]
    [InlineData("postgresql", 2)]
    [Trait("Tier", "Gate")]
    public void Resharding_up_and_down_loses_and_duplicates_nothing(string kind, int seeds)
    {
        for (var seed = 1; seed <= seeds; seed++)
        {
            using var file = new DatabaseFile();
            var changed = Run(Open(kind, file), seed, reshards: true);
            var context = $"seed {seed}";
            foreach (var module in new[] { "first", "second" })
            {
                var uploads = changed.Uploads(module);
                uploads.Count.ShouldBe(Records, context);
                uploads.Select(upload => (string)upload["batch_id"]!).Distinct().Count().ShouldBe(Records, context);
                uploads.ShouldAllBe(upload => upload["missing"]!.AsArray().Count == 0 && upload["failed"]!.AsArray().Count == 0, context);
                // A reader that deduplicates by the highest sequence per origin gets every upload.
                WithoutRepeats(changed, module).Count.ShouldBe(Records, context);
            }

            changed.Uploads("hour").ShouldHaveSingleItem(context)["stations"]!.AsArray().Count.ShouldBe(Stations.Length, context);
            changed.DeadLetters.ShouldBeEmpty(context);
            changed.Events.OfType<RecordMissing>().ShouldBeEmpty(context);
            changed.Core.Running.Sum(shard => shard.StationCount).ShouldBe(Stations.Length, context);

            var same = Run(() => new MemoryCheckpointStore("c0decafe0123"), seed, reshards: false);
            Witnesses(changed).ShouldBe(Witnesses(same), context);
            Windows(changed).ShouldBe(Windows(same), context);
            changed.Close();
        }
    }

    [Fact]
    public async Task Resharding_is_refused_while_shards_are_at_different_offsets_or_have_unsent_output()
    {
        var node = new CoreNode(Pipeline, new CoreNodeOptions { Shards = 3 }).Hold("first");
        node.Produce(Meters, Values(1, Stations));
        // One shard has an older checkpoint.
        var behind = node.Core.Find(new ShardId(1))!;
        node.Crash();
        var epoch = await node.Store.TakeOverAsync(behind.Id, "test", default);
        await node.Store.CommitAsync([Checkpoint(epoch) with { Positions = [new PartitionPosition(new TopicPartition(Meters, 0), 0, -1, 0)] }], default);
        var before = Describe(node.Store);
        node.Rewrite(4).ShouldContain(line => line.StartsWith("The shards are at different offsets in METERS[0], from 0 to 1.", StringComparison.Ordinal));
        Describe(node.Store).ShouldBe(before);

        epoch = await node.Store.TakeOverAsync(behind.Id, "test", default);
        var entry = new OutboxEntry(new TopicPartition("ANY", 0), 0, null, [1], [], 0);
        await node.Store.CommitAsync([Checkpoint(epoch) with { OutboxAdded = [entry] }], default);
        node.Rewrite(4)[0].ShouldEndWith(" output records and messages between shards have not been sent yet.");
    }

    [Fact]
    public void Pending_calls_start_in_the_new_shards_and_their_batches_receive_the_outcomes()
    {
        var node = new CoreNode(Pipeline, new CoreNodeOptions { Shards = 3 }).Hold("first");
        node.Produce(Meters, Values(1, Stations));
        node.Produce(Meters, Values(2, Stations[0]));
        // The barrier interrupts running calls and prevents new calls from starting.
        node.Send(new BarrierReached());
        node.Produce(Meters, Values(3, Stations[1]));
        node.Calls.Count(call => call.Module == "first").ShouldBe(Stations.Length);
        node.Module("first", _ => Result("""{"first":1}"""));
        node.Reshard(7).ShouldBeEmpty();
        node.Advance(1_000);
        node.Uploads("first").Count.ShouldBe(3);
        node.Uploads("first").ShouldAllBe(upload => upload["missing"]!.AsArray().Count == 0);
    }

    [Fact]
    public async Task Dead_letters_of_a_removed_shard_are_found_and_replayed_under_their_ids()
    {
        var node = new CoreNode(
            Build(""" "METERS": { "envelope": "list", "fields": [{ "from": "value", "type": "number" }] } """, """ "m": { "topics": ["METERS"] } """),
            new CoreNodeOptions { Shards = 5 });
        void Reject()
        {
            foreach (var station in Stations) node.Produce(Meters, $$"""[{"stationId":"{{station}}","value":"no number"}]""");
        }

        Reject();
        var written = StoredDeadLetters(node);
        var gone = written.Last();
        gone.Id.Shard.Value.ShouldBeGreaterThan(1, "else this test shows nothing");
        node.Reshard(2).ShouldBeEmpty();
        StoredDeadLetters(node).Select(deadLetter => deadLetter.Id).ShouldBe(written.Select(deadLetter => deadLetter.Id));

        var owner = node.Settings.DeadLetterOwnerOf(gone.Id.Shard);
        var found = (await node.Store.FindDeadLetterAsync(gone.Id, default))!;
        void Replay() => node.Send(new DeadLettersRequested(owner, node.Core.Find(owner)!.Epoch, [found.DeadLetter], DeadLetterState.Replayed, "anna"));
        Replay();
        Replay();
        node.Log($"{Group}.replays").Count.ShouldBe(1);
        StoredDeadLetters(node).Single(deadLetter => deadLetter.Id == gone.Id).State.ShouldBe(DeadLetterState.Replayed);

        // Re-created shards continue their own dead letter numbering.
        node.Reshard(5).ShouldBeEmpty();
        Reject();
        // The count covers the first round, the replay and the second round. The store would reject a reused number.
        StoredDeadLetters(node).Count.ShouldBe((2 * written.Count) + 1);
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("postgresql")]
    [Trait("Tier", "Gate")]
    public async Task Resharding_needs_exclusive_access_and_a_node_with_the_old_shard_count_is_refused(string kind)
    {
        using var file = new DatabaseFile();
        var open = Open(kind, file);
        await using (var store = open())
        {
            await store.OpenAsync(Group, 2, default);
            await using var other = open();
            (await Should.ThrowAsync<StoreRefusedException>(async () =>
                await ((IReshardStore)other).ReshardAsync(rows => rows.Read(), default))).Message.ShouldEndWith(". Stop them first.");
        }

        var node = new CoreNode(Pipeline, new CoreNodeOptions { Shards = 2, OpenStore = open });
        node.Reshard(3).ShouldBeEmpty();
        var refused = await Should.ThrowAsync<StoreRefusedException>(async () => await node.Store.OpenAsync(Group, 2, default));
        refused.Message.ShouldContain("The node is configured for 2 shards");
        refused.Message.ShouldContain("has 3 shards");
        refused.Message.ShouldContain("analytics store reshard 2");
        (await ((IStoreAdministration)node.Store).DescribeAsync(default)).Shards.Count.ShouldBe(3);
        node.Reshard(2).ShouldBeEmpty();
        (await ((IStoreAdministration)node.Store).DescribeAsync(default)).Shards.Count.ShouldBe(2);
        node.Close();
    }

    private Func<ICheckpointStore> Open(string kind, DatabaseFile file)
    {
        if (kind == "sqlite") return () => new SqliteCheckpointStore(file.Path);
        var memory = new MemoryCheckpointStore("c0decafe0123");
        return kind == "memory" ? () => memory : server.NewDatabase();
    }

    private static CoreNode Run(Func<ICheckpointStore> open, int seed, bool reshards)
    {
        var random = TestSeed.Random(seed);
        var node = new CoreNode(Pipeline, new CoreNodeOptions { Shards = 4, Seed = seed, OpenStore = open })
            .Module("first", call => Result($$"""{"first":{{call.Input["value"]!.ToJsonString()}}}"""));
        for (var number = 0; number < Records; number++)
        {
            // The first record has all stations, and later records have a random subset.
            node.Write(Meters, Values(number, [.. number == 0 ? Stations : Stations.Where(_ => random.Next(3) == 0).DefaultIfEmpty("S0")]));
            if (number % 7 == 3) node.Write(Calendar, $$"""{"day":{{number}}}""");
            for (var steps = random.Next(60); steps > 0 && node.Step(); steps--) { }
            var shards = number switch { 8 => 6, 16 => 3, 24 => 5, _ => 0 };
            if (shards > 0 && reshards) node.Reshard(shards).ShouldBeEmpty($"seed {seed}, record {number}");
        }

        node.Run();
        node.Advance(180_000);
        return node;
    }

    private static List<string> WithoutRepeats(CoreNode node, string module)
    {
        var highest = new Dictionary<(ShardId, int), long>();
        List<string> read = [];
        foreach (var entry in node.Logs(Pipeline.Modules[module].OutputTopic))
        {
            Origin.TryParse(entry.Origin, out var origin).ShouldBeTrue();
            if (origin.Sequence <= highest.GetValueOrDefault((origin.Shard, origin.Partition), -1)) continue;
            highest[(origin.Shard, origin.Partition)] = origin.Sequence;
            read.Add((string)JsonNode.Parse(entry.Value)!["batch_id"]!);
        }

        return read;
    }

    // Returns the count and hash of the applied events: from one shard for a global topic, and combined over all shards for other topics.
    private static List<string> Witnesses(CoreNode node) =>
    [
        .. node.Core.Running.SelectMany(shard => shard.DedupOffsets.Sources.Where(offset => offset.Dedup.AppliedCount > 0 && offset.Source.Topic != "MODULE-OUTPUT-FIRST")
            .Select(offset => (shard.Id, offset.Source, offset.Dedup)))
            .GroupBy(offset => (offset.Source, Shard: offset.Source.Topic == Calendar ? 0 : -1)).OrderBy(offsets => offsets.Key.Source)
            .Select(offsets => offsets.Key.Source.Topic == Calendar ? [offsets.First()] : offsets.ToList())
            .Select(offsets =>
                $"{offsets[0].Source} {offsets.Sum(offset => offset.Dedup.AppliedCount)} {offsets.Aggregate(0UL, (hash, offset) => hash ^ offset.Dedup.AppliedHash):x}"),
    ];

    private static List<string> Windows(CoreNode node) =>
    [
        .. node.Core.Running.SelectMany(shard => node.Store.ReadEntitiesAsync(shard.Id, EntityKind.Window, null, default).AsTask().GetAwaiter().GetResult()
            .Where(window => window.Key.EndsWith(Meters, StringComparison.Ordinal)).Select(window =>
            {
                Murmur2.Partition(StationRows.StationOf(window.Key), node.Settings.ShardCount).ShouldBe(shard.Id.Value);
                return window.Key + Convert.ToHexString(window.State!);
            })).Order(StringComparer.Ordinal),
    ];

    private static List<StoredDeadLetter> StoredDeadLetters(CoreNode node) =>
        [.. node.Store.ListDeadLettersAsync(DeadLetterFilter.All, null, 1_000, default).AsTask().GetAwaiter().GetResult().OrderBy(deadLetter => deadLetter.Id)];

    private static string Describe(ICheckpointStore store) => ((IReshardStore)store).ReshardAsync(rows =>
    {
        var stored = rows.Read();
        return $"{stored.Count} {string.Join(", ", stored.Shards.Select(shard => $"{shard.Epoch} {shard.CheckpointNumber} {Convert.ToHexString(shard.State)}"))} {string.Join(", ", stored.Positions)}";
    }, default).AsTask().GetAwaiter().GetResult();

    private static ShardCheckpoint Checkpoint(RecoveredShard owned) => new()
    {
        Shard = owned.Shard, Epoch = owned.Epoch, Number = owned.CheckpointNumber + 1, ShardState = owned.ShardState,
        Entities = [], Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
    };
}
