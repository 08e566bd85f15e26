using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Checks that related topics are merged by timestamp, and that no input can hold them without end.</summary>
public sealed class TimeOrderTests
{
    private const long Minute = 60_000, Hour = 60 * Minute, Past = CoreNode.StartMs - (6 * Hour);

    private static readonly TopicPartition SecondPrices = new("PRICES", 1);

    [Theory]
    [InlineData("timestamp", true)]
    [InlineData("arrival", false)]
    public void A_reading_meets_the_price_of_its_hour_unless_the_topic_opts_out(string order, bool isOrdered)
    {
        var node = Stopped($$""" "order": "{{order}}", """);
        WriteHours(node);
        node.Restart();
        Pairs(node).Count.ShouldBe(72);
        Pairs(node).TrueForAll(pair => pair.Hour == pair.Price).ShouldBe(isOrdered);
    }

    [Fact]
    public void An_idle_partition_delays_nothing_and_the_ttl_follows_the_records()
    {
        var node = Stopped(""" "ttl": "22min", """);
        node.Log("PRICES", 1).ShouldBeEmpty();
        WriteHours(node);
        node.Restart();
        Pairs(node).Count(pair => pair.Price == pair.Hour).ShouldBe(6 * 5);
        node.Core.WaitsOf(node.Shard.Id).ShouldBeEmpty();
    }

    [Fact]
    public void A_backlog_keeps_its_time_when_a_new_module_relates_it_to_a_live_topic()
    {
        var node = Stopped(""" "ttl": "58min", """, callsMax: 10).Hold("m");
        WriteHours(node);
        node.Restart();
        node.Produce("OTHER", """{"stationId":"S1"}""");
        node.AdvanceWithEnds(1_000);
        node.Calls.Select(call => call.Module).ShouldBe(["m", "other"]);

        node.Calls.Clear();
        node.Module("m", _ => CoreNode.Nothing).Restart(PipelineFiles.Valid("""
            { "topics": { "PRICES": { "ttl": "58min", "fields": ["price"] }, "READINGS": { "fields": ["hour"] }, "OTHER": {} },
              "modules": { "m": { "topics": ["PRICES", "READINGS"], "requires": "any", "trigger": { "event": ["READINGS"] } },
                           "other": { "topics": ["OTHER", "PRICES"] } } }
            """));
        node.AdvanceWithEnds(5_000);
        Pairs(node).Count(pair => pair.Hour == pair.Price).ShouldBe(72);
    }

    [Fact]
    public void A_partition_without_a_leader_holds_only_related_topics_and_only_for_thirty_seconds()
    {
        var node = WithLeaderlessPrices();
        node.Produce("OTHER", """{"stationId":"S1"}""");
        node.AdvanceWithEnds(29_000);
        node.Calls.ShouldHaveSingleItem().Module.ShouldBe("other");
        node.Core.WaitsOf(node.Shard.Id).ShouldHaveSingleItem().Awaited.ShouldBe(["PRICES[1]"]);

        node.AdvanceWithEnds(2_000);
        Pairs(node).Count.ShouldBe(72);
        node.Core.WaitsOf(node.Shard.Id).ShouldHaveSingleItem().Stalled.ShouldBe(["PRICES[1]"]);

        node.Leaderless.Clear();
        node.AdvanceWithEnds(2_000);
        node.Events.OfType<RecordsOutOfOrder>().ShouldHaveSingleItem().Partition.ShouldBe(SecondPrices);
        node.Core.WaitsOf(node.Shard.Id).ShouldBeEmpty();
    }

    [Fact]
    public void A_partition_that_opens_late_is_awaited_again()
    {
        var node = WithLeaderlessPrices();
        node.Send(new SourceClosed(SecondPrices));
        node.AdvanceWithEnds(35_000);
        node.Core.WaitsOf(node.Shard.Id).ShouldHaveSingleItem().Stalled.ShouldBe(["PRICES[1]"]);
        node.Send(new SourceOpened(new SourceOpening(SecondPrices, 0, 0, First: 0, SkipTo: null, new SourceRules(SecondPrices, 0, [new RulesFrom(0, 0)]))));
        node.Core.WaitsOf(node.Shard.Id).SelectMany(wait => wait.Stalled).ShouldBeEmpty();
    }

    [Fact]
    public void A_stopped_partition_holds_nothing()
    {
        var node = WithLeaderlessPrices();
        node.Send(new SourceOpened(new SourceOpening(SecondPrices, 0, 0, First: 1, SkipTo: null, new SourceRules(SecondPrices, 0, [new RulesFrom(0, 0)]))));
        Pairs(node).Count.ShouldBe(72);
    }

