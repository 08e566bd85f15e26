using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.Fetching.JoinNode;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Checks backlogs whose lookup is newer than the records of its devices, or is removed meanwhile.</summary>
public sealed class LookupBacklogTests
{
    private const string Sites = """
        { "lookups": { "sites": { "source": "SITES", "hold": "1h", "holdItems": 2 } },
          "topics": { "POWER": { "station": { "lookup": "sites", "by": "charger" }, "fields": ["n"] } },
          "modules": { "m": { "topics": ["POWER"] } } }
        """;

    [Theory]
    [InlineData(1, 1, 0)]
    [InlineData(3, 2, 0)]
    [InlineData(3, 500, 0)]
    [InlineData(2, 2, 40)]
    [InlineData(2, 2, 80)]
    public void The_first_entry_applies_to_earlier_records_and_later_entries_keep_their_time(int shards, int runLength, int crashStep)
    {
        var node = Stopped(Sites, new CoreNodeOptions { Shards = shards, RunLengthMax = runLength });
        for (var number = 0; number < 30; number++) node.Write("POWER", Sample(number), timestampMs: Past + (number * 10 * Minute));
        for (var charger = 0; charger < 3; charger++) node.Write("SITES", Entry(charger, "X"), timestampMs: Past + (4 * Hour));
        node.Write("SITES", Entry(2, "Y"), partition: 1, timestampMs: Past + (4 * Hour) + (30 * Minute));
        node.Start();
        for (var step = 0; step < crashStep; step++) node.Step().ShouldBeTrue();
        node.Restart();
        node.AdvanceWithEnds(10_000);

        node.DeadLetters.ShouldBeEmpty();
        node.Calls.Select(call => (call.Station, (int)call.Input["n"]!)).Distinct().OrderBy(call => call.Station)
            .ShouldBe(Enumerable.Range(0, 30).Select(number => (number == 29 ? "Y" : "X", number)));
    }

    [Fact]
    public void A_device_whose_entry_was_removed_does_not_take_its_next_entry_early()
    {
        var node = Stopped(Sites, new CoreNodeOptions());
        node.Write("SITES", Entry(0, "X"), timestampMs: Past);
        node.Write("SITES", """{"id":"C0","station":null}""", timestampMs: Past + Minute);
        node.Restart();
        node.Crash();
        node.Advance(6 * Hour);
        node.Write("POWER", Sample(0), timestampMs: node.NowMs - (5 * Hour));
        node.Write("SITES", Entry(0, "Y"), timestampMs: node.NowMs - Hour);
        node.Restart();
        node.AdvanceWithEnds(10_000);
        node.DeadLetterReasons.ShouldBe(["unknown-device"]);
    }

    [Fact]
    public void An_early_entry_does_not_override_the_entries_that_follow_it()
    {
        var node = Stopped(Sites, new CoreNodeOptions { RunLengthMax = 10 });
        node.Restart();
        node.Produce("POWER", Sample(1));
        node.Crash();
        node.Write("SITES", Entry(0, "X"), timestampMs: Past);
        node.Write("SITES", Entry(0, "Y"), timestampMs: Past + Hour);
        node.Write("POWER", Sample(0), timestampMs: -1);
        node.Restart();
        node.Produce("POWER", Sample(3));
        node.Calls[^1].Station.ShouldBe("Y");
    }

