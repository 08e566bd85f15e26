using System.IO.Compression;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Core.Windows;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>
/// Checks that the wrappers that common tools put around values are removed if the topic declares them, and are named in the error otherwise.
/// </summary>
public class UnwrappingTests
{
    private const string Value = """{"stationId":"A","meterPower":1.50}""";
    private const string ConnectValue = $$"""{"schema":{"type":"struct","fields":[]},"payload":{{Value}}}""";
    private const string Event = $$"""{"specversion":"1.0","id":"7","source":"/meters","type":"reading","data":{{Value}}}""";
    private const string Change = $$"""{"before":null,"after":{{Value}},"source":{"table":"meter"},"op":"u","ts_ms":1}""";
    private static readonly TopicConfiguration Meter = DefaultTopics.All[DefaultTopics.Meter];

    public static TheoryData<string, string, byte[]> Wrapped
    {
        get
        {
            var (connect, change) = (Encoding.UTF8.GetBytes(ConnectValue), Encoding.UTF8.GetBytes(Change));
            var gzip = Compressed(connect, stream => new GZipStream(stream, CompressionLevel.Optimal));
            return new TheoryData<string, string, byte[]>
            {
                { "\"connect\"", "Kafka Connect", connect },
                { "\"cloudevents\"", "CloudEvent", Encoding.UTF8.GetBytes(Event) },
                { "\"cloudevents\"", "CloudEvent",
                    Encoding.UTF8.GetBytes(
                        $$"""{"specversion":"1.0","id":"7","source":"s","type":"t","data_base64":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes(Value))}}"}""") },
                { "\"debezium\"", "Debezium", change },
                { "\"json-schema\"", "schema registry", [0, 0, 0, 1, 7, .. Encoding.UTF8.GetBytes(Value)] },
                { "\"gzip\"", "gzip", Compressed(Encoding.UTF8.GetBytes(Value), stream => new GZipStream(stream, CompressionLevel.Optimal)) },
                { "\"zlib\"", "zlib", Compressed(Encoding.UTF8.GetBytes(Value), stream => new ZLibStream(stream, CompressionLevel.Fastest)) },
                { "[\"gzip\", \"connect\"]", "gzip", gzip },
                { "\"zstd\"", "zstd", Compressed(Encoding.UTF8.GetBytes(Value), stream => new ZstandardStream(stream, CompressionMode.Compress)) },
                { "\"lz4\"", "lz4", Compressed(Encoding.UTF8.GetBytes(Value), stream => K4os.Compression.LZ4.Streams.LZ4Stream.Encode(stream)) },
                { "\"snappy\"", "snappy", Compressed(Encoding.UTF8.GetBytes(Value), stream => new Snappier.SnappyStream(stream, CompressionMode.Compress)) },
                { "\"snappy\"", "snappy", Blocks(Encoding.UTF8.GetBytes(Value)) },
                { "\"snappy\"", "snappy", Snappier.Snappy.CompressToArray(Encoding.UTF8.GetBytes(Value)) },
                { "[\"json-schema\", \"debezium\"]", "schema registry", [0, 0, 0, 1, 7, .. change] },
            };
        }
    }

    [Theory]
    [MemberData(nameof(Wrapped))]
    public void A_wrapped_value_is_unwrapped_if_declared_and_otherwise_rejected_with_the_required_setting(string setting, string tool, byte[] record)
    {
        var configured = PipelineFiles.Valid(PipelineFiles.WithTopic($"\"unwrap\": {setting}")).Topics["T"];
        var split = SampleRecords.Split(configured, record);
        GoldenEnvelopeTests.Describe(split).ShouldBe("A x1 |");
        Encoding.UTF8.GetString(split.Items.Single().Span).ShouldBe(Value);
        // Unwrapped values are still accepted, because producers migrate one at a time.
        GoldenEnvelopeTests.Describe(SampleRecords.Split(configured, DefaultTopics.Bytes(Value))).ShouldBe("A x1 |");

        var rejected = SampleRecords.Split(Meter, record).Rejected.ShouldHaveSingleItem();
        rejected.Reason.Code.ShouldBe("wrapped");
        rejected.Reason.Detail.ShouldContain(tool);
        rejected.Reason.Detail.ShouldEndWith($"Add \"unwrap\": {setting} to topic {Meter.Name} in the pipeline file.");
        rejected.Bytes.Span.SequenceEqual(record).ShouldBeTrue();
    }

