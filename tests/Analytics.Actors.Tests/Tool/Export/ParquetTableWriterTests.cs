using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Export;
using ParquetSharp;
using Encoding = System.Text.Encoding;

namespace Analytics.Actors.Tests.Tool.Export;

/// <summary>Checks that a Parquet table keeps every value when columns appear late or change their type.</summary>
[Trait("Suite", "tools")]
public sealed class ParquetTableWriterTests : IDisposable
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
    public void Every_pair_of_value_types_reads_back_unchanged()
    {
        var (random, path) = (TestSeed.Random(0), Path.Combine(folder, "table"));
        var columns = Families.SelectMany(first => Families.Select(second => (First: first, Second: second,
            From: random.Next(2) * random.Next(1_100), Change: random.Next(1_000, 1_200), Values: new List<string>()))).ToList();
        Dictionary<int, int> indexes = [];
        HashSet<string> jsonColumns;
        using (var table = new ParquetTableWriter(path))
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

            table.Complete(CancellationToken.None);
            jsonColumns = [.. table.JsonColumns];
        }

        Directory.GetFiles(folder).ShouldBe([path]);
        var read = Read(path);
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

    /// <summary>Reads every column as JSON values. The library assembles the lists from the levels in the file.</summary>
    internal static Dictionary<string, List<JsonNode?>> Read(string path)
    {
        using var reader = new ParquetFileReader(path);
        var names = Array.ConvertAll(reader.FileMetaData.Schema.GroupNode.Fields, field => field.Name);
        var columns = names.ToDictionary(name => name, _ => new List<JsonNode?>());
        for (var index = 0; index < reader.FileMetaData.NumRowGroups; index++)
        {
            using var group = reader.RowGroup(index);
            foreach (var (column, name) in names.Index())
            {
                using var values = group.Column(column).LogicalReader();
                columns[name].AddRange(values.Apply(new JsonRows()));
            }
        }

        return columns;
    }

    private sealed class JsonRows : ILogicalColumnReaderVisitor<List<JsonNode?>>
    {
        public List<JsonNode?> OnLogicalColumnReader<T>(LogicalColumnReader<T> columnReader) => [.. columnReader.Select(value => ToJson(value))];

        private static JsonNode? ToJson(object? value) => value switch
        {
            Array list => new JsonArray([.. list.Cast<object?>().Select(ToJson)]),
            DateTime time => FormattableString.Invariant($"{time:yyyy-MM-dd HH:mm:ss}"),
            double number => number,
            long integer => integer,
            bool flag => flag,
            _ => (string?)value,
        };
    }
}
