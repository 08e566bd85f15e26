using System.CommandLine;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Cli;

/// <summary>The options that say how a CSV or Parquet table is read where the table itself does not show it.</summary>
internal static class TableOptions
{
    private const string Wide = "--wide", DateOrder = "--date-order", DecimalSeparator = "--decimal";

    /// <summary>The part of the description of <c>--records</c> that all commands share.</summary>
    public const string RecordsHelp = "A CSV or Parquet table, the output of \"analytics records\" or kcat -J, or plain record values. "
        + "Use - for standard input. Repeat the option to merge files by time, and write TOPIC=FILE to name a file's topic.";

    public static void AddTo(Command command)
    {
        command.Add(new Option<string?>(Wide)
        {
            Description = "Read a table that has a time column and one column per station. Its cells are values of this field.",
            HelpName = "FIELD",
        });
        command.Add(new Option<string>(DateOrder)
        {
            Description = "Order of dates such as 01/02/2024 in a table: day-first or month-first. [default: detected from the column]",
            HelpName = "ORDER",
        }.AcceptOnlyFromAmong("day-first", "month-first"));
        command.Add(new Option<string>(DecimalSeparator)
        {
            Description = "Decimal separator of numbers such as 1.234 in a table: point or comma. [default: detected from the table]",
            HelpName = "SIGN",
        }.AcceptOnlyFromAmong("point", "comma"));
    }

    /// <summary>Returns the settings of a command that has these options.</summary>
    public static FileSettings Read(ParseResult parse, string? encoding, string? topic, CancellationToken cancellation) => new()
    {
        Encoding = encoding,
        Topic = topic,
        WideField = parse.GetValue<string?>(Wide),
        IsDayFirst = parse.GetValue<string?>(DateOrder) is { } order ? order == "day-first" : null,
        DecimalSeparator = parse.GetValue<string?>(DecimalSeparator) is { } sign ? sign == "point" ? '.' : ',' : null,
        Error = parse.InvocationConfiguration.Error,
        Cancellation = cancellation,
    };
}
