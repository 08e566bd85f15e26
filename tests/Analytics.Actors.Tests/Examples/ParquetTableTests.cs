using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Examples;
using Parquet;
using Parquet.Schema;

namespace Analytics.Actors.Tests.Examples;

/// <summary>Checks that a Parquet table keeps every value when columns appear late or change their type.</summary>
public sealed class ParquetTableTests : IDisposable
{
    private static readonly string[][] Families =
    [
        ["null"], ["1", "-7"], ["2.5", "1e300", "3"], ["9007199254740993", "4"], ["true", "false"], ["\"a\"", "\"é\\n\\\"\"", "\"\""], ["[]"],
        ["[[]]", "[null]"], ["[1,null,2.5]", "[]", "[3]"], ["[[1,2],[],null,[null]]", "[[3]]"], ["[\"a\",null]"], ["[9007199254740993]"],
        ["[[[true],[]],[[false]]]"], ["{\"a\":[1]}"], ["[1,\"a\"]", "[1,[2]]", "[[[[1]]]]"], ["123456789012345678901234567890"],
    ];

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-parquet-").FullName;

    public void Dispose() => Directory.Delete(folder, true);

    [Fact]
    public async Task Every_pair_of_value_types_reads_back_unchanged()
    {
        var (random, path) = (TestSeed.Random(0), Path.Combine(folder, "table"));
        var columns = Families.SelectMany(first => Families.Select(second => (First: first, Second: second,
            From: random.Next(2) * random.Next(1_100), Change: random.Next(1_000, 1_200), Values: new List<string>()))).ToList();
        Dictionary<int, int> indexes = [];
        HashSet<string> jsonColumns;
        using (var table = new ParquetTable(path))
        {
            for (var row = 0; row < 1_300; row++)
            {
                foreach (var (number, column) in columns.Index())
                {
                    if (row == column.From) indexes[number] = table.AddColumn($"c.{number}");
                    var family = row < column.Change ? column.First : column.Second;
                    var isSet = row >= column.From && random.Next(10) > 0;
                    column.Values.Add(isSet ? family[random.Next(family.Length)] : "null");
                    if (isSet) table.Set(indexes[number], Cell.OfJson(Encoding.UTF8.GetBytes(column.Values[^1])));
                }

                table.EndRow();
            }

            await table.CompleteAsync(CancellationToken.None);
            jsonColumns = [.. table.JsonColumns];
        }

        Directory.GetFiles(folder).ShouldBe([path]);
        var read = await ReadAsync(path);
        foreach (var (number, column) in columns.Index())
        {
            var name = $"c.{number}";
            if (column.First == column.Second && Array.IndexOf(Families, column.First) < 13) jsonColumns.ShouldNotContain(name);
            read[name].Count.ShouldBe(column.Values.Count);
            foreach (var (expected, stored) in column.Values.Zip(read[name]))
            {
                var value = JsonNode.Parse(jsonColumns.Contains(name) ? (string?)stored ?? "null" : stored?.ToJsonString() ?? "null");
                if (!JsonNode.DeepEquals(value, JsonNode.Parse(expected))) Assert.Fail($"{name}: {expected} was read as {stored?.ToJsonString()}");
            }
        }
    }

    /// <summary>Reads every column as JSON values, from the definition and repetition levels in the file.</summary>
    internal static async Task<Dictionary<string, List<JsonNode?>>> ReadAsync(string path)
    {
        await using var reader = await ParquetReader.CreateAsync(path);
        var columns = reader.Schema.Fields.ToDictionary(field => field.Name, _ => new List<JsonNode?>());
        for (var index = 0; index < reader.RowGroupCount; index++)
        {
            using var group = reader.OpenRowGroupReader(index);
            foreach (var (top, field) in reader.Schema.Fields.Zip(reader.Schema.GetDataFields()))
            {
                var rows = columns[top.Name];
                await (field.ClrType == typeof(double) ? AppendAsync<double>(group, field, rows, value => value)
                    : field.ClrType == typeof(long) ? AppendAsync<long>(group, field, rows, value => value)
                    : field.ClrType == typeof(bool) ? AppendAsync<bool>(group, field, rows, value => value)
                    : field.ClrType == typeof(DateTime) ? AppendAsync<DateTime>(group, field, rows, FormatTime)
                    : AppendAsync<ReadOnlyMemory<char>>(group, field, rows, value => value.ToString()));
            }
        }

        return columns;
    }

    private static JsonNode FormatTime(DateTime time) => FormattableString.Invariant($"{time:yyyy-MM-dd HH:mm:ss}");

    private static async Task AppendAsync<T>(ParquetRowGroupReader group, DataField field, List<JsonNode?> rows, Func<T, JsonNode> convert) where T : struct
    {
        var count = (int)group.GetMetadata(field)!.MetaData!.NumValues;
        var (values, definitions, repetitions, next) = (new T[count], new int[count], new int[count], 0);
        await group.ReadRawAsync<T>(field, values, definitions, field.MaxRepetitionLevel > 0 ? repetitions : default(Memory<int>?));
        foreach (var (definition, repetition) in definitions.Zip(repetitions))
        {
            var node = definition == field.MaxDefinitionLevel ? convert(values[next++]) : definition % 2 == 1 ? new JsonArray() : null;
            for (var depth = definition / 2; depth > repetition; depth--) node = new JsonArray(node);
            IList<JsonNode?> list = rows;
            for (var depth = 0; depth < repetition; depth++) list = list[^1]!.AsArray();
            list.Add(node);
        }
    }
}
