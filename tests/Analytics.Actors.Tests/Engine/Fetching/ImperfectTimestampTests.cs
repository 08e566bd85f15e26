using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Outputs;
using static Analytics.Actors.Tests.Engine.Fetching.JoinNode;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Checks backlogs whose timestamps do not show the order of arrival.</summary>
public sealed class ImperfectTimestampTests
{
    private const long None = -1;

    public static TheoryData<int> RunLengths => [1, 7, 500];

    private static string StationOfOtherShard =>
        Enumerable.Range(2, 9).Select(number => $"S{number}").First(id => Murmur2.Partition(id, 2) != Murmur2.Partition("S1", 2));

    [Theory]
    [InlineData(1, 12_000)]
    [InlineData(500, 12_000)]
    [InlineData(7, 3 * Hour)]
    public void A_late_producer_does_not_move_the_punctual_records_of_its_partition(int runLength, long lateMs)
    {
        var node = Stopped(runLength);
        node.WriteHours(timeMs =>
        {
            for (var count = 0; count < 8; count++) node.Reading(0, timeMs - lateMs, $"far{count}");
        });
        node.Restart();
        node.RightJoins().ShouldBe(36);
        node.Events.OfType<RecordsOutOfOrder>().Select(records => records.Partition).Distinct().ShouldBe([new TopicPartition("READINGS", 0)]);
    }

