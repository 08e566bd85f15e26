using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine.Batches;
using Analytics.Actors.Tests.Storage;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Tests dead letters as store rows, and their replay through the normal path: once, in order and with a new identity.</summary>
public class DeadLetterTests
{
    // The same topic, before and after its declaration was changed to accept strings.
    private static readonly string Numbers = Topic("number"), Anything = Topic("any");

    [Fact]
    public void A_dead_letter_is_a_record_and_a_row_with_the_same_id()
    {
        var node = new CoreNode(Numbers);
        node.Write(Meters, "[]", partition: 2);
        node.Produce(Meters, """[{"stationId":"S1","value":1},{"stationId":"S2","value":"text"}]""", partition: 2, timestampMs: StartMs - 5_000);
        node.Produce(Meters, "{", partition: 1);
        var rows = Rows(node);
        rows.Select(row =>
            $"{row.Id} {row.DeadLetter.Source} {row.DeadLetter.Offset}.{row.DeadLetter.Index} {row.DeadLetter.Station} {row.DeadLetter.Reason.Code} {row.DeadLetter.Form} {row.State}")
            .ShouldBe(["0-1 METERS[2]#0 1.1 S2 wrong-type Item Open", "0-2 METERS[1]#0 0.0  not-json Record Open"]);
        rows[0].DeadLetter.RecordTimestampMs.ShouldBe(StartMs - 5_000);
        rows[0].DeadLetter.TimeMs.ShouldBe(StartMs);
        Encoding.UTF8.GetString(rows[0].DeadLetter.Bytes.Span).ShouldBe("""{"stationId":"S2","value":"text"}""");
        node.DeadLetters.Select(deadLetter => (string)deadLetter["id"]!).ShouldBe(["0-1", "0-2"]);
    }

    [Fact]
    public void A_dead_letter_has_the_index_of_its_item_when_the_items_of_a_station_are_not_adjacent()
    {
        var node = new CoreNode(Numbers);
        node.Produce(Meters,
            """[{"stationId":"S1","value":1},{"stationId":"S2","value":2},{"stationId":"S1","value":"apart"},{"value":0},{"stationId":"S1","value":"more"}]""");
        node.DeadLetters.Select(deadLetter => ((int)deadLetter["index"]!, (string)deadLetter["reason"]!))
            .ShouldBe([(2, "wrong-type"), (4, "wrong-type"), (3, "no-id")], ignoreOrder: true);
    }

    [Fact]
    public void A_dead_letter_has_the_original_index_of_its_item_after_items_are_sorted_by_time()
    {
        var node = new CoreNode(Build(
            """ "TARIFFS": { "envelope": "list", "orderBy": "startTime", "fields": [{ "from": "price", "type": "number" }] } """,
            """ "m": { "topics": ["TARIFFS"] } """));
        node.Produce("TARIFFS",
            """[{"stationId":"S1","startTime":"2025-11-04 12:00:00","price":"late"},{"stationId":"S1","startTime":"2025-11-04 08:00:00","price":"early"},{"stationId":"S1","startTime":"2025-11-04 10:00:00","price":3}]""");
        node.DeadLetters.Select(deadLetter => ((int)deadLetter["index"]!, Bytes(deadLetter).Contains("late"))).ShouldBe([(1, false), (0, true)]);
    }

