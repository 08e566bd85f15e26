using Analytics.Actors.Charging.Uptime;

namespace Analytics.Actors.Tool.Reporting.Fleet;

/// <summary>Applies an <see cref="UptimePolicy"/> to the timelines of a report.</summary>
internal static class AdjustedUptime
{
    /// <summary>Sets the adjusted time of each gun, outage and hour. Returns the excluded periods that overlap the report, by their start.</summary>
    /// <param name="stationOf">Returns the station that a node would have for a charger.</param>
    public static List<AppliedPeriod> AddTo(FleetReport report, UptimePolicy policy, Func<string, string> stationOf)
    {
        var reported = new UtcRange(report.FromMs, report.ToMs);
        var periods = policy.Exclusions.All.Where(period => report.HasStatuses && period.Time.Overlaps(reported)).Distinct()
            .ToDictionary(period => period, period => new AppliedPeriod(period));
        var calendar = new OpeningCalendar(report.Zone, reported);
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
                var matching = port.Guns.SelectMany(gun => policy.Exclusions.Matching(new GunPlace(station, gun.Charger, gun.GunNo)));
                foreach (var (period, count) in matching.Where(periods.ContainsKey).CountBy(period => period))
                {
                    periods[period].Guns += count;
                    if (time.ExcludedMs == 0) continue;
                    periods[period].ExcludedMs += port.Between(Math.Max(period.Time.FromMs, report.FromMs), Math.Min(period.Time.UntilMs, endMs)).ExcludedMs;
                }

                foreach (var gun in time.ExcludedMs == 0 ? [] : port.Guns) MarkOutages(guns[gun].Timeline!, port);
            }

            string NameOf(GunReport gun) => station == charger.Key ? gun.Gun ?? "" : $"{charger.Key}/{gun.Gun}";
        }

        foreach (var (hour, time) in report.Hours.Zip(hours)) hour.Totals.Adjusted = time;
        return [.. periods.Values.OrderBy(applied => applied.Period.Time.FromMs)];
    }

    private static void MarkOutages(GunHistory history, PortTime port)
    {
        if (history.Outages.Count == 0) return;
        long[] boundsMs = [.. history.Outages.SelectMany(outage => (long[])[outage.StartMs, outage.Parts[^1].EndMs])];
        var times = new UptimeDurations[boundsMs.Length];
        port.AddTo(boundsMs, times);
        foreach (var (index, outage) in history.Outages.Index()) history.ExcludedMs[outage] = times[2 * index].ExcludedMs;
    }
}
