using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Checks that Kafka Connect's <c>JsonConverter</c> reads values as flat structs.</summary>
internal static class ConnectRows
{
    // The converter is loaded by name, so the program compiles with any distribution.
    private const string Program = """
        import java.nio.file.*;
        import java.util.*;

        public class ReadRows {
            public static void main(String[] arguments) throws Exception {
                var type = Class.forName("org.apache.kafka.connect.json.JsonConverter");
                var converter = type.getConstructor().newInstance();
                type.getMethod("configure", Map.class, boolean.class).invoke(converter, Map.of("schemas.enable", "true"), false);
                for (var line : Files.readAllLines(Path.of(arguments[0]))) {
                    var row = type.getMethod("toConnectData", String.class, byte[].class).invoke(converter, "rows", line.getBytes("UTF-8"));
                    var struct = row.getClass().getMethod("value").invoke(row);
                    struct.getClass().getMethod("validate").invoke(struct);
                }
            }
        }
        """;

    /// <summary>Applies the rules in the converter's source, and also runs the converter if the distribution of Kafka has its jar.</summary>
    public static async Task CheckAsync(IReadOnlyList<string> values)
    {
        values.ShouldNotBeEmpty();
        foreach (var value in values) Check(JsonElement.Parse(value));
        if (!Directory.EnumerateFiles(RealKafka.Current.Jars, "connect-json-*.jar").Any()) return;
        using var folder = new TestFolder();
        await File.WriteAllTextAsync(folder.File("ReadRows.java"), Program);
        await File.WriteAllLinesAsync(folder.File("rows.jsonl"), values);
        await using var java = new JavaProcess(["-cp", RealKafka.Current.ClassPath, folder.File("ReadRows.java"), folder.File("rows.jsonl")]);
        (await java.ExitAsync()).ShouldBe(0, java.LastLines(20));
    }

    // The rules of toConnectData and asConnectSchema. The converter would turn a value of another type into 0 or null without an error.
    private static void Check(JsonElement envelope)
    {
        envelope.EnumerateObject().Select(field => field.Name).ShouldBe(["schema", "payload"], ignoreOrder: true);
        var (schema, payload) = (envelope.GetProperty("schema"), envelope.GetProperty("payload"));
        schema.GetProperty("type").GetString().ShouldBe("struct");
        var columns = schema.GetProperty("fields").EnumerateArray().ToDictionary(column => column.GetProperty("field").GetString()!);
        payload.EnumerateObject().Select(cell => cell.Name).ShouldBe(columns.Keys, ignoreOrder: true);
        foreach (var (name, column) in columns)
        {
            var cell = payload.GetProperty(name);
            var type = column.GetProperty("type").GetString();
            type.ShouldBeOneOf("string", "boolean", "double", "int64");
            if (column.TryGetProperty("name", out var logical)) (logical.GetString(), type).ShouldBe(("org.apache.kafka.connect.data.Timestamp", "int64"));
            var fits = cell.ValueKind switch
            {
                JsonValueKind.Null => column.GetProperty("optional").GetBoolean(),
                JsonValueKind.String => type == "string",
                JsonValueKind.True or JsonValueKind.False => type == "boolean",
                JsonValueKind.Number => type == "double" || (type == "int64" && cell.TryGetInt64(out _)),
                _ => false,
            };
            fits.ShouldBeTrue($"{name} is {cell}, but its type is {type}");
        }
    }
}
