using System.CommandLine;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Reporting.Statuses;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>The options of <c>report</c> that say how a history of statuses is read.</summary>
internal sealed class StatusOptions
{
    private readonly Option<string?> status = Column("--status", "Column with the status in a history of statuses.");
    private readonly Option<string[]> map = new("--status-map")
    {
        Description = "State of a status value, such as \"Out of service=unavailable\". Separate several entries with commas.",
        HelpName = "VALUE=STATE",
    };
    private readonly Option<string?> time = Column("--time", "Column with the time of a status. Write DATE+TIME for two columns.");
    private readonly Option<string?> errorCode = Column("--error-code", "Column with the error code of a status, or none.");
    private readonly Option<string?> pollInterval = new("--poll-interval")
    {
        Description = "Time between two polls of the statuses, such as 5min, or none if the rows are changes. [default: detected]",
        HelpName = "TIME",
    };

    private Option[] All => [status, map, time, errorCode, pollInterval];

    public void AddTo(Command command)
    {
        foreach (var option in All) command.Add(option);
    }

    public bool AreGiven(ParseResult parse) => Array.Exists(All, option => parse.GetResult(option) is { Implicit: false });

    /// <summary>Returns the columns of a history of statuses, or null if the file or the options show another kind of input.</summary>
    /// <param name="columns">The options that a table of sessions shares.</param>
    /// <param name="cost">The argument of <c>--cost</c>.</param>
    public StatusLayout? Find(ParseResult parse, SessionChoices columns, string? cost, InputFile file, FileSettings settings)
    {
        var isForSessions = (columns.End ?? columns.Duration ?? columns.Energy ?? cost) is not null;
        var hasPipeline = (parse.GetValue<string?>("--pipeline") ?? parse.GetValue<string?>("--config")) is not null;
        if (!AreGiven(parse) && (isForSessions || hasPipeline)) return null;
        if (isForSessions)
            throw new BadArgumentsException("--end, --duration, --energy and --cost do not apply to a history of statuses. Remove them.");
        var layout = StatusLayout.Find(file, settings, new StatusChoices(new StatusValues(parse.GetValue(map) ?? []))
        {
            Station = columns.Station, Gun = columns.Gun, Time = parse.GetValue(time) ?? columns.Start, Status = parse.GetValue(status),
            ErrorCode = parse.GetValue(errorCode), PollMs = ReadPollMs(parse.GetValue(pollInterval)), AreStatuses = AreGiven(parse),
        });
        if (layout is null || parse.GetValue<TimeSpan?>("--offline-after") is null) return layout;
        throw new BadArgumentsException(
            $"--offline-after does not apply to {file.Name}, because statuses show no silence. For polls, pass --poll-interval.");
    }

    private static long? ReadPollMs(string? text) => text switch
    {
        null => null,
        SessionChoices.None => 0,
        _ when DurationText.TryParse(text, out var ms) && ms > 0 => ms,
        _ => throw new BadArgumentsException($"--poll-interval {text}: The value must be a duration such as 5min, or none."),
    };

    private static Option<string?> Column(string name, string help) =>
        new(name) { Description = $"{help} [default: detected]", HelpName = "COLUMN" };
}
