using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Tests.Engine.Brokers;

/// <summary>
/// Tests where shards resume on a mirror. A mirror is written as words: a record is a value, optionally with "@SECOND" and "/KEY", and "-" is an offset
/// without a record. A record's default time is the position of its letter in the alphabet.
/// </summary>
public sealed class PartitionPlacementTests
{
    private const long Shift = OffsetNumbering.ShiftStep, StartMs = 1_800_000_000_000;
    private static readonly TopicPartition Partition = new("T", 0);

    [Theory]
    [InlineData("a b c d e", "c", "d e", true)]
    [InlineData("c d", "c", "d", true)]
    [InlineData("a - b - c - d", "b", "c d", true)]
    [InlineData("a@1 b@1 c@1 d@1", "b@1", "c d", true)]
    [InlineData("a@900 b@5 c@2 d@1 e@7", "c@2", "d e", true)]
    // Repeats: around the position, after it, interrupted by another restart, and cut off at the end.
    [InlineData("a b c d b c d e", "c", "d e", true)]
    [InlineData("a b c d c d e", "a", "b c d e", true)]
    [InlineData("a b c d b a b c d e", "c", "d e", true)]
    [InlineData("a b c d a b", "c", "d", true)]
    // A duplicate of the source is no repeat of the mirror.
    [InlineData("a b c a d", "b", "c a d", true)]
    [InlineData("a b c a d", "a", "d", false)]
    [InlineData("a/1 a/2 b", "a", "b", false)]
    // The mirror lags, starts late, is compacted or empty, or has an outlier.
    [InlineData("a b e f", "d", "e f", false)]
    [InlineData("e f", "c", "e f", false)]
    [InlineData("a d", "b", "d", false)]
    [InlineData("", "b", "", false)]
    [InlineData("a x@900 b c f g y@1 h", "e", "f g y h", false)]
    public void A_shard_resumes_after_its_record(string mirror, string last, string unread, bool isExact)
    {
        var placement = Place(mirror, Source(At(100, last)));

        string.Join(' ', Read(mirror, placement, 100).Select(ValueOf)).ShouldBe(unread);
        placement.IsExact.ShouldBe(isExact);
        Read(mirror, placement, 100).ShouldAllBe(record => record.Offset >= Shift && record.BatchId == null);
    }

    [Theory]
    [InlineData(5_000, 499)]
    [InlineData(100, 1_400)]
    public void The_offsets_that_were_not_searched_for_repeats_are_counted(long limit, long unread)
    {
        var mirror = string.Join(' ', Enumerable.Range(1, 1_500).Select(second => $"a@{second}"));

        Place(mirror, Source(At(100, "a@1")), limit).UnreadCount.ShouldBe(unread);
        Place(mirror, Source(At(100, "a@900")), limit: 5_000).UnreadCount.ShouldBe(0);
    }

    [Fact]
    public void Records_between_the_positions_keep_their_offsets_if_the_source_had_no_gaps()
    {
        const string Mirror = "a b - c b c d e";
        var placement = Place(Mirror, Source(At(11, "a"), At(14, "d"), At(13, null)));

        Read(Mirror, placement, 11).Select(record => (ValueOf(record), record.Offset, record.BatchId))
            .ShouldBe([("b", 11, null), ("c", 12, null), ("d", 13, null), ("e", Shift + 7, null)]);
        (placement.IsExact, placement.RepeatCount, placement.Backlog).ShouldBe((true, 2, 7));
    }

    [Fact]
    public void Between_markers_only_the_records_of_open_batches_keep_their_ids_and_the_slowest_shard_owns_the_others()
    {
        const string Mirror = "a b c d e";
        var source = Source(At(20, "e"), At(11, "a")) with { OpenRecords = [new OpenRecord(14, RecordOf("c", 0).TimestampMs)] };

        var placement = Place(Mirror, source);

        var records = Read(Mirror, placement, 11);
        records.Single(record => record.BatchId is null).Offset.ShouldBe(14);
        records.Select(record => record.Offset).ShouldBe([11, 14, 15, 16]);
        records.Select(record => record.BatchId).OfType<string>().ShouldAllBe(id => Murmur2.Partition(id, 2) == 1 && OffsetNumbering.ShiftIn(id) == Shift);
        placement.UnidentifiedCount.ShouldBe(0);
    }

