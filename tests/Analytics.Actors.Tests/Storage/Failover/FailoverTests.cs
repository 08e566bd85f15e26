using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Storage.ChangeLog;
using Analytics.Actors.Tests.Storage.PostgreSql;
using static Analytics.Actors.Tests.Storage.ChangeLog.RandomCheckpoints;

namespace Analytics.Actors.Tests.Storage.Failover;

/// <summary>Promotes a real standby that lacks the end of the WAL, while the stores keep what they remember of the primary.</summary>
[Trait("Tier", "Gate")]
public sealed class FailoverTests : IClassFixture<PostgreSqlServer>, IAsyncLifetime
{
    private const int Shards = 4;

    private static readonly ShardId Zero = new(0);

    private readonly PostgreSqlServer primary, standby;
    private readonly TcpProxy proxy;
    private readonly string schema = $"test_{Guid.NewGuid():n}";
    private readonly List<PostgreSqlCheckpointStore> stores = [];

    public FailoverTests(PostgreSqlServer primary)
    {
        this.primary = primary;
        standby = primary.StartStandby();
        proxy = new TcpProxy(primary.Port);
    }

    private long WalPosition => (long)primary.Execute("SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint")!;

    public static TheoryData<int> Seeds(int first, int count) => [.. Enumerable.Range(first, count)];

    [Theory]
    [MemberData(nameof(Seeds), 1, 4)]
    public Task After_a_promotion_at_a_random_position_every_shard_is_whole_at_a_committed_checkpoint(int seed) => PromoteAtRandomAsync(seed);

    [Theory]
    [MemberData(nameof(Seeds), 5, 40)]
    [Trait("Suite", "properties")]
    public Task Shards_are_whole_after_many_more_promotions(int seed) => PromoteAtRandomAsync(seed);

