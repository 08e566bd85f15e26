using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the <c>send</c> and <c>results</c> commands against a broker, without a node.</summary>
[Trait("Tier", "Component")]
public sealed class SendAndResultsTests : IClassFixture<BrokerFixture>, IDisposable
{
    private const string Stamp = "\"timestamp\": 1762225200";

    private readonly BrokerFixture fixture;
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("send-test-");
    private readonly string pipeline;
    private readonly string output;

    public SendAndResultsTests(BrokerFixture fixture)
    {
        this.fixture = fixture;
        output = fixture.NewTopic(3, "uploads");
        pipeline = Write("pipeline.json", $$"""
            {
              "topics": { "METERS": { "envelope": "list", "keyed": true }, "ORDERS": {} },
              "modules": { "peak_power": { "topics": ["METERS"], "output": "{{output}}" }, "idle": { "topics": ["ORDERS"], "enabled": false, "output": "{{fixture.NewName("nowhere")}}" } }
            }
            """);
    }

    public void Dispose() => folder.Delete(recursive: true);

    private string Write(string name, string text)
    {
        var file = Path.Combine(folder.FullName, name);
        File.WriteAllText(file, text);
        return file;
    }

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.RunAsync([.. arguments, "--bootstrap", fixture.Broker.BootstrapServers, "--pipeline", pipeline]);

    private async Task<IReadOnlyList<ReadRecord>> ReadAsync(string topic, int count)
    {
        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(fixture.Options, "test", sink);
        for (var partition = 0; partition < fixture.Broker.Topics[topic]; partition++) _ = consumer.Assign(new TopicPartition(topic, partition), 0);
        return await sink.Records.WaitUntil(all => all.Count >= count);
    }

    [Fact]
    public async Task A_repeated_upload_is_printed_once_and_a_station_may_begin_with_an_at_sign()
    {
        using var producer = new PartitionProducer(fixture.Options);
        foreach (var sequence in (int[])[0, 1, 0, 1, 2])
        {
            var sent = new TaskCompletionSource<SendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
            var upload = Encoding.UTF8.GetBytes($$"""{"batch_id": "METERS:0:{{sequence}}", "stations": [{"n": {{sequence}}, "station_id": "@S1"}]}""");
            RecordHeader[] headers = [new("aa-origin", Encoding.UTF8.GetBytes($"c0decafe0123.0.0.{sequence}"))];
            producer.Send(new TopicPartition(output, 0), null, upload, headers, 1_762_225_200_000 + sequence, sent.SetResult);
            await sent.Task;
        }

        var run = await RunAsync("results", "peak_power", "--json", "--station", "@S1");

        run.Lines.Select(line => (int)JsonNode.Parse(line)!["result"]!["n"]!).ShouldBe([2, 1, 0], run.Error);
    }

    [Fact]
    public async Task The_frames_of_a_log_arrive_with_their_charger_and_their_time()
    {
        var topic = fixture.NewTopic(2);
        var run = await RunAsync("send", topic, Write("steve.log", string.Join('\n', LogFiles.Lines(LogFiles.Steve, 1).Prepend("[INFO ] Started"))));
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldContain("Lines without a frame were skipped: 1.");
        (await ReadAsync(topic, LogFiles.Frames.Count))
            .Select(record => (Encoding.UTF8.GetString(record.Key!), DateTime.UnixEpoch.AddMilliseconds(record.TimestampMs), Encoding.UTF8.GetString(record.Value)))
            .ShouldBe(LogFiles.Frames.Select(entry => ("CP1", entry.Time, entry.Frame)));
    }