    [Fact]
    public void A_replayed_item_is_processed_alone_on_the_normal_path_with_a_new_identity()
    {
        var node = new CoreNode(Numbers);
        node.Produce(Meters, """[{"stationId":"S1","value":1},{"stationId":"S2","value":"text"}]""", timestampMs: StartMs - 5_000);
        node.Advance(1_000);
        node.Restart(PipelineFiles.Valid(Anything));
        Request(node);
        var uploads = node.Uploads("m");
        uploads.Count.ShouldBe(2);
        BatchTests.StationIds(uploads[1]).ShouldBe(["S2"]);
        ((string)uploads[1]["batch_id"]!).ShouldBe($"{Group}.replays:c0decafe0123.0.0.0");
        Values(node, "S2").ShouldBe("""["text"]""");
        Values(node, "S1").ShouldBe("[1]");
        node.Shard.Stations["S2"].Windows.NewestTimeMs.ShouldBe(StartMs - 5_000, "the record's own time, not that of the order");
        var row = Rows(node).ShouldHaveSingleItem();
        (row.State, row.ChangedBy, row.ChangedMs).ShouldBe((DeadLetterState.Replayed, "anna", StartMs + 1_000));
        node.Events.OfType<DeadLetterClosed>()
            .ShouldBe([new DeadLetterClosed(new ShardId(0), new DeadLetterId(new ShardId(0), 1), DeadLetterState.Replayed, "anna")]);
    }

    [Fact]
    public void A_record_with_many_invalid_items_has_few_dead_letters_from_which_all_items_are_replayed()
    {
        const int Items = 3_000;
        var node = new CoreNode(Numbers.Replace("\"window\": 9", $"\"window\": {Items}"), new CoreNodeOptions { Shards = 2 });
        var items = Enumerable.Range(0, Items).Select(number => $$"""{"stationId":"S{{number % 3}}","value":"text {{number}}"}""");
        node.Produce(Meters, $"[{string.Join(',', items)}]");
        node.Advance(10_000);

        var rows = Rows(node);
        rows.Count.ShouldBeInRange(100, 210);
        rows.ShouldAllBe(row => row.DeadLetter.Bytes.Length == row.DeadLetter.Length);
        rows.Where(row => row.DeadLetter.Station == "").ShouldNotBeEmpty();
        rows.Where(row => row.DeadLetter.Station == "").ShouldAllBe(row => row.DeadLetter.Reason.Detail.Contains("The first one, of station S"));
        node.DeadLetters.Count.ShouldBe(rows.Count);

        node.Restart(PipelineFiles.Valid(Anything.Replace("\"window\": 9", $"\"window\": {Items}")));
        Request(node);
        node.Advance(10_000);

        ((string[])["S0", "S1", "S2"]).SelectMany(station => JsonNode.Parse(Values(node, station))!.AsArray().Select(value => (string)value!)).Order()
            .ShouldBe(Enumerable.Range(0, Items).Select(number => $"text {number}").Order());
        Rows(node).ShouldAllBe(row => row.State == DeadLetterState.Replayed);
    }

    [Fact]
    public void A_replay_opens_its_own_event_time_window()
    {
        static string Windowed(string topic) =>
            topic.Replace("""{ "topics": ["METERS"] }""", """{ "topics": ["METERS"], "batch": { "kind": "window", "length": "1h", "deadline": "2s" } }""");
        var node = new CoreNode(Windowed(Numbers));
        node.Produce(Meters, """[{"stationId":"S1","value":1},{"stationId":"S2","value":"text"}]""");
        node.Advance(10_000);
        node.Restart(PipelineFiles.Valid(Windowed(Anything)));
        Request(node);
        node.Advance(10_000);
        var uploads = node.Uploads("m");
        uploads.Select(upload => ((string)upload["batch_id"]!).Split(':')[0]).ShouldBe([Meters, Group + ".replays"]);
        BatchTests.StationIds(uploads[1]).ShouldBe(["S2"]);
    }

    [Fact]
    public void A_replayed_whole_record_is_split_again()
    {
        var node = new CoreNode(Numbers);
        node.Produce(Meters, """{"rows":[{"stationId":"S1","value":1},{"stationId":"S2","value":2}]}""");
        // Wait until the position is committed. Otherwise the node would read the record again with the new envelope.
        node.Advance(10_000);
        node.Restart(PipelineFiles.Valid(Numbers.Replace("\"list\"", "\"rows\"")));
        Request(node);
        BatchTests.StationIds(node.Upload("m")).Order().ShouldBe(["S1", "S2"]);
        Values(node, "S2").ShouldBe("[2]");
    }

