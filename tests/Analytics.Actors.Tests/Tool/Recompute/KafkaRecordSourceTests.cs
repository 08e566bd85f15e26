using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Recompute;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>Tests which records an offline command reads from Kafka, and in which order.</summary>
[Trait("Suite", "tools")]
public sealed class KafkaRecordSourceTests
{
    private const long HourMs = 3_600_000, StartMs = 1_762_214_400_000, NowMs = StartMs + 1_000 * HourMs;
    private const string Meters = """{ "topics": { "T": {}, "OTHER": {} }, "modules": { "m": { "topics": ["T"] } } }""";

    private static readonly HashSet<string> NoState = [];

    [Theory]
    [InlineData(NowMs + 500 * HourMs, "0 1 2 3 5 4 6 7", "0 1 2 3 5 6 6 7")]
    [InlineData(long.MaxValue / 2, "0 1 2 3 5 4 6 7", "0 1 2 3 5 6 6 7")]
    [InlineData(1_000, "0 1 2 4 3 5 6 7", "0 1 2 2 3 5 6 7")]
    public async Task An_impossible_timestamp_neither_moves_the_clock_nor_delays_its_partition(long wrongMs, string values, string hours)
    {
        await using var cluster = new RecomputeCluster(Meters);
        for (var hour = 0; hour < 8; hour++) await cluster.SendAsync("T", hour % 2, $"{hour}", hour == 4 ? wrongMs : StartMs + hour * HourMs);
        await cluster.SendAsync("OTHER", 0, "99", StartMs);

        var lines = await ReadAsync(new KafkaRecordSource(cluster.Target, NowMs, TextWriter.Null));

        string.Join(' ', lines.Select(Text)).ShouldBe(values);
        string.Join(' ', lines.Select(line => (line.VirtualTimeMs - StartMs) / HourMs)).ShouldBe(hours);
    }

    [Theory]
    [InlineData("timestamp", "0 5 5 5 5", 1)]
    [InlineData("estimated", "0 1 1 2 3", 0)]
    public async Task Older_records_contradict_a_timestamp_only_with_an_estimated_order(string order, string hours, int warnings)
    {
        await using var cluster = new RecomputeCluster(Meters.Replace("\"T\": {}", $$"""  "T": { "order": "{{order}}" }""", StringComparison.Ordinal));
        foreach (var hour in (int[])[0, 5, 1, 2, 3]) await cluster.SendAsync("T", 0, $"{hour}", StartMs + hour * HourMs);

        var (whole, cutOff) = (new KafkaRecordSource(cluster.Target, NowMs, TextWriter.Null), new KafkaRecordSource(cluster.Target, NowMs, TextWriter.Null));

        var lines = await ReadAsync(whole);
        var before = await cutOff.OpenAsync(cutOff.Select(["m"]), StartMs, StartMs + 4 * HourMs, NoState, default);

        string.Join(' ', lines.Select(line => (line.VirtualTimeMs - StartMs) / HourMs)).ShouldBe(hours);
        before.Lines.Count(line => line.IsRecord).ShouldBe(warnings == 0 ? 5 : 1);
        (whole.Warnings.Count, cutOff.Warnings.Count).ShouldBe((warnings, warnings));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(5, 1)]
    public async Task A_table_that_begins_after_its_history_causes_a_warning(int hour, int warnings)
    {
        await using var cluster = new RecomputeCluster("""
            { "topics": { "T": {}, "OTHER": { "triggers": false } }, "modules": { "m": { "topics": ["T", "OTHER"] } } }
            """);
        await cluster.SendAsync("T", 0, "1", StartMs);
        await cluster.SendAsync("OTHER", 0, "2", StartMs + hour * HourMs);
        var source = new KafkaRecordSource(cluster.Target, NowMs, TextWriter.Null);

        await ReadAsync(source);

        source.Warnings.Count(warning => warning.Contains("OTHER", StringComparison.Ordinal)).ShouldBe(warnings);
    }

    [Fact]
    public async Task Many_records_without_a_time_get_the_time_of_the_history_that_follows_them()
    {
        await using var cluster = new RecomputeCluster(Meters);
        for (var number = 0; number <= 20; number++) await cluster.SendAsync("T", 0, $"{number}", number < 20 ? 1_000 : StartMs);

        var lines = await ReadAsync(new KafkaRecordSource(cluster.Target, NowMs, TextWriter.Null));

        lines.Select(line => line.VirtualTimeMs).ShouldBe(Enumerable.Repeat(StartMs, 21));
    }

    [Fact]
    public async Task Small_buffers_deliver_every_record_once_and_stop_at_the_end_offsets()
    {
        await using var cluster = new RecomputeCluster(Meters);
        var random = TestSeed.Random(1);
        for (var number = 0; number < 200; number++) await cluster.SendAsync("T", random.Next(2), $"{number}", StartMs + number);
        using var log = new KafkaLog(cluster.Target);
        var ranges = await log.RangesAsync(["T"], default);
        await cluster.SendAsync("T", 0, "200", StartMs + 200);

        using var reader = KafkaLog.Reader(cluster.Target, ranges, default, bufferBytes: 8_000);

        KafkaMerge.Read(reader, [.. ranges.Select(_ => new ArrivalTimes(isEstimated: false))], NowMs).Select(read => read.ClockMs - StartMs)
            .ShouldBe(Enumerable.Range(0, 200).Select(number => (long)number));
    }

