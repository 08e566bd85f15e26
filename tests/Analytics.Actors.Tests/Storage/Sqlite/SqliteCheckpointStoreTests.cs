using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage.Sqlite;
using SQLitePCL;

namespace Analytics.Actors.Tests.Storage.Sqlite;

/// <summary>Runs the checkpoint store conformance suite on SQLite.</summary>
public sealed class SqliteCheckpointStoreTests : CheckpointStoreConformance
{
    private readonly DatabaseFile file = new();

    [Fact]
    public async Task Consecutive_outputs_share_a_row_with_a_stable_byte_format()
    {
        var (shard, destination) = (new ShardId(0), new TopicPartition("T", 0));
        var epoch = (await Store.TakeOverAsync(shard, "node", default)).Epoch.Value;
        OutboxEntry[] entries = [new(destination, 7, [0xAA], [0xBB, 0xCC], [new("a", "é")], 300), new(destination, 8, null, [], [], 1), Output(destination, 9, "")];
        await Store.CommitAsync([Checkpoint(shard, epoch, 1) with { OutboxAdded = entries }], default);

        var rows = await ((SqliteCheckpointStore)Store).WithWriter(
            session => session.Query("SELECT last_sequence, earlier_count, hex(earlier) FROM outbox", row => $"{row.Integer(0)} {row.Integer(1)} {row.Text(2)}"));
        rows.ShouldBe(["9 2 AC0202AA02BBCC01016102C3A9" + "01000000"]);
    }

    [Fact]
    public async Task Released_caches_hold_no_pages_and_lose_no_rows()
    {
        const int OutputBytes = 8_000_000;
        var store = (SqliteCheckpointStore)Store;
        var shard = new ShardId(0);
        var epoch = (await store.TakeOverAsync(shard, "node", default)).Epoch.Value;
        var output = Output(new TopicPartition("T", 0), 1, new string('x', OutputBytes));
        await store.CommitAsync([Checkpoint(shard, epoch, 1) with { OutboxAdded = [output] }], default);
        (await store.WithWriter(CachedBytes)).ShouldBeGreaterThan(OutputBytes);

        store.ReleaseCaches();

        (await store.WithWriter(CachedBytes)).ShouldBeLessThan(OutputBytes / 100);
        (await store.WithWriter(session => session.Query("SELECT count(*) FROM outbox", row => row.Integer(0)))).ShouldBe([1]);
    }

    private protected override ICheckpointStore Connect() => new SqliteCheckpointStore(file.Path);

    private protected override ICheckpointStore ConnectToNothing() => new SqliteCheckpointStore(file.Path + ".other");

    protected override Task AgeNodesAsync(long ms) =>
        ((SqliteCheckpointStore)Store).WithWriter(session => session.Query("UPDATE cluster_node SET seen_ms = seen_ms - $1 RETURNING 1", row => true, ms));

    protected override void DeleteDatabase() => file.Dispose();

    private static int CachedBytes(SqliteSession session)
    {
        raw.sqlite3_db_status(session.Database, raw.SQLITE_DBSTATUS_CACHE_USED, out var bytes, out _, 0).ShouldBe(raw.SQLITE_OK);
        return bytes;
    }
}

/// <summary>Tests failures specific to SQLite: crashes, a full disk, locks held by other processes, and failed commits.</summary>
public sealed class SqliteFailureTests : IAsyncLifetime
{
    private static readonly ShardId Zero = new(0);
    private readonly DatabaseFile file = new();
    private readonly List<SqliteCheckpointStore> stores = [];

    [Fact]
    public async Task The_writer_uses_full_synchronous_mode_and_a_write_ahead_log()
    {
        var store = await Open(file.Path);
        var synchronous = await store.WithWriter(session => session.Query("PRAGMA synchronous", row => row.Integer(0)).Single());
        var journal = await store.WithWriter(session => session.Query("PRAGMA journal_mode", row => row.Text(0)).Single());
        synchronous.ShouldBe(2, "2 is FULL");
        journal.ShouldBe("wal");
    }

    [Fact]
    public async Task An_acknowledged_checkpoint_survives_a_power_loss()
    {
        var store = await Open(file.Path);
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        for (var number = 1; number <= 3; number++)
        {
            await store.CommitAsync([Checkpoint(epoch, number, [Station($"{number}", 100)])], default);
            var found = await TakeOverCopy(file.CopyAsAfterPowerLoss());
            found.CheckpointNumber.ShouldBe(number);
            found.Entities.Count.ShouldBe(number);
        }
    }

