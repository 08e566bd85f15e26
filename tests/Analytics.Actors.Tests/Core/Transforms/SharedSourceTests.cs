using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;

namespace Analytics.Actors.Tests.Core.Transforms;

/// <summary>Tests declarations that select and reshape the records of the Kafka topic "raw".</summary>
public class SharedSourceTests
{
    private const string ItemsOfA = "value.a[].{stationId: @, a: $.value.n}", ItemsOfB = "value.b[].{stationId: @, b: $.value.n}";

    private static readonly TopicPartition Raw = new("raw", 0);

    [Theory]
    [InlineData("S1", "\"S1\"")]
    [InlineData("17", "\"17\"")]
    [InlineData("""{"site":"S1"}""", """{"site":"S1"}""")]
    [InlineData(null, "null")]
    public void A_transform_reads_the_key_the_headers_and_the_timestamp(string? key, string expected)
    {
        var record = new LogRecord(Raw, 0, CoreNode.StartMs, Bytes("5"), key is null ? default(ReadOnlyMemory<byte>?) : Bytes(key))
        {
            Headers = [new("site-id", Bytes("S1")), new("empty", null)],
        };
        var routed = Route(Routing(PipelineOf("{stationId: headers.\"site-id\", key: key, at: timestamp, n: value}")), record);
        Encoding.UTF8.GetString(routed.Events.Items[0].Span).ShouldBe($$"""{"stationId":"S1","key":{{expected}},"at":{{CoreNode.StartMs}},"n":5}""");
    }

    [Theory]
    [InlineData("S1;a \"b\" \\ é\r\n", "S1;a \"b\" \\ é", 1)]
    [InlineData("""{"n":1}""", """{"n":1}""", 0)]
    public void Only_the_declaration_that_unwraps_text_gets_the_value_as_a_string(string value, string text, int deadLetters)
    {
        var node = new CoreNode("""
            { "topics": { "A": { "source": "raw", "unwrap": ["gzip", "text"], "transform": "{stationId: 'S1', a: value}" },
                          "B": { "source": "raw", "transform": "{stationId: 'S1', b: value.n}" } },
              "modules": { "a": { "topics": ["A"] }, "b": { "topics": ["B"] } } }
            """);
        node.Produce("raw", value);
        ((string?)node.Calls.Single(call => call.Module == "a").Input["a"]).ShouldBe(text);
        node.Calls.Where(call => call.Module == "b").Select(call => (int)call.Input["b"]!).ShouldBe(deadLetters == 0 ? [1] : []);
        node.DeadLetters.Count.ShouldBe(deadLetters);
    }

    [Theory]
    [InlineData("""{ "unwrap": "text" }""", "needs a \"transform\"")]
    [InlineData("""{ "unwrap": ["text", "gzip"], "transform": "value" }""", "must be the last layer")]
    public void Text_is_the_last_layer_in_front_of_a_transform(string topic, string problem) =>
        ChargingPipeline.Read(Bytes($$"""{ "topics": { "A": {{topic}} }, "modules": {} }"""), "p").Problems.ShouldHaveSingleItem().ToString().ShouldContain(problem);