    [Fact]
    public async Task Values_arrive_unchanged_and_in_order()
    {
        var topic = fixture.NewTopic(4);
        var run = await RunAsync("send", topic, Write("values.json", "{ \"a\": 1.0 }\n{\n  \"b\": 2\n}\n"));
        run.Code.ShouldBe(0, run.Error);
        run.Lines.ShouldBe([$"2 records sent to {topic}"]);
        var records = await ReadAsync(topic, 2);
        records.Select(record => Encoding.UTF8.GetString(record.Value)).ShouldBe(["{ \"a\": 1.0 }", "{\n  \"b\": 2\n}"]);
        records.ShouldAllBe(record => record.Key == null);
        DateTimeOffset.FromUnixTimeMilliseconds(records[0].TimestampMs).ShouldBe(DateTimeOffset.UtcNow, TimeSpan.FromMinutes(5));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Files_in_other_encodings_arrive_in_utf_8()
    {
        var topic = fixture.NewTopic(1);
        const string value = "{\"stationId\":\"充电站\"}";
        var file = Path.Combine(folder.FullName, "saved.json");
        File.WriteAllText(file, value, Encoding.Unicode);
        (await RunAsync("send", topic, file)).Code.ShouldBe(0, "its mark says what it is");
        File.WriteAllBytes(file, [.. "{\"stationId\":\""u8, 0xB3, 0xE4, 0xB5, 0xE7, 0xD5, 0xBE, .. "\"}"u8]);
        (await RunAsync("send", topic, file)).Error.ShouldContain("is not UTF-8. Pass its --encoding, such as gbk");
        (await RunAsync("send", topic, file, "--encoding", "gbk")).Code.ShouldBe(0);
        (await ReadAsync(topic, 2)).Select(record => Encoding.UTF8.GetString(record.Value)).ShouldBe([value, value]);
        (await RunAsync("send", topic, file, "--encoding", "klingon")).Code.ShouldBe(2);
    }

    [Fact]
    public async Task A_record_of_a_keyed_topic_is_sent_to_the_partition_of_its_station()
    {
        fixture.Broker.CreateTopic("METERS", 8);
        var run = await RunAsync("send", "METERS",
            Write("meters.json", """[{"stationId": 1734000000000000001, "value": 1}] [{"stationId": "S2", "value": 1}] {"no": "station"}"""));
        run.Code.ShouldBe(0, run.Error);
        var records = await ReadAsync("METERS", 3);
        records.Where(record => record.Key is not null).Select(record => (Encoding.UTF8.GetString(record.Key!), record.Partition.Partition)).Order()
            .ShouldBe([("1734000000000000001", Murmur2.Partition("1734000000000000001", 8)), ("S2", Murmur2.Partition("S2", 8))]);
    }

    [Fact]
    public async Task Recorded_records_are_sent_to_their_recorded_topic_and_partition()
    {
        var (one, other) = (fixture.NewTopic(4), fixture.NewTopic(2));
        var file = Write("recorded.jsonl", $$"""
            {"topic": "{{one}}", "partition": 2, "offset": 77, "timestamp": 1762225200000, "key": "k", "value": {"a": 1} }
            {"topic": "{{other}}", "key": "S1", "raw": "{{Convert.ToBase64String([0xFF])}}"}
            """);
        var run = await RunAsync("send", file);
        run.Code.ShouldBe(0, run.Error);
        run.Lines.Order().ShouldBe(new[] { $"1 record sent to {one}", $"1 record sent to {other}" }.Order());
        var first = (await ReadAsync(one, 1))[0];
        (first.Partition.Partition, first.TimestampMs, Encoding.UTF8.GetString(first.Key!)).ShouldBe((2, 1762225200000, "k"));
        var second = (await ReadAsync(other, 1))[0];
        second.Partition.Partition.ShouldBe(Murmur2.Partition("S1", 2));
        second.Value.ShouldBe([0xFF]);
        run = await RunAsync("send", file, "--now");
        (await ReadAsync(one, 2)).Max(record => record.TimestampMs).ShouldBeGreaterThan(1762225200000);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_record_that_cannot_be_sent_is_reported_and_the_others_are_sent()
    {
        var topic = fixture.NewTopic(2);
        var large = Write("large.jsonl", $"{{\"a\":1}}\n\"{new string('x', 17 * 1024 * 1024)}\"\n{{\"a\":2}}");
        var run = await RunAsync("send", topic, large);
        run.Code.ShouldBe(1);
        run.Output.ShouldContain($"2 records sent to {topic}");
        run.Error.ShouldContain($"{large}:2: Not sent to {topic}: The record has 17,825,794 bytes, which exceeds the topic's max.message.bytes");

        run = await RunAsync("send", topic, Write("wrong.jsonl", "{\"a\":1}\n{\"a\":"));
        run.Code.ShouldBe(2);
        run.Output.ShouldBeEmpty("a mistake is found before anything is sent");
        (await ReadAsync(topic, 2)).Count.ShouldBe(2);
    }

    [Fact]
    public async Task Errors_name_the_problem_and_suggest_a_fix()
    {
        var file = Write("one.json", "{}");
        var run = await RunAsync("send", "METRES", file);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain("topic METRES does not exist at 127.0.0.1:");
        run.Error.ShouldContain("did you mean \"METERS\"?");
        (await RunAsync("send", file)).Error.ShouldContain($"{file}:1: The record does not specify a topic");
        (await RunAsync("send", "METERS")).Error.ShouldContain("File METERS was not found. After a topic, specify a file, or - for standard input");
        run = await CommandRun.RunAsync("send", "METERS", file, "--pipeline", pipeline, "--bootstrap", "127.0.0.1:9");
        (run.Code, run.Error.Contains("Cannot reach a broker at 127.0.0.1:9: the connection was refused", StringComparison.Ordinal)).ShouldBe((1, true), run.Error);
        run = await RunAsync("results", "peak_powr");
        run.Code.ShouldBe(2);
        run.Error.ShouldContain("is not in the pipeline. Declared modules: peak_power, idle. Did you mean \"peak_power\"?");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Uploads_of_every_format_are_listed_newest_first()
    {
        var run = await RunAsync("results", "peak_power");
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldContain($"No results for peak_power in {output} yet. The pipeline specifies no code for the module.");
        run.Error.ShouldContain("analytics dead-letters list");
        run = await RunAsync("results", "idle");
        run.Error.ShouldContain("The module is disabled in the pipeline");

        (await RunAsync("send", "--as", "records", Write("uploads.jsonl", $$"""
            {"topic": "{{output}}", "partition": 0, "timestamp": 1762225200000, "value": {"batch_id": "METERS:0:1", "module": "peak_power", {{Stamp}}, "stations": [{"peakKw": 72.5, "forecast": [1, 2, 3, 4.5], "station_id": "S1"}, {"peakKw": 3, "hour": null, "station_id": "S2"}], "station_count": 2, "expected_count": 4, "failed": ["S3"], "missing": ["S4"], "revision": 1} }
            {"topic": "{{output}}", "partition": 1, "timestamp": 1762225201000, "value": {"batch_id": "METERS:0:1", "module": "peak_power", {{Stamp}}, "results": [{"peakKw": 5, "station_id": "S4"}], "stations_count": 1, "expected_count": 4, "failed": [], "missing": [], "revision": 2} }
            {"topic": "{{output}}", "partition": 2, "timestamp": 1762225202000, "value": {"station_id": "S1", "module": "peak_power", "output": {"peakKw": 8}, {{Stamp}} } }
            {"topic": "{{output}}", "partition": 2, "timestamp": 1762225203000, "value": {"somebody": "else's"} }
            {"topic": "{{output}}", "partition": 2, "timestamp": 1762225204000, "value": {"station_id": "S5", "module": "peak_power", "output": {"peakKw": 1, "peakKw": 9}, {{Stamp}}, "window": {"start": "2025-11-04T03:00:00Z", "end": "2025-11-04T03:01:00Z", "revision": 2} } }
            """))).Code.ShouldBe(0);
        run = await RunAsync("results", "peak_power");
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldBe("""
            2025-11-04 03:00:04Z  S5  window 2025-11-04T03:00:00Z, revision 2  peakKw 9
            2025-11-04 03:00:02Z  S1  peakKw 8
            2025-11-04 03:00:01Z  METERS:0:1: 1 of 4 stations, revision 2
              S4  peakKw 5
            2025-11-04 03:00:00Z  METERS:0:1: 2 of 4 stations; failed: S3; missing: S4
              S1  peakKw 72.5, forecast [4 values, 1 to 4.5]
              S2  peakKw 3

            """.ReplaceLineEndings("\n"));
        var limited = await RunAsync("results", "peak_power", "--limit", "1");
        limited.Lines.ShouldHaveSingleItem().ShouldContain("S5");
        (await RunAsync("results", "peak_power", "--station", "S4")).Lines.ShouldBe(
            ["2025-11-04 03:00:01Z  METERS:0:1: 1 of 4 stations, revision 2", "  S4  peakKw 5",
                "2025-11-04 03:00:00Z  METERS:0:1: 2 of 4 stations; missing: S4"]);
        (await RunAsync("results", "peak_power", "--station", "S9")).Error.ShouldContain("No results for peak_power and station S9 in");
        var lines = (await RunAsync("results", "peak_power", "--json")).Lines.Select(line => JsonNode.Parse(line)!).ToList();
        lines.Select(line => ((string)line["station"]!, (string)line["outcome"]!))
            .ShouldBe([("S5", "result"), ("S1", "result"), ("S4", "result"), ("S1", "result"), ("S2", "result"), ("S3", "failed"), ("S4", "missing")]);
        ((int)lines[0]["revision"]!).ShouldBe(2);
        lines[3]["result"]!.ToJsonString().ShouldBe("""{"peakKw":72.5,"forecast":[1,2,3,4.5]}""");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Results_are_selected_by_time_and_recomputed_results_are_kept_apart()
    {
        static string Upload(string topic, int hour, string extra) => $$"""
            {"topic": "{{topic}}", "partition": {{hour % 3}}, "timestamp": {{1762225200000 + hour * 3_600_000L}}, "value": {"batch_id": "METERS:0:{{hour}}", "stations": [{"hour": {{hour}}, "station_id": "S1"}], {{extra}} } }
            """;
        var uploads = Enumerable.Range(0, 90).Select(hour => Upload(output, hour, "\"version\": \"a1\""))
            .Append(Upload(output, 90, "\"version\": \"b2\", \"recomputed\": true"));
        (await RunAsync("send", "--as", "records", Write("uploads.jsonl", string.Join('\n', uploads)))).Code.ShouldBe(0);

        (await HoursAsync()).ShouldBe(Enumerable.Range(80, 10).Reverse());
        (await HoursAsync("--since", "2025-11-04T05:00:00Z", "--until", "2025-11-05T03:00:00Z")).ShouldBe(Enumerable.Range(2, 22).Reverse());
        (await HoursAsync("--until", "2025-11-05T03:00:00Z", "--limit", "2")).ShouldBe([23, 22]);
        (await HoursAsync("--recomputed")).ShouldBe([90]);
        (await RunAsync("results", "peak_power", "--recomputed")).Lines[0].ShouldEndWith("METERS:0:90: 1 stations, version b2, recomputed");
        (await RunAsync("results", "peak_power", "--limit", "1", "--json")).Output.ShouldContain("\"version\":\"a1\"");
        (await RunAsync("results", "peak_power", "--since", "1h")).Error.ShouldContain($"No results for peak_power in {output} since ");
        (await RunAsync("results", "peak_power", "--since", "1h", "--until", "2h")).Error.ShouldContain("must be earlier than --until");
        (await RunAsync("results", "peak_power", "--until", "yesterday")).Error.ShouldStartWith("--until yesterday: The value must be a timestamp");
        (await RunAsync("results", "peak_power", "--until", "1h", "--follow")).Code.ShouldBe(2);

        async Task<IEnumerable<int>> HoursAsync(params string[] options)
        {
            var run = await RunAsync(["results", "peak_power", "--json", .. options]);
            run.Error.ShouldBeEmpty();
            return run.Lines.Select(line => (int)JsonNode.Parse(line)!["result"]!["hour"]!);
        }
    }
}
