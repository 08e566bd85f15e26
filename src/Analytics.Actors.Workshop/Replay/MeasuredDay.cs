using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Samples;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Shows the module results for one station and one measured day, computed late on the previous evening. One record yields the solar power,
/// load, battery and price results, which are shown next to the actual values.
/// </summary>
/// <remarks>The load comes from a Melbourne station with a regular load pattern. That station has no solar plant, so its solar output is
/// that of ten 6 kW plants in Florida half a year apart, when the sun's position was similar. The tariff of
/// <see cref="BatteryEvaluation"/>, a service fee of 0.20 and a half-full battery are assumed.</remarks>
internal static class MeasuredDay
{
    private const string Station = "13", Realtime = "SCHEDULE-STATION-REALTIME-DATA";
    private const int Plants = 10;

    // The latest complete hour began at 22:00, so tomorrow's prices and the forecasts cover the same hours.
    private static readonly DateTime Now = new(2023, 9, 12, 23, 0, 0, DateTimeKind.Unspecified);

    public static async Task<string> PageAsync(string directory, string pipelineFile)
    {
        var data = MelbourneLoad.Read(directory, [Station]);
        var now = data.Times.ToList().IndexOf(Now);
        if (now < MelbourneLoad.WindowHours)
            throw new BadArgumentsException($"The data in {directory} does not include the week before {Now:yyyy-MM-dd HH:mm}.");
        var sun = SolarEvaluation.Read(directory)["florida"];
        var clock = InputFiles.Pipeline(pipelineFile).TimeZone;
        var records = Records(data, now, sun).Select((record, at) => Line(record.Topic, record.Value, at, clock)).ToList();
        var run = await PipelineRun.OfAsync(pipelineFile, string.Join('\n', records)).ConfigureAwait(false);

        // All results of a record share its batch_id.
        var batch = string.Create(CultureInfo.InvariantCulture, $"{Realtime}:0:{records.Count - 1}");
        JsonElement ResultOf(string module) =>
            run.UploadsOf(module).Where(upload => upload.GetProperty("batch_id").GetString() == batch)
                .Select(upload => upload.GetProperty("stations")[0])
                .Cast<JsonElement?>().FirstOrDefault()
            ?? throw new BadArgumentsException(
                $"Module {module} returned no result for batch {batch}. Check that it is enabled in {pipelineFile}.");
        var load = ResultOf(LoadPrediction.ModuleName);
        var solar = ResultOf(SolarEvaluation.ModuleName);
        var plan = ResultOf(BatteryEvaluation.ModuleName);
        var price = ResultOf(PriceEvaluation.ModuleName);
        var hours = Enumerable.Range(0, 24).Select(hour => Now.AddHours(hour)).ToList();
        return DayPage.Write(
            $"Day-ahead results for one station, {Now:d MMMM yyyy}, {Now:HH:mm}",
            [
                $"This page shows the results of four modules for one record, {batch}. The results are joined on their batch_id.",
                string.Create(CultureInfo.InvariantCulture,
                    $"Without the battery, the day's electricity would cost {plan.GetProperty("costWithoutBattery").GetDouble():0.00}. ")
                    + string.Create(CultureInfo.InvariantCulture,
                        $"The battery plan is expected to save {plan.GetProperty("saving").GetDouble():0.00}."),
                "The load was measured in Melbourne (CHARGED, Guo et al. 2025). The solar power was measured at a plant in Florida (PVDAQ system 1403) "
                    + "and multiplied by ten. The tariff and the battery are assumptions.",
            ],
            Now,
            [
                ("Solar power, kW", [DayPage.Line("forecast", solar, "pvForecast", "pvForecastTime"),
                    new("actual", hours.Where(hour => sun.GetValueOrDefault(InFlorida(hour))?.Power is not null)
                        .ToDictionary(hour => hour, hour => Plants * sun[InFlorida(hour)].Power!.Value))]),
                ("Load, kW", [DayPage.Line("forecast", load, "loadForecast", "forecastTime"),
                    new("actual",
                        hours.Select((hour, at) => (hour, at)).ToDictionary(hour => hour.hour, hour => data.Load[0][now + hour.at]))]),
                ("Battery, kW", [DayPage.Line("discharge (+) or charge (-)", plan, "batteryPowerKw", "planTime"),
                    DayPage.Line("grid power", plan, "gridPowerKw", "planTime")]),
                ("Price per kWh", [DayPage.Line("service fee", price, "serviceFee", "feeTime"),
                    DayPage.Line("electricity", price, "electricityFee", "feeTime")]),
            ]);
    }