    [Fact]
    public async Task A_lost_compaction_fences_the_owner_and_loses_nothing()
    {
        var store = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "a", default)).Epoch;
        await store.CommitAsync([Station(epoch, 1, "first")], default);
        var position = WalPosition;
        await CompactAsync(store);
        await PromoteAtAsync(position);

        (await StationsAsync(store)).ShouldBe(["first"]);
        (await store.CommitAsync([Station(epoch, 2, "second")], default)).ShouldBe([CheckpointOutcome.Fenced]);
        var recovered = await store.TakeOverAsync(Zero, "a", default);
        (recovered.CheckpointNumber, recovered.Loss).ShouldBe((1, null));
    }

    [Fact]
    public async Task A_node_is_fenced_if_another_node_gets_its_lost_epoch_and_reaches_its_checkpoint_number()
    {
        var (a, b) = (await OpenAsync(), await OpenAsync());
        var position = WalPosition;
        var epoch = (await a.TakeOverAsync(Zero, "a", default)).Epoch;
        await a.CommitAsync([Station(epoch, 1, "of a")], default);
        await PromoteAtAsync(position);

        (await b.TakeOverAsync(Zero, "b", default)).Epoch.ShouldBe(epoch);
        await b.CommitAsync([Station(epoch, 1, "of b")], default);
        (await StationsAsync(a)).ShouldBe(["of b"]);
        (await a.CommitAsync([Station(epoch, 2, "late")], default)).ShouldBe([CheckpointOutcome.Fenced]);
    }

    [Fact]
    public async Task A_node_never_gets_its_lost_epoch_again_and_the_loss_is_reported_until_a_renewal()
    {
        var store = await OpenAsync();
        var position = WalPosition;
        var epoch = (await store.TakeOverAsync(Zero, "a", default)).Epoch;
        await store.CommitAsync([Station(epoch, 1, "lost")], default);
        await PromoteAtAsync(position);

        var recovered = await store.TakeOverAsync(Zero, "a", default);
        recovered.Epoch.Value.ShouldBe(epoch.Value + 1);
        recovered.Loss.ShouldNotBeNull().ShouldContain("shard 0 is at checkpoint 0, but checkpoint 1 was committed");
        (await store.CommitAsync([Station(epoch, 1, "in flight")], default)).ShouldBe([CheckpointOutcome.Fenced]);
        var restarted = await OpenAsync();
        (await restarted.TakeOverAsync(new ShardId(1), "b", default)).Loss.ShouldBe(recovered.Loss);
        await restarted.RenewAsync(force: true, default);
        (await (await OpenAsync()).TakeOverAsync(Zero, "b", default)).Loss.ShouldBeNull();
    }

    [Fact]
    public async Task A_node_that_runs_a_lost_configuration_version_takes_over_no_shard_even_if_the_number_is_used_again()
    {
        var store = await OpenAsync();
        await store.ApplyConfigurationAsync(new ConfigurationChange(0, "{}", "a", 0, "", Reroutes: false), default);
        var position = WalPosition;
        await store.ApplyConfigurationAsync(new ConfigurationChange(1, "{ }", "a", 0, "", Reroutes: false), default);
        await store.ReadConfigurationAsync(null, default);
        await PromoteAtAsync(position);

        (await Should.ThrowAsync<StoreRefusedException>(() => store.ReadConfigurationNumberAsync(default).AsTask()))
            .Message.ShouldContain("has configuration version 1, but version 2 was committed");
        await store.ApplyConfigurationAsync(new ConfigurationChange(1, "{  }", "a", 0, "", Reroutes: false), default);
        (await Should.ThrowAsync<StoreRefusedException>(() => store.TakeOverAsync(Zero, "a", default).AsTask())).HasLostCommits.ShouldBeTrue();
        (await (await OpenAsync()).TakeOverAsync(Zero, "a", default)).Loss.ShouldNotBeNull().ShouldContain("version 2 was committed");
    }

    [Fact]
    public async Task Lost_source_partitions_and_incarnations_are_written_again()
    {
        var store = await OpenAsync();
        PartitionRow[] rows = [new(new TopicPartition("A", 0), 1, 1), new(new TopicPartition("B", 0), 1, 0)];
        await store.UpdateSourcesAsync([rows[0] with { Incarnation = 0 }], default);
        var position = WalPosition;
        await store.UpdateSourcesAsync(rows, default);
        await PromoteAtAsync(position);

        await store.UpdateSourcesAsync([], default);
        (await (await OpenAsync()).UpdateSourcesAsync([], default)).ShouldBe(rows);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var store in stores) await store.DisposeAsync();
        proxy.Dispose();
        standby.Dispose();
    }

    private static ShardCheckpoint Station(Epoch epoch, long number, string id) => new()
    {
        Shard = Zero, Epoch = epoch, Number = number, ShardState = [],
        Entities = [new(EntityKind.Station, id, [1])], Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
    };

    private static async Task<IEnumerable<string>> StationsAsync(PostgreSqlCheckpointStore store) =>
        (await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default)).Select(entity => entity.Key);

    private static async Task CompactAsync(PostgreSqlCheckpointStore store)
    {
        await store.RegisterAsync(new NodeEntry("a", "session", "", "", [], NodeState.Running, 0, 0, new NodeLoad(0, 0, 0, 0), 0), default);
        await store.BackgroundCompaction;
    }

    private async Task PromoteAtRandomAsync(int seed)
    {
        var random = new Random(seed);
        PostgreSqlCheckpointStore[] nodes = [await OpenAsync(), await OpenAsync()];
        List<RandomShard> shards = [.. Enumerable.Range(0, Shards).Select(shard => new RandomShard(new ShardId(shard), random))];
        foreach (var shard in shards) await shard.TakeOverAsync(nodes, 0);
        var from = 0L;
        for (var step = 0; step < 60; step++)
        {
            if (step == 52) from = WalPosition;
            var (shard, action) = (shards[random.Next(Shards)], random.Next(10));
            if (action == 0) await shard.TakeOverAsync(nodes, random.Next(nodes.Length));
            else if (action == 1) await CompactAsync(nodes[random.Next(nodes.Length)]);
            else (await shard.CommitAsync()).ShouldBe(CheckpointOutcome.Committed);
        }

        foreach (var node in nodes) await CompactAsync(node);
        await PromoteAtAsync(random.NextInt64(from, WalPosition));

        string? firstLoss = null;
        foreach (var shard in shards)
        {
            if (await shard.CommitAsync() == CheckpointOutcome.Fenced) firstLoss = await shard.RecoverAsync(nodes, firstLoss);
            for (var more = 0; more < 3; more++) (await shard.CommitAsync()).ShouldBe(CheckpointOutcome.Committed);
        }

        if (seed % 2 == 0) foreach (var node in nodes) await CompactAsync(node);
        var restarted = await OpenAsync();
        using var file = new DatabaseFile();
        await using var plain = new SqliteCheckpointStore(file.Path);
        await plain.OpenAsync("analytics", Shards, default);
        foreach (var shard in shards)
        {
            var epoch = (await plain.TakeOverAsync(shard.Id, "c", default)).Epoch;
            foreach (var checkpoint in shard.Committed) await plain.CommitAsync([checkpoint with { Epoch = epoch }], default);
            var recovered = await restarted.TakeOverWholeAsync(shard.Id, "c", default);
            recovered.Loss.ShouldBe(firstLoss);
            Print(recovered).ShouldBe(Print(await plain.TakeOverWholeAsync(shard.Id, "c", default)));
        }
    }

    private async Task PromoteAtAsync(long position)
    {
        // The recovery ends only at a record that follows the position.
        primary.Execute("SELECT pg_logical_emit_message(true, 'end', '')");
        var flushed = $"SELECT count(*) FROM pg_stat_replication WHERE flush_lsn - '0/0' > {position}";
        await Waiting.UntilAsync(() => Task.FromResult((long)primary.Execute(flushed)! > 0), () => Task.FromResult("The standby has not received the WAL."));
        proxy.Refuse();
        standby.PromoteAt(position);
        foreach (var store in stores)
        {
            // Each failure removes one connection to the primary from the pool.
            while (await Record.ExceptionAsync(() => store.OwnerAsync(Zero, default).AsTask()) is { } failure)
                failure.ShouldBeOfType<StoreUnavailableException>().Message.ShouldNotContain("no host is available");
        }
    }

    private async Task<PostgreSqlCheckpointStore> OpenAsync()
    {
        var address = primary.Schema(schema).Replace("Host=127.0.0.1;", $"Host=127.0.0.1:{proxy.Port},127.0.0.1:{standby.Port};", StringComparison.Ordinal);
        stores.Add(new PostgreSqlCheckpointStore(
            PostgreSqlAddress.Parse($"{address};{PostgreSqlServer.ConnectTimeout}"),
            PostgreSqlServer.Patient with { ChangeLog = new ChangeLogLimits { Age = TimeSpan.Zero, Checkpoints = 6 } }));
        await stores[^1].OpenAsync("analytics", Shards, default);
        return stores[^1];
    }

    /// <summary>A shard with random checkpoints, and the list of those that the store must have.</summary>
    private sealed class RandomShard(ShardId id, Random random)
    {
        private readonly RandomCheckpoints source = new(id, random);
        private PostgreSqlCheckpointStore? owner;
        private Epoch epoch;

        public ShardId Id => id;

        public List<ShardCheckpoint> Committed { get; } = [];

        public async Task<RecoveredShard> TakeOverAsync(PostgreSqlCheckpointStore[] nodes, int node)
        {
            var recovered = await nodes[node].TakeOverAsync(id, $"node {node}", default);
            (owner, epoch) = (nodes[node], recovered.Epoch);
            return recovered;
        }

        public async Task<string?> RecoverAsync(PostgreSqlCheckpointStore[] nodes, string? firstLoss)
        {
            var recovered = await TakeOverAsync(nodes, Array.IndexOf(nodes, owner));
            (recovered.Loss != firstLoss).ShouldBe(recovered.CheckpointNumber < Committed.Count);
            Committed.RemoveAll(checkpoint => checkpoint.Number > recovered.CheckpointNumber);
            return firstLoss ?? recovered.Loss;
        }

        public async Task<CheckpointOutcome> CommitAsync()
        {
            var checkpoint = source.Next(epoch) with { Number = Committed.Count + 1, Release = false };
            var outcome = (await owner!.CommitAsync([checkpoint], default))[0];
            if (outcome == CheckpointOutcome.Committed) Committed.Add(checkpoint);
            return outcome;
        }
    }
}
