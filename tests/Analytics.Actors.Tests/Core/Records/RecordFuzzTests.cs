using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using K4os.Compression.LZ4.Streams;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>
/// Passes mutated records through the whole path from bytes to module input. No exception may escape, and none may reach the per-record exception
/// handler either. An <c>internal-error</c> here is a bug to fix at its cause.
/// </summary>
[Trait("Tier", "Gate")]
public class RecordFuzzTests
{
    private const string Series = """ "keys": "g.no", "keysName": "no", "times": "at", "series": ["g.p"] """;
    private const string Item = """
        {"stationId":"S1","at":"2025-11-13 09:00:00","d":"D1","v":1.5,"zone":"Europe/Berlin","g":{"no":["01","02"],"p":[3,4.25]},"rows":[{"at":1762990000,"v":2}],"feeNo1":"01","feeNo24":"02","startTime":"2025-11-13"}
        """;

    private static readonly string[] Topics =
    [
        """ "fields": ["zone", { "from": "v", "type": "number", "scale": 0.001 }, "g.p"] """,
        """ "time": "at", "window": 4, "pad": true, "fill": "linear", "fields": ["v"] """,
        """ "mode": "merge", "time": "at", "shape": "flat", "ttl": "1d" """,
        """ "mode": "replace", "orderBy": "at", "window": 2 """,
        """ "mode": "merge", "device": "d", "shape": { "kind": "devices", "member": "devices" } """,
        """ "mode": "second", "time": "at", "shape": { "kind": "orders", "member": "orders" } """,
        """ "mode": "merge", "shape": { "kind": "tariff", "prefix": "feeNo", "count": 48 }, "fields": ["v"] """,
        """ "shape": { "kind": "columns", "list": "rows" }, "fields": [{ "from": "at", "type": "time" }, "v"] """,
        $$""" "mode": "merge", "time": "at", "shape": { "kind": "aligned", {{Series}} } """,
        $$""" "mode": "merge", "time": "at", "period": "1h", "window": 6, "fill": "linear", "shape": { "kind": "grid", {{Series}}, "rowSeries": ["v"] } """,
        $$""" "mode": "replace", "time": "at", "period": "15min", "window": 6, "shape": { "kind": "grid", {{Series}} } """,
    ];

    private static readonly string[] Tokens =
    [
        "null", "NaN", "\"\"", "[]", "{}", "[null]", "-0", "1e999", "9223372036854775807", "1762990000000", "\"9999-12-31 24:00:00\"", "\"0001-01-02\"",
        "\"2025-10-26 02:30:00\"", "\"\\ud800\"", "\"\\u0000\"", "\"1,5\"", "'x'", "\"{\\\"no\\\":[1]}\"", "[{\"no\":1,\"p\":2},{\"no\":null}]",
        "[2025,11,4]", "{\"$date\":1}", "true", "1,\"v\":2", "[1,1]", "\"S2\"",
    ];

    private static readonly Avro.Schema Meter = AvroSchemas.Parse("""
        {"type":"record","name":"M","fields":[{"name":"stationId","type":"string"},{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
        {"name":"v","type":["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]},
        {"name":"rows","type":{"type":"array","items":{"type":"map","values":["null","float","M"]}}}]}
        """);

    private static readonly byte[] AvroValue = Convert.FromHexString("045331" + "80F6C991CA66" + "020404E2" + "02020276020000484100" + "00");

