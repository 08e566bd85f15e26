using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka.Schemas;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using static Analytics.Actors.Tests.Kafka.ProtobufFiles;
using FieldType = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Checks the conversion of Protobuf values to JSON, and the descriptors that it takes from a schema registry.</summary>
public class ProtobufTests
{
    private static readonly FileDescriptorProto Meters = MetersFile();

    [Fact]
    public void A_field_that_proto3_omits_has_its_default_value() =>
        Json([0]).ShouldBe("""{"station_id":"","kw":0,"status":"IDLE","at":null,"phases":[],"labels":{},"soc":null,"total":0}""");

    [Fact]
    public void Values_keep_their_meaning()
    {
        var at = Timestamp.FromDateTime(new DateTime(2025, 11, 4, 3, 0, 0, 250, DateTimeKind.Utc)).ToByteArray();
        var value = Bytes((1, "S1"), (2, 7.5), (3, 1L), (4, at), (5, new byte[] { 1, 4 }), (5, 3L), (6, Bytes((1, "a"), (2, "b"))), (7, 0L), (8, "x"), (9, 5L),
            (10, long.MaxValue), (99, "unknown"));
        Json([0, .. value]).ShouldBe("""
            {"station_id":"S1","kw":7.5,"status":"CHARGING","at":"2025-11-04T03:00:00.25Z","phases":[-1,2,-2],"labels":{"a":"b"},"soc":0,"code":5,"total":9223372036854775807}
            """);
    }

    [Fact]
    public void The_indexes_select_a_later_or_a_nested_message()
    {
        Json([2, 2, .. Bytes((1, "S1"))]).ShouldBe("""{"id":"S1"}""");
        Json([4, 0, 0, .. Bytes((1, "k"))]).ShouldBe("""{"key":"k","value":""}""");
    }

    [Fact]
    public void The_values_of_a_compiled_message_equal_those_of_the_library()
    {
        var sent = Struct.Parser.ParseJson("""{"a":[1.5,null,"x",{"b":true}],"c":{}}""");
        var json = ProtobufJson.Of(new ProtobufSchema(StructReflection.Descriptor.ToProto(), []), (byte[])[0, .. sent.ToByteArray()], 1_000);
        JsonNode.DeepEquals(JsonNode.Parse(json), JsonNode.Parse(JsonFormatter.Default.Format(sent))).ShouldBeTrue();
    }

    [Fact]
    public void Random_bytes_give_JSON_or_an_error_about_the_data()
    {
        var random = new Random(141);
        byte[] valid = [0, .. Bytes((1, "S1"), (2, 7.5), (3, 1L), (4, Bytes((1, 5L))), (5, new byte[] { 1, 4 }), (6, Bytes((1, "a"), (2, "b"))))];
        var decoded = 0;
        for (var run = 0; run < 5_000; run++)
        {
            var bytes = valid[..random.Next(1, valid.Length + 1)];
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            try
            {
                JsonNode.Parse(Json(bytes)).ShouldBeOfType<JsonObject>();
                decoded++;
            }
            catch (Exception refused) when (refused is InvalidProtocolBufferException or InvalidDataException)
            {
                RecordFault.IsDeterministic(refused).ShouldBeTrue();
            }
        }

        decoded.ShouldBeGreaterThan(100);
    }

    [Fact]
    [Trait("Tier", "Component")]
    public async Task A_node_asks_the_registry_for_descriptors_and_their_references()
    {
        await using var registry = await FakeSchemaRegistry.StartAsync();
        var references = new[] { new { name = "meters.proto", subject = "meters", version = 3 } };
        var outer = File(Message("Upload", Field("reading", 1, ".cpo.Other")));
        object Schema(string path, FileDescriptorProto file, object? refers) => new
        {
            id = 8, schemaType = "PROTOBUF", references = refers,
            schema = path.Contains("format=serialized", StringComparison.Ordinal) ? file.ToByteString().ToBase64() : "syntax = \"proto3\";",
        };
        registry.Response = path => path.Split('?')[0] switch
        {
            "/schemas/ids/7" => (200, Schema(path, outer, references)),
            "/schemas/ids/8" or "/subjects/meters/versions/3" => (200, Schema(path, Meters, null)),
            "/schemas/ids/9" => (200, Schema("", Meters, null)),
            _ => null,
        };
        using var decoder = new SchemaDecoder(new SchemaRegistry(registry.Options), null, _ => { }, TimeProvider.System);

        async Task<LogRecord> DecodeAsync(int schema, byte[] value)
        {
            LogRecord[] records = [new(new TopicPartition("T", 0), 0, 0, FakeSchemaRegistry.Prefixed(schema, value))];
            decoder.Decode(records, 0, null, out var missing);
            if (missing is { } request) await decoder.LearnAsync(request);
            return decoder.Decode(records, 0, null, out _).Single();
        }

        Encoding.UTF8.GetString((await DecodeAsync(7, [0, .. Bytes((1, Bytes((1, "S1"))))])).Value.Span).ShouldBe("""{"reading":{"id":"S1"}}""");
        (await DecodeAsync(7, [0, 10, 100])).Encoded!.Failure!.Value.Code.ShouldBe("bad-protobuf");
        (await DecodeAsync(9, [0])).Encoded!.Failure!.Value.Detail.ShouldContain("format=serialized");
    }

    [Theory]
    [InlineData("00 00000007 00", "", "000000000700AB")]
    [InlineData("", "00000007", "0000000007AB")]
    [InlineData("", "0000000000000007", "0000000007AB")]
    [InlineData("", "", null)]
    public void A_schema_id_moves_from_its_header_in_front_of_the_value(string confluent, string apicurio, string? expected)
    {
        var prefixed = SchemaHeaders.Prefix([0xAB], Convert.FromHexString(confluent.Replace(" ", "", StringComparison.Ordinal)), Convert.FromHexString(apicurio));
        (prefixed is null ? null : Convert.ToHexString(prefixed)).ShouldBe(expected);
    }

    private static string Json(byte[] value) => Encoding.UTF8.GetString(ProtobufJson.Of(new ProtobufSchema(Meters, []), value, 10_000));

    private static FileDescriptorProto MetersFile()
    {
        var reading = Message("Reading",
            Field("station_id", 1, FieldType.String), Field("kw", 2, FieldType.Double), Field("status", 3, "Status"),
            Field("at", 4, "google.protobuf.Timestamp"), Field("phases", 5, FieldType.Sint32), Field("labels", 6, "LabelsEntry"),
            Field("soc", 7, FieldType.Int32), Field("text", 8, FieldType.String), Field("code", 9, FieldType.Int32), Field("total", 10, FieldType.Int64));
        reading.Field[4].Label = reading.Field[5].Label = FieldDescriptorProto.Types.Label.Repeated;
        (reading.Field[6].Proto3Optional, reading.Field[6].OneofIndex) = (true, 1);
        reading.Field[7].OneofIndex = reading.Field[8].OneofIndex = 0;
        reading.NestedType.Add(Message("LabelsEntry", Field("key", 1, FieldType.String), Field("value", 2, FieldType.String)));
        reading.NestedType[0].Options = new MessageOptions { MapEntry = true };
        var file = File(reading, Message("Other", Field("id", 1, FieldType.String)));
        file.EnumType.Add(new EnumDescriptorProto
        {
            Name = "Status", Value = { new EnumValueDescriptorProto { Name = "IDLE", Number = 0 }, new EnumValueDescriptorProto { Name = "CHARGING", Number = 1 } },
        });
        return file;
    }
}
