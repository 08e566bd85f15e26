using System.CommandLine;
using System.Globalization;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Fleet;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The options of <c>stations</c> that sort and filter by state, uptime and failed attempts.</summary>
internal sealed class FleetListOptions
{
    private readonly Option<string?> state = new("--state")
    {
        Description = "List only stations with a connector in this state. \"down\" means faulted, offline or unavailable.",
    };

    private readonly Option<string?> period = new("--period")
    {
        Description = $"Period of the uptime and the attempts: {PeriodChoice.Form}. [default: 30d]", HelpName = "PERIOD",
    };

    private readonly Option<string?> site = new("--site") { Description = "List only stations with a charger at this site.", HelpName = "SITE" };

    private readonly Option<string?> uptimeBelow = new("--uptime-below")
    {
        Description = "List only stations whose adjusted uptime in the period is below this percentage, such as 97.",
        HelpName = "PERCENT",
    };

    private readonly Option<int?> minFailed = new("--min-failed")
    {
        Description = "List only stations with at least this many failed attempts in the period.",
        HelpName = "COUNT",
    };

    private readonly Option<string?> sort = new("--sort")
    {
        Description = "Begin with the longest outage (state), the lowest uptime, the most failed attempts or the first id.",
    };

    private readonly Option<bool> reverse = new("--reverse") { Description = "Reverse the order of --sort." };
    private readonly Option<int?> offset = new("--offset") { Description = "Skip this many stations of the sorted list.", HelpName = "COUNT" };

    public FleetListOptions(Command command)
    {
        state.AcceptOnlyFromAmong([.. FleetQuery.StateNames]);
        sort.AcceptOnlyFromAmong([.. FleetQuery.Sorts]);
        foreach (var option in (Option[])[period, site, state, uptimeBelow, minFailed, sort, reverse, offset]) command.Add(option);
    }

    /// <summary>Returns the query parameters of the fleet's route, or an empty list if none of the options is given.</summary>
    /// <exception cref="BadArgumentsException">A value is out of range.</exception>
    public List<(string Name, string? Value)> Parameters(ParseResult parse)
    {
        (string Name, string? Value)[] parameters =
        [
            ("period", parse.GetValue(period)), ("site", parse.GetValue(site)),
            ("state", parse.GetValue(state)), ("uptime_below", Fraction(parse.GetValue(uptimeBelow))), ("min_failed", Count(parse, minFailed)),
            ("sort", parse.GetValue(sort)), ("reverse", parse.GetValue(reverse) ? "true" : null), ("offset", Count(parse, offset)),
        ];
        return [.. parameters.Where(parameter => parameter.Value is not null)];
    }

    private static string? Count(ParseResult parse, Option<int?> option) => parse.GetValue(option) is < 0 and var negative
        ? throw new BadArgumentsException($"{option.Name} {negative}: The value must not be negative.")
        : parse.GetValue(option)?.ToString(CultureInfo.InvariantCulture);

    private static string? Fraction(string? given)
    {
        if (given is null) return null;
        if (!decimal.TryParse(given.TrimEnd('%'), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent) || percent > 100)
            throw new BadArgumentsException($"--uptime-below {given}: The value must be a percentage between 0 and 100, such as 97.");
        // The API takes a fraction, and a user who passes one here would get an almost empty list.
        if (percent is > 0 and < 1 && !given.EndsWith('%'))
            throw new BadArgumentsException($"--uptime-below {given}: The value is a percentage, such as 97. For less than one percent, write {given}%.");
        return (percent / 100).ToString(CultureInfo.InvariantCulture);
    }
}
