using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Checks that a module with event-time windows is called once per window, after the window closes, with exactly that window's entries.</summary>
public class SpanTests
{
    private const string Minutes = """ "trigger": { "window": "1min", "lateness": "10s" } """;

    // StartMs is 02:13:20 UTC, twenty seconds into a minute.
    private const long MinuteMs = StartMs - 20_000;

    [Fact]
    public void Each_minute_gets_one_call_with_its_entries_in_time_order()
    {
        var node = Node(OneModule(Minutes));
        foreach (var second in new[] { 21, 25, 23, 59, 60, 69 }) Send(node, "S1", second);
        node.Uploads("m").ShouldBeEmpty("the first minute waits ten seconds for what is late");
        Send(node, "S1", 70);
        Spans(node).ShouldBe(["S1 02:13:00 [21,23,25,59]"]);
        node.Uploads("m")[0]["window"]!.ToJsonString().ShouldBe("""{"start":"2025-11-13T02:13:00Z","end":"2025-11-13T02:14:00Z","revision":1}""");
        // The station's watermark advances even without further records.
        node.Advance(64_999);
        node.Uploads("m").Count.ShouldBe(1);
        node.Advance(1);
        Spans(node).ShouldBe(["S1 02:13:00 [21,23,25,59]", "S1 02:14:00 [60,69,70]"]);
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void Reprocessed_history_has_the_same_spans_as_live_data()
    {
        var node = Node(OneModule(Minutes));
        node.Advance(30L * 86_400_000);
        for (var second = 0; second < 300; second += 5) Send(node, "S1", second);
        node.Advance(120_000);
        Spans(node).Count().ShouldBe(5);
        Spans(node).First().ShouldBe("S1 02:13:00 [0,5,10,15,20,25,30,35,40,45,50,55]");
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_late_entry_revises_its_window_and_one_station_does_not_close_the_spans_of_another()
    {
        var node = Node(OneModule(Minutes));
        Send(node, "FAST", 21);
        Send(node, "SLOW", 21);
        // This station's clock is three minutes ahead.
        node.Produce(Meters, Values(200, "FAST"), timestampMs: MinuteMs + 200_000);
        Spans(node).ShouldBe(["FAST 02:13:00 [21]"]);
        Send(node, "SLOW", 30);
        Send(node, "FAST", 31);
        node.Advance(1_500);
        node.DeadLetters.ShouldBeEmpty();
        Spans(node).ShouldContain("FAST 02:13:00 [21,31]");
        Send(node, "SLOW", 100);
        Spans(node).ShouldContain("SLOW 02:13:00 [21,30]");
    }

    [Fact]
    public void Late_entries_correct_the_result_if_corrections_are_enabled()
    {
        var node = Node(OneModule(""" "trigger": { "window": "1min", "late": { "correct": "10min" } } """));
        Send(node, "S1", 21);
        Send(node, "S1", 61);
        Send(node, "S1", 22);
        Send(node, "S1", 23);
        node.Restart();
        node.Advance(2_000);
        Spans(node).ShouldBe(["S1 02:13:00 [21]", "S1 02:13:00 [21,22,23]"]);
        node.Uploads("m")[1]["window"]!["revision"]!.GetValue<int>().ShouldBe(2);
        node.Advance(12 * 60_000);
        Send(node, "S1", 24);
        node.DeadLetterReasons.ShouldBe(["late-entry"]);
    }

    [Fact]
    public void The_span_of_a_passivated_station_closes_on_time()
    {
        var node = Node(OneModule(""" "trigger": { "window": "6h" } """));
        Send(node, "S1", 21);
        // The time is 02:13:20 UTC. The span ends at 04:00 UTC, because the pipeline's time zone is +08:00.
        node.Advance(40 * 60_000);
        node.Shard.Stations.ShouldBeEmpty();
        node.Advance(66 * 60_000 + 43_000);
        node.Uploads("m").ShouldBeEmpty();
        node.Advance(2_000);
        node.Upload("m")["window"]!["end"]!.GetValue<string>().ShouldBe("2025-11-13T04:00:00Z");
    }

    [Fact]
    public void Topics_outside_the_event_time_window_contribute_their_current_data()
    {
        var node = Node(With(""" "m": { "topics": ["PARAMS", "METERS"], "trigger": { "window": "1min", "event": ["METERS"] } } """));
        node.Produce("PARAMS", """[{"stationId":"S1","capacity":7}]""");
        Send(node, "S1", 21);
        Send(node, "S1", 61);
        node.Calls.ShouldHaveSingleItem().Input["capacity"]!.GetValue<int>().ShouldBe(7);
    }

    /// <summary>Checks that every span is delivered once with exactly its entries, for any order within the lateness and any crash point.</summary>
    [Fact]
    [Trait("Tier", "Gate")]
    public void Spans_survive_crashes_at_any_moment()
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var random = TestSeed.Random(seed);
            var crashes = Enumerable.Range(0, 4).Select(_ => random.Next(1, 1_500)).ToHashSet();
            var node = Node(OneModule(Minutes, seed % 2 == 0 ? "" : "\"keyed\": \"station\""),
                new CoreNodeOptions { Shards = 2, Seed = seed, CrashAtSteps = crashes });
            var sent = new SortedDictionary<string, SortedSet<int>>(StringComparer.Ordinal);
            // The records are read as history, an hour later.
            node.Advance(3_600_000);
            foreach (var second in Enumerable.Range(20, 220).Select(second => (Second: second, At: second + random.Next(9))).OrderBy(entry => entry.At)
                .Select(entry => entry.Second))
            {
                var station = $"S{random.Next(3)}";
                node.Write(Meters, Values(second, station), timestampMs: MinuteMs + second * 1_000);
                if (random.Next(5) == 0) node.Run();
                var key = $"{station} 02:{13 + second / 60}:00";
                if (!sent.TryGetValue(key, out var values)) sent.Add(key, values = []);
                values.Add(second);
            }

            node.Run();
            node.Advance(200_000);
            Spans(node).Order(StringComparer.Ordinal).ShouldBe(sent.Select(span => $"{span.Key} [{string.Join(',', span.Value)}]"), $"seed {seed}");
            node.DeadLetters.ShouldBeEmpty($"seed {seed}");
        }
    }