    [Fact]
    public void An_open_batch_that_fits_several_records_is_reported_and_gives_its_id_to_none()
    {
        const string Mirror = "a b@5 c@5 d@5 e@9";
        var placement = Place(Mirror, Source(At(11, "a"), At(30, "e@9")) with { OpenRecords = [new OpenRecord(20, StartMs + 5_000)] });

        Read(Mirror, placement, 11).ShouldAllBe(record => record.BatchId != null);
        placement.UnidentifiedCount.ShouldBe(1);
    }

    [Fact]
    public void A_second_switch_gives_no_record_to_a_batch_that_the_first_has_not_identified()
    {
        const string Mirror = "a b@5 c@5 d@9";
        var first = Place(Mirror, Source(At(11, "a"), At(30, "b@5")));
        OpenRecord[] open = [new(20, StartMs + 5_000), new(Shift + 3, StartMs + 9_000)];
        var source = Source(At(12, "b@5"), At(Shift + 4, "d@9")) with { Numbering = first.Numbering, OpenRecords = open };

        var second = PartitionPlacement.Of(Search(Mirror, source, limit: 100), 2 * Shift);

        Read(Mirror, second, 12).Where(record => record.BatchId is null).Select(record => (ValueOf(record), record.Offset)).ShouldBe([("d", Shift + 3)]);
        second.UnidentifiedCount.ShouldBe(1);
    }

    // The open record has the time 5, and the positions follow the records "a@1" and "z@9".
    [Theory]
    [InlineData("a@1 b@3 c@5 d@7", "c")]
    [InlineData("b@3 c@5 d@7 z@9", "c")]
    [InlineData("a@1 b@7 c@5 d@6 z@9", "c")]
    // The mirror lags or starts late, directly beside the match.
    [InlineData("a@1 b@3 c@5", null)]
    [InlineData("c@5 d@7 z@9", null)]
    // A producer has continued on the mirror, with the time of the position.
    [InlineData("a@1 b@3 c@5 n@9", null)]
    // With unordered timestamps, the missing records can have any time.
    [InlineData("a@1 c@5 b@3 d@7", null)]
    [InlineData("b@3 d@7 c@5 z@9", null)]
    public void An_open_batch_keeps_its_id_only_if_the_mirror_cannot_lack_a_record_of_its_time(string mirror, string? identified)
    {
        var placement = Place(mirror, Source(At(11, "a@1"), At(30, "z@9")) with { OpenRecords = [new OpenRecord(20, StartMs + 5_000)] });

        Read(mirror, placement, 11).Where(record => record is { Offset: 20, BatchId: null }).Select(ValueOf).SingleOrDefault().ShouldBe(identified);
        placement.UnidentifiedCount.ShouldBe(identified is null ? 1 : 0);
    }

    [Theory]
    [InlineData(0, null, "a b c d", true)]
    [InlineData(50, 3L, "c d", false)]
    public void A_shard_that_has_read_nothing_resumes_where_its_topic_began(long begin, long? second, string unread, bool isExact)
    {
        var source = Source(At(begin, null)) with { Row = new PartitionRow(Partition, 1, 0) { Next = begin } };

        var placement = Place("a b c d", source.StartedAt(StartMs + (second * 1_000)));

        string.Join(' ', Read("a b c d", placement, begin).Select(ValueOf)).ShouldBe(unread);
        placement.IsExact.ShouldBe(isExact);
        placement.TimedPositions.Count().ShouldBe(isExact ? 0 : 1);
    }

    [Fact]
    public void A_mirror_that_starts_after_a_later_position_starts_late_for_an_unread_shard_too() =>
        Place("e f", Source(At(0, null), At(2, "b")).StartedAt(0)).StartsLate.ShouldBeTrue();

