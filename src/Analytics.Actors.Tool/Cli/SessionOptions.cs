using System.CommandLine;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Cli;

/// <summary>The options that name the columns of a table of sessions.</summary>
internal sealed class SessionOptions
{
    private readonly Option<string?> station = Column("--station", "Column with the station of a row, or none for one station.");
    private readonly Option<string?> gun = Column("--gun", "Column with the connector of a row, or none.");
    private readonly Option<string?> start = Column("--start", "Column with the start of a session. Write DATE+TIME for two columns.");
    private readonly Option<string?> end = Column("--end", "Column with the end of a session. Write DATE+TIME for two columns.");
    private readonly Option<string?> duration = Column("--duration", "Column with the duration of a session, in place of its end or its start.");
    private readonly Option<string?> energy = Column("--energy", "Column with the energy of a session, or none if the rows are not sessions.");

    public void AddTo(Command command)
    {
        foreach (var option in (Option[])[station, gun, start, end, duration, energy]) command.Add(option);
    }

    public SessionChoices Read(ParseResult parse) => new()
    {
        Station = parse.GetValue(station), Gun = parse.GetValue(gun), Start = parse.GetValue(start), End = parse.GetValue(end),
        Duration = parse.GetValue(duration), Energy = parse.GetValue(energy),
    };

    private static Option<string?> Column(string name, string help) => new(name) { Description = $"{help} [default: detected]", HelpName = "COLUMN" };
}
