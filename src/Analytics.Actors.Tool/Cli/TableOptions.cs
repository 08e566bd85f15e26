using System.CommandLine;
using System.Text;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Cli;

/// <summary>The options that say how a table or a log is read where the file itself does not show it.</summary>
internal static class TableOptions
{
    private const string Wide = "--wide", DateOrder = "--date-order", DecimalSeparator = "--decimal", TimeZone = "--time-zone";
    private const string Separator = "--separator", Sheet = "--sheet", Charger = "--charger", Pattern = "--charger-pattern";

    /// <summary>The part of the description of <c>--records</c> that all commands share.</summary>
    public const string RecordsHelp = "A CSV, Excel or Parquet table, an OCPP log, a folder of Parquet files or of logs, the output of "
        + "\"analytics records\" or kcat -J, or plain record values. "
        + "Use - for standard input. Repeat the option to merge files by time, and write TOPIC=FILE to name a file's topic.";

    /// <param name="zoneHelp">Replaces the description of <c>--time-zone</c>.</param>
    public static void AddTo(Command command, string? zoneHelp = null)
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
        command.Add(new Option<string?>(Separator)
        {
            Description = "Separator of a CSV file: comma, semicolon, tab, or one character. [default: detected from the first rows]",
            HelpName = "SIGN",
        });
        command.Add(new Option<string?>(
            Sheet) { Description = "Sheet of an Excel workbook. [default: the largest sheet]", HelpName = "NAME" });
        command.Add(new Option<string?>(TimeZone)
        {
            Description = zoneHelp
                ?? "Time zone of an OCPP log's times, such as Europe/Berlin or +01:00, unless the backend's results show it. "
                + "[default: detected from the frames]",
            HelpName = "ZONE",
        });
        command.Add(new Option<string?>(Charger)
        {
            Description = "Charger id of all frames of an OCPP log. [default: the ids in the log, else the name of the file]",
            HelpName = "ID",
        });
        command.Add(new Option<string?>(Pattern)
        {
            Description = "Regular expression whose group is the charger id in an entry of an OCPP log. [default: detected]",
            HelpName = "REGEX",
        });
    }

    /// <summary>Returns the settings of a command that has these options.</summary>
    public static FileSettings Read(ParseResult parse, string? encoding, string? topic, CancellationToken cancellation) => new()
    {
        Encoding = encoding,
        Topic = topic,
        WideField = parse.GetValue<string?>(Wide),
        IsDayFirst = parse.GetValue<string?>(DateOrder) is { } order ? order == "day-first" : null,
        DecimalSeparator = parse.GetValue<string?>(DecimalSeparator) is { } sign ? sign == "point" ? '.' : ',' : null,
        Separator = ReadSeparator(parse.GetValue<string?>(Separator)),
        Sheet = parse.GetValue<string?>(Sheet),
        TimeZone = ReadZone(parse),
        Charger = ReadCharger(parse),
        ChargerPattern = ReadPattern(parse.GetValue<string?>(Pattern)),
        Error = parse.InvocationConfiguration.Error,
        Cancellation = cancellation,
    };

    /// <summary>Returns the zone of <c>--time-zone</c>, or null if the option is absent.</summary>
    public static LocalClock? ReadZone(ParseResult parse) => parse.GetValue<string?>(TimeZone) is not { } text ? null
        : LocalClock.TryParse(text, out var zone) ? zone
        : throw new BadArgumentsException($"{TimeZone} {text}: The value must be {LocalClock.Form}.");

    /// <summary>Returns the given options that every command needs to read the same table.</summary>
    public static IEnumerable<string> Given(ParseResult parse) =>
        ((string[])["--encoding", Separator, Sheet, DateOrder, DecimalSeparator, Charger, Pattern])
            .Where(name => parse.GetValue<string?>(name) is not null);

    private static string? ReadCharger(ParseResult parse) => parse.GetValue<string?>(Charger) is not { } id ? null
        : parse.GetValue<string?>(Pattern) is not null
            ? throw new BadArgumentsException($"{Charger} cannot be combined with {Pattern}. Remove one of them.")
        : StationIds.ReadText(Encoding.UTF8.GetBytes(id), out _, allowsZero: true) is { } problem
            ? throw new BadArgumentsException($"{Charger}: The value is not a valid id, because {problem}.")
        : id.Trim();

    private static ChargerPattern? ReadPattern(string? text) => text is null ? null
        : ChargerPattern.TryParse(text, out var pattern, out var problem) ? pattern
        : throw new BadArgumentsException($"{Pattern} {text}: The value {problem}.");

    private static char? ReadSeparator(string? text) => text switch
    {
        null => null,
        "comma" => ',',
        "semicolon" => ';',
        "tab" or "\\t" => '\t',
        [not ('"' or ' ' or '\r' or '\n') and var sign] => sign,
        _ => throw new BadArgumentsException(
            $"{Separator} {text}: The value must be comma, semicolon, tab, or one character other than a quote or a space."),
    };
}