    [Fact]
    public void A_replayed_item_without_a_known_station_is_routed_on_its_own()
    {
        var node = new CoreNode(Numbers, new CoreNodeOptions { Shards = 4 });
        node.Produce(Meters, """[{"stationId":"S1","value":1},{"place":"S9","value":9}]""");
        node.Advance(10_000);
        node.Restart(PipelineFiles.Valid(Numbers.Replace("\"envelope\"", "\"station\": [\"stationId\", \"place\"], \"envelope\"")));
        Request(node);
        Values(node, "S9").ShouldBe("[9]");
        Values(node, "S1").ShouldBe("[1]");
        BatchTests.StationIds(node.Uploads("m")[1]).ShouldBe(["S9"]);
    }

    [Fact]
    public void A_global_record_reaches_every_shard_again()
    {
        static string Pipeline(string type) => Build(
            $$""" "METERS": { "envelope": "list", "fields": ["value"] }, "CALENDAR": { "scope": "global", "fields": [{ "from": "day", "type": "{{type}}" }] } """,
            """ "m": { "topics": ["METERS", "CALENDAR"] } """);
        var node = new CoreNode(Pipeline("text"), new CoreNodeOptions { Shards = 3 });
        node.Produce(Calendar, """{"day":5}""");
        node.Restart(PipelineFiles.Valid(Pipeline("number")));
        Request(node);
        node.Core.Running.Select(shard => Encoding.UTF8.GetString(shard.Globals[Calendar].Shape()!.ToJsonObject()))
            .ShouldBe(Enumerable.Repeat("""{"day":5}""", 3));
    }

