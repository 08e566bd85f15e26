using System.Globalization;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Reporting;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>Prints the states, the uptime and the failed attempts of the fleet and of its stations.</summary>
internal static class FleetText
{
    private const int StatesShown = 12;

    /// <summary>The columns that <see cref="Cells"/> fills.</summary>
    public static readonly IReadOnlyList<string> Columns = ["guns", ">down for", ">uptime", ">failed"];

    /// <summary>Prints a response of the fleet's route.</summary>
    public static string List(FleetPageView response)
    {
        if (response.Fleet is not { } fleet) return "The pipeline has neither of the OCPP views availability and attempts.";
        var stations = response.Stations;
        List<string> text = [$"{Count(response.Matching)} of {Count(fleet.StationCount)} stations match", .. Summary(fleet)];
        if (stations.Count > 0)
        {
            var rows = stations.Select(station => (IReadOnlyList<string>)
                [Text(station.Station), .. Cells(station, fleet.Time), Count(station.Attempts), string.Join("; ", GunsDown(station))]);
            text.Add(Render(["station", .. Columns, "?>attempts", "guns down"], rows));
        }

        if (response.NextOffset is { } next) text.Add($"Next page: --offset {next}");
        return string.Join('\n', text);
    }

    public static IEnumerable<string> Summary(FleetView fleet)
    {
        if (fleet.Guns is { } guns)
            yield return $"connectors: {string.Join(", ", guns.Select(state => $"{Count(state.Value)} {state.Key}"))}";
        var attempts = fleet.Attempts is null
            ? null : $"{Count(fleet.FailedAttempts)} of {Count(fleet.Attempts)} attempts failed";
        var uptime = fleet.Guns is null ? null : $"uptime {Uptime(fleet)}";
        yield return $"{Period(fleet)}: {string.Join(", ", new[] { uptime, attempts }.OfType<string>())}";
        foreach (var warning in fleet.Warnings) yield return $"warning: {Visible(Text(warning))}";
        yield return "";
    }

    /// <param name="station">Null for a station without guns.</param>
    public static IEnumerable<string> Cells(FleetStationView? station, long? nowMs)
    {
        var states = (station?.Guns ?? []).Select(gun => gun.State).OfType<string>().CountBy(state => state)
            .OrderBy(state => state.Key, StringComparer.Ordinal).Select(state => $"{state.Value} {state.Key}").DefaultIfEmpty("-");
        return [string.Join(", ", states), Since(station?.DownSince, nowMs), Uptime(station), Count(station?.FailedAttempts)];
    }

    /// <summary>Prints the guns of one station, their latest states and their latest failed attempts.</summary>
    public static IEnumerable<(string Title, string Table)> Station(FleetStationView station)
    {
        var guns = station.Guns;
        var width = Screen.Width - 2;
        yield return ($"connectors (uptime and attempts of the last {station.PeriodDays} days)", Render(
            ["gun", "state", ">for", ">uptime", ">attempts", ">failed", "error codes"],
            guns.Select(gun => (IReadOnlyList<string>)
            [
                Text(gun.Gun), Text(gun.State), Since(gun.Since, station.Time), Uptime(gun), Count(gun.Attempts),
                Count(gun.FailedAttempts), Codes(gun.ErrorCodes),
            ]), width));
        if (station.Chargers is { Count: > 0 } chargers)
        {
            var limits = chargers.Select(charger => (
                Text(charger.Charger), charger.OfflineAfterMs ?? 0, Text(charger.OfflineAfterSource),
                string.Join(", ", charger.Warnings.Select(warning => $"{warning.Kind} (last {Time(warning.Time)})"))));
            yield return ("offline limits",
                OfflineLimitTable.Render(["offline after", "source", "uptime warnings", "chargers"], limits, width));
        }

        var states = guns.SelectMany(gun => gun.Timeline ?? [], (gun, interval) => (gun.Gun, Interval: interval))
            .OrderByDescending(state => state.Interval.Start).Take(StatesShown)
            .Select(state => Row(state.Gun, state.Interval.Start, state.Interval.End, state.Interval.State, state.Interval.ErrorCodes)).ToList();
        if (states.Count > 0) yield return ("latest states", Render(["start", "gun", "state", ">duration", "error codes"], states, width));
        var failures = (station.RecentFailures ?? []).Take(StatesShown)
            .Select(attempt => Row(attempt.Gun, attempt.Start, attempt.End, attempt.Reason, attempt.ErrorCodes)).ToList();
        if (failures.Count > 0)
            yield return ("latest failed attempts", Render(["start", "gun", "reason", ">duration", "error codes"], failures, width));
    }

    private static string Period(FleetView fleet) => fleet.Period switch
    {
        "30d" => $"last {fleet.PeriodDays} days",
        "12m" => "last 12 months",
        var month => month,
    };

    private static IReadOnlyList<string> Row(string gun, long startMs, long endMs, string what, IReadOnlyList<string> codes) =>
        [Time(startMs), gun, what, Duration(endMs - startMs), Codes(codes)];

    private static IEnumerable<string> GunsDown(FleetStationView station) => station.Guns.Where(gun => gun.DownSince is not null)
        .Select(gun => $"{gun.Gun} {Codes(gun.ErrorCodes)}".TrimEnd());

    private static string Codes(IReadOnlyList<string> codes) => string.Join(", ", codes.Select(code => Text(code)));

    private static string Since(long? startMs, long? nowMs) => nowMs - startMs is { } ms ? Duration(ms) : "-";

    private static string Duration(double ms) => ms < 1_000 ? "<1s" : Span(ms / 1_000);

    private static string Uptime(UptimeView? figures)
    {
        var plain = Percent(figures?.Uptime);
        var doubt = plain is not null && figures!.MostlyUnknown ? ReportFormat.MostlyUnknown : "";
        var adjusted = Percent(figures?.AdjustedUptime) is { } percent && percent != plain ? $" (adjusted {percent})" : "";
        return $"{plain ?? "-"}{doubt}{adjusted}";
    }

    // The value is rounded down, so that an uptime just below a target is not printed as the target.
    private static string? Percent(double? fraction) =>
        fraction is null ? null : (decimal.Floor(DecimalNumber.Of(fraction.Value) * 10_000) / 100).ToString("0.00'%'", CultureInfo.InvariantCulture);
}
