using Analytics.Actors.Core.Charging.Uptime;

namespace Analytics.Actors.Tool.Reporting.Fleet;

/// <summary>Applies an <see cref="UptimePolicy"/> to the timelines of a report.</summary>
internal static class AdjustedUptime
{
    /// <summary>Sets the adjusted time of each gun and of each hour.</summary>
    /// <param name="stationOf">Returns the station that a node would have for a charger.</param>
    public static void AddTo(FleetReport report, UptimePolicy policy, Func<string, string> stationOf)
    {
        var calendar = new OpeningCalendar(report.Zone, new UtcRange(report.FromMs, report.ToMs));
        long[] boundsMs = [.. report.Hours.Select(hour => Math.Min(hour.StartMs, report.ToMs)), report.ToMs];
        var hours = new UptimeDurations[report.Hours.Count];
        foreach (var charger in report.Guns.Where(gun => gun.Totals.ObservedMs > 0).GroupBy(gun => gun.Station))
        {
            var station = stationOf(charger.Key);
            var guns = charger.ToDictionary(gun => gun.Timeline!.ToTimeline(NameOf(gun), charger.Key));
            var endMs = charger.Max(gun => gun.Timeline!.ObservedUntilMs);
            // The histories already end with the service, so no successor needs to be known.
            foreach (var port in new StationUptime(policy, station, [.. guns.Keys], calendar, _ => null).Ports)
            {
                var time = port.Between(report.FromMs, endMs);
                foreach (var gun in port.Guns) guns[gun].Totals.PortTime = time;
                guns[port.Guns[0]].Totals.Adjusted = time;
                port.AddTo(boundsMs, hours, endMs);
            }

            string NameOf(GunReport gun) => station == charger.Key ? gun.Gun ?? "" : $"{charger.Key}/{gun.Gun}";
        }

        foreach (var (hour, time) in report.Hours.Zip(hours)) hour.Totals.Adjusted = time;
    }
}
