using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Tests skipped records, stored schema verdicts and notified outages in both databases.</summary>
[Trait("Tier", "Component")]
[Collection(PostgreSqlTests.Name)]
public sealed class OperatorRuleTests(PostgreSqlServer server)
{
    [Theory]
    [InlineData("85c1fdb2-stopped.db.gz")]
    [InlineData("85c1fdb2-stopped.sql.gz")]
    public async Task A_record_that_a_shard_has_not_read_can_be_skipped(string name)
    {
        using var released = new ReleasedStore(name, server);
        var partition = new TopicPartition("SCHEDULE-DEVICE-METER", 0);
        await using (var stopped = released.Connect())
        {
            var administration = (IStoreAdministration)stopped;
            await Should.ThrowAsync<StoreRefusedException>(async () => await administration.SkipAsync(new RecordAddress(new("NONE", 0), 1), "ops", default));
            await Should.ThrowAsync<StoreRefusedException>(async () => await administration.SkipAsync(new RecordAddress(partition, -1), "ops", default));
            await administration.SkipAsync(new RecordAddress(partition, 5_000), "ops", default);
        }

        await using var store = released.Connect();
        var skipped = SkippedRecord.FromRule((await store.OpenAsync("demo", 4, default)).SkipRules.ShouldHaveSingleItem());
        (skipped.Source.Topic, skipped.Offset, skipped.By).ShouldBe((partition.Topic, 5_000, "ops"));
    }

    [Theory]
    [InlineData("85c1fdb2-stopped.db.gz")]
    [InlineData("85c1fdb2-stopped.sql.gz")]
    public async Task The_first_verdict_on_a_schema_holds_for_all_nodes(string name)
    {
        using var released = new ReleasedStore(name, server);
        await using var store = released.Connect();
        await store.OpenAsync("demo", 4, default);
        var verdicts = (ISchemaVerdictStore)store;
        await verdicts.DecideSchemaAsync("T T-value 7", 1, isKnown: false, default);
        (await verdicts.DecideSchemaAsync("T T-value 7", 1, isKnown: true, default)).IsKnown.ShouldBeFalse();
        await verdicts.DecideSchemaAsync("T T-value 7", 2, isKnown: true, default);
        await verdicts.DecideSchemaAsync("T T-value 70", 9, isKnown: false, default);

        var verdict = await verdicts.DecideSchemaAsync("T T-value 7", 3, isKnown: false, default);
        verdict.IsKnown.ShouldBeTrue();
        verdict.UnknownSlots.ShouldBe([1L]);
        (await store.ListDeadLetterStationsAsync("", 10, default)).ShouldAllBe(station => station.Station.Length > 0);
    }

    [Theory]
    [InlineData("85c1fdb2-stopped.db.gz")]
    [InlineData("85c1fdb2-stopped.sql.gz")]
    public async Task Each_notification_target_has_its_own_stored_outages(string name)
    {
        using var released = new ReleasedStore(name, server);
        await using var store = (CheckpointStore)released.Connect();
        await store.OpenAsync("demo", 4, default);
        await store.WriteNotifiedAsync("ops", "first", default);
        await store.WriteNotifiedAsync("ops", "second", default);
        (await store.ReadNotifiedAsync("ops", default)).ShouldBe("second");
        (await store.ReadNotifiedAsync("op", default)).ShouldBeNull();
    }
}
