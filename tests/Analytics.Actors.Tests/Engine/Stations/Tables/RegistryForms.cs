using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Simulation;
using Avro.IO;
using Google.Protobuf.Reflection;
using static Analytics.Actors.Tests.Kafka.ProtobufFiles;
using FieldType = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;

namespace Analytics.Actors.Tests.Engine.Stations.Tables;

/// <summary>Encodes a change event as Avro or Protobuf, and decodes it as a node's consumer does.</summary>
internal static class RegistryForms
{
    private static readonly Avro.Schema AvroSchema = AvroSchemas.Parse("""
        {"type": "record", "name": "Envelope", "fields": [
          {"name": "before", "type": ["null", {"type": "record", "name": "Value", "fields": [
            {"name": "id", "type": "int"}, {"name": "station_id", "type": "string"}, {"name": "connector_id", "type": "int"},
            {"name": "at", "type": {"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"}},
            {"name": "kw", "type": ["null", {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}]}, {"name": "note", "type": "string"}]}]},
          {"name": "after", "type": ["null", "Value"]}, {"name": "op", "type": "string"}]}
        """);

    private static readonly ProtobufSchema ProtobufSchema = new(
        File(
            Message("Envelope", Field("before", 1, "Value"), Field("after", 2, "Value"), Field("op", 3, FieldType.String)),
            Message("Value", Field("id", 1, FieldType.Int32), Field("station_id", 2, FieldType.String), Field("connector_id", 3, FieldType.Int32),
                Field("at", 4, FieldType.String), Field("kw", 5, "confluent.type.Decimal"), Field("note", 6, FieldType.String))),
        Array.Empty<FileDescriptorProto>());

    public static string Convert(string form, string json) => form switch
    {
        "Avro" => Encoding.UTF8.GetString(AvroJson.Of(AvroSchema, ToAvro(JsonNode.Parse(json)!), 100_000)),
        "Protobuf" => Encoding.UTF8.GetString(ProtobufJson.Of(ProtobufSchema, ToProtobuf(JsonNode.Parse(json)!), 100_000)),
        _ => json,
    };

    private static byte[] ToAvro(JsonNode change)
    {
        using var bytes = new MemoryStream();
        var avro = new BinaryEncoder(bytes);
        foreach (var row in new[] { change["before"], change["after"] })
        {
            avro.WriteUnionIndex(row is null ? 0 : 1);
            if (row is null) continue;
            avro.WriteInt((int)row["id"]!);
            avro.WriteString((string)row["station_id"]!);
            avro.WriteInt((int)row["connector_id"]!);
            avro.WriteLong((DateTime.Parse((string)row["at"]!, CultureInfo.InvariantCulture) - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
            avro.WriteUnionIndex(row["kw"] is null ? 0 : 1);
            if (row["kw"] is { } kw) avro.WriteBytes(ChangeEncoder.Unscaled((decimal)kw));
            avro.WriteString((string)row["note"]!);
        }

        avro.WriteString((string)change["op"]!);
        return bytes.ToArray();
    }

    private static byte[] ToProtobuf(JsonNode change) =>
        [0, .. Bytes((1, RowOf(change["before"])), (2, RowOf(change["after"])), (3, (string)change["op"]!))];

    private static byte[]? RowOf(JsonNode? row) => row is null ? null : Bytes(
        (1, (long)row["id"]!), (2, (string)row["station_id"]!), (3, (long)row["connector_id"]!), (4, (string)row["at"]!),
        (5, row["kw"] is { } kw ? Bytes((1, ChangeEncoder.Unscaled((decimal)kw)), (3, 2L)) : null), (6, (string)row["note"]!));
}