    [Fact]
    public void A_replay_that_fails_again_creates_a_dead_letter_that_refers_to_the_original_and_its_source()
    {
        var node = new CoreNode(Numbers);
        node.Produce(Meters, """[{"stationId":"S1","value":1},{"stationId":"S2","value":"text"}]""", partition: 3);
        node.Produce(Meters, "{", partition: 3);
        node.Produce(Meters, """[{"stationId":"S1","value":1},{"value":2}]""", partition: 3);
        Request(node);
        Request(node, 4);
        Rows(node).Select(row =>
            $"{row.Id} {row.DeadLetter.Source} {row.DeadLetter.Offset}.{row.DeadLetter.Index} {row.DeadLetter.Reason.Code} {row.DeadLetter.Form} {row.State} {row.DeadLetter.ReplayOf}")
            .ShouldBe(
        [
            "0-1 METERS[3]#0 0.1 wrong-type Item Replayed ", "0-2 METERS[3]#0 1.0 not-json Record Replayed ", "0-3 METERS[3]#0 2.1 no-id Item Replayed ",
            "0-4 METERS[3]#0 0.1 wrong-type Item Replayed 0-1", "0-5 METERS[3]#0 1.0 not-json Record Open 0-2", "0-6 METERS[3]#0 2.1 no-id Item Open 0-3",
            "0-7 METERS[3]#0 0.1 wrong-type Item Open 0-4",
        ]);
        ((string)node.DeadLetters[^1]["replay_of"]!).ShouldBe("0-4");
        node.Events.OfType<RecordMissing>().ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Dead_letters_of_a_station_are_replayed_once_and_in_order_despite_a_crash_at_any_step()
    {
        CoreNode Execute(params int[] crashes)
        {
            var node = new CoreNode(Numbers,
                new CoreNodeOptions { Shards = 2, CrashAtSteps = crashes.ToHashSet(),
                    PartitionCounts = new Dictionary<string, int> { [Group + ".replays"] = 3 } });
            for (var number = 1; number <= 4; number++)
            {
                node.Produce(Meters, $$"""[{"stationId":"S1","value":"a{{number}}"},{"stationId":"S2","value":"b{{number}}"}]""");
            }

            node.Restart(PipelineFiles.Valid(Anything));
            node.Run();
            return node;
        }

        var calm = Execute();
        var before = calm.Steps;
        Request(calm);
        var after = calm.Steps;
        (after - before).ShouldBeGreaterThan(20);
        for (var crash = before + 1; crash <= after; crash++)
        {
            var node = Execute(crash);
            node.Steps.ShouldBe(before);
            Request(node);
            // An operator who got no response repeats the command twice.
            Request(node);
            Request(node);
            Values(node, "S1").ShouldBe("""["a1","a2","a3","a4"]""", $"crash at step {crash}");
            Values(node, "S2").ShouldBe("""["b1","b2","b3","b4"]""", $"crash at step {crash}");
            Rows(node).ShouldAllBe(row => row.State == DeadLetterState.Replayed);
            Rows(node).Count.ShouldBe(8);
            node.Uploads("m").Count(upload => ((string)upload["batch_id"]!).StartsWith(Group, StringComparison.Ordinal)).ShouldBe(8, $"crash at step {crash}");
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replay_that_no_shard_has_read_is_applied_once_after_a_restore(bool isAfterBackup)
    {
        using var file = new DatabaseFile();
        using var backup = new MemoryStream();
        var node = new CoreNode(Numbers, new CoreNodeOptions { Shards = 2, OpenStore = () => new SqliteCheckpointStore(file.Path) });
        node.Produce(Meters, """[{"stationId":"S1","value":"text"}]""");
        node.Restart(PipelineFiles.Valid(Anything));
        node.Leaderless.Add(new TopicPartition(Group + ".replays", 0));
        if (!isAfterBackup) Request(node);
        await using (var live = new SqliteCheckpointStore(file.Path)) await live.BackUpAsync(backup, default);
        Request(node);
        node.Close();
        node.Calls.ShouldBeEmpty();

        backup.Position = 0;
        await using (var stopped = new SqliteCheckpointStore(file.Path))
        {
            await stopped.RestoreAsync(backup, default);
            await stopped.RenewAsync(force: false, default);
        }

        node.Leaderless.Clear();
        node.Restart();
        Request(node);

        Values(node, "S1").ShouldBe("""["text"]""");
        Rows(node).ShouldHaveSingleItem().State.ShouldBe(DeadLetterState.Replayed);
        node.Close();
    }

    [Fact]
    public void A_repeated_replay_command_replays_once_and_a_command_from_an_earlier_epoch_is_ignored()
    {
        var node = new CoreNode(Numbers);
        node.Produce(Meters, """[{"stationId":"S1","value":"text"}]""");
        var deadLetters = Rows(node).Select(row => row.DeadLetter).ToList();
        var request = new DeadLettersRequested(new ShardId(0), node.Shard.Epoch, deadLetters, DeadLetterState.Replayed, "anna");
        node.Restart(PipelineFiles.Valid(Anything));
        // The command may be based on rows that the previous owner has closed since.
        node.Send(request);
        node.Logs(Group + ".replays").ShouldBeEmpty();

        request = request with { Epoch = node.Shard.Epoch };
        node.Send(request);
        node.Send(request);
        node.Send(request with { State = DeadLetterState.Discarded });
        node.Logs(Group + ".replays").Count().ShouldBe(1);
        Values(node, "S1").ShouldBe("""["text"]""");
        Rows(node).ShouldHaveSingleItem().State.ShouldBe(DeadLetterState.Replayed);
    }

    [Fact]
    public void A_discarded_dead_letter_stays_readable_and_is_not_replayed()
    {
        var node = new CoreNode(Numbers);
        node.Produce(Meters, """[{"stationId":"S1","value":"text"}]""");
        Request(node, state: DeadLetterState.Discarded);
        Rows(node).ShouldHaveSingleItem().State.ShouldBe(DeadLetterState.Discarded);
        node.Logs(Group + ".replays").ShouldBeEmpty();
    }

    [Theory]
    [InlineData("c0decafe0123.0.0.0", "0A00", "")]
    [InlineData("c0decafe0123.0.0.0", "1200", "does not identify its dead letter")]
    [InlineData("c0decafe0123.0.0.0", "FF", "")]
    [InlineData("0therst0re00.0.0.0", "0A00", "to another store")]
    [InlineData(null, "0A00", "to another store")]
    public void A_foreign_or_malformed_record_in_the_replay_topic_becomes_a_dead_letter(string? origin, string value, string expected)
    {
        var node = new CoreNode(Numbers);
        node.Append(new TopicPartition(Group + ".replays", 0), null, Convert.FromHexString(value), origin, StartMs);
        node.Run();
        var deadLetter = node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["detail"]!).ShouldContain(expected);
        DeadLetterReplay.FindObstacle(Rows(node)[0].DeadLetter, PipelineFiles.Valid(Numbers)).ShouldNotBeNull();
    }

    [Theory]
    [InlineData(RejectedForm.Internal, "late-answer", Meters, "arrived after its batch had closed")]
    [InlineData(RejectedForm.Internal, "call-failed", Meters, "a failed module call")]
    [InlineData(RejectedForm.Internal, "upload-too-large", Meters, "maxRecordBytes")]
    [InlineData(RejectedForm.Internal, "bad-envelope", Meters, "internal topic")]
    [InlineData(RejectedForm.Element, "wrong-type", Meters, "would replace those elements")]
    [InlineData(RejectedForm.Item, "too-large", Meters, "in several records")]
    [InlineData(RejectedForm.Record, "bad-replay", Meters, "internal topic")]
    [InlineData(RejectedForm.Record, "not-json", "GONE", "Topic GONE is not declared")]
    [InlineData(RejectedForm.Item, "bad-time", "LAST", "replaces the station's window")]
    [InlineData(RejectedForm.Item, "bad-time", "GRID", null)]
    [InlineData(RejectedForm.Record, "wrong-envelope", "GRID", null)]
    [InlineData(RejectedForm.Item, "wrong-type", Meters, null)]
    internal void A_dead_letter_that_cannot_be_replayed_gives_the_reason(RejectedForm form, string reason, string topic, string? expected)
    {
        var pipeline = PipelineFiles.Valid(Build(
            """
            "METERS": { "envelope": "list", "fields": ["value"] },
            "LAST": { "envelope": "list", "mode": "replace", "window": 3, "fields": ["value"] },
            "GRID": { "envelope": "rows", "time": "sendTime", "mode": "replace", "window": 3, "period": "1h", "shape": { "kind": "grid", "keys": "gunNo", "times": "sendTime", "series": ["avg"] } }
            """, """ "m": { "topics": ["METERS", "LAST", "GRID"] } """));
        var deadLetter = DeadLetter.Of(new SourcePartition(topic, 0, 0), 1, 0, "S1", new Rejection(reason, ""), new byte[3], 0) with { Form = form };
        if (expected is null) DeadLetterReplay.FindObstacle(deadLetter, pipeline).ShouldBeNull();
        else DeadLetterReplay.FindObstacle(deadLetter, pipeline).ShouldNotBeNull().ShouldContain(expected);
        if (expected is null) DeadLetterReplay.FindObstacle(deadLetter with { Length = 70_000 }, pipeline).ShouldNotBeNull()
            .ShouldContain("3 of the record's 70000 bytes");
    }

    [Fact]
    public void A_shard_retains_only_its_newest_dead_letters_and_only_until_their_TTL()
    {
        const long Day = 24 * 3_600_000;
        var node = new CoreNode(Numbers, new CoreNodeOptions { Adjust = settings => settings with { DeadLettersMax = 3, DeadLetterTtlMs = 2 * Day } });
        for (var number = 1; number <= 5; number++) node.Produce(Meters, "{");
        Rows(node).Select(row => row.Id.Number).ShouldBe([3, 4, 5]);
        node.Advance(Day);
        node.Produce(Meters, "{");
        Rows(node).Select(row => row.Id.Number).ShouldBe([4, 5, 6]);
        node.Advance(Day + 7_200_000);
        Rows(node).Select(row => row.Id.Number).ShouldBe([6]);
        node.Restart();
        node.Advance(Day);
        Rows(node).ShouldBeEmpty();
        node.Produce(Meters, "{");
        Rows(node).ShouldHaveSingleItem().Id.Number.ShouldBe(7, "a number is never given twice");

        // A shard without dead letters becomes idle and writes no checkpoints.
        node.Advance(4 * Day);
        var checkpoints = node.Checkpoints.Count;
        node.Advance(Day);
        node.Checkpoints.Count.ShouldBe(checkpoints);
    }

    [Fact]
    public void A_detail_with_invalid_Unicode_is_stored_as_valid_UTF_8()
    {
        var node = new CoreNode(OneModule("\"retries\": 0, \"batch\": \"none\"")).Module("m", _ => Error("half \ud83d a pair " + new string('x', 10_000)));
        node.Produce(Meters, SmallPipelines.Values(1, "S1"));
        var detail = Rows(node).ShouldHaveSingleItem().DeadLetter.Reason.Detail;
        detail.ShouldStartWith("m: half \ufffd a pair xxx");
        detail.Length.ShouldBeLessThan(5_000);
    }

    [Theory]
    [InlineData("3-17", 3, 17)]
    [InlineData("0-1", 0, 1)]
    [InlineData("", -1, 0)]
    [InlineData("3", -1, 0)]
    [InlineData("3-", -1, 0)]
    [InlineData("-3-1", -1, 0)]
    [InlineData("3-1-2", -1, 0)]
    [InlineData("3-99999999999999999999", -1, 0)]
    public void An_id_is_parsed_in_the_format_in_which_it_is_printed(string text, int shard, long number)
    {
        DeadLetterId.TryParse(text, out var id).ShouldBe(shard >= 0);
        if (shard >= 0) id.ShouldBe(new DeadLetterId(new ShardId(shard), number));
        if (shard >= 0) id.ToString().ShouldBe(text);
    }

    private static string Topic(string type) => Build(
        $$""" "METERS": { "envelope": "list", "window": 9, "fields": [{ "from": "value", "type": "{{type}}" }] } """, """ "m": { "topics": ["METERS"] } """);

    private static List<StoredDeadLetter> Rows(CoreNode node, DeadLetterFilter? filter = null) =>
    [
        .. Enumerable.Range(0, node.Settings.ShardCount).SelectMany(shard =>
            node.Store.ReadDeadLettersAsync(new ShardId(shard), filter ?? DeadLetterFilter.All, 0, 1_000, default).AsTask().GetAwaiter().GetResult()),
    ];

    /// <summary>Requests the replay or discarding of all open dead letters, or of one number. Like the host, it uses the current epoch and rows.</summary>
    private static void Request(CoreNode node, long? number = null, DeadLetterState state = DeadLetterState.Replayed)
    {
        foreach (var deadLetters in Rows(node, new DeadLetterFilter(State: DeadLetterState.Open)).Where(row => number is null || row.Id.Number == number)
            .GroupBy(row => row.Id.Shard))
        {
            node.Send(new DeadLettersRequested(
                deadLetters.Key, node.Core.Find(deadLetters.Key)!.Epoch, deadLetters.Select(row => row.DeadLetter).Reverse().ToList(), state,
                "anna"));
        }
    }

    /// <summary>Returns the station's stored values as a JSON list.</summary>
    private static string Values(CoreNode node, string station)
    {
        var shard = new ShardId(Murmur2.Partition(station, node.Settings.ShardCount));
        var row = node.Store.ReadEntitiesAsync(shard, EntityKind.Window, [$"{station}\u001f{Meters}"], default).AsTask().GetAwaiter().GetResult().Single();
        var shape = TopicWindows.Load(node.Settings.Pipeline.Topics[Meters], node.Settings.Pipeline.TimeZone, row.State).Shape()!;
        var value = JsonNode.Parse(shape.ToJsonObject())!["value"]!;
        return value is JsonArray ? value.ToJsonString() : $"[{value.ToJsonString()}]";
    }

    private static string Bytes(JsonObject deadLetter) => Encoding.UTF8.GetString(Convert.FromBase64String((string)deadLetter["bytes"]!));
}
