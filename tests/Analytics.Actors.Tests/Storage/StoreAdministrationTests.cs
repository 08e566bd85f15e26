using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Google.Protobuf;
using Npgsql;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Tests the administration of any kind of store: describing its content, and assigning a new id after a backup was restored.</summary>
public abstract partial class StoreAdministrationTests : IAsyncLifetime
{
    private static readonly ShardId Zero = new(0), One = new(1);
    private static readonly TopicPartition Results = new("analytics.batch-results", 1), Upload = new("MODULE-OUTPUT-PV_PREDICTION", 0);
    private readonly List<ICheckpointStore> connections = [];

    /// <summary>Returns an unopened connection to this test's database. It also implements the administration interface.</summary>
    private protected abstract ICheckpointStore Connect();

    protected abstract string Kind { get; }

    [Fact]
    public async Task A_store_is_described_without_being_opened()
    {
        var (store, identity) = await OpenAsync();
        var epoch = (await store.TakeOverAsync(One, "node-1", default)).Epoch;
        await store.CommitAsync([Checkpoint(One, epoch, 1) with { Release = true }], default);

        var found = await Administration().DescribeAsync(default);
        (found.Kind, found.StoreId, found.Group, found.SchemaVersion).ShouldBe((Kind, identity.StoreId, "analytics", Migrations.Latest));
        found.EarlierIds.ShouldBeEmpty();
        found.Shards.ShouldBe([new(Zero, new Epoch(0), 0, "", true), new(One, epoch, 1, "node-1", true)]);
    }

    [Fact]
    public async Task A_backup_keeps_failed_calls_with_their_inputs()
    {
        var (store, _) = await OpenAsync();
        var call = CheckpointStoreConformance.NewCall(One, 1);
        var epoch = (await store.TakeOverAsync(One, "node-1", default)).Epoch;
        await store.CommitAsync([Checkpoint(One, epoch, 1) with { DeadLettersAdded = [call] }], default);
        using var backup = new MemoryStream();
        await Administration().BackUpAsync(backup, default);
        await store.CommitAsync([Checkpoint(One, epoch, 2) with { FailedCallsChanged = [new CallsForgotten(call.Station)] }], default);
        await CloseAsync();
        backup.Position = 0;
        await Administration().RestoreAsync(backup, default);

        var restored = (await (await OpenAsync()).Store.FindDeadLetterAsync(call.Id!.Value, default))!.DeadLetter;
        (restored.Call!.Module, restored.Bytes.Length).ShouldBe(("m", call.Bytes.Length));
    }

    [Fact]
    public async Task Administration_does_not_create_a_missing_store()
    {
        await Should.ThrowAsync<StoreRefusedException>(async () => await Administration().DescribeAsync(default));
        var refusal = await Should.ThrowAsync<StoreRefusedException>(async () => await Administration().RenewAsync(false, default));
        refusal.Message.ShouldContain("No store was found");
        await Should.ThrowAsync<StoreRefusedException>(async () => await Administration().DescribeAsync(default));
    }

    [Fact]
    public async Task A_renewal_changes_the_id_raises_every_epoch_and_remembers_where_outputs_ended()
    {
        var (store, before) = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        var state = new ShardState { NextTrigger = 3 };
        state.Destinations.Add(new DestinationState { Topic = Results.Topic, Partition = Results.Partition, NextSequence = 12 });
        state.Destinations.Add(new DestinationState { Topic = Upload.Topic, Partition = Upload.Partition, NextSequence = 4 });
        await store.CommitAsync([Checkpoint(Zero, epoch, 1) with { ShardState = state.ToByteArray() }], default);
        await CloseAsync();

        var renewal = await Administration().RenewAsync(false, default);
        renewal.Before.ShouldBe(before.StoreId);
        renewal.After.ShouldMatch("^[0-9a-f]{12}$");
        renewal.Shards.ShouldBe(2);

        var (again, after) = await OpenAsync();
        after.StoreId.ShouldBe(renewal.After);
        var earlier = after.Earlier;
        earlier.Contains(before.StoreId).ShouldBeTrue();
        earlier.Contains(after.StoreId).ShouldBeFalse();
        earlier.IsRolledBack(new Origin(before.StoreId, Zero, 1, 11), Results.Topic).ShouldBeFalse();
        earlier.IsRolledBack(new Origin(before.StoreId, Zero, 1, 12), Results.Topic).ShouldBeTrue();
        earlier.IsRolledBack(new Origin(before.StoreId, Zero, 0, 3), Upload.Topic).ShouldBeFalse();
        earlier.IsRolledBack(new Origin(before.StoreId, One, 0, 0), Upload.Topic).ShouldBeTrue("that shard had written nothing");
        earlier.IsRolledBack(new Origin(after.StoreId, Zero, 1, 99), Results.Topic).ShouldBeFalse();
        earlier.IsRolledBack(new Origin("another00000", Zero, 1, 99), Results.Topic).ShouldBeFalse();

        var recovered = await again.TakeOverAsync(Zero, "node", default);
        recovered.CheckpointNumber.ShouldBe(1);
        recovered.ShardState.ShouldBe(state.ToByteArray());
        (await Administration().DescribeAsync(default)).EarlierIds.ShouldBe([before.StoreId]);
    }