    [Fact]
    [Trait("Size", "Scaled")]
    public void No_bytes_throw_on_their_way_to_a_module()
    {
        var random = new Random(TestSeed.Value);
        var topics = Topics.Select((topic, index) =>
            $$""" "T{{index}}": { "envelope": ["all", "list", "object"], "unwrap": ["gzip", "zlib", "zstd", "lz4", "snappy"], {{topic}} } """);
        var modules = Topics.Select((_, index) => $$""" "m{{index}}": { "topics": ["T{{index}}"] } """)
            .Append(""" "windowed": { "topics": ["T1"], "trigger": { "window": "1min" } } """);
        var pipeline = PipelineFiles.Valid($$"""
            { "stationTimeZone": { "topic": "T0", "member": "zone" }, "topics": { {{string.Join(',', topics)}} }, "modules": { {{string.Join(',', modules)}} } }
            """);
        var (calls, rejections, value) = (0, 0, Array.Empty<byte>());
        List<string> faults = [];
        var observer = new TraceObserver(pipeline, new Dictionary<string, IModule>(), new HashSet<string>(), Look);
        OfflineRunner trace = null!;
        var count = Setting("ANALYTICS_FUZZ", TestSeed.Scaled(5_000));
        for (var offset = 0; offset < count && faults.Count < 8; offset++)
        {
            if (offset % 1_000 == 0) trace = new OfflineRunner(pipeline, observer, CoreNode.StartMs, 2);
            value = Next(random);
            trace.Record(new LogRecord(new TopicPartition($"T{random.Next(Topics.Length)}", 0), offset, trace.NowMs, value));
            trace.Advance(random.Next(500));
        }

        faults.ShouldBeEmpty();
        Math.Min(calls, rejections).ShouldBeGreaterThan(count / 10);

        void Look(IReadOnlyList<(string Name, object Value)> line)
        {
            if (line[0].Value is "call")
            {
                calls++;
                JsonDocument.Parse((ReadOnlyMemory<byte>)line[^1].Value, new JsonDocumentOptions { MaxDepth = 128 }).Dispose();
            }

            if (line[0].Value is not "dead-letter") return;
            rejections++;
            if (line.Any(field => field is ("reason", RecordFault.Code or "call-failed"))) faults.Add($"{line[1]} {line[^1]}: {Encoding.Latin1.GetString(value)}");
        }
    }

    [Theory]
    [InlineData("FFFFFF07" + "047B7B")]
    [InlineData("FF060000734E61507059" + "00090000" + "00000000" + "FFFFFFFF07")]
    [InlineData("28B52FFD" + "00" + "88" + "090000" + "7B")]
    public void A_declared_length_is_checked_before_it_is_allocated(string hex)
    {
        var topic = PipelineFiles.Valid(SmallPipelines.Build(""" "T": { "unwrap": ["zstd", "snappy"] } """, "")).Topics["T"];
        var (split, before) = (new SplitRecord(), GC.GetAllocatedBytesForCurrentThread());
        RecordSplitter.Split(topic, Convert.FromHexString(hex), split);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(2_000_000);
        split.Rejected.ShouldHaveSingleItem();
    }

    private static int Setting(string variable, int usual) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : usual;

    private static byte[] Next(Random random)
    {
        if (random.Next(10) == 0)
        {
            var damaged = Damage(AvroValue, random);
            try
            {
                return AvroJson.Of(Meter, damaged, 100_000);
            }
            catch (Avro.AvroException)
            {
                return damaged;
            }
        }

        var text = random.Next(3) switch { 0 => Vary(random), 1 => $"[{Vary(random)},{Vary(random)}]", _ => $$"""{"all":[{{Vary(random)}}]}""" };
        var bytes = Encoding.UTF8.GetBytes(text);
        if (random.Next(3) == 0) bytes = Compress(bytes, random.Next(6));
        return random.Next(3) == 0 ? Damage(bytes, random) : bytes;
    }

    // Replaces some values of the item.
    private static string Vary(Random random)
    {
        var text = Item;
        for (var edits = random.Next(3); edits > 0; edits--)
        {
            var start = text.IndexOfAny([':', '['], random.Next(text.Length)) + 1;
            var end = start == 0 ? -1 : JsonScanner.SkipValue(Encoding.ASCII.GetBytes(text), start, 8);
            if (end > 0) text = text[..start] + Tokens[random.Next(Tokens.Length)] + text[end..];
        }

        return text;
    }

    private static byte[] Damage(byte[] bytes, Random random)
    {
        var at = random.Next(random.Next(2) == 0 ? Math.Min(24, bytes.Length) : bytes.Length);
        return random.Next(5) switch
        {
            0 => bytes[..at],
            1 => [.. bytes[..at], 0xFF, 0xFF, 0xFF, 0xFF, 0x07, .. bytes[at..]],
            2 => [.. bytes[..at], .. bytes[random.Next(bytes.Length)..]],
            _ => [.. bytes[..at], (byte)random.Next(256), .. bytes[(at + 1)..]],
        };
    }

    private static byte[] Compress(byte[] bytes, int method)
    {
        if (method == 5) return Snappier.Snappy.CompressToArray(bytes);
        var packed = new MemoryStream();
        using (Stream stream = method switch
        {
            0 => new GZipStream(packed, CompressionLevel.Fastest),
            1 => new ZLibStream(packed, CompressionLevel.Fastest),
            2 => new ZstandardStream(packed, CompressionMode.Compress),
            3 => LZ4Stream.Encode(packed),
            _ => new Snappier.SnappyStream(packed, CompressionMode.Compress),
        })
        {
            stream.Write(bytes);
        }

        return packed.ToArray();
    }
}