    [Fact]
    public void Positions_that_nothing_supports_are_refused_until_an_operator_gives_a_time()
    {
        Should.Throw<PlacementException>(() => Place("a b", Source(At(7, null)))).Failure.ShouldBe(PlacementFailure.NothingKnown);
        Should.Throw<PlacementException>(() => Place("a b c d", Source(At(7, "d")), limit: 3)).Failure.ShouldBe(PlacementFailure.LimitReached);
        Should.Throw<PlacementException>(() => Place("a b c d", Source(At(1, "a"), At(3, "d")))).Failure.ShouldBe(PlacementFailure.ForeignRecords);

        Read("a b", Place("a b", Source(At(7, null)).ResumedAt(StartMs + 2_000)), 7).Select(ValueOf).ShouldBe(["b"]);
    }

    [Fact]
    public void The_search_reads_only_the_margins_around_the_position()
    {
        var mirror = string.Join(' ', Enumerable.Range(0, 20_000).Select(second => $"r{second}@{second}"));

        var search = Search(mirror, Source(At(5, "r9000@9000")), limit: 100_000);

        (search.From, search.ReadCount).ShouldBe((8_880, 1_121));
    }

    [Theory]
    [InlineData(4L, Shift + 4)]
    [InlineData(1L, 12)]
    [InlineData(null, 12)]
    public void The_rest_of_a_warm_history_ends_where_the_mirror_has_its_first_live_record(long? liveFrom, long warmUntil)
    {
        var source = Source(At(12, "b")) with { Row = new PartitionRow(Partition, 1, 0) { Next = 10, GapTo = 1_000_000 } };

        Place("a b c d e", source).RowWith("id", liveFrom).WarmUntil.ShouldBe(warmUntil);
    }

    [Fact]
    public void A_repetition_that_starts_before_the_search_is_no_exact_position_even_at_the_former_offset()
    {
        var seconds = Enumerable.Range(0, 400).Concat(Enumerable.Range(0, 402));
        var mirror = string.Join(' ', seconds.Select(second => $"r{second}@{second}"));

        var placement = Place(mirror, Source(At(400, "r399@399")), limit: 1_000);

        Read(mirror, placement, 400).Select(ValueOf).ShouldBe(["r400", "r401"]);
        placement.IsExact.ShouldBeFalse();
    }

    [Fact]
    public void An_unread_partition_keeps_its_records_without_a_timestamp()
    {
        var search = new MirrorSearch(Source(At(0, null)).StartedAt(0), new LogRange(0, 2), limit: 2);
        for (var offset = 0; offset < 2; offset++) search.Add(MirrorRecord.Of(RecordOf("a", offset) with { TimestampMs = -1 }, headers: 0));

        PartitionPlacement.Of(search, Shift).Backlog.ShouldBe(2);
    }

    [Fact]
    public void Records_that_differ_only_in_their_headers_are_no_repeats()
    {
        var records = new MirrorRecords();
        foreach (var (offset, headers) in ((int[])[1, 2, 2]).Index()) records.Add(MirrorRecord.Of(RecordOf("a", offset), headers));

        records.All.Select(record => record.Offset).ShouldBe([0, 1]);
    }

    [Fact]
    public void The_start_of_a_replaced_log_is_not_the_start_of_its_mirror()
    {
        var source = (Source(At(0, null)) with { Row = new PartitionRow(Partition, 1, 1, GapFrom: 50, GapTo: 0, "re-created") { Next = 0 } }).StartedAt(0);

        Should.Throw<PlacementException>(() => Place("a b", source)).Failure.ShouldBe(PlacementFailure.NothingKnown);
        Place("", source).IsExact.ShouldBeTrue();
    }

    [Theory]
    [InlineData(14, new long[] { 14, 15 })]
    [InlineData(15, new long[] { 11, 12, 13, 14, 15 })]
    public void An_unread_offset_is_displaced_unless_its_record_keeps_it(long last, long[] displaced)
    {
        var placement = Place("a b c d e", Source(At(11, "a"), At(last, "d")));

        ((long[])[10, 11, 12, 13, 14, 15]).Where(placement.Displaces).ShouldBe(displaced);
    }

    // The opener compares the record at this offset with the digest of a position, and takes a difference for a replaced log.
    [Theory]
    [InlineData(14, 1L)]
    [InlineData(15, null)]
    public void A_stored_offset_names_a_record_of_the_brokers_only_if_it_is_certain(long last, long? brokerOffset) =>
        Place("a b c d e", Source(At(11, "a"), At(last, "d"))).Numbering.BrokerOffsetOf(11).ShouldBe(brokerOffset);

