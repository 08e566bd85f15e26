using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>
/// Injects server and network failures at each step of a commit. The reported outcome must match the database or be "unknown". After an unknown
/// outcome, a takeover reads the actual state.
/// </summary>
[Trait("Tier", "Gate")]
public sealed class PostgreSqlFailureTests : IClassFixture<PostgreSqlServer>, IAsyncLifetime
{
    // The NUL terminator distinguishes COMMIT from the READ COMMITTED that starts every transaction.
    private const string CommitMessage = "COMMIT\0";
    private const string Fence = "UPDATE shard";
    private static readonly ShardId Zero = new(0), One = new(1);

    // Short timeouts for tests with an unresponsive server. The other tests use long timeouts, so that machine load cannot affect them.
    private static readonly PostgreSqlStoreOptions Impatient = new() { CommandTimeout = TimeSpan.FromSeconds(5), LockTimeout = TimeSpan.FromSeconds(1) };
    private readonly PostgreSqlServer server;
    private readonly string schema = $"test_{Guid.NewGuid():n}";
    private readonly TcpProxy proxy;
    private readonly List<PostgreSqlCheckpointStore> stores = [];
    private PostgreSqlCheckpointStore store = null!;
    private Epoch epoch;

    public PostgreSqlFailureTests(PostgreSqlServer server)
    {
        this.server = server;
        proxy = new TcpProxy(server.Port);
    }