    [Fact]
    public async Task A_renewed_store_can_be_renewed_again_and_epochs_only_rise()
    {
        await OpenAsync();
        await CloseAsync();
        var first = await Administration().RenewAsync(false, default);
        var between = (await Administration().DescribeAsync(default)).Shards.Select(shard => shard.Epoch).Distinct().ShouldHaveSingleItem();
        await CloseAsync();
        var second = await Administration().RenewAsync(false, default);
        var description = await Administration().DescribeAsync(default);
        description.Shards.ShouldAllBe(shard => shard.Epoch.Value > between.Value);
        description.EarlierIds.ShouldBe([first.Before, second.Before], ignoreOrder: true);
        // The new epoch must exceed all epochs ever issued, which a restored database does not know.
        between.Value.ShouldBeGreaterThan(DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds());
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task While_a_node_is_connected_a_renewal_is_refused()
    {
        var (store, before) = await OpenAsync();
        await store.TakeOverAsync(Zero, "node", default);
        var refusal = await Should.ThrowAsync<StoreRefusedException>(async () => await Administration().RenewAsync(false, default));
        refusal.Message.ShouldContain("Stop them first");
        (await Administration().DescribeAsync(default)).StoreId.ShouldBe(before.StoreId);
        (await store.TakeOverAsync(Zero, "node", default)).Epoch.ShouldBe(new Epoch(2));
    }

    [Fact]
    public async Task A_forced_renewal_fences_running_nodes_and_refuses_their_takeovers()
    {
        var (store, before) = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Checkpoint(Zero, epoch, 1)], default);
        var renewal = await Administration().RenewAsync(true, default);

        (await store.CommitAsync([Checkpoint(Zero, epoch, 2)], default)).ShouldBe([CheckpointOutcome.Fenced]);
        var refusal = await Should.ThrowAsync<StoreRefusedException>(async () => await store.TakeOverAsync(Zero, "node", default));
        refusal.Message.ShouldContain(before.StoreId);
        refusal.Message.ShouldContain(renewal.After);
        var (next, _) = await OpenAsync();
        (await next.TakeOverAsync(Zero, "node", default)).CheckpointNumber.ShouldBe(1);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Restoring_a_backup_of_a_running_store_discards_later_checkpoints()
    {
        var (store, before) = await OpenAsync();
        var epoch = (await store.TakeOverAsync(Zero, "node", default)).Epoch;
        await store.CommitAsync([Checkpoint(Zero, epoch, 1)], default);
        using var backup = new MemoryStream();
        await Administration().BackUpAsync(backup, default);
        await store.CommitAsync([Checkpoint(Zero, epoch, 2)], default);

        backup.Position = 0;
        (await Should.ThrowAsync<StoreRefusedException>(async () => await Administration().RestoreAsync(backup, default))).Message.ShouldContain(
            "Stop them first");
        (await store.CommitAsync([Checkpoint(Zero, epoch, 3)], default)).ShouldBe([CheckpointOutcome.Committed]);
        await CloseAsync();
        backup.Position = 0;
        await Administration().RestoreAsync(backup, default);
        (await Administration().DescribeAsync(default)).Shards[0].CheckpointNumber.ShouldBe(1);
        await CloseAsync();
        (await Administration().RenewAsync(false, default)).Before.ShouldBe(before.StoreId);
    }

