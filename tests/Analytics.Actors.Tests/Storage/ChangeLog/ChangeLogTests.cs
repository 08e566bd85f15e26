using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.Patches;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Google.Protobuf;
using static Analytics.Actors.Tests.Storage.ChangeLog.RandomCheckpoints;

namespace Analytics.Actors.Tests.Storage.ChangeLog;

/// <summary>Tests the change log of the PostgreSQL store. The class has its own server, because it measures the server's WAL.</summary>
[Trait("Tier", "Component")]
public sealed class ChangeLogTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>, IAsyncLifetime
{
    private const string TakeoverOfPreviousRelease =
        "UPDATE shard SET epoch = epoch + 1, log_epoch = log_epoch + 1, patch_epoch = patch_epoch + 1, call_epoch = call_epoch + 1 WHERE shard = 0";

    private const int Shards = 2;

    private static readonly ShardId Zero = new(0);
    private static readonly TopicPartition Uploads = new("MODULE-OUTPUT-EVALUATION_MODEL", 0), Orders = new("SCHEDULE-CAR-ORDER", 0);

    private readonly string schema = $"test_{Guid.NewGuid():n}";
    private readonly List<PostgreSqlCheckpointStore> stores = [];

    [Theory]
    [InlineData(1, 2_000, 64)]
    [InlineData(2, 3, 64)]
    [InlineData(3, 7, 1)]
    [Trait("Tier", "Gate")]
    public async Task Owners_and_other_readers_see_what_a_store_without_a_log_holds(int seed, int checkpointsMax, int openLogs)
    {
        var random = new Random(seed);
        var limits = new ChangeLogLimits { Checkpoints = checkpointsMax, OpenLogs = openLogs, CheckpointBytes = 20_000 };
        ICheckpointStore[] nodes = [await OpenAsync(limits), await OpenAsync(limits)];
        using var file = new DatabaseFile();
        await using var plain = new SqliteCheckpointStore(file.Path);
        await plain.OpenAsync("analytics", Shards, default);
        var sources = Enumerable.Range(0, Shards).Select(shard => new RandomCheckpoints(new ShardId(shard), random)).ToList();
        var (owner, epoch, logged, patched) = (nodes[0], default(Epoch), 0L, 0L);
        for (var step = 0; step < 150; step++)
        {
            if (step == 0 || random.Next(12) == 0)
            {
                owner = nodes[random.Next(nodes.Length)];
                foreach (var id in Enumerable.Range(0, Shards).Select(shard => new ShardId(shard)))
                {
                    var recovered = await owner.TakeOverWholeAsync(id, "node", default);
                    Print(recovered).ShouldBe(Print(await plain.TakeOverWholeAsync(id, "node", default)), $"step {step}");
                    epoch = recovered.Epoch;
                }
            }

            var group = sources.ConvertAll(source => source.Next(epoch));
            (await owner.CommitAsync(group, default)).ShouldBe(await plain.CommitAsync(group, default));
            var (shard, kind, limit) = (new ShardId(random.Next(Shards)), (EntityKind)random.Next(1, 6), random.Next(1, 5));
            var (after, keys) = (random.Next(3) == 0 ? null : random.GetItems(Keys, 1)[0], random.Next(3) == 0 ? null : random.GetItems(Keys, 4));
            foreach (var reader in nodes)
            {
                Print(await reader.ReadPageAsync(shard, kind, after, limit, default))
                    .ShouldBe(Print(await plain.ReadPageAsync(shard, kind, after, limit, default)), $"step {step}");
                Print(await reader.ReadEntitiesAsync(shard, kind, keys, default))
                    .ShouldBe(Print(await plain.ReadEntitiesAsync(shard, kind, keys, default)), $"step {step}");
                string[] suffixes = [.. (keys ?? []).Where(key => key.Length > 0).Take(2)];
                Print(await reader.ReadBySuffixAsync(shard, kind, suffixes, default))
                    .ShouldBe(Print(await plain.ReadBySuffixAsync(shard, kind, suffixes, default)), $"step {step}");
            }

            var rows = await CountAsync("change_log");
            rows.ShouldBeLessThanOrEqualTo(2 * checkpointsMax * Math.Min(Shards, openLogs));
            logged += Math.Sign(rows);
            patched += Math.Sign(await CountPatchesAsync());
        }

        logged.ShouldBeGreaterThan(75);
        patched.ShouldBeGreaterThan(75);
    }