    [Theory]
    [InlineData("value.absent")]
    [InlineData("value.list[?n > `5`]")]
    [InlineData("value.kind == 'meter' && value")]
    [InlineData("value.name && value")]
    [InlineData("[value.absent, `false`]")]
    public void A_record_in_which_a_transform_selects_nothing_is_skipped_and_counted(string transform)
    {
        var node = new CoreNode(PipelineOf(transform));
        node.Produce("raw", """{"stationId":"S1","kind":"status","name":"","list":[{"n":1}]}""");
        node.Events.OfType<RecordFiltered>().ShouldHaveSingleItem().Topic.ShouldBe("A");
        node.DeadLetters.ShouldBeEmpty();
        node.Calls.ShouldBeEmpty();
        node.Shard.Positions[Raw].Next.ShouldBe(1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void A_record_for_several_declarations_calls_each_module_once_per_station(int shards)
    {
        var node = new CoreNode(PipelineOf(ItemsOfA, ItemsOfB), new CoreNodeOptions { Shards = shards });
        node.Produce("raw", """{"n":1,"a":["S1","S2"],"b":["S1","S2"]}""");
        node.Calls.Clear();
        node.Produce("raw", """{"n":2,"a":["S1","S2"],"b":["S1"]}""");
        node.Calls.Select(call => $"{call.Module} {call.Station} {call.Input["a"]} {call.Input["b"]}")
            .ShouldBe(["a S1 2 ", "a S2 2 ", "b S1  2", "both S1 2 2", "both S2 2 1"], ignoreOrder: true);
        foreach (var (module, count) in ((string, int)[])[("a", 2), ("b", 1), ("both", 2)])
        {
            node.Uploads(module).Count.ShouldBe(2, module);
            node.Uploads(module)[1]["stations"]!.AsArray().Count.ShouldBe(count, module);
        }

        node.Produce("raw", """{"n":3,"a":["S1"]}""");
        node.Advance(600_000);
        node.Uploads("b").Count.ShouldBe(2);
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty();
    }

    [Fact]
    public void Every_declaration_gets_every_record_once_wherever_the_process_crashes()
    {
        CoreNode Execute(params int[] crashes)
        {
            var options = new CoreNodeOptions { Shards = 2, CrashAtSteps = crashes.ToHashSet() };
            var node = new CoreNode(PipelineOf(ItemsOfA, ItemsOfB, """ "window": 3, """), options);
            for (var number = 1; number <= 3; number++) node.Produce("raw", $$"""{"n":{{number}},"a":["S1","S2"],"b":["S2"]}""");
            node.Advance(60_000);
            return node;
        }

        for (var crash = Execute().Steps; crash > 0; crash -= 3)
        {
            var input = Execute(crash).Calls.Last(call => call is { Module: "both", Station: "S2" }).Input;
            $"{input["a"]!.ToJsonString()} {input["b"]!.ToJsonString()}".ShouldBe("[1,2,3] [1,2,3]", $"crash at step {crash}");
        }
    }

    [Fact]
    public void A_transform_does_not_change_what_the_next_declaration_reads()
    {
        var node = new CoreNode(PipelineOf("value", "{stationId: 'S1', b: length(value)}"));
        node.Produce("raw", """[null,{"stationId":"S1","a":1},false]""");
        ((int)node.Calls.Single(call => call.Module == "b").Input["b"]!).ShouldBe(3);
    }

    [Theory]
    [InlineData("{stationId: key, a: abs(value.n)}", "transform-failed", "function abs expects a number. Expression: {stationId: key, a: abs(value.n)}")]
    [InlineData("[{stationId: `[]`, a: value.n}]", "invalid-id", "The transform of A returned")]
    public void A_failure_affects_one_declaration_and_its_replay_uses_the_corrected_expression(string wrong, string reason, string detail)
    {
        const string OfB = "{stationId: key, b: value.n}";
        var node = new CoreNode(PipelineOf(wrong, OfB));
        node.Append(Raw, Bytes("S1"), Bytes("""{"n":"7"}"""), null, node.NowMs);
        node.Run();
        var deadLetter = node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["topic"]!, (string)deadLetter["reason"]!).ShouldBe(("A", reason));
        ((string)deadLetter["detail"]!).ShouldContain(detail);
        node.Calls.Count(call => call.Module == "b").ShouldBe(1);

        node.Restart(PipelineFiles.Valid(PipelineOf("{stationId: key, a: to_number(value.n)}", OfB)));
        ReplayAll(node);
        var replayed = node.Calls.Single(call => call.Module == "a");
        (replayed.Station, (int)replayed.Input["a"]!).ShouldBe(("S1", 7));
        node.Calls.Count(call => call.Module == "b").ShouldBe(1);
        node.DeadLetters.Count.ShouldBe(1);
    }

    [Fact]
    public void The_dead_letter_of_an_item_is_replayed_without_the_transform()
    {
        var node = new CoreNode(PipelineOf(ItemsOfA, options: """ "fields": [{ "from": "a", "type": "number" }], """));
        node.Produce("raw", """{"n":"text","a":["S1"]}""");
        node.DeadLetterReasons.ShouldBe(["wrong-type"]);
        node.Restart(PipelineFiles.Valid(PipelineOf(ItemsOfA)));
        ReplayAll(node);
        ((string)node.Calls.ShouldHaveSingleItem().Input["a"]!).ShouldBe("text");
    }

    [Theory]
    [InlineData("""{"charger":"CP1","action":"Authorize","idTag":"CARD"}""")]
    [InlineData("""{"charger":"CP1","frame":{"idTag":"CARD"}}""")]
    public void A_replayed_message_that_is_not_OCPP_does_not_become_an_item_of_a_view(string value)
    {
        var node = new CoreNode("""{ "topics": { "S": { "source": "raw", "ocpp": "sessions" } }, "modules": { "s": { "topics": ["S"] } } }""");
        node.Produce("raw", value);
        node.DeadLetterReasons.ShouldBe(["bad-ocpp"]);
        ReplayAll(node);
        node.Advance(60_000);
        node.Calls.ShouldBeEmpty();
        node.DeadLetterReasons.ShouldBe(["bad-ocpp", "bad-ocpp"]);
    }

    [Theory]
    [InlineData("S1", "7B2261223A317D")]
    [InlineData("S1", "00FF01")]
    [InlineData(null, "7B2261612D7265636F7264223A312C2261223A317D")]
    public void A_dead_letter_preserves_the_key_the_headers_and_the_value(string? key, string value)
    {
        var record = new LogRecord(Raw, 0, 0, Convert.FromHexString(value));
        if (key is not null) record = record with { Key = Bytes(key), Headers = [new("site", Bytes("S2")), new("empty", null)] };
        var replayed = RecordDocument.FromDeadLetter(new LogRecord(Raw, 0, 0, RecordDocument.ForDeadLetter(record)));
        Convert.ToHexString(replayed.Value.Span).ShouldBe(value);
        (replayed.Key is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null).ShouldBe(key);
        JsonSerializer.Serialize(replayed.Headers ?? []).ShouldBe(JsonSerializer.Serialize(record.Headers ?? []));
    }

    [Fact]
    public void A_tombstone_clears_the_windows_of_all_declarations()
    {
        var node = new CoreNode(PipelineOf(ItemsOfA, ItemsOfB));
        node.Produce("raw", """{"n":1,"a":["S1","S2"],"b":["S1","S2"]}""");
        node.Calls.Clear();
        node.WriteTombstone("raw", "S1");
        node.Run();
        node.Calls.ShouldBeEmpty();
        node.DeadLetters.ShouldBeEmpty();
        var rows = node.TakeOverAll()[0].Entities.Where(row => row.Kind == EntityKind.Window);
        rows.Select(row => row.Key).ShouldBe(["S2\u001fA", "S2\u001fB"], ignoreOrder: true);
    }

    [Fact]
    public void A_global_topic_can_be_filtered_and_reshaped()
    {
        var node = new CoreNode("""
            { "topics": { "T": {}, "G": { "scope": "global", "source": "raw", "transform": "value.kind == 'day' && {day: upper(value.name)}" } },
              "modules": { "m": { "topics": ["T", "G"] } } }
            """, new CoreNodeOptions { Shards = 3 });
        foreach (var value in (string[])["""{"kind":"day","name":"monday"}""", """{"kind":"week"}""", """{"kind":"day","name":1}"""]) node.Produce("raw", value);
        node.Restart();
        node.Produce("T", """{"stationId":"S1","n":1}""");
        ((string)node.Calls.ShouldHaveSingleItem().Input["day"]!).ShouldBe("MONDAY");
        node.DeadLetterReasons.ShouldBe(["transform-failed"]);
    }

    [Fact]
    public void A_keyed_source_forwards_the_items_of_other_shards_with_their_declarations()
    {
        var node = new CoreNode(PipelineOf(ItemsOfA, ItemsOfB, """ "keyed": "station", """), new CoreNodeOptions { Shards = 3 });
        string[] stations = [.. Enumerable.Range(1, 9).Select(number => $"S{number}")];
        node.Append(Raw, Bytes("S1"), JsonSerializer.SerializeToUtf8Bytes(new { n = 4, a = stations, b = stations }), null, node.NowMs);
        node.Run();
        node.Calls.Where(call => call.Module == "both").Select(call => $"{call.Station} {call.Input["a"]} {call.Input["b"]}")
            .ShouldBe(stations.Select(station => $"{station} 4 4"), ignoreOrder: true);
        node.Upload("both")["stations"]!.AsArray().Count.ShouldBe(stations.Length);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Random_expressions_are_refused_with_a_position_or_route_every_record_independently_of_earlier_records()
    {
        var random = TestSeed.Random(1);
        var (accepted, items) = (0, 0);
        for (var run = 0; run < 500; run++)
        {
            var expression = random.Next(2) == 0 ? $"{{stationId: 'S1', a: {RandomExpression(random, 3)}}}" : RandomExpression(random, 4);
            if (random.Next(6) == 0) expression = expression.Insert(random.Next(expression.Length), random.GetString("`'\"[]{}()&|$.*\\é#", 1));
            var reading = ChargingPipeline.Read(Bytes(PipelineOf(expression, "value")), "pipeline.json");
            if (reading.Configuration is null)
            {
                reading.Problems.ShouldHaveSingleItem(expression).Rule.ShouldContain("position", customMessage: expression);
                continue;
            }

            accepted++;
            var routing = Routing(PipelineOf(expression, "value"));
            var records = Enumerable.Range(0, 6).Select(_ => RandomValue(random, 3)?.ToJsonString() ?? "{")
                .Select(value => new LogRecord(Raw, 0, CoreNode.StartMs, Bytes(value), Bytes("S1"))).ToList();
            var results = records.ConvertAll(record => Describe(Route(routing, record)));
            results.ShouldAllBe(result => result.Length > 0 && !result.Contains("internal-error"), expression);
            Enumerable.Reverse(records).Select(record => Describe(Route(routing, record))).Reverse().ToList().ShouldBe(results, expression);
            items += results.Count(result => result.Contains("item {\"stationId\":\"S1\",\"a\""));
        }

        accepted.ShouldBeGreaterThan(250);
        items.ShouldBeGreaterThan(250);
    }

    private static string RandomExpression(Random random, int depth)
    {
        string[] leaves = ["value", "value.a", "$.value.b", "@", "a", "key", "timestamp", "`1`", "`-2.5`", "`1e300`", "'a'", "''", "`null`", "`[null, 1]`"];
        string[] forms =
        [
            "X[*].a", "X[]", "(X).*", "X[0]", "X[-9:2147483647:3]", "X[::-1]", "X[?X]", "[X, X]", "{a: X, stationId: X}", "X | X", "X || X", "X && X", "!X",
            "(X) == (X)", "(X) < (X)", "(X) + (X)", "(X) // (X)", "(X) % (X)", "(let $v = X in [$v, X])", "map(&X, X)", "sort_by(X, &X)", "max_by(X, &X)",
            "group_by(X, &X)", "merge(X, X)", "zip(X, X)", "pow(X, X)", "pad_left(X, X)", "replace(X, X, X)", "join(X, X)", "split(X, X)", "contains(X, X)",
            "find_first(X, X, X)", "trim(X)", "to_string(X)", "to_number(X)", "to_array(X)", "from_items(X)", "reverse(X)", "sort(X)", "sum(X)", "floor(X)",
        ];
        return depth == 0 || random.Next(4) == 0 ? leaves[random.Next(leaves.Length)]
            : string.Concat(forms[random.Next(forms.Length)].Select(character => character == 'X' ? RandomExpression(random, depth - 1) : $"{character}"));
    }

    private static JsonNode? RandomValue(Random random, int depth) => random.Next(depth == 0 ? 5 : 12) switch
    {
        0 => null,
        1 => random.Next(2) == 0,
        2 => random.NextInt64() >> random.Next(64),
        3 => random.NextDouble(),
        4 => random.GetString("a1 \n\"站", random.Next(4)),
        < 8 => new JsonArray([.. Enumerable.Range(0, random.Next(4)).Select(_ => RandomValue(random, depth - 1))]),
        _ => new JsonObject { ["a"] = RandomValue(random, depth - 1), ["b"] = RandomValue(random, depth - 1) },
    };

    private static string Describe(RoutedRecord routed)
    {
        var text = new StringBuilder();
        foreach (var stationEvent in routed.Events.Events.Span)
            text.Append("event ").Append(stationEvent.Rejected?.Code).AppendLine(stationEvent.Rejected?.Detail);
        foreach (var item in routed.Events.Items.Span) text.Append("item ").AppendLine(Encoding.UTF8.GetString(item.Span));
        return text.ToString();
    }

    // The declaration A with the module "a". With a second transform, also the declaration B with the modules "b" and "both".
    private static string PipelineOf(string ofA, string? ofB = null, string options = "")
    {
        string Topic(string transform) => $$"""{ {{options}} "source": "raw", "transform": {{JsonSerializer.Serialize(transform)}} }""";
        return ofB is null
            ? $$"""{ "topics": { "A": {{Topic(ofA)}} }, "modules": { "a": { "topics": ["A"] } } }"""
            : $$"""
                { "topics": { "A": {{Topic(ofA)}}, "B": {{Topic(ofB)}} },
                  "modules": { "a": { "topics": ["A"] }, "b": { "topics": ["B"] }, "both": { "topics": ["A", "B"] } } }
                """;
    }

    private static RecordRouting Routing(string pipeline) =>
        new(new ShardSettings { Pipeline = PipelineFiles.Valid(pipeline), Group = CoreNode.Group, ShardCount = 2, StoreId = "c0decafe0123" });

    private static RoutedRecord Route(RecordRouting routing, LogRecord record)
    {
        var routed = new RoutedRecord();
        routing.Route(record, 0, routed);
        return routed;
    }

    private static void ReplayAll(CoreNode node)
    {
        var rows = node.Store.ReadDeadLettersAsync(new ShardId(0), DeadLetterFilter.All, 0, 100, default).AsTask().GetAwaiter().GetResult();
        foreach (var row in rows) DeadLetterReplay.FindObstacle(row.DeadLetter, node.Settings.Pipeline).ShouldBeNull();
        node.Send(new DeadLettersRequested(new ShardId(0), node.Shard.Epoch, [.. rows.Select(row => row.DeadLetter)], DeadLetterState.Replayed, "anna"));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