    [Fact]
    public async Task Restoring_an_invalid_backup_changes_nothing()
    {
        var (store, before) = await OpenAsync();
        await store.TakeOverAsync(Zero, "node", default);
        await CloseAsync();
        using var other = new MemoryStream("a file of something else, as long as it may be"u8.ToArray());
        await Should.ThrowAsync<StoreRefusedException>(async () => await Administration().RestoreAsync(other, default));
        var found = await Administration().DescribeAsync(default);
        (found.StoreId, found.Shards[0].Epoch).ShouldBe((before.StoreId, new Epoch(1)));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await CloseAsync();
        DeleteDatabase();
    }

    protected virtual void DeleteDatabase() { }

    protected async Task CloseAsync()
    {
        foreach (var connection in connections) await connection.DisposeAsync();
        connections.Clear();
    }

    private protected async Task<(ICheckpointStore Store, StoreIdentity Identity)> OpenAsync()
    {
        var store = Connect();
        connections.Add(store);
        return (store, await store.OpenAsync("analytics", 2, default));
    }

    private protected IStoreAdministration Administration()
    {
        var store = Connect();
        connections.Add(store);
        return (IStoreAdministration)store;
    }

    private static ShardCheckpoint Checkpoint(ShardId shard, Epoch epoch, long number) => new()
    {
        Shard = shard, Epoch = epoch, Number = number, ShardState = [],
        Entities = [], Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
    };
}

[Trait("Tier", "Component")]
public sealed class SqliteAdministrationTests : StoreAdministrationTests
{
    private readonly DatabaseFile file = new();

    protected override string Kind => "sqlite";

    private protected override ICheckpointStore Connect() => new SqliteCheckpointStore(file.Path);

    protected override void DeleteDatabase() => file.Dispose();

    [Fact]
    public async Task A_backup_can_be_restored_over_a_corrupted_file()
    {
        var (_, before) = await OpenAsync();
        using var backup = new MemoryStream();
        await Administration().BackUpAsync(backup, default);
        await CloseAsync();
        await File.WriteAllTextAsync(file.Path, "what a broken disk has left, and no database any more");
        backup.Position = 0;
        await Administration().RestoreAsync(backup, default);
        (await Administration().DescribeAsync(default)).StoreId.ShouldBe(before.StoreId);
    }
}

[Trait("Tier", "Component")]
[Collection(PostgreSqlTests.Name)]
public sealed class PostgreSqlAdministrationTests(PostgreSqlServer server) : StoreAdministrationTests
{
    private readonly string schema = server.NewSchema();

    // Connections of other tests linger briefly. Nodes are detected by this application name, so it must be unique.
    private readonly string name = $"Application Name=node-{Guid.NewGuid():n}";

    protected override string Kind => "postgresql";

    private protected override ICheckpointStore Connect() => new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse($"{schema};{name}"), PostgreSqlServer.Patient);

    /// <summary>The server still lists a stopped node's sessions until it has terminated them.</summary>
    [Fact]
    public async Task A_node_that_is_disconnecting_does_not_block_a_renewal()
    {
        var (_, before) = await OpenAsync();
        await CloseAsync();
        var node = new NpgsqlConnection($"{schema};{name};Pooling=false");
        await node.OpenAsync();
        await using var last = new NpgsqlCommand("SELECT pg_sleep(0.5)", node);
        var going = last.ExecuteNonQueryAsync();
        var renewing = Administration().RenewAsync(false, default).AsTask();
        await going;
        await node.DisposeAsync();
        (await renewing).Before.ShouldBe(before.StoreId);
    }

    /// <summary>Covers a rollback to an earlier release, followed by a second upgrade.</summary>
    [Fact]
    public async Task A_backup_of_an_earlier_schema_is_brought_up_to_date_beside_the_tables_of_a_later_one()
    {
        var (_, before) = await OpenAsync();
        await CloseAsync();
        server.Execute($"DELETE FROM {Schema}.schema_version WHERE version >= {Migrations.ClusterNodes}");
        string[] undone =
        [
            "shard DROP COLUMN rules", "source DROP COLUMN topic_id", "outbox DROP COLUMN earlier, DROP COLUMN earlier_count",
            "outbox RENAME COLUMN last_sequence TO sequence", "shard DROP COLUMN log_epoch, DROP COLUMN patch_epoch, DROP COLUMN call_epoch",
            .. "module used batch version first_record_ms causes error_hash calls windows window_ms output".Split(' ')
                .Select(name => $"dead_letter DROP {name}"),
        ];
        foreach (var change in undone) server.Execute($"ALTER TABLE {Schema}.{change}");
        (await OpenAsync()).Identity.ShouldBe(before);
    }

    private string Schema => schema[(schema.LastIndexOf('=') + 1)..];
}