    public async Task InitializeAsync()
    {
        store = await Open(proxy.Port, PostgreSqlServer.Patient);
        epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Checkpoint(1, Station("first"))], default);
    }

    public async Task DisposeAsync()
    {
        foreach (var opened in stores) await opened.DisposeAsync();
        proxy.Dispose();
    }

    [Fact]
    public async Task A_commit_whose_response_is_lost_is_unknown_and_a_takeover_finds_it()
    {
        proxy.When(CommitMessage, TcpProxy.Fault.CutBeforeResponse);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(() => Commit(2, "second"));
        await AssertStored(2, "first", "second");
    }

    [Fact]
    public async Task A_commit_that_never_arrives_is_unknown_and_a_takeover_finds_nothing_of_it()
    {
        proxy.When(CommitMessage, TcpProxy.Fault.CutBefore);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(() => Commit(2, "second"));
        await AssertStored(1, "first");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_commit_without_a_response_is_unknown_after_its_timeout()
    {
        store = await Open(proxy.Port, Impatient);
        proxy.When(CommitMessage, TcpProxy.Fault.Silence);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(() => Eventually(() => Commit(2, "second")).EventuallyAsync());
        proxy.Heal();
        await AssertStored(2, "first", "second");
    }

    [Fact]
    public async Task A_connection_that_breaks_before_the_fence_leaves_nothing_behind()
    {
        proxy.When(Fence, TcpProxy.Fault.CutBefore);
        var failure = await Should.ThrowAsync<StoreUnavailableException>(() => Commit(2, "second"));
        failure.Message.ShouldContain("the PostgreSQL database 'postgres' on 127.0.0.1");
        (await Commit(2, "again")).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "again", "first");
    }

    [Theory]
    [InlineData("RAISE 'no space left' USING ERRCODE = '53100'")]
    [InlineData("PERFORM pg_cancel_backend(pg_backend_pid()); PERFORM pg_sleep(10)")]
    public async Task A_row_that_fails_in_the_round_trip_of_the_commit_can_be_retried(string whileWriting)
    {
        AtInsert(whileWriting);
        await Should.ThrowAsync<StoreUnavailableException>(() => Commit(2, "second"));
        server.Execute($"DROP TRIGGER at_insert ON {schema}.change_log");
        (await Commit(2, "again")).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "again", "first");
    }

    [Fact]
    public async Task A_warning_of_a_row_does_not_make_its_commit_unknown()
    {
        AtInsert("RAISE WARNING 'the database must be vacuumed'; RETURN NEW");
        (await Commit(2, "second")).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "first", "second");
    }

    [Theory]
    [InlineData("RAISE 'server conn crashed?' USING ERRCODE = '08P01'")]
    [InlineData("PERFORM pg_terminate_backend(pg_backend_pid()); PERFORM pg_sleep(10)")]
    public async Task An_error_that_a_pooler_could_send_in_the_round_trip_of_the_commit_is_unknown(string whileWriting)
    {
        AtInsert(whileWriting);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(() => Commit(2, "second"));
        await AssertStored(1, "first");
    }

    [Fact]
    public async Task A_fence_whose_response_is_lost_leaves_nothing_behind()
    {
        proxy.When(Fence, TcpProxy.Fault.CutBeforeResponse);
        await Should.ThrowAsync<StoreUnavailableException>(() => Commit(2, "second"));
        (await Commit(2, "again")).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "again", "first");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Operations_on_an_unresponsive_server_time_out()
    {
        store = await Open(proxy.Port, Impatient);
        proxy.When(Fence, TcpProxy.Fault.Silence);
        await Should.ThrowAsync<StoreUnavailableException>(() => Commit(2, "second").EventuallyAsync());
        // New connections get no response either.
        await Task.WhenAll(
            Should.ThrowAsync<StoreUnavailableException>(async () => await store.TakeOverAsync(Zero, "node", default).AsTask().EventuallyAsync()),
            Should.ThrowAsync<StoreUnavailableException>(async () => await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default).AsTask()
                .EventuallyAsync()));
        proxy.Heal();
        (await Eventually(() => Commit(2, "again"))).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "again", "first");
    }

    [Fact]
    public async Task A_session_that_an_administrator_terminates_during_a_commit_leaves_nothing_behind()
    {
        var entities = new ObservedList<EntityState>([Station("second"), Station("third")], at: 1, () => EndSessions().ShouldBe(1));
        await FailsAfterFenceAsync(entities);
        (await Eventually(() => Commit(2, "again"))).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "again", "first");
    }

    [Theory]
    [InlineData("PERFORM pg_terminate_backend(pg_backend_pid()); PERFORM pg_sleep(10)")]
    [InlineData("PERFORM pg_cancel_backend(pg_backend_pid()); PERFORM pg_sleep(10)")]
    [InlineData("RAISE 'nobody knows' USING ERRCODE = '40003'")]
    [InlineData("RAISE 'out of memory, perhaps' USING ERRCODE = '53200'")]
    public async Task A_commit_that_fails_with_an_inconclusive_server_error_is_unknown(string whileCommitting)
    {
        AtCommit(whileCommitting);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(() => Commit(2, "second"));
        await AssertStored(1, "first");
    }

    [Theory]
    [InlineData("40001")]
    [InlineData("40P01")]
    [InlineData("23505")]
    public async Task A_commit_that_the_server_has_rolled_back_can_be_retried(string state)
    {
        AtCommit($"RAISE 'rolled back' USING ERRCODE = '{state}'");
        await Should.ThrowAsync<StoreUnavailableException>(() => Commit(2, "second"));
        server.Execute($"DROP TRIGGER at_commit ON {schema}.shard");
        (await Commit(2, "again")).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "again", "first");
    }

    /// <summary>A server sends this warning when its wait for standbys is cancelled. The commit is local and may not be replicated.</summary>
    [Fact]
    public async Task A_commit_that_returns_a_warning_is_unknown()
    {
        AtCommit("RAISE WARNING 'canceling wait for synchronous replication due to user request'");
        var unknown = await Should.ThrowAsync<CommitOutcomeUnknownException>(() => Commit(2, "second"));
        unknown.Message.ShouldContain("synchronous replication");
        server.Execute($"DROP TRIGGER at_commit ON {schema}.shard");
        await AssertStored(2, "first", "second");
    }

    [Fact]
    public async Task A_takeover_whose_commit_fails_can_be_retried()
    {
        proxy.When(CommitMessage, TcpProxy.Fault.CutBeforeResponse);
        await Should.ThrowAsync<StoreUnavailableException>(async () => await store.TakeOverAsync(Zero, "node", default));
        (await store.TakeOverAsync(Zero, "node", default)).Epoch.ShouldBe(new Epoch(epoch.Value + 2));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Every_acknowledged_checkpoint_survives_a_server_crash_during_a_commit()
    {
        var entities = new ObservedList<EntityState>([Station("second"), Station("third")], at: 1, () => server.Stop("immediate"));
        await FailsAfterFenceAsync(entities);
        try
        {
            await Should.ThrowAsync<StoreUnavailableException>(() => Commit(2, "second"));
            await Should.ThrowAsync<StoreUnavailableException>(async () => await store.TakeOverAsync(Zero, "node", default));
            await Should.ThrowAsync<StoreUnavailableException>(async () => await store.UpdateSourcesAsync([], default));
        }
        finally
        {
            server.Start();
        }

        (await Eventually(() => Commit(2, "again"))).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "again", "first");
    }

    [Fact]
    public async Task An_idle_store_reconnects_after_a_server_restart()
    {
        server.Stop("fast");
        server.Start();
        (await Eventually(() => Commit(2, "second"))).ShouldBe([CheckpointOutcome.Committed]);
        await AssertStored(2, "first", "second");
    }

    [Fact]
    public async Task An_owner_that_froze_in_the_middle_of_a_commit_loses_its_transaction_and_the_next_one_takes_over()
    {
        store = await Open(server.Port, Impatient);
        var next = await Open(server.Port, PostgreSqlServer.Patient);
        RecoveredShard? taken = null;
        // Freeze the owner, so that it sends nothing until the next owner has the shard.
        var entities = new ObservedList<EntityState>([Station("second"), Station("third")], at: 1,
            () => taken = Eventually(() => next.TakeOverAsync(Zero, "next", default).AsTask()).GetAwaiter().GetResult());
        await FailsAfterFenceAsync(entities);
        taken.ShouldNotBeNull().CheckpointNumber.ShouldBe(1);
        (await Eventually(() => Commit(2, "second"))).ShouldBe([CheckpointOutcome.Fenced]);
    }

    [Fact]
    public async Task An_owner_that_froze_in_the_middle_of_sending_does_not_keep_its_shards()
    {
        store = await Open(server.Port, Impatient);
        var frozen = new NpgsqlConnection(server.Schema(schema));
        await frozen.OpenAsync();
        await using var transaction = await frozen.BeginTransactionAsync();
        await new PostgreSqlSession(frozen, "").RunAsync("SELECT 1 FROM shard FOR UPDATE");
        // The server waits for the rest of the request.
        await using var sending = await frozen.BeginTextImportAsync("COPY shard (shard) FROM STDIN");
        (await Eventually(() => store.TakeOverAsync(Zero, "next", default).AsTask())).CheckpointNumber.ShouldBe(1);
        await Should.ThrowAsync<Exception>(async () =>
        {
            await sending.WriteAsync("9\n");
            await sending.FlushAsync();
            await sending.DisposeAsync();
        });
    }

    [Fact]
    public async Task A_row_locked_by_another_transaction_makes_the_store_unavailable_instead_of_blocking()
    {
        store = await Open(server.Port, Impatient);
        await using var other = new NpgsqlConnection(server.Schema(schema));
        await other.OpenAsync();
        await using (await other.BeginTransactionAsync())
        {
            await new PostgreSqlSession(other, "").RunAsync("SELECT 1 FROM shard FOR UPDATE");
            await FailsWithAsync("lock timeout", () => Commit(2, "second"));
            await Should.ThrowAsync<StoreUnavailableException>(async () => await store.TakeOverAsync(Zero, "node", default));
            (await Eventually(() => store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default).AsTask())).Count.ShouldBe(1);
        }

        (await Eventually(() => Commit(2, "second"))).ShouldBe([CheckpointOutcome.Committed]);
    }

    [Fact]
    public async Task Group_commits_of_two_nodes_in_opposite_shard_order_do_not_deadlock()
    {
        var owner = await Open(server.Port, PostgreSqlServer.Patient);
        var zombie = await Open(server.Port, PostgreSqlServer.Patient);
        var shards = Enumerable.Range(0, 4).Select(i => new ShardId(i)).ToArray();
        var old = new Dictionary<ShardId, Epoch>();
        foreach (var shard in shards) old[shard] = (await zombie.TakeOverAsync(shard, "zombie", default)).Epoch;
        var first = new Dictionary<ShardId, RecoveredShard>();
        foreach (var shard in shards) first[shard] = await owner.TakeOverAsync(shard, "owner", default);
        const int Rounds = 50;

        var committing = Task.Run(async () =>
        {
            for (var round = 1; round <= Rounds; round++)
                (await owner.CommitAsync(
                    [.. shards.Select(shard =>
                        Checkpoint(first[shard].CheckpointNumber + round, Station($"{round}")) with { Shard = shard, Epoch = first[shard].Epoch })],
                    default)).ShouldAllBe(outcome => outcome == CheckpointOutcome.Committed);
        });
        while (!committing.IsCompleted)
            (await zombie.CommitAsync([.. shards.Reverse().Select(shard => Checkpoint(1, Station("late")) with { Shard = shard, Epoch = old[shard] })],
                default)).ShouldAllBe(outcome => outcome == CheckpointOutcome.Fenced);
        await committing;
        (await owner.TakeOverAsync(One, "owner", default)).CheckpointNumber.ShouldBe(Rounds);
    }

    [Fact]
    public async Task Commits_are_synchronous_regardless_of_a_weaker_server_setting()
    {
        foreach (var setting in (string[])["off", "local"])
        {
            await using var relaxed =
                new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse($"{server.Schema(schema)};Options=-c synchronous_commit={setting}"));
            (await relaxed.WithSession(session => session.ReadAsync("SHOW synchronous_commit", row => row.Text(0)))).ShouldBe(["on"]);
        }

        await using var strict = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse($"{server.Schema(schema)};Options=-c synchronous_commit=remote_apply"));
        (await strict.WithSession(session => session.ReadAsync("SHOW synchronous_commit", row => row.Text(0)))).ShouldBe(["remote_apply"]);
    }

    [Fact]
    public async Task The_store_connects_to_the_available_one_of_several_hosts()
    {
        using var unused = new ReservedPort();
        var several = server.Schema(schema)
            .Replace("Host=127.0.0.1;", $"Host=127.0.0.1:{unused.Number},127.0.0.1:{server.Port};", StringComparison.Ordinal);
        foreach (var address in (string[])[several, several + ";Target Session Attributes=primary"])
        {
            await using var found = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse($"{address};{PostgreSqlServer.ConnectTimeout}"), PostgreSqlServer.Patient);
            await found.OpenAsync("analytics", 4, default);
            (await found.TakeOverAsync(Zero, "node", default)).CheckpointNumber.ShouldBe(1);
        }
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_TLS_handshake_with_an_unresponsive_server_times_out()
    {
        using var silent = new SilentTls();
        await using var alone =
            new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse($"postgres://postgres@127.0.0.1:{silent.Port}/postgres?connect_timeout=1"));
        var attempts = 0;
        await FailsWithAsync("the connection timed out after 2 s", () =>
        {
            attempts++;
            return alone.OpenAsync("analytics", 4, default).AsTask().EventuallyAsync();
        });
        var earlier = silent.Handshakes;
        earlier.ShouldBeInRange(1, attempts);

        var several = server.Schema(schema).Replace("Host=127.0.0.1;", $"Host=127.0.0.1:{silent.Port},127.0.0.1:{server.Port};", StringComparison.Ordinal)
            .Replace("SSL Mode=Disable", "Timeout=1", StringComparison.Ordinal);
        await using var found = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(several), PostgreSqlServer.Patient);
        // The connect timeout applies to the working host as well, so a stalled machine can report the store as unavailable.
        await Eventually(() => found.OpenAsync("analytics", 4, default).AsTask());
        silent.Handshakes.ShouldBeGreaterThan(earlier);
        var handshakes = silent.Handshakes;
        (await Eventually(() => found.TakeOverAsync(Zero, "node", default).AsTask())).CheckpointNumber.ShouldBe(1);
        silent.Handshakes.ShouldBe(handshakes, "the host that answered is asked first from then on");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_standby_among_several_hosts_is_skipped()
    {
        using var standby = new PostgreSqlServer();
        standby.Follow();
        var address = server.Schema(schema).Replace("Host=127.0.0.1;", $"Host=127.0.0.1:{standby.Port},127.0.0.1:{server.Port};", StringComparison.Ordinal);
        await using (var found = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse($"{address};{PostgreSqlServer.ConnectTimeout}"), PostgreSqlServer.Patient))
        {
            await found.OpenAsync("analytics", 4, default);
            (await found.TakeOverAsync(Zero, "node", default)).CheckpointNumber.ShouldBe(1);
        }

        using var unused = new ReservedPort();
        address = address.Replace($":{server.Port};", $":{unused.Number};", StringComparison.Ordinal);
        await using var nowhere = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address));
        var failure = await Should.ThrowAsync<StoreUnavailableException>(async () => await nowhere.OpenAsync("analytics", 4, default));
        failure.Message.ShouldContain($"no host is available: 127.0.0.1:{standby.Port} is a standby; Failed to connect to 127.0.0.1");
    }

    [Fact]
    public async Task The_error_for_a_missing_database_names_the_database_but_not_the_password()
    {
        await using var nowhere =
            new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse($"postgres://postgres:hunter2@127.0.0.1:{server.Port}/nowhere?sslmode=disable"));
        var failure = await Should.ThrowAsync<StoreUnavailableException>(async () => await nowhere.OpenAsync("analytics", 2, default));
        failure.Message.ShouldContain("\"nowhere\" does not exist");
        failure.ToString().ShouldNotContain("hunter2");
    }

    [Fact]
    public async Task A_disposed_store_throws_ObjectDisposedException()
    {
        await store.DisposeAsync();
        await store.DisposeAsync();
        await Should.ThrowAsync<ObjectDisposedException>(async () => await store.TakeOverAsync(Zero, "node", default));
        await Should.ThrowAsync<ObjectDisposedException>(async () => await store.ReadEntitiesAsync(Zero, EntityKind.Station, null, default));
    }

    private async Task<PostgreSqlCheckpointStore> Open(int port, PostgreSqlStoreOptions options)
    {
        var address = options == Impatient ? server.Schema(schema, port) : $"{server.Schema(schema, port)};{PostgreSqlServer.ConnectTimeout}";
        var opened = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address), options);
        stores.Add(opened);
        await Eventually(() => opened.OpenAsync("analytics", 4, default).AsTask());
        return opened;
    }

    private Task<IReadOnlyList<CheckpointOutcome>> Commit(long number, string key) => store.CommitAsync([Checkpoint(number, Station(key))], default).AsTask();

    // The server ends the session before the rows and COMMIT arrive. A node cannot tell that from an end after them.
    private async Task FailsAfterFenceAsync(IReadOnlyList<EntityState> entities) =>
        await Should.ThrowAsync<CommitOutcomeUnknownException>(async () => await store.CommitAsync([Checkpoint(2) with { Entities = entities }], default));

    /// <summary>Asserts the state that the next owner finds over its own direct connection.</summary>
    private async Task AssertStored(long number, params string[] stations)
    {
        var next = await Open(server.Port, PostgreSqlServer.Patient);
        var found = await next.TakeOverAsync(Zero, "next", default);
        found.CheckpointNumber.ShouldBe(number);
        (await next.ReadEntitiesAsync(Zero, EntityKind.Station, null, default)).Select(entity => entity.Key).ShouldBe(stations);
        (await store.CommitAsync([Checkpoint(number + 1, Station("too late"))], default).AsTask()
            .ContinueWith(commit => commit.IsFaulted ? CheckpointOutcome.Fenced : commit.Result[0], TaskScheduler.Default)).ShouldBe(CheckpointOutcome.Fenced);
    }

    /// <summary>Makes the server run the statements during the COMMIT of every transaction that changes a shard.</summary>
    private void AtCommit(string statements)
    {
        server.Execute($"CREATE FUNCTION {schema}.at_commit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statements}; RETURN NULL; END $$");
        server.Execute(
            $"CREATE CONSTRAINT TRIGGER at_commit AFTER UPDATE OF checkpoint ON {schema}.shard DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE "
                + $"FUNCTION {schema}.at_commit()");
    }

    /// <summary>Makes the server run the statements when a checkpoint is appended to its change log.</summary>
    private void AtInsert(string statements)
    {
        server.Execute($"CREATE FUNCTION {schema}.at_insert() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statements}; RETURN NULL; END $$");
        server.Execute($"CREATE TRIGGER at_insert BEFORE INSERT ON {schema}.change_log FOR EACH ROW EXECUTE FUNCTION {schema}.at_insert()");
    }

    private long EndSessions() => (long)server.Execute(
        "SELECT count(*) FROM (SELECT pg_terminate_backend(pid, 180000) FROM pg_stat_activity WHERE application_name = 'analytics' AND state = 'idle in "
            + "transaction') AS ended")!;

    // Every attempt must fail. On a stalled machine, another timeout can expire before the expected one.
    private static Task FailsWithAsync(string message, Func<Task> attempt) => Waiting.UntilAsync(
        async () => (await Should.ThrowAsync<StoreUnavailableException>(attempt)).Message.Contains(message, StringComparison.Ordinal),
        () => Task.FromResult($"an attempt fails with \"{message}\""));

    /// <summary>Repeats a store operation while the store is unavailable, as a node does.</summary>
    private static async Task<T> Eventually<T>(Func<Task<T>> work)
    {
        using var timeout = new CancellationTokenSource(Waiting.Timeout);
        while (true)
        {
            try
            {
                return await work();
            }
            catch (StoreUnavailableException) when (!timeout.IsCancellationRequested)
            {
            }
        }
    }

    private ShardCheckpoint Checkpoint(long number, params EntityState[] entities) => new()
    {
        Shard = Zero, Epoch = epoch, Number = number, ShardState = [],
        Entities = entities, Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
    };

    private static EntityState Station(string key) => new(EntityKind.Station, key, [1]);
}