    [Fact]
    public async Task Avro_values_are_decoded_and_an_unknown_schema_is_reported()
    {
        await using var cluster = new RecomputeCluster(Meters);
        await using var registry = await FakeSchemaRegistry.StartAsync();
        registry.Schemas[7] = new { schema = """{"type": "record", "name": "R", "fields": [{"name": "stationId", "type": "string"}]}""" };
        using var producer = new PartitionProducer(cluster.Target.Kafka);
        foreach (var schema in (int[])[7, 8])
            await producer.SendAsync(new TopicPartition("T", 0), FakeSchemaRegistry.Prefixed(schema, [4, (byte)'S', (byte)'1']), null, StartMs);

        var target = cluster.Target with { Kafka = cluster.Target.Kafka with { SchemaRegistry = registry.Options } };
        var lines = await ReadAsync(new KafkaRecordSource(target, NowMs, TextWriter.Null));

        Text(lines[0]).ShouldBe("""{"stationId":"S1"}""");
        lines[1].Encoded!.Failure!.Value.Code.ShouldBe("unknown-schema");
    }

    [Fact]
    public void The_lead_in_follows_the_windows_and_the_dependencies()
    {
        var pipeline = PipelineFiles.Valid("""
            {
              "topics": {
                "PARAM": { "mode": "merge", "ttl": "1h", "triggers": false }, "LAST": { "window": 5, "triggers": false },
                "TTL": { "window": 5, "ttl": "3h", "triggers": false }, "PLAIN": {}, "UNREAD": {},
                "GRID": { "time": "at", "mode": "merge", "window": 168, "period": "1h", "ttl": "35d",
                  "shape": { "kind": "grid", "times": "at", "rowSeries": ["kw"] } }
              },
              "modules": {
                "forecast": { "topics": ["PARAM", "LAST", "TTL", "GRID"] },
                "follower": { "topics": ["TTL"], "dependsOn": ["forecast"] },
                "reader": { "topics": ["PLAIN"], "dependsOn": [{ "module": "forecast", "wait": false }] }
              }
            }
            """);
        var follower = OfflineModules.Only(pipeline, ["follower"]);
        var reader = OfflineModules.Only(pipeline, ["reader"]);

        KafkaLeadIn.Of(follower, NoState).Select(topic => $"{topic.Key} {topic.Value.ReadMs / HourMs}").ShouldBe(["GRID 194", "LAST ", "PARAM ", "TTL 4"]);
        KafkaLeadIn.CalledInLeadIn(follower, NoState).ShouldBeEmpty();
        KafkaLeadIn.Of(reader, NoState)["GRID"].ShouldBe(new LeadIn(168 * HourMs, null), "the latest forecast can be of any age");
        KafkaLeadIn.CalledInLeadIn(reader, NoState).ShouldBe(["forecast"]);
    }

    [Theory]
    [InlineData("""{ "window": 5, "ttl": "24h" }""", "", "", 29)]
    [InlineData("""{ "window": 5 }""", "", "", null)]
    [InlineData("{}", "", "", 4)]
    [InlineData("{}", "", "last", null)]
    [InlineData("{}", """{ "module": "last", "wait": false }""", "", null)]
    public void A_dependency_starts_early_enough_for_all_results_that_its_readers_need(string results, string own, string stateful, int? hours)
    {
        var pipeline = PipelineFiles.Valid($$"""
            {
              "topics": { "T": { "window": 5, "ttl": "3h" }, "MODULE-OUTPUT-FIRST": {{results}} },
              "modules": { "first": { "topics": ["T"] }, "last": { "topics": ["MODULE-OUTPUT-FIRST"], "dependsOn": [{{own}}] } }
            }
            """);

        KafkaLeadIn.Of(pipeline, stateful.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToHashSet())["T"].ReadMs.ShouldBe(hours * HourMs);
    }

    [Fact]
    public void A_spool_has_no_file_that_a_killed_process_could_leave_behind()
    {
        const int bytes = 123_457;
        using var spool = new RecomputeSpool<byte[]>((writer, entry) => writer.Write(entry), reader => reader.ReadBytes(bytes));
        spool.Add(new byte[bytes]);

        spool.Read().Single().Length.ShouldBe(bytes);
        // Windows removes the file when the process ends.
        if (!OperatingSystem.IsWindows())
            new DirectoryInfo(Path.GetTempPath()).EnumerateFiles("*.tmp").ShouldNotContain(file => file.Exists && file.Length == bytes);
    }

    private static string Text(RecordedLine line) => Encoding.UTF8.GetString(line.Value!);

    private static async Task<List<RecordedLine>> ReadAsync(KafkaRecordSource source) =>
        [.. (await source.OpenAsync(source.Select(["m"]), StartMs, null, NoState, default)).Lines.Where(line => line.IsRecord)];
}