    /// <summary>Checks that a late entry of any topic corrects its minute, even a minute without earlier entries, and that no minute reopens.</summary>
    [Theory]
    [InlineData(Meters, 22, "S1 02:13:00 [21,22] 7")]
    [InlineData("PARAMS", 22, "S1 02:13:00 [21] 22")]
    [InlineData(Meters, 82, "S1 02:14:00 [82] nothing")]
    [InlineData("PARAMS", 82, "S1 02:14:00 nothing 82")]
    public void A_late_entry_of_any_topic_corrects_its_own_window(string topic, int second, string corrected)
    {
        foreach (var isCorrected in new[] { true, false })
        {
            var late = isCorrected ? "" : """, "late": { "correct": "1s" } """;
            var node = new CoreNode(With($$""" "m": { "topics": ["METERS", "PARAMS"], "requires": "any", "trigger": { "window": "1min"{{late}} } } """))
                .Module("m", call => Result(new JsonObject { ["seen"] = Text(call.Input["value"]) + " " + Text(call.Input["capacity"]) }.ToJsonString()));
            Send(node, "S1", 21);
            Send(node, "S1", 141);
            Send(node, "S1", 201);
            var before = Results(node).ToList();
            before.ShouldBe(["S1 02:13:00 [21] nothing 1", "S1 02:15:00 [141] nothing 1"]);
            node.Restart();
            var record = topic == Meters ? Values(second, "S1") : $$"""[{"stationId":"S1","capacity":{{second}}}]""";
            node.Produce(topic, record, timestampMs: MinuteMs + second * 1_000);
            node.Advance(1_500);
            node.DeadLetterReasons.ShouldBe(isCorrected ? [] : ["late-entry"]);
            var wanted = corrected.Replace("] 22", "] [22]", StringComparison.Ordinal).Replace("nothing 82", "nothing [82]", StringComparison.Ordinal)
                .Replace("] 7", "] nothing", StringComparison.Ordinal);
            Results(node).Skip(2).ShouldBe(isCorrected ? [$"{wanted} {(second < 60 ? 2 : 1)}"] : []);
        }
    }

    [Fact]
    public void A_correction_at_the_end_of_the_correction_period_has_the_entries_of_all_topics()
    {
        const string Trigger = """ "trigger": { "window": "1min", "late": { "correct": "5s" } } """;
        var node = new CoreNode(With($$""" "m": { "topics": ["METERS", "PARAMS"], "requires": "any", {{Trigger}} } """))
            .Module("m", call => Result(new JsonObject { ["seen"] = Text(call.Input["value"]) }.ToJsonString()));
        Send(node, "S1", 21);
        Send(node, "S1", 61);
        // A correction is pending whenever the windows expire.
        for (var count = 0; count < 130; count++)
        {
            node.Produce("PARAMS", """[{"stationId":"S1","capacity":7}]""", timestampMs: MinuteMs + 22_000 + count);
            node.Advance(1_001);
        }

        var results = Results(node).Where(result => result.StartsWith("S1 02:13:00", StringComparison.Ordinal)).ToList();
        results.Count.ShouldBeGreaterThan(5);
        results.ShouldAllBe(result => result.Contains("[21]", StringComparison.Ordinal));
    }

