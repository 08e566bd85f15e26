using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Writes one row per gun, with the column names and the formats of a report's guns.csv.</summary>
internal static class FleetCsv
{
    private const string Header =
        "station,charger,gun,state,since,down_since,error_codes,uptime,mostly_unknown,outage_minutes,attempts,failed_attempts";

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
        Number(gun.Figures.Uptime is { } uptime ? Math.Round((decimal)uptime, 6, MidpointRounding.ToZero) : null),
        gun.Figures.IsMostlyUnknown ? "true" : "false",
        Number(gun.Current is null ? null : Math.Round((decimal)gun.Figures.DownMs / Milliseconds.MinuteMs, 2)),
        Number(gun.Figures.Attempts), Number(gun.Figures.Failed),
    ];

    private static string Text(string text) =>
        text.Length == 0 ? "" : $"\"{SpreadsheetText.AsText(text).Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private static string? Number(decimal? number) => number?.ToString("0.######", CultureInfo.InvariantCulture);

    private static string? Time(long? timeMs) => timeMs is { } ms
        ? DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : null;
}
