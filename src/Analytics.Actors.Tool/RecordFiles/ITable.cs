using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>What a file says about the cells of a column.</summary>
internal enum CellType
{
    /// <summary>The cells are untyped text, as in CSV.</summary>
    Unknown,
    Text,

    /// <summary>The cells are JSON values: numbers, booleans or lists.</summary>
    Json,
}

/// <summary>One row of a table. A missing value is an empty cell.</summary>
/// <param name="Line">The line in a CSV file, or the 1-based row in a worksheet or a Parquet file.</param>
internal readonly record struct TableRow(long Line, string[] Cells);

/// <summary>A table with named columns, whose rows can be read several times.</summary>
internal interface ITable
{
    /// <summary>The file name for messages.</summary>
    string Name { get; }

    IReadOnlyList<(string Name, CellType Type)> Columns { get; }

    /// <summary>True if the format suggests that <c>1.234</c> has a decimal point, as in a file whose separator is the comma.</summary>
    bool SuggestsDecimalPoint { get; }

    IEnumerable<TableRow> Rows();

    /// <summary>Returns the local time zone that the file declares for a column of times, or null.</summary>
    LocalClock? FindZone() => null;
}

/// <summary>The options that settle how files of records are read.</summary>
internal sealed record FileSettings
{
    public string? Encoding { get; init; }

    /// <summary>The topic of records that name none. If null, the topic is inferred from the pipeline.</summary>
    public string? Topic { get; init; }

    /// <summary>Whether the day precedes the month in dates such as <c>01/02/2024</c>. If null, the column must show it.</summary>
    public bool? IsDayFirst { get; init; }

    /// <summary>The decimal separator of numbers such as <c>1.234</c>. If null, the table must show it.</summary>
    public char? DecimalSeparator { get; init; }

    /// <summary>The separator of a CSV file. If null, it is detected.</summary>
    public char? Separator { get; init; }

    /// <summary>The name of a workbook's sheet. If null, the largest sheet is read.</summary>
    public string? Sheet { get; init; }

    /// <summary>Without <see cref="Sheet"/>, the only sheet whose name passes this test is read in place of the largest one.</summary>
    public Func<string, bool> FitsSheet { get; init; } = _ => false;

    /// <summary>False for a file to which the options of the command do not apply. Messages then advise none of them.</summary>
    public bool HasOptions { get; init; } = true;

    /// <summary>
    /// True to sort JSON records by their timestamps, as logs and tables always are. Otherwise they keep the order of the file.
    /// </summary>
    public bool SortsByTime { get; init; }

    /// <summary>True to read a column such as <c>timestamp</c> as any other column, unless a declaration names it.</summary>
    public bool IgnoresTimes { get; init; }

    /// <summary>For a table with one column per station, the field that its cells hold.</summary>
    public string? WideField { get; init; }

    /// <summary>The time zone of log times without an offset, unless the backend's results show another zone.</summary>
    public LocalClock? TimeZone { get; init; }

    /// <summary>The id of the only charger of a log. If null, the log or its file name shows the id.</summary>
    public string? Charger { get; init; }

    /// <summary>Finds the charger id in the entries of a log. If null, the place of the id is detected.</summary>
    public ChargerPattern? ChargerPattern { get; init; }

    /// <summary>True if the user says how the chargers are named, which makes a file with frames a log.</summary>
    public bool NamesChargers => Charger is not null || ChargerPattern is not null;

    /// <summary>Receives warnings and shows the progress of reading.</summary>
    public TextWriter Error { get; init; } = TextWriter.Null;

    /// <summary>
    /// If it is not null, this list receives the warnings of <see cref="Warn"/> in place of <see cref="Error"/>. Each begins with its kind.
    /// </summary>
    public List<string>? Warnings { get; init; }

    public CancellationToken Cancellation { get; init; }

    /// <summary>Reports rows or cells that may make a result wrong.</summary>
    public void Warn(string kind, string text)
    {
        if (Warnings is null) Error.WriteLine(text);
        else Warnings.Add($"{kind}: {text}");
    }
}
