using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Writes the fleet, its stations and their guns as the API returns them.</summary>
internal static class FleetJson
{
    private const int LongestOutagesShown = 10, LowestUptimesShown = 5;

    public static JsonObject Summary(FleetSnapshot fleet, IEnumerable<string> warnings)
    {
        var (views, policy, _, _, choice) = fleet.Request;
        var guns = fleet.Stations.SelectMany(station => station.Guns.Select(gun => (Station: station.Id, Gun: gun))).ToList();
        var down = guns.FindAll(entry => entry.Gun.DownSinceMs is not null);
        var longest = down.OrderBy(entry => entry.Gun.DownSinceMs).Take(LongestOutagesShown);
        var lowest = fleet.Stations.Where(station => station.Figures.Uptime is not null)
            .OrderBy(station => (station.Figures.Adjusted.Uptime ?? 1, station.Figures.Uptime))
            .Take(LowestUptimesShown).Select(station => WithUptime(new JsonObject { ["station"] = station.Id }, station.Figures));
        var main = views.Main();
        var period = choice.At(main.Clock, fleet.AtMs);
        var firstDay = DateOnly.FromDateTime(DateTime.UnixEpoch).AddDays(period.FirstDay);
        var days = (main.Availability is null ? [] : fleet.Days).Select((figures, day) =>
            WithUptime(new JsonObject { ["date"] = firstDay.AddDays(day).ToString("O", CultureInfo.InvariantCulture) }, figures));
        var counts = CountByState(fleet.Stations).Select(count => KeyValuePair.Create(count.Key, (JsonNode?)count.Value));
        var summary = new JsonObject
        {
            ["views"] = Texts(views.SelectMany(source => source.Names)),
            ["time"] = fleet.AtMs,
            ["time_zone"] = main.Clock.Text,
            ["period"] = choice.ToString(),
            ["period_days"] = period.Days,
            ["period_start"] = views.Min(source => choice.At(source.Clock, fleet.AtMs).FromMs),
            ["period_end"] = period.UntilMs,
            ["months"] = Texts(PeriodChoice.MonthsAt(main.Clock, fleet.AtMs).Select(month => month.ToString())),
            ["warnings"] = Texts([.. warnings, .. fleet.TableWarnings, .. policy.Problem is { } problem ? (string[])[problem] : []]),
            ["station_count"] = fleet.Stations.Count,
            ["guns"] = main.Availability is null ? null : new JsonObject(counts),
            ["rule"] = policy.Rule.Name,
            ["target"] = policy.Rule.Target,
            ["guns_below_target"] = main.Availability is null ? null : guns.Count(entry => policy.Rule.IsMetBy(entry.Gun.PortTime.Uptime) == false),
            ["days"] = new JsonArray([.. days]),
            ["lowest_uptime"] = new JsonArray([.. lowest]),
            ["open_outages"] = down.Count,
            ["longest_outages"] = new JsonArray(
                [.. longest.Select(entry => Gun(entry.Gun, new JsonObject { ["station"] = entry.Station }))]),
        };
        var none = views.Any(source => source.Attempts is not null) ? FleetFigures.OfAttempts(0, 0) : default;
        return With(summary, FleetFigures.Sum(fleet.Stations.Select(station => station.Figures).Append(none)));
    }

    /// <summary>Returns the number of guns in each state, including the states without a gun.</summary>
    public static IReadOnlyList<KeyValuePair<string, long>> CountByState(IEnumerable<FleetStation> stations)
    {
        var counts = stations.SelectMany(station => station.Guns).Select(gun => gun.Current).OfType<GunInterval>()
            .CountBy(current => current.State)
            .ToDictionary();
        return [.. FleetStation.States.Select(state => KeyValuePair.Create(ReliabilityJson.NameOf(state), (long)counts.GetValueOrDefault(state)))];
    }

    public static JsonObject Station(FleetStation station) => With(
        new JsonObject
        {
            ["station"] = station.Id,
            ["state"] = NameOf(station.State),
            ["down_since"] = station.DownSinceMs,
            ["guns"] = new JsonArray([.. station.Guns.Select(gun => Gun(gun, []))]),
        },
        station.Figures);

    public static JsonArray Texts(IEnumerable<string> texts) => new([.. texts.Select(text => (JsonNode)text)]);

    private static JsonObject Gun(FleetGun gun, JsonObject json)
    {
        json["gun"] = gun.Name;
        json["charger"] = gun.Charger;
        json["site"] = gun.Site;
        json["in_service"] = gun.IsInService;
        json["excluded"] = gun.IsExcluded;
        json["state"] = NameOf(gun.Current?.State);
        json["since"] = gun.Current?.StartMs;
        json["down_since"] = gun.DownSinceMs;
        json["error_codes"] = Texts(gun.Current?.ErrorCodes ?? []);
        return With(json, gun.Figures with { Adjusted = gun.PortTime });
    }

    private static JsonObject WithUptime(JsonObject json, FleetFigures figures)
    {
        json["uptime"] = figures.Uptime;
        json["adjusted_uptime"] = figures.Adjusted.Uptime;
        json["mostly_unknown"] = figures.Plain.IsMostlyUnknown;
        return json;
    }

    private static JsonObject With(JsonObject json, FleetFigures figures)
    {
        WithUptime(json, figures);
        json["attempts"] = figures.Attempts;
        json["failed_attempts"] = figures.Failed;
        return json;
    }

    private static string? NameOf(Availability? state) => state is { } known ? ReliabilityJson.NameOf(known) : null;
}