    [Fact]
    public void A_change_event_may_lie_in_a_payload_and_a_deleted_row_removes_its_station()
    {
        var topic = Meter with { Unwrap = [Wrapping.Debezium] };
        GoldenEnvelopeTests.Describe(SampleRecords.Split(topic, DefaultTopics.Bytes($$"""{"schema":{},"payload":{{Change}}}"""))).ShouldBe("A x1 |");
        var deleted = SampleRecords.Split(topic, DefaultTopics.Bytes($$"""{"before":{{Value}},"after":null,"op":"d"}"""));
        (deleted.IsRemoval, deleted.Events.Single().StationText, deleted.Items.Count).ShouldBe((true, "A", 0));
        var unnamed = SampleRecords.Split(topic, DefaultTopics.Bytes("""{"before":null,"after":null,"op":"d"}"""));
        (unnamed.IsRemoval, unnamed.Events.Count, unnamed.Rejected.Count).ShouldBe((true, 0, 0));
        SampleRecords.Split(Meter with { Unwrap = [Wrapping.Connect] }, DefaultTopics.Bytes("""{"schema":null,"payload":null}""")).IsRemoval.ShouldBeTrue();
    }

    [Fact]
    public void A_raw_snappy_block_is_detected_at_any_length_and_text_is_never_mistaken_for_one()
    {
        var topic = Meter with { Unwrap = [Wrapping.Snappy] };
        for (var length = 0; length < 20_000; length += 1 + length / 50)
        {
            foreach (var begin in new[] { "{\"stationId\":\"A\",", "{ \"stationId\": \"A\", ", "\n  {\"stationId\":\"A\"," })
            {
                var digits = string.Concat(Enumerable.Range(0, length).Select(number => number % 10));
                var value = Encoding.UTF8.GetBytes($"{begin}\"meterPower\":1,\"x\":\"{digits}\"}}");
                GoldenEnvelopeTests.Describe(SampleRecords.Split(topic, value)).ShouldBe("A x1 |");
                Unwrapping.Find(value).ShouldBeNull();
                var block = Snappier.Snappy.CompressToArray(value);
                Unwrapping.Find(block).ShouldBe(Wrapping.Snappy);
                GoldenEnvelopeTests.Describe(SampleRecords.Split(topic, block)).ShouldBe("A x1 |");
                foreach (var encoding in new[] { Encoding.Unicode, Encoding.BigEndianUnicode })
                    Unwrapping.Find((byte[])[.. encoding.GetPreamble(), .. encoding.GetBytes(Encoding.UTF8.GetString(value))]).ShouldBeNull();
            }
        }

        var split = new SplitRecord();
        RecordSplitter.Split(topic, Snappier.Snappy.CompressToArray(Encoding.UTF8.GetBytes($"[{new string(' ', 1_000_000)}]")), split, 100_000);
        split.Rejected.Single().Reason.Code.ShouldBe("too-large");
    }

    [Fact]
    public void A_snappy_block_that_declares_a_wrong_length_is_rejected()
    {
        byte[] header = [0x82, .. "SNAPPY"u8, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0];
        foreach (var length in (byte[][])[[200, 1], [0x80, 0x80, 1], [0x80, 0x80, 0x80, 0x80, 8], [0xFF, 0xFF, 0xFF, 0xFF, 0x0F], [0xFF, 0xFF, 0xFF, 0xFF, 0x7F]])
        {
            byte[] block = [.. length, 20, .. "[1,2]"u8];
            foreach (var value in (byte[][])[block, [.. header, (byte)block.Length, .. block]])
            {
                SampleRecords.Split(Meter, value).Rejected.ShouldHaveSingleItem();
                SampleRecords.Split(Meter with { Unwrap = [Wrapping.Snappy] }, value).Rejected.ShouldHaveSingleItem();
            }
        }
    }

    [Theory]
    [InlineData("gbk", "GBK")]
    [InlineData("windows-1252", "windows-1252")]
    [InlineData("big5", null)]
    public void The_encoding_of_a_string_is_named_if_its_bytes_reveal_it(string encoding, string? named)
    {
        var id = encoding == "windows-1252" ? "Zürich" : encoding == "gbk" ? "充电站" : "充電站";
        var value = CodePagesEncodingProvider.Instance.GetEncoding(encoding)!.GetBytes($$"""{"stationId":"{{id}}","meterPower":1}""");
        SampleRecords.Split(Meter, value).Rejected.ShouldHaveSingleItem().Reason.ShouldBe(new Rejection(
            "invalid-utf8", $"A string is not valid UTF-8{(named is null ? "" : $" (probably {named})")}. Configure the producer to write UTF-8."));
        SampleRecords.Split(Meter, Encoding.Unicode.GetBytes("{\"stationId\":\"充电站\"}")[..^1]).Rejected.ShouldHaveSingleItem().Reason.Detail
            .ShouldBe("The record is not valid UTF-8 (probably truncated UTF-16). Configure the producer to write UTF-8.");
    }

