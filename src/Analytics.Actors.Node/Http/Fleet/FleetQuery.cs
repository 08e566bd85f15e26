using System.Globalization;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Hosting;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The filters, the order and the page of a request for the fleet's stations.</summary>
/// <param name="States">A station matches if one of its guns has one of these states. If the list is empty, all stations match.</param>
internal sealed record FleetQuery(
    string Prefix, int? Shard, IReadOnlyList<Availability> States, double? UptimeBelow, int? MinFailed, string Sort, bool IsReversed,
    int Offset, int Limit)
{
    private const string Down = "down";

    public static readonly IReadOnlyList<string> Sorts = ["state", "uptime", "failed", "id"];

    public static readonly IReadOnlyList<string> StateNames = [Down, .. FleetStation.States.Select(state => ReliabilityJson.NameOf(state))];

    /// <summary>A station matches if one of its guns has this site. Null for all stations.</summary>
    public string? Site { get; private init; }

    /// <exception cref="RequestRefusedException">The parameter is invalid, or names a month that the views do not hold.</exception>
    public static PeriodChoice PeriodOf(HttpRequest request, IReadOnlyList<SourceViews> views)
    {
        var given = request.Query["period"].ToString();
        var choice = PeriodChoice.Parse(given) ?? throw Invalid("period", given, PeriodChoice.Form);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (views.Count == 0 || choice.IsAvailable(views.Main().Clock, nowMs)) return choice;
        var months = PeriodChoice.MonthsAt(views.Main().Clock, nowMs).ToList();
        throw Invalid("period", given, $"a month from {months[^1]} to {months[0]}. For an earlier month, run: analytics report");
    }

    /// <exception cref="RequestRefusedException">A parameter is invalid, or needs a view that the pipeline lacks.</exception>
    public static FleetQuery Of(INodeInfo node, HttpRequest request, IReadOnlyList<SourceViews> views)
    {
        var sort = Choice(request, "sort", Sorts);
        var query = new FleetQuery(
            node.StationIdOf(request.Query["prefix"].ToString()), Integer(request, "shard", node.Options.Shards - 1), StatesOf(request),
            Fraction(request, "uptime_below"), Integer(request, "min_failed", int.MaxValue), sort ?? Sorts[0],
            Choice(request, "reverse", ["true", "false"]) == "true", Integer(request, "offset", int.MaxValue) ?? 0,
            JsonResponses.Limit(request))
        {
            Site = request.Query["site"].ToString() is { Length: > 0 } site ? site : null,
        };
        if ((query.States.Count > 0 || query.UptimeBelow is not null || sort is "state" or "uptime")
            && views.All(source => source.Availability is null))
            throw MissingView("state or uptime", "availability");
        if ((query.MinFailed is not null || sort == "failed") && views.All(source => source.Attempts is null))
            throw MissingView("failed attempts", "attempts");
        return query;
    }

    /// <summary>Returns the matching stations, the worst first. Stations without the sorted value come last in both directions.</summary>
    /// <param name="stations">Sorted by id, which decides between equal values.</param>
    public List<FleetStation> Apply(IEnumerable<FleetStation> stations)
    {
        var matching = stations.Where(Matches);
        if (Sort == "id") return [.. IsReversed ? matching.Reverse() : matching];
        return [.. matching.OrderBy(station => RankOf(station) is null).ThenBy(station => IsReversed ? -RankOf(station) : RankOf(station))];
    }

    private bool Matches(FleetStation station) =>
        station.Id.StartsWith(Prefix, StringComparison.Ordinal)
        && (Shard ?? station.Shard) == station.Shard
        && (Site is null || station.Guns.Any(gun => gun.Site == Site))
        && (States.Count == 0 || station.Guns.Any(gun => gun.Current is { } current && States.Contains(current.State)))
        && (UptimeBelow is null || station.Figures.Adjusted.Uptime < UptimeBelow)
        && (MinFailed is null || station.Figures.Failed >= MinFailed);

    private double? RankOf(FleetStation station) => Sort switch
    {
        "uptime" => station.Figures.Adjusted.Uptime,
        "failed" => -station.Figures.Failed,
        // An outage ranks by its start, and before the other states.
        _ => station.DownSinceMs ?? station.State switch
        {
            Availability.Unknown => 1e18,
            Availability.Occupied => 2e18,
            Availability.Available => 3e18,
            _ => (double?)null,
        },
    };

    private static List<Availability> StatesOf(HttpRequest request)
    {
        var names = request.Query["state"].ToString().Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        if (Array.Find(names, name => !StateNames.Contains(name)) is { } wrong)
            throw Invalid("state", wrong, $"one of {string.Join(", ", StateNames)}");
        return [.. FleetStation.States.Where(state => names.Contains(ReliabilityJson.NameOf(state)) || (state.IsDown() && names.Contains(Down)))];
    }

    private static string? Choice(HttpRequest request, string name, IReadOnlyList<string> choices)
    {
        if (request.Query[name].ToString() is not { Length: > 0 } given) return null;
        return choices.Contains(given) ? given : throw Invalid(name, given, $"one of {string.Join(", ", choices)}");
    }

    private static int? Integer(HttpRequest request, string name, int max)
    {
        if (request.Query[name].ToString() is not { Length: > 0 } given) return null;
        var isValid = int.TryParse(given, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= max;
        return isValid ? number : throw Invalid(name, given, $"a whole number from 0 to {max}");
    }

    private static double? Fraction(HttpRequest request, string name)
    {
        if (request.Query[name].ToString() is not { Length: > 0 } given) return null;
        var isValid = double.TryParse(given, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number is >= 0 and <= 1;
        return isValid ? number : throw Invalid(name, given, "a fraction from 0 to 1, such as 0.97");
    }

    private static RequestRefusedException Invalid(string name, string given, string expected) =>
        new(StatusCodes.Status400BadRequest, $"{name}: value \"{given}\": must be {expected}");

    private static RequestRefusedException MissingView(string what, string view) => new(StatusCodes.Status400BadRequest,
        $"Cannot sort or filter by {what}, because the pipeline has no such view. Declare a topic with \"ocpp\": \"{view}\".");
}
