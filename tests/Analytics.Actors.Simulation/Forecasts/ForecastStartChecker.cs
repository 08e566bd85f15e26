using System.Globalization;
using System.Text.Json;

namespace Analytics.Actors.Simulation;

/// <summary>Checks the provenance of forecasts: every upload names the period after the newest one in the input of each result.</summary>
internal static class ForecastStartChecker
{
    public static void Verify(Cluster cluster)
    {
        var uploads = cluster.Store.Timeline.OfType<Committed>().SelectMany(committed => committed.Checkpoint.OutboxAdded)
            .Where(entry => entry.Destination.Topic.StartsWith("MODULE-OUTPUT-", StringComparison.Ordinal)).Select(entry => JsonElement.Parse(entry.Value));
        foreach (var upload in uploads)
        {
            foreach (var result in upload.GetProperty("stations").EnumerateArray())
            {
                var station = result.GetProperty("station_id").GetString()!;
                if (!upload.TryGetProperty("forecast_starts", out var others) || !others.TryGetProperty(station, out var named))
                    upload.TryGetProperty("forecast_start", out named);
                var newest = DateTimeOffset.Parse(result.GetProperty("after").GetString()!, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);
                var expected = (newest.ToUnixTimeMilliseconds() / ForecastWorkload.PeriodMs + 1) * ForecastWorkload.PeriodMs / 1_000;
                if (named.ValueKind != JsonValueKind.Number || named.GetDouble() != expected)
                    cluster.Checkers.Report(new Finding($"the forecast for {station} starts at {expected}, and its upload has forecast_start '{named}'"));
            }
        }
    }
}
