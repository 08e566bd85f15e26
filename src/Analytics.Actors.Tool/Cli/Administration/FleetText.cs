using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Literals;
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
    public static string List(JsonNode response)
    {
        if (response["fleet"] is not { } fleet) return "The pipeline has neither of the OCPP views availability and attempts.";
        var stations = response["stations"]!.AsArray();
        List<string> text = [$"{Count(response["matching"])} of {Count(fleet["station_count"])} stations match", .. Summary(fleet)];
        if (stations.Count > 0)
        {
            var rows = stations.Select(station => (IReadOnlyList<string>)
                [Text(station!["station"]), .. Cells(station, fleet), Count(station["attempts"]), string.Join("; ", GunsDown(station))]);
            text.Add(Render(["station", .. Columns, "?>attempts", "guns down"], rows));
        }

        if (response["next_offset"] is { } next) text.Add($"Next page: --offset {next}");
        return string.Join('\n', text);
    }

    public static IEnumerable<string> Summary(JsonNode fleet)
    {
        if (fleet["guns"] is JsonObject guns)
            yield return $"connectors: {string.Join(", ", guns.Select(state => $"{Count(state.Value)} {state.Key}"))}";
        var attempts = fleet["attempts"] is null
            ? null : $"{Count(fleet["failed_attempts"])} of {Count(fleet["attempts"])} attempts failed";
        var uptime = fleet["guns"] is null ? null : $"uptime {Uptime(fleet)}";
        yield return $"{Period(fleet)}: {string.Join(", ", new[] { uptime, attempts }.OfType<string>())}";
        foreach (var warning in fleet["warnings"]!.AsArray()) yield return $"warning: {Visible(Text(warning))}";
        yield return "";
    }

    /// <param name="station">Null for a station without guns.</param>
    public static IEnumerable<string> Cells(JsonNode? station, JsonNode fleet)
    {
        var states = (station?["guns"] as JsonArray ?? []).Select(gun => (string?)gun!["state"]).OfType<string>().CountBy(state => state)
            .OrderBy(state => state.Key, StringComparer.Ordinal).Select(state => $"{state.Value} {state.Key}").DefaultIfEmpty("-");
        return [string.Join(", ", states), Since(station?["down_since"], fleet), Uptime(station), Count(station?["failed_attempts"])];
    }

    /// <summary>Prints the guns of one station, their latest states and their latest failed attempts.</summary>
    public static IEnumerable<(string Title, string Table)> Station(JsonNode station)
    {
        var guns = station["guns"]!.AsArray();
        var width = Screen.Width - 2;
        yield return ($"connectors (uptime and attempts of the last {station["period_days"]} days)", Render(
            ["gun", "state", ">for", ">uptime", ">attempts", ">failed", "error codes"],
            guns.Select(gun => (IReadOnlyList<string>)
            [
                Text(gun!["gun"]), Text(gun["state"]), Since(gun["since"], station), Uptime(gun), Count(gun["attempts"]),
                Count(gun["failed_attempts"]), Codes(gun),
            ]), width));
        if (station["chargers"] is JsonArray { Count: > 0 } chargers)
        {
            var limits = chargers.Select(charger => (
                Text(charger!["charger"]), (long)Number(charger["offline_after_ms"]), Text(charger["offline_after_source"]),
                string.Join(", ", charger["warnings"]!.AsArray().Select(warning => $"{warning!["kind"]} (last {Time(warning["time"])})"))));
            yield return ("offline limits",
                OfflineLimitTable.Render(["offline after", "source", "uptime warnings", "chargers"], limits, width));
        }

        var states = guns.SelectMany(gun => gun!["timeline"]!.AsArray().Select(interval => (Gun: Text(gun["gun"]), Interval: interval!)))
            .OrderByDescending(state => Number(state.Interval["start"])).Take(StatesShown)
            .Select(state => Row(state.Gun, state.Interval, "state")).ToList();
        if (states.Count > 0) yield return ("latest states", Render(["start", "gun", "state", ">duration", "error codes"], states, width));
        var failures = station["recent_failures"]!.AsArray().Take(StatesShown)
            .Select(attempt => Row(Text(attempt!["gun"]), attempt, "reason")).ToList();
        if (failures.Count > 0)
            yield return ("latest failed attempts", Render(["start", "gun", "reason", ">duration", "error codes"], failures, width));
    }

    private static string Period(JsonNode fleet) => (string?)fleet["period"] switch
    {
        "30d" => $"last {fleet["period_days"]} days",
        "12m" => "last 12 months",
        var month => $"{month}",
    };

    private static IReadOnlyList<string> Row(string gun, JsonNode interval, string field) =>
        [Time(interval["start"]), gun, Text(interval[field]), Duration(Number(interval["end"]) - Number(interval["start"])), Codes(interval)];

    private static IEnumerable<string> GunsDown(JsonNode station) => station["guns"]!.AsArray().Where(gun => gun!["down_since"] is not null)
        .Select(gun => $"{gun!["gun"]} {Codes(gun)}".TrimEnd());

    private static string Codes(JsonNode source) => string.Join(", ", source["error_codes"]!.AsArray().Select(Text));

    private static string Since(JsonNode? startMs, JsonNode response) =>
        startMs is null ? "-" : Duration(Number(response["time"]) - Number(startMs));

    private static string Duration(double ms) => ms < 1_000 ? "<1s" : Span(ms / 1_000);

    private static string Uptime(JsonNode? figures)
    {
        var plain = Percent(figures?["uptime"]);
        var doubt = plain is not null && IsTrue(figures!["mostly_unknown"]) ? ReportFormat.MostlyUnknown : "";
        var adjusted = Percent(figures?["adjusted_uptime"]) is { } percent && percent != plain ? $" (adjusted {percent})" : "";
        return $"{plain ?? "-"}{doubt}{adjusted}";
    }

    // The value is rounded down, so that an uptime just below a target is not printed as the target.
    private static string? Percent(JsonNode? fraction) =>
        fraction is null ? null : (decimal.Floor(DecimalNumber.Of(Number(fraction)) * 10_000) / 100).ToString("0.00'%'", CultureInfo.InvariantCulture);
}