    [Fact]
    public async Task A_transaction_in_progress_leaves_nothing_behind_after_a_power_loss()
    {
        // A small cache forces pages of the unfinished transaction into the WAL before it is copied.
        var store = await Open(file.Path, new SqliteStoreOptions { CacheKilobytes = 64 });
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Checkpoint(epoch, 1, [Station("before", 100)])], default);
        var logBefore = new FileInfo(file.Path + "-wal").Length;
        string? copy = null;
        var entities = new ObservedList<EntityState>([.. Enumerable.Range(0, 200).Select(i => Station($"{i}", 10_000))], at: 150,
            () => copy = file.CopyAsAfterPowerLoss());

        var outcome = await store.CommitAsync([Checkpoint(epoch, 2, entities)], default);

        outcome.ShouldBe([CheckpointOutcome.Committed]);
        new FileInfo(copy.ShouldNotBeNull() + "-wal").Length.ShouldBeGreaterThan(logBefore + 500_000, "else this test shows nothing");
        var found = await TakeOverCopy(copy);
        found.CheckpointNumber.ShouldBe(1);
        found.Entities.Select(entity => entity.Key).ShouldBe(["before"]);
        (await store.TakeOverWholeAsync(Zero, "node", default)).Entities.Count.ShouldBe(201);
    }

    [Fact]
    public async Task A_failure_during_a_commit_rolls_back_and_the_store_stays_usable()
    {
        var store = await Open(file.Path);
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        var entities = new ObservedList<EntityState>([Station("a", 10), Station("b", 10)], at: 1, () => throw new InvalidDataException("in the middle"));
        await Should.ThrowAsync<InvalidDataException>(async () => await store.CommitAsync([Checkpoint(epoch, 1, entities)], default));
        (await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default)).ShouldBeEmpty();
        (await store.CommitAsync([Checkpoint(epoch, 1, [Station("c", 10)])], default)).ShouldBe([CheckpointOutcome.Committed]);
    }

    [Fact]
    public async Task A_failed_commit_has_an_unknown_outcome_and_a_takeover_reads_the_actual_state()
    {
        var store = await Open(file.Path);
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await FailNextCommit(store);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(async () => await store.CommitAsync([Checkpoint(epoch, 1, [Station("a", 10)])], default));

        var again = await store.TakeOverWholeAsync(Zero, "node", default);
        again.Epoch.ShouldBe(new Epoch(epoch.Value + 1));
        again.Entities.Count.ShouldBe((int)again.CheckpointNumber);
        (await store.CommitAsync([Checkpoint(again.Epoch, again.CheckpointNumber + 1, [Station("b", 10)])], default)).ShouldBe([CheckpointOutcome.Committed]);
    }

    [Fact]
    public async Task Takeovers_and_source_updates_whose_commit_fails_can_be_retried()
    {
        var store = await Open(file.Path);
        await FailNextCommit(store);
        await Should.ThrowAsync<StoreUnavailableException>(async () => await store.TakeOverAsync(Zero, "node", default));
        await store.TakeOverAsync(Zero, "node", default);
        await FailNextCommit(store);
        PartitionRow source = new(new("PARAM", 0), 3, 0);
        await Should.ThrowAsync<StoreUnavailableException>(async () => await store.UpdateSourcesAsync([source], default));
        (await store.UpdateSourcesAsync([source], default)).ShouldBe([source]);
    }

    [Fact]
    public async Task A_full_disk_rolls_back_the_commit_and_the_store_resumes_when_space_is_available()
    {
        var store = await Open(file.Path);
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.WithWriter(session =>
        {
            var pages = session.Query("PRAGMA page_count", row => row.Integer(0)).Single();
            return session.Query($"PRAGMA max_page_count = {pages + 2}", row => row.Integer(0)).Single();
        });
        var failure = await Should.ThrowAsync<StoreUnavailableException>(async () =>
            await store.CommitAsync([Checkpoint(epoch, 1, [Station("small", 10), Station("big", 100_000)])], default));
        failure.Message.ShouldContain("full");
        failure.Message.ShouldContain(file.Path);
        (await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default)).ShouldBeEmpty();

        // The page limit applied only to the failed connection, which the store replaces.
        (await store.CommitAsync([Checkpoint(epoch, 1, [Station("big", 100_000)])], default)).ShouldBe([CheckpointOutcome.Committed]);
    }

    [Fact]
    public async Task A_lock_that_another_process_keeps_makes_the_store_unavailable_for_writers_only()
    {
        var store = await Open(file.Path, new SqliteStoreOptions { BusyTimeout = TimeSpan.FromMilliseconds(50) });
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        using (var other = SqliteSession.Open(file.Path, new SqliteStoreOptions(), readOnly: false))
        {
            other.Run("BEGIN IMMEDIATE");
            await Should.ThrowAsync<StoreUnavailableException>(async () => await store.CommitAsync([Checkpoint(epoch, 1, [Station("a", 10)])], default));
            (await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default)).ShouldBeEmpty();
        }
        (await store.CommitAsync([Checkpoint(epoch, 1, [Station("a", 10)])], default)).ShouldBe([CheckpointOutcome.Committed]);
    }

    [Fact]
    public async Task A_heartbeat_waits_for_a_commit_that_outlasts_the_busy_timeout()
    {
        var store = await Open(file.Path, new SqliteStoreOptions { BusyTimeout = TimeSpan.FromMilliseconds(1) });
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        var node = new NodeEntry("node", "session", "", "1.0.0", ["shard"], NodeState.Running, 5, 1, default, 0);
        await store.RegisterAsync(node, default);
        Task<IReadOnlyList<NodeRow>>? heartbeat = null;
        var entities = new ObservedList<EntityState>([Station("a", 10), Station("b", 10)], at: 1, () =>
        {
            heartbeat = store.RegisterAsync(node with { Shards = 2 }, default).AsTask();
            SpinWait.SpinUntil(() => heartbeat.IsCompleted, TimeSpan.FromMilliseconds(300));
        });

        (await store.CommitAsync([Checkpoint(epoch, 1, entities)], default)).ShouldBe([CheckpointOutcome.Committed]);

        (await heartbeat.ShouldNotBeNull()).Single().Entry.Shards.ShouldBe(2);
    }

    [Fact]
    public async Task A_membership_write_runs_before_other_queued_writes()
    {
        var store = await Open(file.Path);
        var (queued, appended) = await store.WithWriter(_ => (
            store.WithWriter(session => session.Query("SELECT count(*) FROM cluster_event", row => row.Integer(0)).Single()),
            store.AppendEventsAsync([new ClusterEvent("joined", "node", null, null, "", "")], default).AsTask()));

        await appended;
        (await queued).ShouldBe(1);
    }

    [Fact]
    public async Task A_membership_write_reports_a_stalled_write_and_succeeds_afterwards()
    {
        var store = await Open(file.Path, new SqliteStoreOptions { StallTimeout = TimeSpan.Zero });
        var stalled = await store.WithWriter(_ => store.ForgetNodeAsync("node", default).AsTask());

        (await Should.ThrowAsync<StoreUnavailableException>(stalled)).Message.ShouldContain("Check the disk");
        await store.ForgetNodeAsync("node", default);
    }

    [Fact]
    public async Task A_read_during_a_commit_does_not_block_and_sees_the_previous_state()
    {
        var store = await Open(file.Path);
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        IReadOnlyList<EntityState>? seen = null;
        var entities = new ObservedList<EntityState>([Station("a", 10), Station("b", 10)], at: 1,
            () => seen = store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default).AsTask().GetAwaiter().GetResult());
        await store.CommitAsync([Checkpoint(epoch, 1, entities)], default);
        seen.ShouldNotBeNull().ShouldBeEmpty();
        (await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default)).Count.ShouldBe(2);
    }

    [Fact]
    public async Task A_file_that_is_not_a_database_is_rejected()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file.Path)!);
        await File.WriteAllTextAsync(file.Path, string.Concat(Enumerable.Repeat("This is a text, and a long one. ", 200)));
        var refusal = await Should.ThrowAsync<StoreRefusedException>(() => Open(file.Path));
        refusal.Message.ShouldContain(file.Path);
    }

    [Fact]
    public async Task A_directory_that_cannot_be_created_is_reported_with_its_path()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetDirectoryName(file.Path)!)!);
        await File.WriteAllTextAsync(Path.GetDirectoryName(file.Path)!, "a file where the directory should be");
        var failure = await Should.ThrowAsync<StoreUnavailableException>(() => Open(file.Path));
        failure.Message.ShouldContain(file.Path);
    }

    [Fact]
    public async Task A_disposed_store_throws_ObjectDisposedException()
    {
        var store = await Open(file.Path);
        await store.DisposeAsync();
        await store.DisposeAsync();
        await Should.ThrowAsync<ObjectDisposedException>(async () => await store.TakeOverAsync(Zero, "node", default));
        await Should.ThrowAsync<ObjectDisposedException>(async () => await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default));
        File.Exists(file.Path + "-wal").ShouldBeFalse("the last connection folds the log into the file");
    }

    /// <summary>Older SQLite versions can corrupt a file in WAL mode that two connections write to.</summary>
    [Fact]
    public void The_library_is_new_enough_for_several_writers() =>
        Version.Parse(SqliteNative.EnsureLoaded()).ShouldBeGreaterThanOrEqualTo(new Version(3, 51, 3));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var store in stores) await store.DisposeAsync();
        file.Dispose();
    }

    private async Task<SqliteCheckpointStore> Open(string path, SqliteStoreOptions? options = null)
    {
        var store = new SqliteCheckpointStore(path, options);
        stores.Add(store);
        await store.OpenAsync("analytics", 2, default);
        return store;
    }

    private async Task<RecoveredShard> TakeOverCopy(string path) => await (await Open(path)).TakeOverWholeAsync(Zero, "after the crash", default);

    /// <summary>Installs a commit hook whose nonzero result makes the COMMIT statement itself fail.</summary>
    private static Task<bool> FailNextCommit(SqliteCheckpointStore store) => store.WithWriter(session =>
    {
        SQLitePCL.raw.sqlite3_commit_hook(session.Database, _ => 1, null);
        return true;
    });

    private static ShardCheckpoint Checkpoint(Epoch epoch, long number, IReadOnlyList<EntityState> entities) => new()
    {
        Shard = Zero, Epoch = epoch, Number = number, ShardState = [],
        Entities = entities, Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
    };

    private static EntityState Station(string key, int bytes) => new(EntityKind.Station, key, new byte[bytes]);
}
