using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Tests.Kafka;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the export of records from Kafka, and that every reader of recorded records accepts the output.</summary>
[Trait("Tier", "Component")]
public sealed class RecordsCommandTests : IClassFixture<BrokerFixture>, IDisposable
{
    private const long StartMs = 1_762_225_200_000;

    private readonly BrokerFixture fixture;
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("records-test-");
    private readonly string topic;
    private readonly string pipeline;

    public RecordsCommandTests(BrokerFixture fixture)
    {
        this.fixture = fixture;
        topic = fixture.NewTopic(2, "meters");
        pipeline = Write("pipeline.json", $$"""
            { "topics": { "{{topic}}": { "envelope": ["rows", "list", "object"], "fields": ["power"] }, "OTHER": {} }, "modules": { "sum": { "topics": ["{{topic}}"], "code": "python:sum:sum" } } }
            """);
        Directory.CreateDirectory(Path.Combine(folder.FullName, "modules"));
        Write("modules/sum.py", "def sum(station_id, module_input):\n    return {'sum': module_input['power']}\n");
    }

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Since_prints_more_records_than_the_highest_limit()
    {
        const int Count = 120_000;
        using (var producer = new PartitionProducer(fixture.Options))
        {
            for (var number = 0; number < Count; number++)
            {
                producer.Send(new TopicPartition(topic, number % 2), null, "1"u8.ToArray(), [], StartMs + number, _ => { });
                if ((number + 1) % 10_000 == 0) producer.Flush(Waiting.Timeout).ShouldBeTrue();
            }
        }

        var run = await RunAsync("records", topic, "--since", "2025-01-01");
        (run.Code, run.Error).ShouldBe((0, ""));
        run.Lines.Select(line => (int)((long)JsonNode.Parse(line)!["timestamp"]! - StartMs)).SequenceEqual(Enumerable.Range(0, Count)).ShouldBeTrue();
    }

    [Fact]
    public async Task Every_reader_of_recorded_records_accepts_the_output_unchanged()
    {
        byte[][] values =
        [
            """{"stationId": "充电站", "power": 1.0}"""u8.ToArray(), "{\n  \"stationId\": \"S2\",\r\n  \"power\": 2\n}"u8.ToArray(),
            """{"stationId": "S3", "power": NaN}"""u8.ToArray(), [0xFF, 0x00], "null"u8.ToArray(),
        ];
        using (var producer = new PartitionProducer(fixture.Options))
        {
            for (var number = 0; number < values.Length; number++)
                await producer.SendAsync(new TopicPartition(topic, number % 2), values[number], [0xC0, (byte)number], StartMs + number);
            await producer.SendAsync(new TopicPartition(topic, 0), """{"stationId":"S2","power":7}"""u8.ToArray(), "键"u8.ToArray(), StartMs + 9,
                new RecordHeader("tenant", "北"u8.ToArray()), new RecordHeader("tenant", [0xFF]), new RecordHeader("none", null));
        }

        var run = await RunAsync("records", topic, "--limit", "100");
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldBeEmpty();
        run.Lines.Count.ShouldBe(6);
        run.Lines.Select(line => (long)JsonNode.Parse(line)!["timestamp"]! - StartMs).ShouldBe([0, 1, 2, 3, 4, 9], "the oldest first");
        run.Lines[5].ShouldBe($$$"""{"topic":"{{{topic}}}","partition":0,"offset":3,"timestamp":{{{StartMs + 9}}},"key":"键","headers":["tenant","北","tenant",{"raw":"/w=="},"none",null],"value":{"stationId":"S2","power":7}}""");
        var file = Write("records.jsonl", run.Output);

        // After a round trip through Kafka, the records are identical except for line breaks between fields.
        var other = fixture.NewTopic(2);
        (await RunAsync("send", Write("other.jsonl", run.Output.Replace(topic, other, StringComparison.Ordinal)))).Code.ShouldBe(0);
        (await RunAsync("records", other)).Output.Replace(other, topic, StringComparison.Ordinal).ShouldBe(run.Output);
        values[1] = [.. values[1].Select(character => character is (byte)'\n' or (byte)'\r' ? (byte)' ' : character)];
        new Analytics.Actors.Node.Tracing.RecordedLines("", isSent: true).Read(new MemoryStream(Encoding.UTF8.GetBytes(run.Output)))
            .Select(line => line.Value).Take(5).ShouldBe(values);

        var trace = await CommandRun.RunAsync("trace", "--records", file, "--pipeline", pipeline);
        trace.Lines.Select(line => JsonNode.Parse(line)!).Where(line => (string)line["event"]! == "applied" && (string)line["topic"]! == topic)
            .Select(line => (string)line["station"]!).ShouldBe(["充电站", "S2", "S3", "S2"]);
        var tried = await CommandRun.RunAsync("modules", "try", "sum", "--records", file, "--pipeline", pipeline);
        (tried.Code, tried.Output.Contains("sum: 7", StringComparison.Ordinal)).ShouldBe((0, true), tried.Output + tried.Error);
        (await PipelineRun.OfAsync(pipeline, run.Output)).InputsOf("sum").Select(input => input.Station).ShouldBe(["充电站", "S2", "S3", "S2"]);
    }

