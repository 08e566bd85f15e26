using System.IO.Compression;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles;

/// <summary>Tests that a Parquet column is read correctly, or is skipped or rejected with the cause. <c>Parquet/generate.py</c> wrote the files.</summary>
public sealed class ParquetInputTests
{
    private static readonly string[] AllTypes =
    [
        "flag: true||false",
        "int8: -128||127",
        "uint32: 4294967295||0",
        "int64: -9223372036854775808||9223372036854775807",
        "uint64: 18446744073709551615||1",
        "half: 1.5||65504",
        "float: 0.1||",
        "double: -1234.5||1E+300",
        "price: -0.05||1200",
        "meter: 12345678901234567890123456789012345.678||-1.5",
        "text: 007||Süd 上海",
        "bytes: A1||B2",
        "uuid: 00112233-4455-6677-8899-aabbccddeeff||00000000-0000-0000-0000-000000000000",
        "day: 2024-01-13||0001-01-01",
        "opens: 08:30:00||23:59:59.999",
        "closes: 00:00:00.000001||22:00:00",
        "local: 2024-01-13 01:02:03.456789||1969-12-31 23:59:59.5",
        "utc: 2024-01-13 01:02:03.456789Z||1969-12-31 23:59:59.5Z",
        "flags: [true,null,false]||[]",
        "guns.gunNo: [\"01\",null]||[]",
        "guns.gunKw: [7.5,null]||[]",
        "site.name: a||",
        "site.kw: [1,2]||",
    ];

    [Theory]
    [InlineData("pyarrow")]
    [InlineData("pages-v2")]
    [InlineData("old-lists")]
    [InlineData("delta")]
    [InlineData("duckdb")]
    [InlineData("duckdb-v2")]
    public void Every_type_has_the_same_cells_with_every_writer_and_encoding(string name) => Read(Bytes(name)).ShouldBe(AllTypes);

    [Fact]
    public void Booleans_and_lists_continue_across_version_2_pages()
    {
        var rows = Enumerable.Range(0, 3000).ToList();
        Read(Bytes("many-pages")).ShouldBe(
        [
            Column("flag", rows.Select(_ => "true")),
            Column("sparse", rows.Select(row => row % 7 == 0 ? "" : row % 3 == 0 ? "true" : "false")),
            Column("ids", rows.Select(row => $"[{string.Join(',', Enumerable.Repeat($"\"S{row % 5}\"", row % 4))}]")),
        ]);
    }

    [Fact]
    public void An_INT96_timestamp_is_in_UTC_unless_pandas_wrote_it_without_a_zone() =>
        Read(Bytes("int96")).ShouldBe(["local: 2024-01-13 01:02:03.456789|1969-12-31 23:59:59.5", "spark: 9999-12-31 00:00:00Z|1500-01-01 00:00:00Z"]);

    [Fact]
    public void Durations_are_seconds_in_every_unit() =>
        Read(Bytes("durations")).ShouldBe(["s: 5400|-1", "ms: 5400|-1", "us: 5400|-1", "ns: 5400|-1", "fastparquet: 5400|-1", "count: 5400000|-1"]);

    [Fact]
    public void A_column_that_has_no_cells_is_skipped_with_the_cause()
    {
        using var error = new StringWriter();
        Read(Bytes("skipped"), error).ShouldBe(["none: ", "kw: 1.5"]);
        error.ToString().ShouldContain("column map is skipped, because it is a map");
        error.ToString().ShouldContain("column matrix is skipped, because it is a list of lists");
        error.ToString().ShouldContain("column blob is skipped, because it contains binary data");
    }

    [Theory]
    [InlineData("far-future", ":2: column at: the time is outside the years 1 to 9999")]
    [InlineData("duckdb-invalid", "column uint32 has an invalid delta encoding. With PARQUET_VERSION v2, DuckDB")]
    public void A_column_that_cannot_be_read_is_rejected_with_its_name_and_the_cause(string name, string message) =>
        Should.Throw<BadArgumentsException>(() => Read(Bytes(name))).Message.ShouldContain(message);

    [Fact]
    public void A_file_that_is_compressed_as_a_whole_is_read()
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest)) gzip.Write(Bytes("pyarrow"));
        Read(packed.ToArray()).ShouldBe(AllTypes);
    }

    [Fact]
    public void A_changed_value_is_rejected_if_its_page_has_a_checksum()
    {
        var bytes = Bytes("pages-v2");
        bytes[bytes.AsSpan().IndexOf("007"u8)]++;
        Should.Throw<BadArgumentsException>(() => Read(bytes)).Message.ShouldContain("checksum");
    }

    [Theory]
    [InlineData("pyarrow")]
    [InlineData("delta")]
    [InlineData("duckdb-v2")]
    [InlineData("many-pages")]
    public void A_damaged_file_is_read_or_rejected_with_a_message(string name)
    {
        var random = TestSeed.Random(49);
        var rejected = 0;
        for (var round = 0; round < 50; round++)
        {
            var bytes = Bytes(name);
            for (var edits = random.Next(1, 4); edits > 0; edits--) bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            var failure = Record.Exception(() => Read(round % 10 == 0 ? bytes[..random.Next(bytes.Length)] : bytes));
            if (failure is null) continue;
            failure.ShouldBeOfType<BadArgumentsException>().Message.ShouldStartWith("standard input:");
            rejected++;
        }

        rejected.ShouldBeGreaterThan(5);
    }

    internal static string Fixture(string name) => Path.Combine(Repository.Root, "tests", "Analytics.Actors.Tests", "Tool", "RecordFiles", "Parquet", $"{name}.parquet");

    private static byte[] Bytes(string name) => File.ReadAllBytes(Fixture(name));

    private static string Column(string name, IEnumerable<string> cells) => $"{name}: {string.Join('|', cells)}";

    private static List<string> Read(byte[] bytes, TextWriter? error = null)
    {
        using var file = InputFile.Open("-", null, new MemoryStream(bytes));
        var table = new ParquetTable(file, error ?? TextWriter.Null);
        var rows = table.Rows().ToList();
        return [.. table.Columns.Select((column, index) => Column(column.Name, rows.Select(row => row.Cells[index])))];
    }
}