    [Fact]
    public void A_window_keeps_its_length_after_a_reconfiguration_and_windows_of_the_new_length_follow_it()
    {
        var node = Node(OneModule(""" "trigger": { "window": "3min" } """));
        // The window is 02:12 to 02:15, aligned to the pipeline's time zone.
        Send(node, "S1", 30);
        node.Restart(PipelineFiles.Valid(OneModule(""" "trigger": { "window": "2min" } """)));
        Send(node, "S1", 110);
        Send(node, "S1", 130);
        Send(node, "S1", 185);
        Windows(node).ShouldBe(["02:12:00 02:15:00 [30,110]", "02:15:00 02:16:00 [130]"]);
        Send(node, "S1", 115);
        node.Advance(1_500);
        Windows(node).Last().ShouldBe("02:12:00 02:15:00 [30,110,115]");
    }

    [Fact]
    public void Entries_are_in_time_order_even_if_the_station_clock_is_ahead()
    {
        var node = Node(OneModule(""" "trigger": { "window": "1min" } """));
        node.Advance(1_000);
        foreach (var second in new[] { 29, 24, 26, 22 }) node.Produce(Meters, Values(second, "S1"), timestampMs: MinuteMs + second * 1_000);
        Send(node, "S1", 61);
        Spans(node).ShouldBe(["S1 02:13:00 [22,24,26,29]"]);
    }

    [Fact]
    public void No_module_is_called_for_an_invalid_entry()
    {
        var node = Node(Build(
            """ "METERS": { "envelope": "list", "fields": [{ "from": "value", "type": "number" }] } """,
            """ "m": { "topics": ["METERS"], "trigger": { "window": "1min" } } """));
        Send(node, "S1", 21);
        node.Produce(Meters, """[{"stationId":"S1","value":{}}]""", timestampMs: MinuteMs + 61_000);
        Send(node, "S1", 181);
        node.Advance(100);
        Spans(node).ShouldBe(["S1 02:13:00 [21]"]);
        node.DeadLetterReasons.ShouldBe(["wrong-type"]);
    }

    /// <summary>Checks that an entry that was sent in time does not become late because the node could not read it.</summary>
    [Theory]
    [InlineData(30_000)]
    [InlineData(3_600_000)]
    public void A_broker_outage_does_not_advance_the_watermark(int outageMs)
    {
        var node = Node(OneModule(Minutes), new CoreNodeOptions { Adjust = settings => settings with { ReportsLogEnds = true } });
        Send(node, "S1", 21);
        SeeEnds(node, 1);
        node.Advance(outageMs + 60_000);
        node.Uploads("m").ShouldBeEmpty("nobody has heard of the brokers");
        // The brokers are back, and the station's next entry is in transit.
        SeeEnds(node, 1);
        node.Advance(4_000);
        SeeEnds(node, 2);
        node.Advance(100_000);
        node.Uploads("m").ShouldBeEmpty("there is something that has not been read");
        node.Produce(Meters, Values(30, "S1"), timestampMs: MinuteMs + 30_000);
        for (var look = 0; look < 40; look++)
        {
            node.Advance(2_000);
            SeeEnds(node, 2);
        }

        Spans(node).ShouldBe(["S1 02:13:00 [21,30]"]);
        node.DeadLetters.ShouldBeEmpty();
    }

    /// <summary>
    /// Checks that each entry is either in the newest result of exactly one window or a dead letter. The test uses two topics, random entry order, crashes,
    /// and a change of length and lateness.
    /// </summary>
    [Fact]
    [Trait("Tier", "Gate")]
    public void No_entry_is_lost_or_in_two_windows()
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var random = TestSeed.Random(seed);
            string Draw() =>
                With($$""" "m": { "topics": ["METERS", "PARAMS"], "requires": "any", "retries": 9, "trigger": { "window": "{{random.Next(1, 5) * 20}}s", "lateness": "{{random.Next(3) * 10}}s"{{(random.Next(2) == 0 ? "" : """, "late": { "correct": "1h" } """)}} } } """);
            var node = new CoreNode(Draw(),
                new CoreNodeOptions { Seed = seed, CrashAtSteps = Enumerable.Range(0, 4).Select(_ => random.Next(1, 800)).ToHashSet() })
                .Module("m",
                    call => Result(
                        new JsonObject { ["seen"] = new JsonArray(
                            [.. Listed(call.Input["value"]).Concat(Listed(call.Input["capacity"]))
                                .Select(value => JsonValue.Create(value))]) }.ToJsonString()));
            var changesAt = random.Next(20, 180);
            for (var second = 20; second < 200; second++)
            {
                node.Advance(Math.Max(0, MinuteMs + second * 1_000 - node.NowMs));
                if (second == changesAt) node.Restart(PipelineFiles.Valid(Draw()));
                var entry = Math.Max(0, second - (random.Next(5) == 0 ? random.Next(100) : random.Next(10)));
                var record = random.Next(2) == 0
                    ? (Topic: Meters, Value: Values(second, "S1"))
                    : (Topic: Params, Value: $$"""[{"stationId":"S1","capacity":{{second}}}]""");
                node.Produce(record.Topic, record.Value, timestampMs: MinuteMs + entry * 1_000);
            }

