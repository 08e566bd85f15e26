using System.Text;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Texts;
using static Analytics.Actors.Node.Texts.CsvCells;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Writes one row per gun, with the column names and the formats of a report's guns.csv.</summary>
internal static class FleetCsv
{
    private const string Header =
        "station,charger,gun,state,since,down_since,error_codes,uptime,mostly_unknown,outage_minutes,attempts,failed_attempts,"
        + "site,in_service,adjusted_uptime,excluded_minutes";

    public static byte[] Write(IEnumerable<FleetStation> stations)
    {
        // Without a byte order mark, Excel does not read a file as UTF-8.
        var csv = new StringBuilder($"\uFEFF{Header}\n");
        foreach (var station in stations)
        {
            foreach (var gun in station.Guns) csv.AppendJoin(',', Cells(station.Id, gun)).Append('\n');
        }

        return Encoding.UTF8.GetBytes(csv.ToString());
    }

    private static string?[] Cells(string station, FleetGun gun) =>
    [
        Text(station), Text(gun.Charger), Text(gun.Name), gun.Current is null ? null : ReliabilityJson.NameOf(gun.Current.State),
        Time(gun.Current?.StartMs), Time(gun.DownSinceMs), Text(string.Join(';', gun.Current?.ErrorCodes ?? [])),
        Uptime(gun.Figures.Uptime), Flag(gun.Figures.Plain.IsMostlyUnknown), Minutes(gun, gun.Figures.Plain.DownMs),
        Number(gun.Figures.Attempts), Number(gun.Figures.Failed),
        Text(gun.Site ?? ""), Flag(gun.IsInService), Uptime(gun.PortTime.Uptime), Minutes(gun, gun.PortTime.ExcludedMs),
    ];

    private static string Flag(bool isSet) => isSet ? "true" : "false";

    private static string Uptime(double? uptime) => Number(uptime is { } known ? Math.Round(DecimalNumber.Of(known), 6, MidpointRounding.ToZero) : null);

    private static string? Minutes(FleetGun gun, long ms) =>
        gun is { Current: null, Figures.Plain.ObservedMs: 0 } ? null : Number(Math.Round((decimal)ms / Milliseconds.MinuteMs, 2));

    private static string Text(string text) =>
        text.Length == 0 ? "" : $"\"{SpreadsheetText.AsText(text).Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
}
