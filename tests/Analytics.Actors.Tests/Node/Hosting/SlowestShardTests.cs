using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Node.Hosting.Consuming;

namespace Analytics.Actors.Tests.Node.Hosting;

public sealed class SlowestShardTests
{
    private const long Begin = 5;
    private static readonly TopicPartition Meters = new("METERS", 1);
    private static readonly SourceOpening Opening = new(Meters, Incarnation: 2, Begin, First: 0, SkipTo: null, Rules: null!);

    [Fact]
    public void The_lowest_position_in_the_partition_counts() =>
        Slowest(Opening, At(0, 12), At(1, 11), At(2, 12), new ShardPosition(new ShardId(0), new(new("METERS", 0), 7, -1, 0, 2))).ShouldBe(11);

    [Fact]
    public void A_shard_without_a_position_has_read_nothing()
    {
        Slowest(Opening, At(0, 12), At(2, 12)).ShouldBe(Begin);
        Slowest(Opening).ShouldBe(Begin);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(900)]
    public void A_position_in_an_earlier_incarnation_does_not_count(long earlier) =>
        Slowest(Opening, At(0, 12), At(1, earlier, incarnation: 1), At(2, 12)).ShouldBe(Begin);

    [Fact]
    public void A_shard_that_has_reopened_the_partition_before_this_node_is_not_at_the_old_start() =>
        Slowest(Opening, At(0, 12), At(1, 12, incarnation: 3), At(2, 12)).ShouldBe(12);

    [Fact]
    public void A_current_position_replaces_the_stored_one() => Slowest(Opening, At(0, 12), At(1, 6), At(2, 12), At(1, 10)).ShouldBe(10);

    [Fact]
    public void Only_the_reader_of_a_keyed_partition_counts() => Slowest(Opening with { Reader = new ShardId(1) }, At(1, 11)).ShouldBe(11);

    private static ShardPosition At(int shard, long next, int incarnation = 2) => new(new ShardId(shard), new(Meters, next, -1, 0, incarnation));

    private static long Slowest(SourceOpening opening, params ShardPosition[] positions) =>
        SlowestShard.Positions([opening], shardCount: 3, positions).ShouldHaveSingleItem().Next;
}