    [Fact]
    public void Retention_of_the_mirror_counts_as_a_gap_only_for_records_that_a_shard_has_yet_to_read()
    {
        var numbering = Place("a b c d e", Source(At(11, "b"), At(13, "d"))).Numbering;

        ((long[])[0, 2, 3, 4, 5]).Select(low => numbering.StoredRange(new LogRange(low, 5)).Low).ShouldBe([0, 0, 12, 13, Shift + 5]);
        numbering.CountBetween(12, Shift + 5).ShouldBe(2);
        numbering.RestartOffset(numbering.StoredRange(new LogRange(0, 5)).Low, new LogRange(0, 5)).ShouldBe(0);
    }

    [Fact]
    public void The_stored_form_of_a_numbering_does_not_change()
    {
        RoutingRule[] rules = [new("offsets shift", "2000000000000"), new("offsets METERS 3 1", "9 2 11 4 2 0 15 7 1 1")];

        var numbering = StoreNumbering.FromRules(rules);

        var placed = numbering.Of(new SourcePartition("METERS", 3, 1));
        (placed.Shift, placed.ShiftedFrom, placed.SlowestShard).ShouldBe((2 * Shift, 9, 2));
        placed.Spans.ShouldBe([new OffsetSpan(11, 4, 2), new OffsetSpan(15, 7, 1, IsRenamed: true)]);
        numbering.Of(new SourcePartition("METERS", 4, 1)).StoredPosition(5).ShouldBe((2 * Shift) + 5);
        numbering.ToRules().ShouldBe(rules);
    }

    private static PartitionPosition At(long next, string? last) => last is null
        ? new PartitionPosition(Partition, next, -1, 0)
        : new PartitionPosition(Partition, next, RecordOf(last, 0).TimestampMs, Checksum.Of(RecordOf(last, 0).Value.Span));

    private static StoredSource Source(params PartitionPosition[] positions) =>
        new(new PartitionRow(Partition, 1, 0) { Next = 0 }, [.. positions.Select((position, shard) => new ShardPosition(new ShardId(shard), position))]);

    private static PartitionPlacement Place(string mirror, StoredSource source, long limit = 100) => PartitionPlacement.Of(Search(mirror, source, limit), Shift);

    private static MirrorSearch Search(string mirror, StoredSource source, long limit)
    {
        var records = RecordsOf(mirror);
        var search = new MirrorSearch(source, new LogRange(0, records.Count == 0 ? 0 : records[^1].Offset + 1), limit);
        if (search.SinceMs is { } sinceMs)
            search.BeginAt(records.Where(record => record.TimestampMs >= sinceMs).Select(record => record.Offset).FirstOrDefault(search.Log.High));
        foreach (var record in records.Where(record => record.Offset >= search.From))
        {
            if (!search.Add(MirrorRecord.Of(record, headers: 0))) break;
        }

        return search;
    }

    private static List<LogRecord> Read(string mirror, PartitionPlacement placement, long from) =>
    [
        .. RecordsOf(mirror).Where(record => record.Offset >= placement.Numbering.BrokerPosition(from))
            .Select(record => placement.Numbering.Renumber(record, shardCount: 2)).OfType<LogRecord>(),
    ];

    private static List<LogRecord> RecordsOf(string mirror) =>
        [.. mirror.Split(' ', StringSplitOptions.RemoveEmptyEntries).Index().Where(word => word.Item != "-").Select(word => RecordOf(word.Item, word.Index))];

    private static LogRecord RecordOf(string word, long offset)
    {
        var value = word.Split('@', '/')[0];
        var second = word.Split('@') is [_, var time] ? long.Parse(time, provider: null) : value[0] - 'a' + 1;
        var key = word.Split('/') is [_, var text] ? text : "";
        return new LogRecord(Partition, offset, StartMs + (second * 1_000), Encoding.UTF8.GetBytes(value), Encoding.UTF8.GetBytes(key));
    }

    private static string ValueOf(LogRecord record) => Encoding.UTF8.GetString(record.Value.Span);
}
