using System.Globalization;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Describes the fleet, its stations and their guns as the API returns them.</summary>
internal static class FleetViews
{
    private const int LongestOutagesShown = 10, LowestUptimesShown = 5;

    public static FleetView Summary(FleetSnapshot fleet, IEnumerable<string> warnings)
    {
        var (views, policy, _, _, choice) = fleet.Request;
        var guns = fleet.Stations.SelectMany(station => station.Guns.Select(gun => (Station: station.Id, Gun: gun))).ToList();
        var down = guns.FindAll(entry => entry.Gun.DownSinceMs is not null);
        var longest = down.OrderBy(entry => entry.Gun.DownSinceMs).Take(LongestOutagesShown);
        var lowest = fleet.Stations.Where(station => station.Figures.Uptime is not null)
            .OrderBy(station => (station.Figures.Adjusted.Uptime ?? 1, station.Figures.Uptime))
            .Take(LowestUptimesShown).Select(station => WithUptime(new StationUptimeView(station.Id), station.Figures));
        var main = views.Main();
        var period = choice.At(main.Clock, fleet.AtMs);
        var firstDay = DateOnly.FromDateTime(DateTime.UnixEpoch).AddDays(period.FirstDay);
        var days = (main.Availability is null ? [] : fleet.Days).Select((figures, day) =>
            WithUptime(new DayUptimeView(firstDay.AddDays(day).ToString("O", CultureInfo.InvariantCulture)), figures));
        var hasStates = main.Availability is not null;
        var summary = new FleetView(
            [.. views.SelectMany(source => source.Names)], fleet.AtMs, main.Clock.Text, choice.ToString(), period.Days,
            PeriodStart: views.Min(source => choice.At(source.Clock, fleet.AtMs).FromMs), PeriodEnd: period.UntilMs,
            Months: [.. PeriodChoice.MonthsAt(main.Clock, fleet.AtMs).Select(month => month.ToString())],
            Warnings: [.. warnings, .. fleet.TableWarnings, .. policy.Problem is { } problem ? (string[])[problem] : []],
            fleet.Stations.Count, Guns: hasStates ? CountByState(fleet.Stations).ToDictionary() : null, policy.Rule.Name, policy.Rule.Target,
            GunsBelowTarget: hasStates ? guns.Count(entry => policy.Rule.IsMetBy(entry.Gun.PortTime.Uptime) == false) : null,
            [.. days], [.. lowest], OpenOutages: down.Count, [.. longest.Select(entry => Gun(entry.Gun) with { Station = entry.Station })]);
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

    public static FleetStationView Station(FleetStation station) =>
        With(new FleetStationView(station.Id, NameOf(station.State), station.DownSinceMs, [.. station.Guns.Select(Gun)]), station.Figures);

    private static FleetGunView Gun(FleetGun gun) => With(
        new FleetGunView(
            gun.Name, gun.Charger, gun.Site, gun.IsInService, gun.IsExcluded, NameOf(gun.Current?.State), gun.Current?.StartMs, gun.DownSinceMs,
            gun.Current?.ErrorCodes ?? []),
        gun.Figures with { Adjusted = gun.PortTime });

    private static T WithUptime<T>(T view, FleetFigures figures)
        where T : UptimeView => view with { Uptime = figures.Uptime, AdjustedUptime = figures.Adjusted.Uptime, MostlyUnknown = figures.Plain.IsMostlyUnknown };

    private static T With<T>(T view, FleetFigures figures)
        where T : FiguresView => WithUptime(view, figures) with { Attempts = figures.Attempts, FailedAttempts = figures.Failed };

    private static string? NameOf(Availability? state) => state is { } known ? ReliabilityJson.NameOf(known) : null;
}