    [Fact]
    public async Task The_station_filter_keeps_only_the_items_of_that_station_in_a_record()
    {
        using (var producer = new PartitionProducer(fixture.Options))
        {
            string[] values =
            [
                """[{"stationId":"S1","power":1},{"stationId":"充电站","power":2},{"stationId":"S1","power":3}]""",
                """{"sent":"now","rows":[{"stationId":"充电站","power":4},{"stationId":"S1","power":5}]}""",
            ];
            foreach (var value in values) await producer.SendAsync(new TopicPartition(topic, 0), Encoding.UTF8.GetBytes(value), timestampMs: StartMs);
        }

        (await RunAsync("records", topic, "--station", "S1")).Lines.Select(line => JsonNode.Parse(line)!["value"]!.ToJsonString())
            .ShouldBe(["""[{"stationId":"S1","power":1},{"stationId":"S1","power":3}]""", """{"sent":"now","rows":[{"stationId":"S1","power":5}]}"""]);
        (await RunAsync("records", topic, "--station", "充电站")).Output.ShouldContain("""[{"stationId":"充电站","power":2}]""");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Records_are_filtered_by_station_and_time()
    {
        using (var producer = new PartitionProducer(fixture.Options))
        {
            for (var number = 0; number < 300; number++)
            {
                await producer.SendAsync(new TopicPartition(topic, number % 2), Encoding.UTF8.GetBytes($$"""{"stationId":"S{{number % 100}}","power":{{number}}}"""),
                    timestampMs: StartMs + number);
            }
        }

        Powers(await RunAsync("records", topic)).ShouldBe(Enumerable.Range(290, 10));
        Powers(await RunAsync("records", topic, "--station", "S7")).ShouldBe([7, 107, 207]);
        var limited = await RunAsync("records", topic, "--station", "S7", "--limit", "1");
        Powers(limited).ShouldBe([207]);
        Powers(await RunAsync("records", topic, "--since", "2025-11-04T03:00:00Z", "--limit", "2")).ShouldBe([298, 299]);
        var run = await RunAsync("records", topic, "--since", "1h");
        (run.Code, run.Output, run.Error.StartsWith($"Topic {topic} has no records since ", StringComparison.Ordinal)).ShouldBe((0, "", true), run.Error);
        (await RunAsync("records", topic, "--station", "S777")).Error.ShouldContain($"None of the records of {topic} match the filter");

        static IEnumerable<int> Powers(CommandRun run) => run.Lines.Select(line => (int)JsonNode.Parse(line)!["value"]!["power"]!);
    }

    [Fact]
    public async Task The_records_of_a_partition_stay_in_log_order()
    {
        using (var producer = new PartitionProducer(fixture.Options))
        {
            foreach (var (partition, timestampMs) in new[] { (0, 50L), (0, 10), (0, 20), (1, 15), (1, 60) })
                await producer.SendAsync(new TopicPartition(topic, partition), "1"u8.ToArray(), timestampMs: StartMs + timestampMs);
        }

        (await RunAsync("records", topic)).Lines.Select(line => (long)JsonNode.Parse(line)!["timestamp"]! - StartMs).ShouldBe([15, 50, 10, 20, 60]);
    }

    [Fact]
    public async Task A_topic_declaration_is_suggested_from_records_and_written_to_the_pipeline()
    {
        var unknown = fixture.NewTopic(2, "unknown");
        var sent = string.Join('\n', Enumerable.Range(0, 50).Select(number => $$"""{"siteId": "S{{number % 5}}", "power": {{number}}}"""));
        (await RunAsync("send", unknown, Write("sent.jsonl", sent))).Code.ShouldBe(0);
        var file = Write("mine.json", """
            {
              // mine
              "topics": { "A": {} }, "modules": {}
            }
            """);
        var run = await RunAsync("config", "suggest", unknown, "--write", file);
        run.Code.ShouldBe(0, run.Error);
        (await File.ReadAllTextAsync(file)).ShouldContain("// 5 stations. The field is present in all 50 items");
        run.Output.ShouldContain($"analytics config plan {file}");
        (await File.ReadAllTextAsync(file)).ShouldContain("// mine");
        var topics = Analytics.Actors.Tests.Core.Pipeline.PipelineFiles.Valid(await File.ReadAllTextAsync(file)).Topics;
        topics.Keys.Order().ShouldBe(["A", unknown]);
        topics[unknown].StationPaths.ShouldBe(["siteId"]);
        (await RunAsync("config", "suggest", unknown, "--write", file)).Error.ShouldContain($"already declares {unknown}");
        var byFile = await RunAsync("config", "suggest", Path.Combine(folder.FullName, "sent.jsonl"), "--topic", unknown);
        byFile.Lines.Count(line => line.StartsWith("Window of station S", StringComparison.Ordinal)).ShouldBe(3);
        (await File.ReadAllTextAsync(file)).ShouldContain(byFile.Output[..byFile.Output.IndexOf("Window of", StringComparison.Ordinal)].Trim());
        (await RunAsync("config", "suggest", fixture.NewTopic(1))).Error.ShouldContain("contains no records to sample");
    }

    [Fact]
    public async Task Suggest_names_the_shard_count_for_a_topic_that_can_be_keyed()
    {
        var keyed = fixture.NewTopic(3);
        using (var producer = new PartitionProducer(fixture.Options))
        {
            foreach (var key in Enumerable.Range(0, 10).Select(number => Encoding.UTF8.GetBytes($"S{number}")))
            {
                var partition = new TopicPartition(keyed, Analytics.Actors.Core.Records.Binary.Murmur2.Partition(key, 3));
                producer.Send(partition, key, (byte[])[.. "{\"stationId\":\""u8, .. key, .. "\",\"kw\":1}"u8], [], StartMs, _ => { });
            }

            producer.Flush(Waiting.Timeout).ShouldBeTrue();
        }

        var run = await RunAsync("config", "suggest", keyed, "--write", Path.Combine(folder.FullName, "new.json"));

        run.Lines.Count(line => line.Contains("This requires \"shards\": 3 ", StringComparison.Ordinal)).ShouldBe(1, run.Output + run.Error);
    }

    [Fact]
    public async Task An_empty_topic_an_unknown_topic_and_invalid_options_are_reported()
    {
        var run = await RunAsync("records", fixture.NewTopic(3));
        (run.Code, run.Output, run.Error.Contains("has no record", StringComparison.Ordinal)).ShouldBe((0, "", true), run.Error);
        run = await RunAsync("records", "OTHR");
        run.Code.ShouldBe(2);
        run.Error.ShouldContain("topic OTHR does not exist at 127.0.0.1:");
        run.Error.ShouldContain("did you mean \"OTHER\"?");
        (await RunAsync("records", topic, "--since", "yesterday")).Error.ShouldContain("--since yesterday: The value must be a timestamp such as");
        (await RunAsync("records", topic, "--limit", "0")).Error.ShouldContain("--limit 0: The value must be between 1 and 100000");
    }

    private string Write(string name, string text)
    {
        var file = Path.Combine(folder.FullName, name);
        File.WriteAllText(file, text);
        return file;
    }

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.RunAsync([.. arguments, "--bootstrap", fixture.Broker.BootstrapServers, "--pipeline", pipeline]);
}
