using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Positions;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Tests.CoreRules;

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

    [Fact]
    public void The_same_log_goes_on_also_where_records_were_compacted_away_or_retention_has_taken_some()
    {
        foreach (var facts in new[] { Known, Known with { Found = null }, Known with { Log = new(60, 200) }, Known with { Log = new(0, 100) } })
            SourceIncarnation.Decide(facts).ShouldBe(new IncarnationDecision.Continue(Known.Row!));
    }

    [Fact]
    public void The_furthest_position_of_this_life_tells_which_record_to_look_up() =>
        SourceIncarnation.PositionToVerify(Known).ShouldBe(Known.Positions[1]);

    [Fact]
    public void A_topic_made_anew_is_told_by_its_id_however_long_it_is_and_read_from_its_first_record() =>
        SourceIncarnation.Decide(Known with { TopicId = AnotherId, Log = new(5, 5_000) }).ShouldBe(new IncarnationDecision.Restart(GapReason.Recreated, 100, 5, 4));

    [Fact]
    public void Where_brokers_tell_no_id_another_record_or_a_log_that_is_too_short_tells_it()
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
    public void An_id_that_was_not_known_is_noted() =>
        SourceIncarnation.Decide(Known with { Row = Known.Row! with { TopicId = "" } }).ShouldBe(new IncarnationDecision.Continue(Known.Row!));

    [Theory]
    // The log is truncated to 60, before the furthest shard. The slowest shard is at 40.
    [InlineData(60, 40)]
    // The log is truncated before all shards.
    [InlineData(30, 30)]
    public void A_log_that_lost_its_end_with_a_broker_is_read_again_from_where_the_hindmost_shard_stood(int end, int begin) =>
        SourceIncarnation.Decide(Known with { Log = new(0, end), Found = null })
        .ShouldBe(new IncarnationDecision.Restart(GapReason.BeyondEnd, 100, begin, 4) { NewerThanMs = SourceIncarnation.PositionToVerify(Known)!.LastTimestampMs });

    [Fact]
    public void A_log_that_was_cut_back_and_has_grown_again_is_told_by_the_record_before_the_position() =>
        SourceIncarnation.Decide(Known with { Found = Other })
        .ShouldBe(new IncarnationDecision.Restart(GapReason.BeyondEnd, 100, 40, 4) { NewerThanMs = SourceIncarnation.PositionToVerify(Known)!.LastTimestampMs });

    [Fact]
    public void What_nobody_has_read_begins_where_the_topic_says_and_a_partition_that_was_added_at_its_first_record()
    {
        var latest = new StartPosition(StartKind.Latest);
        var facts = new IncarnationFacts { Log = new(0, 200), TopicId = Id, Start = latest };
        SourceIncarnation.Decide(facts).ShouldBe(new IncarnationDecision.First(latest, 0));
        SourceIncarnation.Decide(facts with { IsGrown = true }).ShouldBe(new IncarnationDecision.First(new StartPosition(StartKind.Earliest), 0));
        // A row without a position does not identify the log of its incarnation.
        SourceIncarnation.Decide(facts with { Row = new PartitionRow(Partition, 4, 2) }).ShouldBe(new IncarnationDecision.First(latest, 3));
    }
}
