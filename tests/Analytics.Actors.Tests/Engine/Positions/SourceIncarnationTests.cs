using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Positions;

/// <summary>Tests how a partition's incarnation is determined from the stored row, the shard positions, the log's content and the topic id.</summary>
public class SourceIncarnationTests
{
    private const string Id = "mL2bSTEOTvmRkFg2zTz0Gw", AnotherId = "8Hq3wO1uQ5qv2m5wYxYk9g";
    private static readonly TopicPartition Partition = new("METERS", 0);
    private static readonly RecordDigest Last = new(1_700_000_000_000, 0), Other = new(1_700_000_000_001, 0);

    // Incarnation 3 started at offset 10. Its shards are at offsets 40 and 100.
    private static readonly IncarnationFacts Known = new()
    {
        Row = new PartitionRow(Partition, 4, 3) { Next = 10, TopicId = Id },
        Positions = [new(Partition, 40, Other.TimestampMs, 0, 3), new(Partition, 100, Last.TimestampMs, 0, 3), new(Partition, 900, Last.TimestampMs, 0, 2)],
        Log = new LogRange(0, 200),
        Found = Last,
        TopicId = Id,
    };

    [Theory]
    [InlineData(150, 200, 150)]
    [InlineData(150, 120, 120)]
    [InlineData(60, 200, 100)]
    public void Resharding_reads_all_warm_history_that_the_log_has(long warmUntil, long logEnd, long barrier) => SourceIncarnation
        .Barrier(Known with { Log = new(0, logEnd) }, (Known.Row! with { Next = warmUntil }).WithWarmRecords(10), null).ShouldBe(barrier);

    [Fact]
    public void The_incarnation_continues_after_compaction_or_retention_has_removed_records()
    {
        foreach (var facts in new[] { Known, Known with { Found = null }, Known with { Log = new(60, 200) }, Known with { Log = new(0, 100) } })
            SourceIncarnation.Decide(facts).ShouldBe(new IncarnationDecision.Continue(Known.Row!));
    }

    [Fact]
    public void The_furthest_position_of_the_incarnation_selects_the_record_to_verify() =>
        SourceIncarnation.PositionToVerify(Known).ShouldBe(Known.Positions[1]);

    [Fact]
    public void A_recreated_topic_of_any_length_is_detected_by_its_id_and_read_from_its_first_record() =>
        SourceIncarnation.Decide(Known with { TopicId = AnotherId, Log = new(5, 5_000) }).ShouldBe(new IncarnationDecision.Restart(GapReason.Recreated, 100, 5, 4));

    [Fact]
    public void Without_a_topic_id_a_different_record_or_a_too_short_log_reveals_a_recreated_topic()
    {
        foreach (var row in new[] { Known.Row!, Known.Row! with { TopicId = "" } })
        {
            var facts = Known with { Row = row, TopicId = "" };
            SourceIncarnation.Decide(facts).ShouldBe(new IncarnationDecision.Continue(row), "that nothing is told of an id says nothing");
            SourceIncarnation.Decide(facts with { Found = Other }).ShouldBe(new IncarnationDecision.Restart(GapReason.Recreated, 100, 0, 4));
            SourceIncarnation.Decide(facts with { Log = new(0, 20), Found = null }).ShouldBeOfType<IncarnationDecision.Restart>().Begin.ShouldBe(0);
        }
    }

    [Fact]
    public void A_previously_unknown_topic_id_is_recorded() =>
        SourceIncarnation.Decide(Known with { Row = Known.Row! with { TopicId = "" } }).ShouldBe(new IncarnationDecision.Continue(Known.Row!));

    [Theory]
    // The log is truncated to 60, before the furthest shard. The slowest shard is at 40.
    [InlineData(60, 40)]
    // The log is truncated before all shards.
    [InlineData(30, 30)]
    public void A_truncated_log_is_read_again_from_the_position_of_the_slowest_shard(int end, int begin) =>
        SourceIncarnation.Decide(Known with { Log = new(0, end), Found = null })
        .ShouldBe(new IncarnationDecision.Restart(GapReason.BeyondEnd, 100, begin, 4) { NewerThanMs = SourceIncarnation.PositionToVerify(Known)!.LastTimestampMs });

    [Theory]
    [InlineData(2, 40)]
    [InlineData(3, 10)]
    public void A_shard_without_a_position_in_the_incarnation_is_the_slowest_one(int shards, int begin)
    {
        var pipeline = PipelineFiles.Valid("""{ "topics": { "METERS": {} }, "modules": {} }""");
        var settings = new Actors.Engine.Routing.ShardSettings { Pipeline = pipeline, ShardCount = shards, Group = "g", StoreId = "s" };
        var facts = Known with { Log = new(0, 60), HasReaderWithoutPosition = SourceIncarnation.HasReaderWithoutPosition(Known.Row, Known.Positions, settings) };
        SourceIncarnation.Decide(facts).ShouldBeOfType<IncarnationDecision.Restart>().Begin.ShouldBe(begin);
    }

    [Fact]
    public void A_log_that_was_truncated_and_has_grown_again_is_detected_by_the_record_before_the_position() =>
        SourceIncarnation.Decide(Known with { Found = Other })
        .ShouldBe(new IncarnationDecision.Restart(GapReason.BeyondEnd, 100, 40, 4) { NewerThanMs = SourceIncarnation.PositionToVerify(Known)!.LastTimestampMs });

    [Fact]
    public void An_unread_partition_starts_at_the_configured_position_and_an_added_one_at_its_first_record()
    {
        var latest = new StartPosition(StartKind.Latest);
        var facts = new IncarnationFacts { Log = new(0, 200), TopicId = Id, Start = latest };
        SourceIncarnation.Decide(facts).ShouldBe(new IncarnationDecision.First(latest, 0));
        SourceIncarnation.Decide(facts with { IsGrown = true }).ShouldBe(new IncarnationDecision.First(new StartPosition(StartKind.Earliest), 0));
        // A row without a position does not identify the log of its incarnation.
        SourceIncarnation.Decide(facts with { Row = new PartitionRow(Partition, 4, 2) }).ShouldBe(new IncarnationDecision.First(latest, 3));
    }
}