    [Fact]
    public async Task A_read_during_commits_and_compactions_sees_one_recent_checkpoint()
    {
        var store = await OpenAsync(new ChangeLogLimits { Checkpoints = 2 });
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        ShardCheckpoint Next(int number) => Empty(Zero, epoch, number) with { Entities = [new(EntityKind.Station, $"{number % 3}", [(byte)number])] };
        await store.CommitAsync([Next(1)], default);
        var committed = 1;
        var writing = Task.Run(async () =>
        {
            for (var number = 2; number < 200; Volatile.Write(ref committed, number++)) await store.CommitAsync([Next(number)], default);
        });
        do
        {
            var least = Volatile.Read(ref committed);
            // Each checkpoint writes one of three keys, so the state of one checkpoint has consecutive values.
            var values = (await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default)).Select(entity => (int)entity.State![0]).ToList();
            values.Max().ShouldBeGreaterThanOrEqualTo(least);
            (values.Max() - values.Min()).ShouldBe(values.Count - 1);
        }
        while (!writing.IsCompleted);
        await writing;
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Small_checkpoints_write_less_than_40_percent_of_the_wal_of_direct_writes()
    {
        var direct = await WalBytesAsync(await OpenAsync(new ChangeLogLimits { OpenLogs = 0 }), new ShardId(0));
        var logged = await WalBytesAsync(await OpenAsync(), new ShardId(1));
        logged.ShouldBeLessThan(direct * 40 / 100);
    }

    [Fact]
    public async Task An_output_that_is_acknowledged_before_the_compaction_never_reaches_the_outbox_table()
    {
        var store = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        for (var number = 1; number <= 20; number++) await store.CommitAsync([Order(Zero, epoch, number)], default);
        (await CountAsync("change_log"), await CountAsync("outbox"), await CountAsync("entity"), await CountAsync("mark")).ShouldBe((20, 0, 0, 0));
        await store.CommitAsync([Empty(Zero, epoch, 21) with { Release = true }], default);
        (await CountAsync("change_log"), await CountAsync("outbox"), await CountAsync("mark")).ShouldBe((0, 1, 1));
        (await CountAsync("entity"), await CountPatchesAsync()).ShouldBe((30, 10));
    }

    [Theory]
    [InlineData(1, 600_000, 1, 6)]
    [InlineData(1, 5_000_000, 1, 0)]
    [InlineData(400, 1, 6, 6)]
    [InlineData(600, 1, 1, 6)]
    [InlineData(600, 1, 2, 4)]
    [InlineData(600, 1, 6, 0)]
    [Trait("Tier", "Gate")]
    public async Task A_busy_shard_logs_large_checkpoints_only_if_they_rewrite_their_windows(int stations, int bytesEach, int groups, int logged)
    {
        var store = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        for (var number = 1; number <= 6; number++)
            await store.CommitAsync([Empty(Zero, epoch, number) with { Entities = Windows(number % groups * stations, stations, bytesEach) }], default);
        (await CountAsync("change_log")).ShouldBe(logged);
    }

