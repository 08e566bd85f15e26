using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Avro;
using Avro.IO;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Tests values that use a schema registry: the conversion of Avro to JSON, and an unavailable registry.</summary>
[Trait("Tier", "Component")]
public sealed class SchemaRegistryTests : IAsyncLifetime
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("schema-registry-");
    private FakeSchemaRegistry registry = null!;

    public async Task InitializeAsync() => registry = await FakeSchemaRegistry.StartAsync();

    public async Task DisposeAsync()
    {
        await registry.DisposeAsync();
        folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("\"string\"", "04 53 31", "\"S1\"")]
    [InlineData("[\"null\", \"double\"]", "00", "null")]
    [InlineData("[\"null\", \"double\"]", "02 00 00 00 00 00 00 29 40", "12.5")]
    [InlineData("\"double\"", "00 00 00 00 00 00 F8 7F", "null")]
    [InlineData("\"boolean\"", "01", "true")]
    [InlineData("""{"type": "array", "items": "int"}""", "04 02 04 00", "[1,2]")]
    [InlineData("""{"type": "map", "values": "long"}""", "02 02 61 03 00", """{"a":-2}""")]
    [InlineData("""{"type": "enum", "name": "E", "symbols": ["IDLE", "BUSY"]}""", "02", "\"BUSY\"")]
    [InlineData("""{"type": "fixed", "name": "F", "size": 2}""", "FF 00", "\"/wA=\"")]
    [InlineData("""{"type": "long", "logicalType": "timestamp-millis"}""", "80 F6 C9 91 CA 66", "\"2025-11-04T23:00:00Z\"")]
    [InlineData("""{"type": "int", "logicalType": "date"}""", "02", "\"1970-01-02\"")]
    [InlineData("""{"type": "int", "logicalType": "time-millis"}""", "A0 9C 01", "\"00:00:10\"")]
    [InlineData("""{"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}""", "04 04 E2", "12.50")]
    [InlineData("""{"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 3}""", "02 FB", "-0.005")]
    [InlineData("""{"type": "string", "logicalType": "uuid"}""", "02 61", "\"a\"")]
    [InlineData("""{"type": "record", "name": "R", "fields": [{"name": "stationId", "type": "string"}, {"name": "kW", "type": ["null", "float"]}]}""",
        "04 53 31 02 00 00 48 41", """{"stationId":"S1","kW":12.5}""")]
    [InlineData("""{"type": "string", "logicalType": "date"}""", "02 61", "\"a\"")]
    [InlineData("""{"type": "bytes", "logicalType": "decimal"}""", "02 FF", "\"/w==\"")]
    [InlineData("""{"type": "fixed", "name": "U", "size": 16, "logicalType": "uuid"}""", "00000001000000000000000000000002", "\"00000001-0000-0000-0000-000000000002\"")]
    [InlineData("""
        {"type": "record", "name": "R", "fields": [{"name": "a", "type": {"type": "fixed", "name": "Money", "size": 1, "logicalType": "decimal", "precision": 2, "scale": 1}},
        {"name": "b", "type": "Money"}]}
        """, "0F 19", """{"a":1.5,"b":2.5}""")]
    public void Avro_becomes_the_JSON_that_its_producer_would_have_written(string schema, string bytes, string json) =>
        Encoding.UTF8.GetString(AvroJson.Of(AvroSchemas.Parse(schema), Convert.FromHexString(bytes.Replace(" ", "", StringComparison.Ordinal)), 1_000)).ShouldBe(json);

    [Theory]
    [InlineData("\"string\"", "04 53", "it ends too early")]
    [InlineData("\"boolean\"", "01 01", "it goes on")]
    [InlineData("[\"null\", \"int\"]", "08", "there is no such choice")]
    [InlineData("""{"type": "array", "items": "null"}""", "80 89 7A 00", "a million of nothing")]
    [InlineData("\"bytes\"", "FE FF FF FF 0F", "a length of 2 GB")]
    [InlineData("""{"type": "fixed", "name": "F", "size": 2147483647}""", "00", "a size of 2 GB")]
    public void Data_that_does_not_match_its_schema_is_rejected(string schema, string bytes, string why) =>
        Should.Throw<Exception>(() => AvroJson.Of(AvroSchemas.Parse(schema), Convert.FromHexString(bytes.Replace(" ", "", StringComparison.Ordinal)), 100_000), why)
        .ShouldBeAssignableTo<Exception>().ShouldSatisfyAllConditions(failure => (failure is AvroException or IOException).ShouldBeTrue(why));

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_partition_waits_for_an_unavailable_registry_and_loses_nothing()
    {
        registry.Schemas[7] = new
        {
            schema = """{"type": "record", "name": "Meter", "fields": [{"name": "stationId", "type": "string"}, {"name": "value", "type": "double"}]}""",
        };
        registry.Schemas[8] = new { schema = """{"type": "object"}""", schemaType = "JSON" };
        registry.IsUnavailable = _ => true;
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            """ "METERS": { "start": "earliest", "fields": [{ "from": "value", "type": "number" }] } """, """ "m": { "topics": ["METERS"], "batch": "none" } """));
        using var broker = LiveNode.StartBroker(pipeline);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
        List<string> seen = [];
        await using var node = new LiveNode(
            options with
            {
                Kafka = options.Kafka with
                {
                    SchemaRegistry = registry.Options,
                },
            }, pipeline, new TestModule("m", (input, _) =>
            {
                lock (seen) seen.Add(Encoding.UTF8.GetString(input.GetJson("value").Span));
                return ModuleResult.Nothing;
            }));
        await node.StartAsync();
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        async Task SendAsync(byte[] value) => (await producer.SendAsync(new TopicPartition("METERS", 0), value)).Result.ShouldBe(SendResult.Sent);
        await SendAsync("""{"stationId": "S1", "value": 1}"""u8.ToArray());
        for (var number = 2; number < 5; number++) await SendAsync(Meter("S1", number));
        await SendAsync(FakeSchemaRegistry.Prefixed(8, """{"stationId": "S1", "value": 5}"""u8.ToArray()));
        await node.WaitUntilAsync("the node says what it waits for", async () => (await node.ReadAsync("/health"))["problems"]!.AsArray()
            .Any(problem => problem!.GetValue<string>().Contains("Cannot fetch schema 7 from the schema registry")));
        registry.IsUnavailable = _ => false;
        await node.WaitAppliedAsync("METERS", 5);
        await node.WaitUntilAsync("nothing is wrong", async () => (await node.ReadAsync("/health"))["problems"]!.AsArray().Count == 0);
        await node.WaitUntilAsync("the last value is seen", () =>
        {
            lock (seen) return Task.FromResult(seen.Contains("5"));
        });
        var before = registry.RequestCount;
        await SendAsync(Meter("S1", 6));
        await node.WaitAppliedAsync("METERS", 6);
        registry.RequestCount.ShouldBe(before, "a schema is asked for once");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_replay_of_a_derived_dead_letter_is_decoded_for_its_source_and_keeps_key_and_headers()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            """ "POWER": { "source": "METERS", "start": "earliest", "transform": "{stationId: key, value: value.value, unit: headers.unit}" } """, ""));
        using var broker = LiveNode.StartBroker(pipeline);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
        await using var node = new LiveNode(options with { Kafka = options.Kafka with { SchemaRegistry = registry.Options } }, pipeline);
        await node.StartAsync();
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        await producer.SendAsync(new TopicPartition("METERS", 0), Meter("ignored", 2), "S1"u8.ToArray(), headers: new RecordHeader("unit", "kW"u8.ToArray()));
        await node.WaitUntilAsync("a dead letter", async () => (await node.ReadAsync("/api/v1/dead-letters?reason=unknown-schema")).AsArray().Count == 1);

        var schema = """{"type": "record", "name": "Meter", "fields": [{"name": "stationId", "type": "string"}, {"name": "value", "type": "double"}]}""";
        registry.Response = path => path.EndsWith("7?subject=METERS-value", StringComparison.Ordinal) ? (200, new { schema }) : null;
        (await CommandRun.AtAsync(node, "dead-letters", "replay", "--all", "--by", "anna")).Code.ShouldBe(0);
        await node.WaitAppliedAsync("POWER", 1);
        var input = (await node.ReadAsync("/api/v1/stations/S1"))["windows"]!["POWER"]!["input"]!;
        ((double)input["value"]!, (string?)input["unit"]).ShouldBe((2, "kW"));
    }

    [Theory]
    [InlineData(404, """{"error_code":40403,"message":"no"}""", 200, true)]
    [InlineData(404, "<html>no route</html>", 200, false)]
    [InlineData(403, """{"error_code":403,"message":"no"}""", 200, true)]
    [InlineData(403, """{"error_code":403,"message":"no"}""", 403, false)]
    [InlineData(200, """{"schema":"{\"type\":\"nothing\"}"}""", 200, false)]
    public async Task Only_a_response_of_the_registry_itself_marks_a_schema_as_unknown(int status, string body, int statusOfSubjects, bool isUnknown)
    {
        registry.Response = path => path == "/subjects" ? (statusOfSubjects, statusOfSubjects == 200 ? "[]" : body) : (status, body);
        using var client = new SchemaRegistry(registry.Options);
        if (isUnknown) (await client.FindAsync("T-value", new SchemaId(7, null))).ShouldBeNull();
        else await Should.ThrowAsync<SchemaUnavailableException>(() => client.FindAsync("T-value", new SchemaId(7, null)));
    }

    [Fact]
    public async Task Subjects_select_the_context_and_references_may_share_a_third()
    {
        static object Record(string name, string[] types, params string[] references) => new
        {
            schema = JsonSerializer.Serialize(new { type = "record", name, fields = types.Select((type, index) => new { name = $"f{index}", type }) }),
            references = references.Select(subject => new { name = subject, subject, version = 1 }),
        };
        registry.Response = path => path.Split('/', '?') switch
        {
            [.., "7", "subject=T-value"] => (200, Record("Top", ["Left", "Right"], "Left", "Right")),
            [.., "7", "subject=OTHER-value"] => (200, Record("Other", ["int"])),
            [_, "subjects", "Shared", ..] => (200, Record("Shared", ["int"])),
            [_, "subjects", var name, ..] => (200, Record(name, ["Shared"], "Shared")),
            _ => null,
        };
        using var client = new SchemaRegistry(registry.Options);
        (await client.FindAsync("T-value", new SchemaId(7, null)))!.Avro!.Name.ShouldBe("Top");
        (await client.FindAsync("OTHER-value", new SchemaId(7, null)))!.Avro!.Name.ShouldBe("Other");
    }

    [Fact]
    public void A_file_with_the_system_authorities_does_not_turn_off_the_host_name_check()
    {
        var file = Path.Combine(folder.FullName, "bundle.pem");
        using var system = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        using var key = System.Security.Cryptography.ECDsa.Create();
        using var own = new CertificateRequest("CN=own", key, new("SHA256")).CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(99));
        File.WriteAllText(file, own.ExportCertificatePem());
        List<string> warnings = [];
        new SchemaRegistry(new Dictionary<string, string>(registry.Options) { ["ssl.ca.location"] = file }, warnings.Add).Dispose();
        warnings.ShouldHaveSingleItem().ShouldContain("host name");
        File.WriteAllText(file, system.Certificates.ExportCertificatePems());
        SchemaRegistry.HoldsSystemAuthorities(file).ShouldBe(system.Certificates.Count > 0);
    }

    [Fact]
    public async Task A_dead_letter_of_an_unknown_schema_can_be_replayed_and_a_header_can_name_the_schema()
    {
        var schema = new
        {
            schema = """{"type": "record", "name": "Meter", "fields": [{"name": "stationId", "type": "string"}, {"name": "value", "type": "double"}]}""",
        };
        registry.Response = path => path.StartsWith("/schemas/guids/", StringComparison.Ordinal) ? (200, schema) : null;
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            """ "METERS": { "start": "earliest", "fields": [{ "from": "value", "type": "number" }] } """, """ "m": { "topics": ["METERS"], "batch": "none" } """));
        using var broker = LiveNode.StartBroker(pipeline);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
        await using var node = new LiveNode(options with { Kafka = options.Kafka with { SchemaRegistry = registry.Options } }, pipeline);
        await node.StartAsync();
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        var partition = new TopicPartition("METERS", 0);
        await producer.SendAsync(partition, Meter("S1", 1));
        producer.Send(partition, new byte[8], Meter("S2", 2)[5..], [new RecordHeader("__value_schema_id", [1, .. Guid.NewGuid().ToByteArray()])],
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), _ => { });
        producer.Send(partition, null, """{"stationId":"S3","value":"x"}"""u8.ToArray(), [], DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), _ => { });
        async Task<string> StationsAsync() => string.Join(' ', (await node.ReadAsync("/api/v1/stations"))["stations"]!.AsArray()
            .Select(station => $"{station!["station"]}{(station["dead_letters"] is null ? "" : "(rejected)")}"));
        await node.WaitUntilAsync("the station with only a dead letter is listed", async () => await StationsAsync() == "S2 S3(rejected)");
        await node.WaitUntilAsync("the dead letter is stored",
            async () => (await node.ReadAsync("/api/v1/dead-letters")).ToJsonString().Contains("unknown-schema", StringComparison.Ordinal));

        registry.Schemas[7] = schema;
        (await CommandRun.RunAsync("dead-letters", "replay", "--reason", "unknown-schema", "--address", node.Address)).ToString()
            .ShouldContain("1 replayed");
        await node.WaitUntilAsync("the replay is applied", async () => await StationsAsync() == "S1 S2 S3(rejected)");
    }

    private static byte[] Meter(string station, double value)
    {
        using var written = new MemoryStream();
        var encoder = new BinaryEncoder(written);
        encoder.WriteString(station);
        encoder.WriteDouble(value);
        return FakeSchemaRegistry.Prefixed(7, written.ToArray());
    }
}
