using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Storage;

// Conformance tests for configuration versions and grants.
public abstract partial class CheckpointStoreConformance
{
    private static readonly TopicPartition Meters = new("METERS", 0), Orders = new("ORDERS", 3);

    [Fact]
    public async Task Versions_are_sequential_and_a_change_based_on_a_stale_version_is_rejected()
    {
        (await Store.ReadConfigurationAsync(null, default)).ShouldBeNull();
        (await Store.ReadConfigurationAsync(1, default)).ShouldBeNull();
        (await Store.ListConfigurationsAsync(default)).ShouldBeEmpty();
        (await Apply(0, "{ \"一\": 1 }", by: "the first node", comment: "")).ShouldBe(new ConfigurationOutcome(true, 1));
        (await Apply(0, "two nodes begin")).ShouldBe(new ConfigurationOutcome(false, 1));
        (await Apply(1, "second")).ShouldBe(new ConfigurationOutcome(true, 2));
        (await Apply(1, "other second")).ShouldBe(new ConfigurationOutcome(false, 2));

        await RestartAsync();
        var first = new ConfigurationVersion(1, "{ \"一\": 1 }", "the first node", 1_700_000_000_000, "");
        (await Store.ReadConfigurationAsync(1, default)).ShouldBe(first);
        var second = new ConfigurationVersion(2, "second", "somebody", 1_700_000_000_000, "why");
        (await Store.ReadConfigurationAsync(null, default)).ShouldBe(second);
        (await Store.ReadConfigurationAsync(3, default)).ShouldBeNull();
        (await Store.ListConfigurationsAsync(default)).ShouldBe([second with { Text = "" }, first with { Text = "" }]);
    }

    [Fact]
    public async Task Only_an_applied_version_replaces_pinned_rules()
    {
        await Store.PinRulesAsync([new RoutingRule("start A", "old")], default);
        var change = new ConfigurationChange(0, "text", "somebody", 0, "", Reroutes: false) { Pins = [new("start A", "new"), new("start B", "added")] };
        await Store.ApplyConfigurationAsync(change, default);
        await Store.ApplyConfigurationAsync(change with { Pins = [new("start A", "conflicting")] }, default);

        var changed = await Store.PinRulesAsync([new RoutingRule("start A", ""), new RoutingRule("start B", "")], default);
        changed.Select(rule => rule.Stored).ShouldBe(["new", "added"]);
    }

    [Fact]
    public async Task New_rules_start_after_all_committed_positions_and_commits_under_older_rules_are_rejected()
    {
        await Apply(0, "1");
        (await Rules((Meters, 0), (Orders, 2))).ShouldBe(["METERS[0]#0: 1 from 0", "ORDERS[3]#2: 1 from 0"]);
        await Store.UpdateSourcesAsync([new PartitionRow(Orders, 4, 2) { Next = 7 }], default);
        (await Commit(0, 1, 1, Meters, 100)).ShouldBe(CheckpointOutcome.Committed);
        (await Commit(1, 1, 1, Meters, 60)).ShouldBe(CheckpointOutcome.Committed);
        await Apply(1, "2", reroutes: true);
        (await Commit(0, 2, 1, Meters, 200)).ShouldBe(CheckpointOutcome.Outdated);
        (await Store.TakeOverAsync(new ShardId(1), "node", default)).MinVersion.ShouldBe(2);
        (await Commit(0, 2, 2, Meters, 200)).ShouldBe(CheckpointOutcome.Committed);
        // A version that does not change the routing does not make checkpoints outdated.
        await Apply(2, "3");
        (await Commit(0, 3, 2, Meters, 201)).ShouldBe(CheckpointOutcome.Committed);
        await Apply(3, "4", reroutes: true);

        await RestartAsync();
        (await Rules((Orders, 2), (Meters, 0))).ShouldBe(["ORDERS[3]#2: 1 from 0, 2 from 7, 4 from 7", "METERS[0]#0: 1 from 0, 2 from 100, 4 from 201"]);
        var orders = (await Store.ReadRulesAsync([new SourcePartition("ORDERS", 2, 3)], default)).Single();
        new long[] { 0, 6, 7, 8 }.Select(orders.VersionAt).ShouldBe([1, 1, 4, 4]);
    }