    [Theory]
    [InlineData(Past + Minute, 1)]
    [InlineData(None, 0)]
    public void A_record_waits_for_its_predecessor_of_another_shard(long timestamp, int outOfOrder)
    {
        var node = Stopped(shards: 2);
        for (var hour = 0; hour < 3; hour++) node.Price(hour, Past + (hour * Hour));
        node.Reading(1, Past + Hour, StationOfOtherShard);
        node.Reading(1, timestamp);
        node.Restart();
        node.RightJoins().ShouldBe(1);
        node.Events.OfType<RecordsOutOfOrder>().Count().ShouldBe(outOfOrder);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void History_that_is_sent_to_a_running_node_does_not_depend_on_the_number_of_shards(int shards)
    {
        var node = Stopped(shards: shards);
        node.Restart();
        node.Price(9, node.NowMs);
        node.Reading(9, node.NowMs);
        node.AdvanceWithEnds(10_000);

        // End offsets from the millisecond of a fetch count as current.
        node.Advance(100);
        for (var hour = 0; hour < 3; hour++) node.Price(hour, Past + (hour * Hour));
        node.Reading(1, Past + Hour, StationOfOtherShard);
        node.Reading(1, Past + Minute);
        node.AdvanceWithEnds(10_000);
        node.Joins().Select(call => (int?)call.Input["price"]).ShouldBe([9, 1]);
    }

    [Theory]
    [MemberData(nameof(RunLengths))]
    public void A_fast_clock_is_reported_unless_the_order_is_estimated(int runLength)
    {
        var node = Stopped(runLength);
        node.WriteHours(timeMs =>
        {
            if (timeMs == Past + 1_000) node.Reading(0, timeMs + (2 * Hour), "ahead");
        });
        node.Restart();
        node.Events.OfType<RecordsOutOfOrder>().Sum(records => records.Count).ShouldBe(11);
    }

    [Fact]
    public void An_estimated_order_also_corrects_a_record_of_another_shard_that_the_clock_has_passed()
    {
        var node = Stopped("""
            { "topics": { "READINGS": { "order": "estimated", "fields": ["hour"] }, "PRICES": { "fields": ["price"] } },
              "modules": { "m": { "topics": ["PRICES", "READINGS"], "trigger": { "event": ["READINGS"] } } } }
            """, new CoreNodeOptions { Shards = 2 });
        node.Price(0, CoreNode.StartMs);
        node.Restart();
        node.Crash();
        node.Advance(6 * Hour);
        node.Reading(0, CoreNode.StartMs + (2 * Hour), StationOfOtherShard);
        for (var count = 0; count < 8; count++) node.Reading(0, CoreNode.StartMs - Minute, StationOfOtherShard);
        node.Reading(0, CoreNode.StartMs + (50 * Minute));
        node.Price(1, CoreNode.StartMs + Hour);
        node.Restart();
        node.RightJoins().ShouldBe(1);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 20)]
    [InlineData(7, 20)]
    [InlineData(500, 20)]
    public void Timestamps_in_the_future_do_not_hold_their_partition(int runLength, int count)
    {
        var node = Stopped(runLength);
        node.WriteHours(timeMs =>
        {
            for (var left = count; left > 0 && timeMs < Past + Hour; left--) node.Reading(0, CoreNode.StartMs + (1_000 * Hour), "ahead");
        });
        node.Restart();
        node.RightJoins().ShouldBe(36);
        node.Events.OfType<RecordsOutOfOrder>().ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(RunLengths))]
    public void The_newest_records_of_a_fast_clock_stay_at_the_end_of_a_backlog(int runLength)
    {
        var node = Stopped(runLength);
        node.Price(0, Past);
        for (var count = 0; count < 20; count++) node.Price(1, CoreNode.StartMs + (10 * Minute));
        node.Reading(0, Past + Hour);
        node.Restart();
        node.RightJoins().ShouldBe(1);
    }

    [Theory]
    [InlineData(1, None)]
    [InlineData(7, None)]
    [InlineData(500, None)]
    public void A_table_without_timestamps_gets_the_earliest_time(int runLength, long timestamp)
    {
        var node = Stopped(runLength, prices: """ "ttl": "90min", """);
        for (var count = 0; count < 20; count++) node.Price(0, timestamp);
        for (var hour = 0; hour < 3; hour++) node.Reading(0, Past + (hour * Hour));
        node.Restart();
        node.Joins().Select(call => ((int?)call.Input["price"], call.Call.Input.TimeMs)).ShouldBe([(0, Past), (0, Past + Hour), (null, Past + (2 * Hour))]);
        node.Events.OfType<RecordsOutOfOrder>().ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(RunLengths))]
    public void A_record_without_a_timestamp_follows_its_predecessor(int runLength)
    {
        var node = Stopped(runLength);
        node.Reading(0, None);
        node.WriteHours(timeMs => node.Reading((int)((timeMs - Past) / Hour), None));
        node.Restart();
        node.RightJoins().ShouldBe(72);
        node.Joins()[0].Call.Input.TimeMs.ShouldBe(Past);
        node.Joins().Skip(1).Chunk(2).ShouldAllBe(pair => pair[0].Call.Input.TimeMs == pair[1].Call.Input.TimeMs);
    }

    [Theory]
    [InlineData("", """ "trigger": { "event": ["READINGS"] } """)]
    [InlineData(""" "triggers": false, """, """ "trigger": "event" """)]
    [InlineData("", """ "trigger": { "event": ["READINGS"] } }, "onPrice": { "topics": ["PRICES"] """)]
    public void A_topic_that_a_module_only_reads_goes_first_among_equal_timestamps(string prices, string module)
    {
        var node = Stopped(prices: prices, module: module);
        for (var hour = 0; hour < 6; hour++)
        {
            node.Price(hour, Past + (hour * Hour));
            node.Reading(hour, Past + (hour * Hour));
        }

        node.Restart();
        node.RightJoins().ShouldBe(6);
    }

    [Theory]
    [InlineData(""" "trigger": { "event": ["READINGS"] } """, Hour, true)]
    [InlineData(""" "trigger": "event" """, Hour, true)]
    [InlineData(""" "trigger": "event" """, Minute, false)]
    [InlineData(""" "trigger": "event" """, -Hour, false)]
    public void A_table_that_begins_after_its_history_is_reported_once(string module, long laterMs, bool isReported)
    {
        var node = Stopped(module: module);
        node.Log("PRICES", 2).ShouldBeEmpty();
        node.Price(0, Past + laterMs);
        node.Price(0, Past + (3 * Hour), partition: 1);
        for (var hour = 0; hour < 4; hour++) node.Reading(0, Past + (hour * Hour));
        node.Restart();

        // The next owner finds a table whose next record is far ahead of the readings.
        node.Crash();
        node.Reading(0, Past + (4 * Hour));
        node.Price(1, Past + (5 * Hour));
        node.Restart();
        node.Events.OfType<TableAfterHistory>().Select(late => (late.Table, late.Topic)).ShouldBe(isReported ? [("PRICES", "READINGS")] : []);
    }

    [Fact]
    public void Many_untimed_records_do_not_end_the_backlog_that_follows_them()
    {
        var node = Stopped(runLength: 5);
        for (var count = 0; count < 30; count++) node.Reading(0, None);
        node.Reading(1, Past);
        node.Restart();
        node.Joins()[^1].Call.Input.TimeMs.ShouldBe(Past);
    }

    [Fact]
    public void Topics_without_any_timestamp_use_the_time_of_the_node()
    {
        var node = Stopped();
        node.Reading(0, None);
        node.Restart();
        node.Crash();
        node.Advance(Hour);
        node.Reading(1, None);
        node.Restart();
        node.AdvanceWithEnds(Minute);
        node.Produce("READINGS", """{"stationId":"S1"}""", timestampMs: None);
        node.Joins().Select(call => call.Call.Input.TimeMs - CoreNode.StartMs).ShouldBe([0, Hour, Hour + Minute]);
    }
}
