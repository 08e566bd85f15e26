using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.Brokers;

namespace Analytics.Actors.Tests.Storage;

// The Kafka cluster of a store, and the switch to another one.
public abstract partial class StoreAdministrationTests
{
    private static readonly PartitionRow Meters = new(new TopicPartition("METERS", 0), 1, 0) { Next = 3, TopicId = "old" };
    private static readonly PartitionRow Retired = new(new TopicPartition("RETIRED", 0), 1, 0) { Next = 0, TopicId = "old" };

    [Fact]
    public async Task Only_one_of_two_nodes_adopts_its_brokers()
    {
        var store = (CheckpointStore)(await OpenAsync()).Store;
        await store.UpdateSourcesAsync([Meters], default);

        (await store.AdoptClusterAsync(new BrokerAdoption(null, "a", RestartsSources: false), default)).ShouldBeTrue();
        (await store.AdoptClusterAsync(new BrokerAdoption(null, "b", RestartsSources: true), default)).ShouldBeFalse();
        (await store.ReadClusterIdAsync(default)).ShouldBe("a");
        (await store.UpdateSourcesAsync([], default)).ShouldBe([Meters]);

        (await store.AdoptClusterAsync(new BrokerAdoption("a", "b", RestartsSources: true) { AppliedUntilMs = 17 }, default)).ShouldBeTrue();
        (await store.ReadAppliedUntilAsync(default)).ShouldBe(17);
        (await store.UpdateSourcesAsync([], default)).Single().TopicId.ShouldBe(PartitionRow.LeftBehind);
    }

    [Fact]
    public async Task Only_one_of_two_nodes_adopts_brokers_that_have_the_stored_id()
    {
        var store = (CheckpointStore)(await OpenAsync()).Store;
        await store.AdoptClusterAsync(new BrokerAdoption(null, "a", RestartsSources: false), default);
        await store.ProposeClusterAsync("n1", "s1", "a", default);
        await store.ProposeClusterAsync("n2", "s2", "a", default);

        (await store.AdoptClusterAsync(new BrokerAdoption("a", "a", RestartsSources: true) { Proposer = "n1" }, default)).ShouldBeTrue();
        (await store.AdoptClusterAsync(new BrokerAdoption("a", "a", RestartsSources: true) { Proposer = "n2" }, default)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_starting_node_learns_which_sessions_have_found_its_brokers()
    {
        var store = (CheckpointStore)(await OpenAsync()).Store;
        await store.ProposeClusterAsync("n1", "s1", "a", default);
        await store.ProposeClusterAsync("n2", "s2", "b", default);

        (await store.ProposeClusterAsync("n3", "s3", "a", default)).ShouldBe(["s1", "s3"], ignoreOrder: true);
        (await store.ProposeClusterAsync("n1", "s4", "b", default)).ShouldBe(["s2", "s4"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_switch_stores_its_numbering_and_renews_the_store()
    {
        var before = await StopAtOffsetAsync(9);
        var stored = await Administration().ReadSourcesAsync(default);
        stored.Sources[0].Anchors.Select(anchor => anchor.Next).ShouldBe([3, 9]);
        var numbering = new StoreNumbering(OffsetNumbering.ShiftStep, new Dictionary<SourcePartition, OffsetNumbering>
        {
            [Meters.Source] = new(OffsetNumbering.ShiftStep) { Spans = [new OffsetSpan(3, 0, 6)], ShiftedFrom = 6 },
        });
        await CloseAsync();

        await Administration().SwitchBrokersAsync(new BrokerSwitch(stored.Revision, "b", numbering, "ann") { Rows = [Meters with { TopicId = "new" }] }, default);

        var described = await Administration().DescribeAsync(default);
        (described.KafkaCluster, described.SchemaVersion).ShouldBe(("b", Migrations.Latest));
        described.EarlierIds.ShouldBe([before.StoreId]);
        var (store, identity) = await OpenAsync();
        identity.NumberingRules.ShouldBe(numbering.ToRules(), ignoreOrder: true);
        (await store.UpdateSourcesAsync([], default)).Select(row => row.TopicId).ShouldBe(["new", PartitionRow.LeftBehind]);
        (await store.ReadPositionsAsync(default)).Single().Position.Next.ShouldBe(9);
    }

    [Fact]
    public async Task A_switch_changes_nothing_if_a_node_has_run_since_the_search()
    {
        await StopAtOffsetAsync(9);
        var stored = await Administration().ReadSourcesAsync(default);
        var before = await StopAtOffsetAsync(12);

        var change = new BrokerSwitch(stored.Revision, "b", StoreNumbering.Unchanged, "ann");
        (await Should.ThrowAsync<StoreRefusedException>(() => Administration().SwitchBrokersAsync(change, default).AsTask())).Message.ShouldContain("search");

        var described = await Administration().DescribeAsync(default);
        (described.KafkaCluster, described.StoreId).ShouldBe((null, before.StoreId));
    }

    private async Task<StoreIdentity> StopAtOffsetAsync(long next)
    {
        var (store, identity) = await OpenAsync();
        await store.UpdateSourcesAsync([Meters, Retired], default);
        var shard = await store.TakeOverAsync(One, "node-1", default);
        var position = new PartitionPosition(Meters.Partition, next, 1_000, 7);
        await store.CommitAsync([Checkpoint(One, shard.Epoch, shard.CheckpointNumber + 1) with { Positions = [position] }], default);
        await CloseAsync();
        return identity;
    }
}