    [Fact]
    public void The_first_entries_follow_a_new_position_of_the_lookup()
    {
        var node = Stopped(Sites, new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = 3, OutboxBytesMax = 2_000 } }).Hold("m");
        for (var number = 0; number < 60; number++) node.Write("POWER", Sample(3 * number), timestampMs: Past + number);
        node.Write("POWER", Sample(1), timestampMs: Past + Minute);
        foreach (var (charger, station) in ((int, string)[])[(0, "X"), (1, "wrong"), (1, "right")])
            node.Write("SITES", Entry(charger, station), timestampMs: Past + (5 * Hour));
        node.Restart();
        node.AdvanceWithEnds(2_000);

        var sites = new TopicPartition("SITES", 0);
        node.Send(new SourceOpened(new SourceOpening(sites, 1, Begin: 2, 0, null, new SourceRules(sites, 1, [new RulesFrom(0, 0)]))));
        node.Module("m", _ => CoreNode.Nothing).Complete("m", "X", CoreNode.Nothing);
        node.AdvanceWithEnds(20_000);
        node.Calls.Select(call => call.Station).Distinct().ShouldBe(["X", "right"]);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("""{"advance":1000}""", true)]
    public void An_offline_run_reads_ahead_up_to_the_first_directive(string directive, bool isRejected)
    {
        using var output = new StringWriter();
        TraceFile.Run(PipelineFiles.Valid(Sites), new Dictionary<string, IModule>(), "records", $$"""
            {"topic":"POWER","timestamp":{{Past}},"value":{{Sample(0)}}}
            {{directive}}
            {"topic":"SITES","timestamp":{{Past + (5 * Hour)}},"value":{{Entry(0, "X")}}}
            """, output);
        output.ToString().Contains("unknown-device", StringComparison.Ordinal).ShouldBe(isRejected);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void Forwarded_items_keep_their_order_after_their_lookup_was_removed(int shards, bool keepsOtherLookup)
    {
        const string Other = """ "fixed": { "entries": { "S1": "X" } } """;
        var options = new CoreNodeOptions { Shards = shards, RunLengthMax = 10, Adjust = settings => settings with { CallsInFlight = 5 } };
        var node = Stopped(Joined($$""" "sites": { "source": "CHARGERS" }, {{Other}} """, "sites", "fixed"), options).Hold("m");
        node.WriteHours();
        node.Restart();
        node.AdvanceWithEnds(3_000);
        node.Joins().ShouldHaveSingleItem();

        // The second restart shows that the shards remember the channel.
        node.Restart(PipelineFiles.Valid(keepsOtherLookup ? Joined(Other, "fixed") : Joined("")));
        node.AdvanceWithEnds(3_000);
        node.Reading(5, Past + (6 * Hour) - Minute);
        node.Calls.Clear();
        node.Module("m", _ => CoreNode.Nothing).Restart();
        node.AdvanceWithEnds(10_000);

        node.RightJoins().ShouldBe(37);
        node.Events.OfType<InputStalled>().ShouldBeEmpty();
        node.Core.Running.ShouldAllBe(shard => shard.Outputs.Channels.Retired.Count == 0);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_batch_waits_for_the_items_that_were_read_ahead_of_their_stations(int shards, bool removesLookup)
    {
        var options = new CoreNodeOptions { Shards = shards, RunLengthMax = 10, Adjust = settings => settings with { CallsInFlight = 5 } };
        var node = Stopped(WithLists(Joined(""" "sites": { "entries": { "S1": "X" } } """, "sites")), options).Hold("m");
        node.WriteHours();
        node.Restart();
        node.AdvanceWithEnds(3_000);
        if (removesLookup) node.Restart(PipelineFiles.Valid(WithLists(Joined(""))));
        node.AdvanceWithEnds(15_000);
        node.Module("m", _ => CoreNode.Result("""{"ok":1}""")).Restart();
        node.AdvanceWithEnds(10_000);

        node.DeadLetters.ShouldBeEmpty();
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty();
        node.Uploads("m").Count.ShouldBe(36);

        static string WithLists(string pipeline) =>
            pipeline.Replace("\"fields\": [\"hour\"]", "\"envelope\": [\"list\", \"object\"], \"fields\": [\"hour\"]", StringComparison.Ordinal);
    }

    [Fact]
    public void A_window_of_a_keyed_source_waits_for_the_items_that_were_read_ahead_of_their_stations()
    {
        const string Keyed = """
            { "lookups": { "sites": { "entries": { "S1": "X" } } },
              "topics": { "SITE": { "source": "READINGS", "station": { "lookup": "sites", "by": "stationId" } },
                          "READINGS": { "keyed": true, "fields": ["hour"] }, "PRICES": { "fields": ["price"] } },
              "modules": { "site": { "topics": ["SITE"] },
                           "m": { "topics": ["PRICES", "READINGS"], "trigger": { "event": ["READINGS"] },
                                  "batch": { "kind": "window", "length": "1h", "deadline": "1s", "retention": "5s" }, "callTimeout": "5min" } } }
            """;
        var node = Stopped(Keyed, new CoreNodeOptions { RunLengthMax = 10, Adjust = settings => settings with { CallsInFlight = 5 } });
        node.Hold("m").WriteHours();
        node.Restart();
        // Each call takes three seconds, so the backlog lasts longer than a deadline waits for a stalled shard.
        for (var call = 0; call < 36; call++)
        {
            node.AdvanceWithEnds(3_000);
            node.Complete("m", "S1", CoreNode.Result("""{"ok":1}"""));
        }

        node.AdvanceWithEnds(10_000);
        node.DeadLetters.ShouldBeEmpty();
        // The six hours do not start at a full hour.
        node.Uploads("m").Select(upload => (int)upload["revision"]!).ShouldBe([1, 1, 1, 1, 1, 1, 1]);
    }

    [Fact]
    public void A_late_item_does_not_overtake_the_forwarded_items_of_its_station()
    {
        const string Copied = """
            { "topics": { "COPY": { "source": "READINGS" }, "READINGS": { "fields": ["hour"] }, "PRICES": { "fields": ["price"] } },
              "modules": { "copy": { "topics": ["COPY"] }, "m": { "topics": ["PRICES", "READINGS"], "trigger": { "event": ["READINGS"] } } } }
            """;
        var options = new CoreNodeOptions { RunLengthMax = 10, Adjust = settings => settings with { CallsInFlight = 5 } };
        var node = Stopped(Joined(""" "sites": { "entries": { "S1": "X" } } """, "sites"), options).Hold("m");
        node.WriteHours();
        node.Restart();
        node.AdvanceWithEnds(3_000);
        node.Crash();
        node.Reading(9, Past);
        node.Module("m", _ => CoreNode.Nothing).Restart(PipelineFiles.Valid(Copied));
        node.AdvanceWithEnds(10_000);

        node.Joins().Select(call => (int)call.Input["hour"]!).Distinct().ShouldBe([0, 1, 2, 3, 4, 5, 9]);
        node.Shard.Outputs.Channels.Retired.ShouldBeEmpty();
    }

    private static string Joined(string lookups, params string[] used) => $$"""
        { "lookups": { {{lookups}} },
          "topics": { {{string.Concat(used.Select(name => $$""" "{{name}}": { "source": "READINGS", "station": { "lookup": "{{name}}", "by": "stationId" } }, """))}}
                      "READINGS": { "fields": ["hour"] }, "PRICES": { "fields": ["price"] } },
          "modules": { {{string.Concat(used.Select(name => $$""" "{{name}}": { "topics": ["{{name}}"] }, """))}}
                       "m": { "topics": ["PRICES", "READINGS"], "trigger": { "event": ["READINGS"] } } } }
        """;

    private static string Sample(int number) => $$"""{"charger":"C{{number % 3}}","n":{{number}}}""";

    private static string Entry(int charger, string station) => $$"""{"id":"C{{charger}}","station":"{{station}}"}""";
}