    // Writes the block format of the Java snappy library.
    private static byte[] Blocks(byte[] value)
    {
        var block = Snappier.Snappy.CompressToArray(value);
        return [0x82, .. "SNAPPY"u8, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, (byte)block.Length, .. block];
    }

    [Fact]
    public void A_small_record_cannot_fill_the_memory()
    {
        var bomb = Compressed(new byte[3_000_000], stream => new GZipStream(stream, CompressionLevel.Optimal));
        var split = new SplitRecord();
        RecordSplitter.Split(Meter with { Unwrap = [Wrapping.Gzip] }, bomb, split, 1_000_000);
        split.Rejected.Single().Reason.ShouldBe(new Rejection("too-large", "The decompressed value exceeds the limit of 1000000 bytes (maxRecordBytes)."));
        var broken = Compressed(Encoding.UTF8.GetBytes(Value), stream => new GZipStream(stream, CompressionLevel.Optimal));
        broken.AsSpan(12, 10).Fill(0xFF);
        RecordSplitter.Split(Meter with { Unwrap = [Wrapping.Gzip] }, broken, split);
        split.Rejected.Single().Reason.Detail.ShouldStartWith("The value has a compression header but cannot be decompressed");
    }

    /// <summary>The libraries throw several exception types for such data, including one for a stream that needs a dictionary.</summary>
    [Fact]
    public void A_value_with_only_a_valid_compression_header_becomes_a_dead_letter()
    {
        var random = TestSeed.Random(1);
        var split = new SplitRecord();
        foreach (var (wrapping, header) in (ValueTuple<Wrapping, byte[]>[])[(Wrapping.Zlib, [0x78, 0x20]), (Wrapping.Zlib, [0x78, 0x9C]),
            (Wrapping.Gzip, [0x1F, 0x8B, 8]), (Wrapping.Zstd, [0x28, 0xB5, 0x2F, 0xFD]), (Wrapping.Lz4, [0x04, 0x22, 0x4D, 0x18]),
            (Wrapping.Snappy, [0xFF, 6, 0, 0, .. "sNaPpY"u8]), (Wrapping.Snappy, [0x82, .. "SNAPPY"u8, 0])])
        {
            for (var length = 0; length < 200; length++)
            {
                var rest = new byte[length];
                random.NextBytes(rest);
                RecordSplitter.Split(Meter with { Unwrap = [wrapping] }, (byte[])[.. header, .. rest], split);
                split.Rejected.Count.ShouldBe(1);
            }
        }
    }

    [Theory]
    [InlineData("0000000001020A02", "Avro or Protobuf")]
    public void An_unsupported_format_is_named_in_the_rejection(string hex, string name)
    {
        foreach (var topic in new[] { Meter, Meter with { Unwrap = [Wrapping.JsonSchema, Wrapping.Gzip] } })
        {
            var reason = SampleRecords.Split(topic, Convert.FromHexString(hex)).Rejected.Single().Reason;
            reason.Code.ShouldBe("not-supported");
            reason.Detail.ShouldContain(name);
        }
    }

    [Fact]
    public void An_invalid_setting_is_reported_with_the_valid_values()
    {
        PipelineFiles.Valid(PipelineFiles.WithTopic("\"unwrap\": [\"gzip\", \"connect\"]")).Topics["T"].Unwrap.ShouldBe([Wrapping.Gzip, Wrapping.Connect]);
        foreach (var (setting, rule) in new[] { ("\"gzp\"", "Did you mean \"gzip\"?"), ("5", "or a list of these"), ("[\"gzip\",\"gzip\"]",
            "is listed twice") })
            ChargingPipeline.Read(Encoding.UTF8.GetBytes(PipelineFiles.WithTopic($"\"unwrap\": {setting}")), "p").Problems.Single().ToString()
                .ShouldContain(rule);
    }

    private static byte[] Compressed(byte[] value, Func<Stream, Stream> open)
    {
        using var compressed = new MemoryStream();
        using (var stream = open(compressed)) stream.Write(value);
        return compressed.ToArray();
    }
}