    private static DateTime InFlorida(DateTime time) =>
        new DateTime(2019, time.Month, time.Day, time.Hour, 0, 0, DateTimeKind.Unspecified).AddDays(-182);

    private static IEnumerable<(string Topic, JsonNode Value)> Records(
        MelbourneLoad data, int now, Dictionary<DateTime, SolarEvaluation.SolarHour> sun)
    {
        static JsonObject Of(JsonObject item)
        {
            item["stationId"] = MelbourneStations.IdOf(Station);
            return item;
        }

        var fees = JsonNode.Parse(BatteryEvaluation.TariffOf(
            new JsonObject { ["ebbServerFee"] = 0.2, ["peakServerFee"] = 0.2, ["flatServerFee"] = 0.2 })
            .GetJson("car_price").Span)!.AsObject();
        var codes = fees["feeNo"]!.AsArray();
        fees.Remove("feeNo");
        for (var position = 0; position < codes.Count; position++) fees[$"feeNo{position + 1}"] = codes[position]!.DeepClone();
        yield return ("SCHEDULE-CAR-PRICE", new JsonObject { ["fee"] = new JsonArray(Of(fees)) });
        yield return ("SCHEDULE-DEVICE-STORAGE", Of(new JsonObject { ["storageCode"] = "B1", ["batteryGroupSoc"] = 50 }));

        var plant = SolarEvaluation.Input(sun, InFlorida(Now), Plants);
        yield return ("SCHEDULE-DEVICE-PV", Of(new JsonObject
        {
            ["pvPreDcPower"] = plant["pvPreDcPower"]!.DeepClone(), ["sendTime"] = StudiedModule.TimeText(Now.AddHours(-1)),
        }));
        yield return ("SCHEDULE-ENVIRONMENT-WEATHER", new JsonObject
        {
            ["weather"] = new JsonArray(Of(new JsonObject
            {
                ["directIrradiance"] = plant["directIrradiance"]!.DeepClone(), ["diffuseIrradiance"] = plant["diffuseIrradiance"]!.DeepClone(),
                ["irradianceTime"] = StudiedModule.TimeText(Now.AddHours(23)),
            })),
        });
        yield return ("SCHEDULE-ENVIRONMENT-CALENDAR", new JsonObject
        {
            ["calendar"] = new JsonArray([.. Enumerable.Range(-7, 9).Select(day => Now.Date.AddDays(day)).Select(date => (JsonNode)new JsonObject
            {
                ["date"] = date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
                ["isWeekend"] = date.DayOfWeek is DayOfWeek.Saturday or DayOfWeek.Sunday ? 1 : 0,
            })]),
        });
        yield return ("SCHEDULE-STATION-PARAM", new JsonArray(Of([])));
        yield return (Realtime, new JsonObject
        {
            ["realTimeData"] = new JsonArray([.. Enumerable.Range(now - MelbourneLoad.WindowHours, MelbourneLoad.WindowHours).Select(hour => Of(new JsonObject
            {
                ["sendTime"] = StudiedModule.TimeText(data.Times[hour]), ["outputPowerPerStationAvg"] = data.Load[0][hour],
            }))]),
        });
    }

    // The records are ten seconds apart, so that each has its outcomes before the next one arrives.
    private static string Line(string topic, JsonNode value, int at, LocalClock clock) => new JsonObject
    {
        ["topic"] = topic, ["partition"] = 0, ["offset"] = at, ["value"] = value,
        ["timestamp"] = clock.ToUtcMs((Now.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMillisecond) + (at * 10_000),
    }.ToJsonString();
}
