using System.Buffers.Text;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>A result as a flat record.</summary>
/// <param name="Header">The value of <see cref="Outputs.Header.Row"/>.</param>
internal readonly record struct ResultRow(byte[] Value, string Header);

/// <summary>Converts a single result to a row for standard sinks, and back for the readers of uploads.</summary>
internal static class ResultRows
{
    private const string TimeFormat = "yyyy-MM-ddTHH:mm:ss.fff'Z'";

    private static readonly ConditionalWeakTable<ModuleConfiguration, byte[]> Schemas = new();

    private static ReadOnlySpan<byte> Output => "\"output\""u8;

    // The fields of the header that name the columns which the node has added, and those which hold JSON as text.
    private static ReadOnlySpan<byte> Added => "\"added\""u8;
    private static ReadOnlySpan<byte> Encoded => "\"json\""u8;

    /// <summary>Returns null and the problem if a value does not have the type of its column.</summary>
    /// <param name="clock">The time zone of times without an offset.</param>
    public static ResultRow? From(ModuleConfiguration module, ReadOnlySpan<byte> single, LocalClock clock, out string problem)
    {
        var output = RowJson.Find(single, Output);
        var row = new JsonBuilder(single.Length).StartObject();
        var header = new JsonBuilder().StartObject();
        for (var field = new ItemFields(single); field.MoveNext();)
            if (!field.Name.SequenceEqual(Output)) header.Name(field.Name).Value(field.Value);
        header.Name(Added).StartList();
        foreach (var (column, value) in OwnColumns(module, single))
        {
            var name = JsonBuilder.Quote(column.Name);
            if (module.Columns is null && column.Name != RowColumns.Station && ItemFields.Has(output, name, orNull: true)) continue;
            row.Name(name).Value(module.Columns is null ? value : Convert(column.Type, value, clock) ?? JsonText.Null);
            header.Value(name);
        }

        header.EndList();
        problem = module.Columns is { } columns ? AddColumns(columns, output, clock, row) : AddFields(output, row);
        if (module.Columns is not null) AddEncoded(module.Columns, header);
        var (payload, attributes) = (row.EndObject().ToArray(), Encoding.UTF8.GetString(header.EndObject().ToArray()));
        if (problem.Length > 0) return null;
        if (module.Columns is null) return new ResultRow(payload, attributes);
        return new ResultRow([.. "{\"schema\":"u8, .. Schemas.GetValue(module, SchemaOf), .. ",\"payload\":"u8, .. payload, .. "}"u8], attributes);
    }

    /// <summary>Returns the single result of a row. Any other value is returned unchanged.</summary>
    /// <param name="header">The value of <see cref="Header.Row"/>, or null.</param>
    public static ReadOnlyMemory<byte> ToSingle(ReadOnlyMemory<byte> value, string? header)
    {
        if (header is null || value.IsEmpty) return value;
        var attributes = Encoding.UTF8.GetBytes(header);
        if (JsonScanner.SkipValue(attributes, 0, RecordSplitter.DepthMax) < 0 || RowJson.Find(attributes, Added).IsEmpty) return value;
        var (added, encoded) = (NamesIn(attributes, Added), NamesIn(attributes, Encoded));
        var row = RowJson.Find(attributes, Encoded).IsEmpty ? value : new ConnectEnvelopes().Open(value);
        var output = RowJson.Map(row.Span, (name, cell) => added.Contains(RowJson.TextOf(name)) ? default
            : encoded.Contains(RowJson.TextOf(name)) && cell[0] == '"' ? JsonText.Unescape(cell) : cell);
        var single = RowJson.Map(attributes, static (name, field) => name.SequenceEqual(Added) || name.SequenceEqual(Encoded) ? default : field);
        return (byte[])[.. single.AsSpan(..^1), .. ",\"output\":"u8, .. output, .. "}"u8];
    }

    private static HashSet<string> NamesIn(byte[] attributes, ReadOnlySpan<byte> field)
    {
        var list = RowJson.Find(attributes, field).ToArray();
        return list is [(byte)'[', ..] ? [.. JsonList.Elements(list).Select(name => RowJson.TextOf(name.Of(list.AsSpan())))] : [];
    }