            node.Advance(200_000);
            var windows = node.Uploads("m").GroupBy(upload => (string)upload["window"]!["start"]!)
                .Select(revisions => revisions.MaxBy(upload => (int)upload["window"]!["revision"]!)!).ToList();
            var accounted = windows.SelectMany(upload => upload["output"]!["seen"]!.AsArray().Select(value => (int)value!))
                .Concat(node.DeadLetters.Select(Late))
                .Order();
            accounted.ShouldBe(Enumerable.Range(20, 180), $"seed {seed}");
            foreach (var (one, next) in windows.OrderBy(upload => (string)upload["window"]!["start"]!)
                .Zip(windows.OrderBy(upload => (string)upload["window"]!["start"]!).Skip(1)))
                string.CompareOrdinal((string)one["window"]!["end"]!, (string)next["window"]!["start"]!).ShouldBeLessThanOrEqualTo(0, $"seed {seed}");
        }
    }

    [Theory]
    [InlineData(""" "trigger": { "window": "1min", "interval": "1h" } """, "trigger.interval", "called only for its event-time windows")]
    [InlineData(""" "trigger": { "window": "1min", "event": true } """, "trigger.event", "must be a list")]
    [InlineData(""" "trigger": { "event": true, "lateness": "1s" } """, "trigger.lateness", "only to a trigger with")]
    [InlineData(""" "trigger": { "window": "1min", "late": { } } """, "trigger.late.correct", "must be the duration for which")]
    [InlineData(""" "trigger": { "window": "1min" }, "batch": "record" """, "batch", "sends each result as its own record")]
    public void Options_that_conflict_with_a_window_trigger_are_rejected(string options, string path, string rule)
    {
        var problem = ChargingPipeline.Read(System.Text.Encoding.UTF8.GetBytes(OneModule(options)), "pipeline.json").Problems.ShouldHaveSingleItem();
        problem.Path.ShouldBe("modules.m." + path);
        problem.Rule.ShouldContain(rule);
    }

    private static CoreNode Node(string pipeline, CoreNodeOptions? options = null) =>
        new CoreNode(pipeline, options).Module("m", call => Result(new JsonObject { ["seen"] = call.Input["value"]?.DeepClone() }.ToJsonString()));

    private static void SeeEnds(CoreNode node, long end) =>
        node.Send(new LogEndsSeen(new(new Dictionary<TopicPartition, long> { [new(Meters, 0)] = end }, node.NowMs)));

    private static IEnumerable<int> Listed(JsonNode? seen) => seen?.AsArray().Select(value => (int)value!) ?? [];

    // Returns the value of the entry in a dead letter.
    private static int Late(JsonObject deadLetter)
    {
        deadLetter["reason"]!.GetValue<string>().ShouldBe("late-entry");
        var item = JsonNode.Parse(Convert.FromBase64String((string)deadLetter["bytes"]!))!;
        return (int)(item["value"] ?? item["capacity"])!;
    }

    private static string Text(JsonNode? seen) => seen?.ToJsonString() ?? "nothing";

    // Like Spans, with the revision of each call.
    private static IEnumerable<string> Results(CoreNode node) => node.Uploads("m").Select(upload =>
        $"{upload["station_id"]} {upload["window"]!["start"]!.GetValue<string>()[11..19]} {upload["output"]!["seen"]} {upload["window"]!["revision"]}");

    private static IEnumerable<string> Windows(CoreNode node) => node.Uploads("m").Select(upload =>
        $"{upload["window"]!["start"]!.GetValue<string>()[11..19]} {upload["window"]!["end"]!.GetValue<string>()[11..19]} {upload["output"]!["seen"]!.ToJsonString()}");

    // Sends the entry at its event time, or late if that time has passed.
    private static void Send(CoreNode node, string station, int second)
    {
        node.Advance(Math.Max(0, MinuteMs + second * 1_000 - node.NowMs));
        node.Produce(Meters, Values(second, station), timestampMs: MinuteMs + second * 1_000);
    }

    // Returns the station, the start of the span and the module's input for each upload.
    private static IEnumerable<string> Spans(CoreNode node) => node.Uploads("m").Select(upload =>
        $"{upload["station_id"]} {upload["window"]!["start"]!.GetValue<string>()[11..19]} {upload["output"]!["seen"]!.ToJsonString()}");
}
