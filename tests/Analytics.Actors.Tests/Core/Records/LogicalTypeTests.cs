using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Kafka.Schemas;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>Checks the logical types of Kafka Connect and Debezium, in JSON and in Avro.</summary>
public class LogicalTypeTests
{
    private const string Decimal = """ "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "4"} """;

    [Theory]
    [InlineData(Decimal, "\"D0g=\"", "0.3912")]
    [InlineData(Decimal, "\"/y4=\"", "-0.0210")]
    [InlineData(Decimal, "0.5", "0.5")]
    [InlineData(Decimal, "null", "null")]
    [InlineData(""" "name": "io.debezium.data.VariableScaleDecimal" """, """{"scale":-2,"value":"GQ=="}""", "2500")]
    [InlineData(""" "name": "io.debezium.time.Date" """, "20393", "\"2025-11-01\"")]
    [InlineData(""" "name": "org.apache.kafka.connect.data.Date" """, "-1", "\"1969-12-31\"")]
    [InlineData(""" "name": "io.debezium.time.Time" """, "86400000", "\"24:00:00\"")]
    [InlineData(""" "name": "io.debezium.time.MicroTime" """, "-90500000", "\"-00:01:30.5\"")]
    [InlineData(""" "name": "io.debezium.time.Timestamp" """, "1762225200250", "\"2025-11-04T03:00:00.25\"")]
    [InlineData(""" "name": "io.debezium.time.NanoTimestamp" """, "1762225200000000000", "\"2025-11-04T03:00:00\"")]
    [InlineData(""" "name": "io.debezium.time.MicroTimestamp" """, "9223372036825200000", "null")]
    [InlineData(""" "name": "org.apache.kafka.connect.data.Timestamp" """, "1762225200000", "\"2025-11-04T03:00:00Z\"")]
    [InlineData(""" "name": "io.debezium.data.Bits" """, "\"AQE=\"", "257")]
    [InlineData(""" "name": "io.debezium.data.Json" """, "\"{}\"", "\"{}\"")]
    [InlineData($$""" "type": "array", "items": { {{Decimal}} } """, """["D0g=",null]""", "[0.3912,null]")]
    [InlineData($$""" "type": "map", "values": { {{Decimal}} } """, """{"day":"D0g="}""", """{"day":0.3912}""")]
    public void A_declared_type_is_decoded_with_a_new_and_with_a_known_schema(string type, string value, string expected)
    {
        var record = Encoding.UTF8.GetBytes($$"""{"schema":{"fields":[{"field":"größe",{{type}}}]},"payload":{"größe":{{value}}} }""");
        var envelopes = new ConnectEnvelopes();
        for (var time = 0; time < 2; time++) Encoding.UTF8.GetString(envelopes.Open(record).Span).ShouldBe($$"""{"größe":{{expected}}}""");
    }

    [Theory]
    [InlineData("""{"type": "int", "connect.name": "io.debezium.time.Date"}""", "02", "\"1970-01-02\"")]
    [InlineData("""{"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"}""", "80897A", "\"1970-01-01T00:00:01\"")]
    [InlineData("""{"type": "long", "logicalType": "timestamp-nanos"}""", "C801", "\"1970-01-01T00:00:00.0000001Z\"")]
    [InlineData("""
        {"type": "record", "name": "D", "connect.name": "io.debezium.data.VariableScaleDecimal",
          "fields": [{"name": "scale", "type": "int"}, {"name": "value", "type": "bytes"}]}
        """, "040219", "0.25")]
    public void Avro_has_the_same_types(string schema, string bytes, string expected) =>
        Encoding.UTF8.GetString(AvroJson.Of(AvroSchemas.Parse(schema), Convert.FromHexString(bytes), 1_000)).ShouldBe(expected);

    [Fact]
    public void Damaged_change_events_never_throw()
    {
        var random = new Random(141);
        string[] records =
        [
            $$$"""{"schema":{"fields":[{"field":"after","fields":[{"field":"p",{{{Decimal}}}}]}]},"payload":{"op":"u","before":{"p":1},"after":{"p":"D0g="}} }""",
            """{"data":[{"id":"1","p":"2.5"}],"old":[{"id":"2"}],"type":"UPDATE","database":"d","table":"t","pkNames":["id"],"mysqlType":{"p":"decimal"}}""",
            """{"database":"d","table":"t","type":"update","data":{"id":1},"old":{"id":2}}""",
        ];
        var envelopes = new ConnectEnvelopes();
        var withRows = 0;
        for (var run = 0; run < 30_000; run++)
        {
            var bytes = Encoding.UTF8.GetBytes(records[run % records.Length]);
            for (var edits = random.Next(1, 4); edits > 0; edits--) bytes[random.Next(bytes.Length)] = "\"{}[],:\\0-n ux"u8[random.Next(14)];
            if (Unwrapping.Unwrap([(Wrapping)((int)Wrapping.Debezium + run % records.Length)], bytes, 10_000, envelopes).Rows is [_, ..]) withRows++;
        }

        withRows.ShouldBeGreaterThan(1_000);
    }
}