    [Fact]
    public async Task A_former_owner_is_fenced_rather_than_outdated()
    {
        await Apply(0, "1");
        (await Commit(0, 1, 1, Meters, 1)).ShouldBe(CheckpointOutcome.Committed);
        await Apply(1, "2", reroutes: true);
        await Store.TakeOverAsync(new ShardId(0), "another", default);
        (await Commit(0, 2, 1, Meters, 2, epoch: 1)).ShouldBe(CheckpointOutcome.Fenced);
    }

    [Fact]
    public async Task A_new_incarnation_of_a_partition_starts_with_the_current_version()
    {
        await Apply(0, "1");
        await Rules((Meters, 0));
        await Apply(1, "2", reroutes: true);
        (await Rules((Meters, 1))).ShouldBe(["METERS[0]#1: 2 from 0"]);
        await Apply(2, "3", reroutes: true);
        (await Rules((Meters, 1), (Meters, 0))).ShouldBe(["METERS[0]#1: 2 from 0, 3 from 0", "METERS[0]#0: 1 from 0, 2 from 0, 3 from 0"]);
    }

    [Fact]
    public async Task Consumed_offsets_keep_the_earlier_rules_even_if_their_rules_were_never_requested()
    {
        await Store.UpdateSourcesAsync([new PartitionRow(Meters, 1, 3) { Next = 42 }, new PartitionRow(Orders, 4, 0)], default);
        await Apply(0, "1", reroutes: true);
        await Apply(1, "2", reroutes: true);
        (await Rules((Meters, 3), (Orders, 0))).ShouldBe(["METERS[0]#3: 1 from 0, 2 from 42", "ORDERS[3]#0: 1 from 0, 2 from 0"]);
    }

    [Fact]
    public async Task Concurrent_configuration_changes_and_first_rule_reads_are_serialized()
    {
        await Apply(0, "1");
        var applying = Task.Run(async () =>
        {
            for (var version = 1; version <= 20; version++)
                (await Apply(version, "next", reroutes: true)).ShouldBe(new ConfigurationOutcome(true, version + 1));
        });
        var readers = Enumerable.Range(0, 2).Select(_ => Task.Run(async () =>
        {
            for (var partition = 0; partition < 100; partition++)
                (await Store.ReadRulesAsync([new SourcePartition("METERS", 0, partition)], default)).Single().Rules[0].FromOffset.ShouldBe(0);
        })).ToList();
        await Task.WhenAll([applying, .. readers]);
        var all = await Store.ReadRulesAsync([.. Enumerable.Range(0, 100).Select(partition => new SourcePartition("METERS", 0, partition))], default);
        // In any interleaving, a partition's version list has no gaps.
        foreach (var one in all)
            one.Rules.Select(rules => rules.Version)
                .ShouldBe(Enumerable.Range((int)one.Rules[0].Version, 22 - (int)one.Rules[0].Version).Select(version => (long)version));
    }

    private ValueTask<ConfigurationOutcome> Apply(long expected, string text, string by = "somebody", string comment = "why", bool reroutes = false) =>
        Store.ApplyConfigurationAsync(new ConfigurationChange(expected, text, by, 1_700_000_000_000, comment, reroutes), default);

    private async Task<CheckpointOutcome> Commit(int shard, long number, long version, TopicPartition partition, long next, long? epoch = null)
    {
        var taken = epoch is null && number == 1
            ? (await Store.TakeOverAsync(new ShardId(shard), "node", default)).Epoch
            : new Epoch(epoch ?? (await Store.OwnerAsync(new ShardId(shard), default)).Epoch.Value);
        return (await Store.CommitAsync(
            [
                new ShardCheckpoint
                {
                    Shard = new ShardId(shard), Epoch = taken, Number = number, Version = version, ShardState = [], Entities = [], DedupOffsets = [], OutboxAdded = [],
                    OutboxRemoved = [],
                    Positions = [new PartitionPosition(partition, next, -1, 0)],
                },
            ], default)).Single();
    }

    private async Task<IReadOnlyList<string>> Rules(params (TopicPartition Partition, int Incarnation)[] sources) =>
        [.. (await Store.ReadRulesAsync(
            [.. sources.Select(source => new SourcePartition(source.Partition.Topic, source.Incarnation, source.Partition.Partition))],
            default)).Select(Print)];

    private static string Print(SourceRules rules) =>
        $"{rules.Partition}#{rules.Incarnation}: {string.Join(", ", rules.Rules.Select(one => $"{one.Version} from {one.FromOffset}"))}";
}