    [Fact]
    public void A_new_topic_with_old_records_does_not_set_the_clock_of_its_group_back()
    {
        var node = Stopped();
        node.Restart();
        node.Produce("READINGS", """{"stationId":"S1"}""");
        node.Write("ALARMS", """{"stationId":"S1"}""", timestampMs: Past);
        node.Restart(PipelineFiles.Valid("""
            { "topics": { "ALARMS": {}, "PRICES": {}, "READINGS": {} },
              "modules": { "m": { "topics": ["ALARMS", "PRICES", "READINGS"], "requires": "any" } } }
            """));
        node.Calls.Select(call => call.Call.Input.TimeMs).ShouldBe([CoreNode.StartMs, CoreNode.StartMs]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(500)]
    public void With_an_estimated_order_a_clock_that_is_an_hour_ahead_delays_neither_a_backlog_nor_live_traffic(int runLength)
    {
        var node = Stopped(runLength: runLength, readings: """ "order": "estimated", """);
        WriteHours(node, minute =>
        {
            if (minute % 50 == 25) node.Write("READINGS", """{"stationId":"ahead"}""", timestampMs: Past + (minute * Minute) + Hour);
        });
        node.Restart();
        Pairs(node).Count(pair => pair.Hour == pair.Price).ShouldBe(72);

        node.Produce("PRICES", """{"stationId":"S1","price":7}""", timestampMs: node.NowMs + Hour);
        node.Produce("READINGS", """{"stationId":"S1","hour":7}""");
        Pairs(node)[^1].ShouldBe((7, 7));
    }

    [Fact]
    public void An_import_that_never_catches_up_does_not_starve_live_records()
    {
        var node = Stopped(callsMax: 5).Hold("m");
        node.Restart();
        for (var second = 0; second < 60; second++)
        {
            for (var count = 0; count < 2; count++) node.Produce("READINGS", """{"stationId":"S1"}""", timestampMs: Past + second);
            if (second == 8) node.Produce("READINGS", """{"stationId":"live"}""", partition: 1);
            node.AdvanceWithEnds(1_000);
            node.Complete("m", "S1", CoreNode.Nothing);
        }

        node.Core.HasWaitingRuns(node.Shard.Id).ShouldBeTrue();
        node.Calls.ShouldContain(call => call.Station == "live");
    }

    [Theory]
    [InlineData(20, long.MaxValue)]
    [InlineData(10_000, 220)]
    public void A_blocked_module_holds_only_its_own_group_within_both_limits(int callsMax, long bytesMax)
    {
        // Two runs are buffered while the station is loaded, and the size of their calls is known only afterwards.
        var node = Stopped(runLength: 5, callsMax: callsMax, bytesMax: bytesMax).Hold("m");
        WriteHours(node);
        node.Restart();
        node.Shard.Calls.Modules.Returned("m", hasContext: false);
        node.AdvanceWithEnds(20_000);
        node.Produce("OTHER", """{"stationId":"S1"}""");
        node.Uploads("other").ShouldHaveSingleItem();
        node.Shard.Calls.PendingCount.ShouldBeInRange(10, 20);
        node.Core.WaitsOf(node.Shard.Id).ShouldHaveSingleItem().Reason.ShouldBe(WaitReason.Capacity);
        node.Shard.Calls.OldestPendingMs.ShouldBe(CoreNode.StartMs);

        while (node.WaitingCalls.Count > 0) node.Complete("m", "S1", CoreNode.Nothing);
        Pairs(node).Count(pair => pair.Hour == pair.Price).ShouldBe(72);
        node.Shard.Calls.InputBytes.ShouldBe(0);
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty();
    }

    [Fact]
    public void Calls_that_wait_for_a_missing_topic_cannot_block_the_clock_that_ends_their_wait()
    {
        var node = Stopped(callsMax: 5, requires: "all");
        for (var count = 0; count < 20; count++) node.Write("READINGS", """{"stationId":"S1","hour":0}""", timestampMs: Past);
        node.Restart();
        node.AdvanceWithEnds(20_000);
        Pairs(node).Count.ShouldBe(20);
    }

    [Fact]
    public void A_silent_shard_holds_for_thirty_seconds()
    {
        var node = new CoreNode("""
            { "lookups": { "sites": { "entries": { "D1": "S1" } } },
              "topics": { "DEVICES": { "station": { "lookup": "sites", "by": "id" } }, "PRICES": {} },
              "modules": { "m": { "topics": ["DEVICES", "PRICES"], "requires": "any" } } }
            """, new CoreNodeOptions { Adjust = settings => settings with { ReportsLogEnds = true } }) { LosesMessages = true };
        node.Restart();
        node.Produce("PRICES", """{"stationId":"S1"}""");
        node.AdvanceWithEnds(29_000);
        node.Calls.ShouldBeEmpty();
        node.AdvanceWithEnds(2_000);
        node.Calls.ShouldHaveSingleItem();
        node.Events.OfType<InputStalled>().ShouldHaveSingleItem();
    }

    private static CoreNode WithLeaderlessPrices()
    {
        var node = Stopped();
        WriteHours(node);
        node.Write("PRICES", """{"stationId":"S2","price":0}""", partition: 1, timestampMs: Past);
        node.Leaderless.Add(SecondPrices);
        node.Restart();
        return node;
    }

    private static CoreNode Stopped(
        string prices = "", int runLength = 10, int callsMax = 10_000, long bytesMax = long.MaxValue, string requires = "any", string readings = "") =>
        JoinNode.Stopped($$"""
            { "topics": { "PRICES": { {{prices}} "fields": ["price"] }, "READINGS": { {{readings}} "fields": ["hour"] }, "OTHER": {} },
              "modules": { "m": { "topics": ["PRICES", "READINGS"], "requires": "{{requires}}", "trigger": { "event": ["READINGS"] } },
                           "other": { "topics": ["OTHER"] } } }
            """, new CoreNodeOptions { RunLengthMax = runLength, Adjust = settings => settings with { CallsInFlight = callsMax, CallBytes = bytesMax } });

    // Writes a price at every full hour and a reading every five minutes.
    private static void WriteHours(CoreNode node, Action<int>? afterReading = null)
    {
        for (var minute = 0; minute < 360; minute += 5)
        {
            if (minute % 60 == 0) node.Write("PRICES", $$"""{"stationId":"S1","price":{{minute / 60}}}""", timestampMs: Past + (minute * Minute));
            node.Write("READINGS", $$"""{"stationId":"S1","hour":{{minute / 60}}}""", timestampMs: Past + (minute * Minute));
            afterReading?.Invoke(minute);
        }
    }

    private static List<(int? Hour, int? Price)> Pairs(CoreNode node) =>
        [.. node.Calls.Where(call => call is { Module: "m", Station: "S1" }).Select(call => ((int?)call.Input["hour"], (int?)call.Input["price"]))];
}