    private static List<(RowColumn Column, byte[] Value)> OwnColumns(ModuleConfiguration module, ReadOnlySpan<byte> single)
    {
        var window = RowJson.Find(single, "\"window\""u8);
        var recordTime = Utf8Parser.TryParse(RowJson.Find(single, "\"record_timestamp\""u8), out decimal seconds, out _)
            ? JsonBuilder.Quote(DateTime.UnixEpoch.AddMilliseconds((long)(seconds * 1_000)).ToString(TimeFormat, CultureInfo.InvariantCulture))
            : JsonText.Null;
        byte[][] values =
        [
            RowJson.Find(single, "\"station_id\""u8).ToArray(), recordTime,
            RowJson.Find(window, "\"start\""u8).ToArray(), RowJson.Find(window, "\"end\""u8).ToArray(),
        ];
        return [.. OwnColumns(module).Zip(values, (column, value) => (column, value.Length == 0 ? JsonText.Null : value))];
    }

    private static RowColumn[] OwnColumns(ModuleConfiguration module) =>
    [
        new(RowColumns.Station, RowColumnType.Text), new(RowColumns.RecordTime, RowColumnType.Time),
        .. module.Span is null ? [] : new RowColumn[] { new(RowColumns.WindowStart, RowColumnType.Time), new(RowColumns.WindowEnd, RowColumnType.Time) },
    ];

    private static string AddFields(ReadOnlySpan<byte> output, JsonBuilder row)
    {
        for (var field = new ItemFields(output); field.MoveNext();)
            if (!RowJson.AreEqual(field.Name, "station_id"u8)) row.Name(field.Name).Value(field.Value);
        return "";
    }

    private static string AddColumns(IReadOnlyList<RowColumn> columns, ReadOnlySpan<byte> output, LocalClock clock, JsonBuilder row)
    {
        foreach (var column in columns)
        {
            var name = JsonBuilder.Quote(column.Name);
            var value = Find(output, name);
            var cell = value.IsEmpty || JsonText.IsNull(value) ? JsonText.Null : Convert(column.Type, value, clock);
            if (cell is null)
                return $"The column {column.Name} has the type {column.Type.ToString().ToLowerInvariant()}, but its value is {JsonText.Display(value)}";
            row.Name(name).Value(cell);
        }

        return "";
    }

    // Serializers escape names in different ways.
    private static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> output, ReadOnlySpan<byte> name)
    {
        for (var field = new ItemFields(output); field.MoveNext();)
            if (RowJson.AreEqual(field.Name, name)) return field.Value;
        return RowJson.Find(output, name);
    }

    private static void AddEncoded(IReadOnlyList<RowColumn> columns, JsonBuilder header)
    {
        header.Name(Encoded).StartList();
        foreach (var column in columns.Where(column => column.Type == RowColumnType.Json)) header.Value(JsonBuilder.Quote(column.Name));
        header.EndList();
    }

    private static byte[]? Convert(RowColumnType type, ReadOnlySpan<byte> value, LocalClock clock) => (type, JsonScanner.Kind(value[0])) switch
    {
        (RowColumnType.Json, _) => JsonBuilder.Quote(Encoding.UTF8.GetString(value)),
        (RowColumnType.Number, JsonTokenType.Number) => JsonText.IsInteger(value) ? [.. value, .. ".0"u8] : value.ToArray(),
        (RowColumnType.Integer, JsonTokenType.Number) when Utf8Parser.TryParse(value, out decimal number, out _) && decimal.IsInteger(number)
            && number is >= long.MinValue and <= long.MaxValue => Digits((long)number),
        (RowColumnType.Time, _) when EventTime.TryRead(value, clock, out var timeMs) => Digits(timeMs),
        (RowColumnType.Text, JsonTokenType.String) or (RowColumnType.Boolean, JsonTokenType.True or JsonTokenType.False) => value.ToArray(),
        _ => null,
    };

    private static byte[] Digits(long number) => Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture));

    // The schema as Kafka Connect's JsonConverter writes it.
    private static byte[] SchemaOf(ModuleConfiguration module)
    {
        var fields = OwnColumns(module).Concat(module.Columns!).Select(column =>
        {
            var type = column.Type switch
            {
                RowColumnType.Number => "\"double\"",
                RowColumnType.Integer => "\"int64\"",
                RowColumnType.Boolean => "\"boolean\"",
                RowColumnType.Time => $"\"int64\",\"name\":\"{LogicalTypes.Timestamp}\",\"version\":1",
                _ => "\"string\"",
            };
            var isOptional = column.Name is RowColumns.Station or RowColumns.WindowStart or RowColumns.WindowEnd ? "false" : "true";
            return $"{{\"field\":{Encoding.UTF8.GetString(JsonBuilder.Quote(column.Name))},\"type\":{type},\"optional\":{isOptional}}}";
        });
        return Encoding.UTF8.GetBytes($"{{\"type\":\"struct\",\"name\":\"{module.Name}\",\"optional\":false,\"fields\":[{string.Join(',', fields)}]}}");
    }
}