    [Fact]
    public async Task A_statement_for_many_keys_does_not_scan_the_table()
    {
        var store = await OpenAsync(new ChangeLogLimits { OpenLogs = 0 });
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Empty(Zero, epoch, 1) with { Entities = Windows(0, 10_000, 1) }], default);

        // The counters can include the earlier transactions of the session.
        const string Read = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'entity'::regclass";
        var rows = await store.WithSession(async session =>
        {
            var before = session.Query(Read, row => row.Integer(0));
            CheckpointWriter.WriteState(session, [Empty(Zero, epoch, 2) with { Entities = Windows(0, 2_000, 1) }]);
            return (await session.ReadAsync(Read, row => row.Integer(0)))[0] - before[0];
        });
        rows.ShouldBeLessThanOrEqualTo(2 * 2_000);
    }

    [Fact]
    public async Task The_previous_release_and_this_one_take_a_shard_over_from_each_other()
    {
        var store = await OpenAsync();
        await RunAsync("UPDATE shard SET patch_epoch = epoch, call_epoch = epoch WHERE shard = 0 RETURNING epoch");
        var epoch = (await store.TakeOverAsync(Zero, "new", default)).Epoch;
        (await store.CommitAsync([Station(epoch, 1)], default)).ShouldBe([CheckpointOutcome.Committed]);
        (await RunAsync($"{TakeoverOfPreviousRelease} RETURNING epoch")).ShouldBe(epoch.Value + 1);
    }

    [Fact]
    public async Task A_heartbeat_compacts_the_old_log_of_an_idle_shard()
    {
        var store = await OpenAsync(new ChangeLogLimits { Age = TimeSpan.Zero });
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Order(Zero, epoch, 1)], default);
        (await CountAsync("change_log")).ShouldBe(1);
        await store.RegisterAsync(Node("node"), default);
        await store.BackgroundCompaction;
        (await CountAsync("change_log"), await CountAsync("entity"), await CountAsync("outbox")).ShouldBe((0, 2, 1));
        (await store.CommitAsync([Order(Zero, epoch, 2)], default)).ShouldBe([CheckpointOutcome.Committed]);
        (await CountAsync("change_log")).ShouldBe(1);
    }

    [Fact]
    public async Task The_retry_of_a_failed_commit_compacts_the_log_in_a_transaction_of_its_own()
    {
        var store = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Order(Zero, epoch, 1)], default);
        server.Execute($"ALTER TABLE {schema}.position ADD CONSTRAINT fault CHECK (next_offset < 3)");
        for (var attempt = 0; attempt < 2; attempt++)
            await Should.ThrowAsync<StoreUnavailableException>(async () => await store.CommitAsync([Order(Zero, epoch, 2)], default));
        (await CountAsync("change_log"), await CountAsync("entity")).ShouldBe((0, 2));
        server.Execute($"ALTER TABLE {schema}.position DROP CONSTRAINT fault");
        await store.CommitAsync([Order(Zero, epoch, 2)], default);
        (await store.TakeOverAsync(Zero, "node", default)).Outbox.Single().Sequence.ShouldBe(2);
    }

    [Fact]
    public async Task Resharding_sees_the_changes_in_the_log()
    {
        var store = await OpenAsync();
        await store.CommitAsync([Order(Zero, (await store.TakeOverAsync(Zero, "node", default)).Epoch, 1) with { ShardState = [5] }], default);
        await store.DisposeAsync();
        var (stored, windows) = await Connect().ReshardAsync(rows => (rows.Read(), rows.ReadPage(Zero, EntityKind.Window, null, 10)), default);
        (stored.Shards[0].State.Single(), stored.Waiting, stored.Dedup.Count, windows.Count).ShouldBe(((byte)5, 1L, 1, 2));
    }

    [Theory]
    [InlineData(false, 5)]
    [InlineData(true, null)]
    public async Task A_small_change_of_a_large_window_is_a_patch_until_the_window_is_replaced_or_deleted(bool isGlobal, int? replacement)
    {
        var kind = isGlobal ? EntityKind.Global : EntityKind.Window;
        var (store, epoch) = await OpenWithPatchAsync(kind);
        (await RunAsync($"SELECT length(state) FROM entity WHERE kind = {(int)PatchRows.PatchKindOf(kind)}")).ShouldBeLessThan(20);
        (await (await OpenAsync()).ReadEntitiesAsync(Zero, kind, ["a"], default)).Single().State.ShouldBe(LargeWindow(2));

        var next = new EntityState(kind, "a", replacement is { } length ? new byte[length] : null);
        await store.CommitAsync([Empty(Zero, epoch, 3) with { Entities = [next], Release = true }], default);
        (await CountPatchesAsync()).ShouldBe(0);
        ((await store.ReadEntitiesAsync(Zero, kind, ["a"], default)).SingleOrDefault()?.State).ShouldBe(next.State);
    }

    [Theory]
    [InlineData(1_000, 200, 2)]
    [InlineData(1_000, 5, 0)]
    [InlineData(4_000, 200, 0)]
    public async Task A_small_window_that_a_burst_keeps_changing_gets_its_base_into_the_log(int bytes, int others, byte baseVersion)
    {
        var store = await OpenAsync();
        byte[] Window(byte version) => [version, .. LargeWindow(0)[1..bytes]];
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Empty(Zero, epoch, 1) with { Entities = [new(EntityKind.Window, "a", Window(0))], Release = true }], default);
        epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        for (byte version = 1; version <= 4; version++)
        {
            List<EntityState> entities = [new(EntityKind.Window, "a", Window(version)), .. Windows(0, others, 1)];
            await store.CommitAsync([Empty(Zero, epoch, version + 1) with { Entities = entities }], default);
        }

        await store.CommitAsync([Empty(Zero, epoch, 6) with { Release = true }], default);

        (await RunAsync($"SELECT get_byte(state, 0) FROM entity WHERE length(state) = {bytes}")).ShouldBe(baseVersion);
        (await store.ReadEntitiesAsync(Zero, EntityKind.Window, ["a"], default)).Single().State.ShouldBe(Window(4));
    }

    [Fact]
    public async Task A_renewal_keeps_the_patches()
    {
        var (store, _) = await OpenWithPatchAsync(EntityKind.Window);
        (await store.FenceNodeAsync("node", "operator", default)).ShouldBe([Zero]);
        await store.RenewAsync(force: true, default);
        (await (await OpenAsync()).TakeOverWholeAsync(Zero, "next", default)).Entities.Single().State.ShouldBe(LargeWindow(2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Resharding_keeps_the_patches(bool isGlobal)
    {
        var kind = isGlobal ? EntityKind.Global : EntityKind.Window;
        await (await OpenWithPatchAsync(kind)).Store.DisposeAsync();
        var one = new ShardId(1);
        await Connect().ReshardAsync(
            rows =>
            {
                var (stored, globals) = (rows.Read(), rows.ReadPage(Zero, EntityKind.Global, null, 10));
                rows.Move(Zero, [.. rows.ReadPage(Zero, EntityKind.Window, null, 10).Select(row => new MovedEntity(row.Kind, row.Key, one, null))]);
                rows.Write(stored with { Shards = [.. stored.Shards.Select(shard => shard with { Epoch = new Epoch(10) })] }, globals);
                return true;
            },
            default);
        var reader = await OpenAsync();
        (await reader.ReadEntitiesAsync(one, kind, null, default)).Single().State.ShouldBe(LargeWindow(2));
        (await reader.ReadEntitiesAsync(Zero, kind, null, default)).Count.ShouldBe(isGlobal ? 1 : 0);
    }

    [Fact]
    public async Task A_patch_for_another_base_is_refused()
    {
        var (store, _) = await OpenWithPatchAsync(EntityKind.Window);
        await RunAsync($"UPDATE entity SET state = set_byte(state, 9, 255 - get_byte(state, 9)) WHERE kind = {(int)EntityKind.Window} RETURNING 1");
        var refusal = await Should.ThrowAsync<InvalidDataException>(async () => await store.ReadEntitiesAsync(Zero, EntityKind.Window, null, default));
        refusal.Message.ShouldContain("\"a\" of shard 0");
    }

    [Fact]
    public async Task A_row_that_the_table_rejects_fails_its_own_commit_and_leaves_the_shard_usable()
    {
        var store = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Station(epoch, 1)], default);
        var tooLong = new EntityState(EntityKind.Station, new Random(1).GetHexString(10_000), [1]);
        await Should.ThrowAsync<StoreUnavailableException>(async () => await store.CommitAsync([Station(epoch, 2) with { Entities = [tooLong] }], default));
        await store.CommitAsync([Empty(Zero, epoch, 2)], default);
        (await (await OpenAsync()).TakeOverWholeAsync(Zero, "next", default)).Entities.Single().State.ShouldBe([1]);
    }

    [Theory]
    [InlineData("1")]
    [InlineData("2")]
    [InlineData("3")]
    [InlineData("1, 2, 3")]
    public async Task Every_reader_refuses_a_log_with_missing_rows(string missing)
    {
        var store = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        for (var number = 1; number <= 3; number++) await store.CommitAsync([Order(Zero, epoch, number)], default);
        await RunAsync($"WITH gone AS (DELETE FROM change_log WHERE checkpoint IN ({missing})) SELECT 1");
        var other = await OpenAsync();
        await Should.ThrowAsync<InvalidDataException>(async () => await other.ReadEntitiesAsync(Zero, EntityKind.Window, null, default));
        await Should.ThrowAsync<InvalidDataException>(async () => await other.CommitAsync([Empty(Zero, epoch, 4)], default));
        await Should.ThrowAsync<InvalidDataException>(async () => await other.RenewAsync(force: true, default));
        (await Should.ThrowAsync<InvalidDataException>(async () => await store.TakeOverAsync(Zero, "node", default))).Message.ShouldContain("of shard 0");
    }

    /// <summary>Release 0.7 continued a log whose compaction a database failover had lost. Its patches then belonged to the rows in the table.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_log_that_an_earlier_release_continued_after_a_failover_is_repaired_with_a_warning(bool renews)
    {
        var (store, epoch) = await OpenWithPatchAsync(EntityKind.Window);
        byte[] other = [.. LargeWindow(0).Reverse()];
        await store.CommitAsync([Empty(Zero, epoch, 3) with { Entities = [new(EntityKind.Window, "a", other), new(EntityKind.Station, "b", [1])] }], default);
        await store.CommitAsync([Station(epoch, 4)], default);
        using var encoder = new ChangeLogEncoder();
        var patch = PatchRows.Choose(new EntityState(EntityKind.Window, "a", LargeWindow(5)), LargeWindow(1));
        foreach (var checkpoint in (ShardCheckpoint[])[Empty(Zero, epoch, 5) with { Entities = [patch] }, Station(epoch, 6)])
        {
            var bytes = Convert.ToHexString(encoder.Encode(checkpoint, new MemoryStream()));
            await RunAsync($"INSERT INTO change_log VALUES (0, {checkpoint.Number}, '\\x{bytes}') RETURNING 1");
        }

        await RunAsync("UPDATE shard SET checkpoint = 6 WHERE shard = 0 RETURNING 1");

        if (renews) (await store.RenewAsync(force: true, default)).Warnings.ShouldHaveSingleItem().ShouldContain("change log of shard 0 was repaired");
        var recovered = await (await OpenAsync()).TakeOverWholeAsync(Zero, "node", default);
        (recovered.Loss is null).ShouldBe(renews);
        Print(recovered.Entities)
            .ShouldBe(Print([new(EntityKind.Station, "a", [6]), new(EntityKind.Station, "b", [1]), new(EntityKind.Window, "a", LargeWindow(5))]));
    }

    [Theory]
    [InlineData(2, null)]
    [InlineData(21, "Shard 0 counts 21 stations, but has stored data of only 2.")]
    public async Task A_renewal_reports_stations_that_the_shard_counts_but_the_store_lacks(int counted, string? warning)
    {
        var store = await OpenAsync();
        var checkpoint = Empty(Zero, (await store.TakeOverAsync(Zero, "node", default)).Epoch, 1) with
        {
            ShardState = new ShardState { Stations = counted }.ToByteArray(),
            Entities = [new(EntityKind.Station, "a", [1]), new(EntityKind.Window, "a\u001fT", [1]), new(EntityKind.Window, "b\u001fT", [1])],
        };
        await store.CommitAsync([checkpoint], default);
        var warnings = (await store.RenewAsync(force: true, default)).Warnings;
        if (warning is null) warnings.ShouldBeEmpty();
        else warnings.ShouldHaveSingleItem().ShouldStartWith(warning);
    }

    [Fact]
    public async Task After_a_renewal_the_nodes_of_the_backup_count_as_stopped()
    {
        var running = await OpenAsync();
        await running.RegisterAsync(Node("node"), default);
        await running.DisposeAsync();
        await Connect().RenewAsync(force: false, default);
        (await (await OpenAsync()).ReadNodesAsync(default)).ShouldHaveSingleItem().Entry.State.ShouldBe(NodeState.Left);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var store in stores) await store.DisposeAsync();
    }

    private static NodeEntry Node(string name) => new(name, $"session of {name}", "", "", [], NodeState.Running, 0, 0, new NodeLoad(0, 0, 0, 0), 0);

    private static ShardCheckpoint Empty(ShardId shard, Epoch epoch, long number) => new()
    {
        Shard = shard, Epoch = epoch, Number = number, ShardState = [], Entities = [], Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
    };

    private static ShardCheckpoint Station(Epoch epoch, int number) =>
        Empty(Zero, epoch, number) with { Entities = [new(EntityKind.Station, "a", [(byte)number])] };

    // One record for one of ten stations: it changes one gun in a window, and its result goes to another window and to an upload.
    private static ShardCheckpoint Order(ShardId shard, Epoch epoch, int number)
    {
        var (station, round) = (number % 10, number / 10);
        var window = string.Join(',', Enumerable.Range(0, 12).Select(gun =>
            $$"""{"gunNo":{{gun}},"transactionSerialNo":"{{station * 7_919}}{{gun * 104_729}}","soc":{{(round + gun) / 12}},"status":"charging"}"""));
        var result = Encoding.UTF8.GetBytes($$"""{"station_id":"{{station}}","score":{{number * 31 % 97}},"guns":[{{window[..400]}}]}""");
        return Empty(shard, epoch, number) with
        {
            Entities = [new(EntityKind.Window, $"{station}\u001forders", Encoding.UTF8.GetBytes(window)), new(EntityKind.Window, $"{station}\u001fR", result)],
            Positions = [new(Orders, number + 1, number, 0)],
            DedupOffsets = [new(Orders, "p|SCHEDULE-CAR-ORDER|0|0", new EventOffset(number, 0, 0), number, (ulong)number)],
            OutboxAdded = [new(Uploads, number, null, result, [new("aa-origin", $"0123456789ab.0.0.{number}")], number)],
            OutboxRemoved = [new(Uploads, number - 1)],
        };
    }

    private static List<EntityState> Windows(int first, int count, int bytesEach) =>
        [.. Enumerable.Range(first, count).Select(id => new EntityState(EntityKind.Window, $"{id}", new byte[bytesEach]))];

    private static byte[] LargeWindow(byte version)
    {
        var state = new byte[4_000];
        new Random(1).NextBytes(state);
        state[2_000] = version;
        return state;
    }

    // The table then holds version 1 of the window "a" as the base, and version 2 as its patch.
    private async Task<(PostgreSqlCheckpointStore Store, Epoch Epoch)> OpenWithPatchAsync(EntityKind kind)
    {
        var store = await OpenAsync(new ChangeLogLimits { Age = TimeSpan.Zero });
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        for (byte version = 1; version <= 2; version++)
        {
            await store.CommitAsync([Empty(Zero, epoch, version) with { Entities = [new(kind, "a", LargeWindow(version))] }], default);
            await store.RegisterAsync(Node("node") with { State = NodeState.Left }, default);
            await store.BackgroundCompaction;
        }

        return (store, epoch);
    }

    private Task<long> CountPatchesAsync() => CountAsync($"entity WHERE kind > {PatchRows.KindOffset}");

    // The last checkpoint releases the shard, so the result includes the compaction.
    private async Task<long> WalBytesAsync(PostgreSqlCheckpointStore store, ShardId shard)
    {
        const string Position = "SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint";
        var epoch = (await store.TakeOverAsync(shard, "node", default)).Epoch;
        var before = await RunAsync(Position);
        for (var number = 1; number <= 400; number++) await store.CommitAsync([Order(shard, epoch, number) with { Release = number == 400 }], default);
        return await RunAsync(Position) - before;
    }

    private PostgreSqlCheckpointStore Connect(ChangeLogLimits? limits = null)
    {
        var address = PostgreSqlAddress.Parse($"{server.Schema(schema)};Application Name={schema};{PostgreSqlServer.ConnectTimeout}");
        stores.Add(new PostgreSqlCheckpointStore(address, PostgreSqlServer.Patient with { ChangeLog = limits ?? new() }));
        return stores[^1];
    }

    private async Task<PostgreSqlCheckpointStore> OpenAsync(ChangeLogLimits? limits = null)
    {
        // Autovacuum would add its own WAL to a measurement. With checksums, the default of PostgreSQL 18, so would the first read of a catalog page.
        server.Execute("ALTER SYSTEM SET autovacuum = off");
        server.Execute("ALTER SYSTEM SET full_page_writes = off");
        server.Execute("SELECT pg_reload_conf()");
        var store = Connect(limits);
        await store.OpenAsync("analytics", Shards, default);
        return store;
    }

    private Task<long> CountAsync(string table) => RunAsync($"SELECT count(*) FROM {table}");

    private Task<long> RunAsync(string sql) =>
        stores[0].WithSession(async session => (await session.ReadAsync(sql, row => row.Integer(0))).Single());
}
