using System.Text.Json;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Three workloads whose results are correct only if a station receives the records of several partitions in timestamp order.</summary>
internal static class BacklogCases
{
    public const string Prices = "PRICES", Readings = "READINGS";
    public const int ReadingCount = Stations * TariffHours * 12;

    /// <summary>The modules are slow while a file with this name exists in their folder.</summary>
    public const string ThrottleFile = "throttle";

    public const string Code = $$"""
        import pathlib
        import time

        def throttled(result):
            if pathlib.Path(__file__).with_name("{{ThrottleFile}}").exists():
                time.sleep(0.25)
            return result

        def tariff(station_id, data):
            return throttled({"hour": data["hour"], "priceHour": data.get("priceHour")})

        def meters(station_id, data):
            return throttled({"start": data["_window"]["start"], "count": len(data["kw"])})

        def sites(station_id, data):
            return throttled({"kwh": sum(kw or 0 for row in data["outputPowerPerGunAvg"] for kw in row)})
        """;

    private const int Stations = 40, TariffHours = 6, MeterHours = 2, Chargers = 15, ChargersPerSite = 5, Days = 4;

    public static string Pipeline => $$"""
        {
          "timeZone": "+00:00",
          "lookups": { "site": { "entries": {{JsonSerializer.Serialize(SiteOfCharger)}} } },
          "topics": {
            "PRICES": { "fields": ["priceHour"] },
            "READINGS": { "fields": ["hour"] },
            "METERS": { "time": "at", "window": 24, "fields": ["kw"] },
            "POWER": { "source": "FRAMES", "ocpp": "power", "station": { "lookup": "site", "by": "charger" } }
          },
          "modules": {
            "tariff": { "code": "python:cases:tariff", "topics": ["PRICES", "READINGS"], "requires": ["READINGS"], "trigger": { "event": ["READINGS"] } },
            "meters": { "code": "python:cases:meters", "topics": ["METERS"], "trigger": { "window": "15min", "lateness": "1min" } },
            "sites": { "code": "python:cases:sites", "topics": ["POWER"] }
          }
        }
        """;

    private static Dictionary<string, string> SiteOfCharger =>
        Enumerable.Range(0, Chargers).ToDictionary(charger => $"C{charger}", charger => $"X{charger / ChargersPerSite}");

    public static IEnumerable<BacklogRecord> All() => Tariff().Concat(Meters()).Concat(Enumerable.Range(0, Chargers).SelectMany(Frames));

    /// <summary>Each station gets a price at every full hour, and sends a reading every five minutes.</summary>
    public static IEnumerable<BacklogRecord> Tariff()
    {
        foreach (var stationId in Enumerable.Range(0, Stations).Select(station => $"S{station}"))
        {
            for (var hour = 0; hour < TariffHours; hour++)
            {
                var start = BacklogRecord.End.AddHours(hour - TariffHours);
                yield return Record(Prices, start, stationId, new { stationId, priceHour = hour });
                for (var second = 150; second < 3_600; second += 300) yield return Record(Readings, start.AddSeconds(second), stationId, new { stationId, hour });
            }
        }
    }

    /// <summary>Describes each workload whose results are wrong or incomplete.</summary>
    public static IEnumerable<string> Faults(IReadOnlyList<UploadedResult> results)
    {
        if (TariffFault(results) is { } fault) yield return fault;

        const int Windows = Stations * MeterHours * 4, ExpectedKwh = Chargers * Days * 40;
        var complete = results.Where(result => result.Module == "meters" && result.Number("count") == 60)
            .DistinctBy(result => (result.Station, result.Value.GetProperty("start").ToString())).Count();
        if (complete != Windows) yield return $"meters: {complete} of {Windows} windows are complete";

        var kwh = results.Where(result => result.Module == "sites").GroupBy(result => result.Station).Sum(site => site.Max(result => result.Number("kwh")));
        if (Math.Abs(kwh - ExpectedKwh) >= 1) yield return $"sites: {kwh:0} of {ExpectedKwh} kWh";
    }

    /// <summary>Returns null if each reading has one result, with the price of the reading's hour.</summary>
    public static string? TariffFault(IReadOnlyList<UploadedResult> results)
    {
        var pairs = results.Where(result => result.Module == "tariff").ToList();
        var correct = pairs.DistinctBy(pair => (pair.Station, pair.RecordSeconds))
            .Count(pair => JsonElement.DeepEquals(pair.Value.GetProperty("hour"), pair.Value.GetProperty("priceHour")));
        return correct == ReadingCount && pairs.Count == ReadingCount
            ? null
            : $"tariff: {correct} of {ReadingCount} readings have the price of their hour, in {pairs.Count} results";
    }

    // The meter is the key, so the four meters of a station use different partitions. The last five minutes close the last window.
    private static IEnumerable<BacklogRecord> Meters() =>
        from station in Enumerable.Range(0, Stations)
        from meter in Enumerable.Range(0, 4)
        from minute in Enumerable.Range(-MeterHours * 60, MeterHours * 60 + 5)
        let at = BacklogRecord.End.AddMinutes(minute).AddSeconds(meter)
        select Record("METERS", at, $"M{station}-{meter}", new { stationId = $"T{station}", at, kw = 1 });

    // A charger delivers 10 kWh every six hours. Its shard forwards the energy to the shard of its site.
    private static List<BacklogRecord> Frames(int charger)
    {
        List<BacklogRecord> frames = [];
        var first = BacklogRecord.End.AddDays(-Days);
        for (var time = first.AddSeconds(charger); time < BacklogRecord.End.AddHours(1); time = time.AddMinutes(15))
            Call(time, "Heartbeat", new { }, new { currentTime = time });
        for (var session = 0; session < Days * 4; session++)
        {
            var start = first.AddHours(6 * session).AddSeconds(100 * (charger + 1));
            var (stop, transactionId, meterStart) = (start.AddHours(1), charger * 1_000 + session + 1, session * 10_000);
            Call(start, "StartTransaction", new { connectorId = 1, idTag = "A", meterStart, timestamp = start },
                new { transactionId, idTagInfo = new { status = "Accepted" } });
            Call(stop, "StopTransaction", new { transactionId, meterStop = meterStart + 10_000, timestamp = stop }, new { });
        }

        return frames;

        void Call(DateTimeOffset time, string action, object request, object response)
        {
            var id = $"m{frames.Count}";
            frames.Add(Record("FRAMES", time, $"C{charger}", new[] { 2, id, action, request }));
            frames.Add(Record("FRAMES", time, $"C{charger}", new[] { 3, id, response }));
        }
    }

    private static BacklogRecord Record(string topic, DateTimeOffset time, string key, object value) =>
        BacklogRecord.Keyed(topic, time, key, JsonSerializer.Serialize(value));
}
