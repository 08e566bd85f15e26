using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Evaluates how much the plans of operation_optimization save on measured data. Every hour, the module is called as in production with the
/// current forecast and grid, and the first hour of its plan is applied to the actual load. The baselines are no battery, and the maximum
/// saving with perfect knowledge of the load.
/// </summary>
/// <remarks>The data contains neither batteries nor tariffs, so the evaluation assumes them. The battery holds 4 hours of the station's
/// mean load before the test period, and its power equals that mean. Its round-trip efficiency is 0.9, nothing is fed into the grid, and
/// the tariff has three prices. The battery starts empty. Energy left at the end is valued at the cost of buying it at the lowest
/// price.</remarks>
internal static class BatteryEvaluation
{
    public const string ModuleName = "operation_optimization";

    private const double Efficiency = 0.9, BatteryHours = 4, Lowest = 0.12, Highest = 0.40, Other = 0.25;

    public static async Task<StudyTable> RunAsync(StudyRequest request, CancellationToken cancellation)
    {
        var data = MelbourneLoad.Read(request.Data, request.Melbourne);
        var batteries = new JsonObject(data.Stations.Select((id, station) =>
        {
            var mean = data.Load[station].AsSpan(0, data.FirstTestHour).ToArray().Average();
            return KeyValuePair.Create(id, (JsonNode?)new JsonObject { ["capacityKwh"] = BatteryHours * mean, ["powerKw"] = mean });
        }));
        await using var planner = new StudiedModule(
            request.Pipeline, ModuleName, new JsonObject { ["efficiency"] = Efficiency, ["batteries"] = batteries });
        var hours = 0;
        var allHours = (double)data.Stations.Count * (data.Times.Count - data.FirstTestHour);
        void Planned() => request.Done(Interlocked.Increment(ref hours) / allHours);
        var stations = await Task.WhenAll(Enumerable.Range(0, data.Stations.Count).Select(station => Task.Run(
            () => EvaluateAsync(planner, data, station, batteries[data.Stations[station]]!, Planned, cancellation), cancellation)))
            .ConfigureAwait(false);

        var without = stations.Sum(one => one.Without);
        var byPlan = stations.Sum(one => one.ByPlan);
        var perfect = stations.Sum(one => one.Perfect);
        static double[] Figures(double without, double saving, double perfect) => [without - saving, saving, saving / perfect];
        return new StudyTable(
            ModuleName, $"""
                Total cost and saving of {stations.Length} stations with hourly planning {data.TestTime}.
                part: the fraction of the maximum possible saving, which requires perfect knowledge of the load.
                """,
            ["cost", "saving", "part"],
            [
                new(ModuleName, Figures(without, byPlan, perfect)), new("every load known before", Figures(without, perfect, perfect)),
                new("no battery", Figures(without, 0, perfect)),
            ],
            [.. data.Stations.Zip(stations, (id, one) => new StudyRow(ModuleName, Figures(one.Without, one.ByPlan, one.Perfect), id))]);
    }

    internal static double Price(int hour) => hour is >= 23 or < 7 ? Lowest : hour is >= 17 and < 21 ? Highest : Other;

    // Returns the cost of the station's load, the saving of the plans, and the maximum possible saving.
    private static async Task<(double Without, double ByPlan, double Perfect)> EvaluateAsync(
        StudiedModule planner, MelbourneLoad data, int station, JsonNode battery, Action planned, CancellationToken cancellation)
    {
        var capacity = battery["capacityKwh"]!.GetValue<double>();
        var power = battery["powerKw"]!.GetValue<double>();
        var load = data.Load[station];
        double stored = 0, without = 0, cost = 0;
        for (var hour = data.FirstTestHour; hour < load.Length; hour++)
        {
            var price = Price(data.Times[hour].Hour);
            var kwh = load[hour];
            without += price * kwh;
            var result = await planner.CallAsync(Input(data, station, hour, 100 * stored / capacity), cancellation).ConfigureAwait(false);
            // Apply the plan's own rules for its first hour.
            var chargeTo = result["chargeToSocPercent"]![0]!.GetValue<double>() / 100 * capacity;
            var dischargeTo = result["dischargeToSocPercent"]![0]!.GetValue<double>() / 100 * capacity;
            var charged = stored < chargeTo ? Math.Min(power, (chargeTo - stored) / Efficiency) : 0;
            var given = charged == 0 && stored > dischargeTo ? Math.Min(Math.Min(power, kwh), stored - dischargeTo) : 0;
            stored += (charged * Efficiency) - given;
            cost += price * (kwh + charged - given);
            planned();
        }

        const double Left = Lowest / Efficiency;
        var prices = data.Times.Skip(data.FirstTestHour).Select(time => Price(time.Hour)).ToArray();
        return (without, without - cost + (stored * Left), PerfectBattery.Saving(
            load.AsSpan(data.FirstTestHour), prices, capacity, power, Efficiency, Left));
    }

    // Builds the contents of a station's windows at the start of the hour.
    private static ModuleInput Input(MelbourneLoad data, int station, int hour, double socPercent)
    {
        var forecast = data.Forecast(station, hour);
        var storage = string.Create(CultureInfo.InvariantCulture, $$"""[{"storageCode":"B1","batteryGroupSoc":{{socPercent}}}]""");
        List<TopicFragment> fragments =
        [
            .. data.Fragments(station, hour), new("MODULE-OUTPUT-LOAD_PREDICTION", forecast), new("SCHEDULE-CAR-PRICE", TariffOf([])),
            new("SCHEDULE-DEVICE-STORAGE", ColumnsFragment.OfJson("device_storage", storage)),
        ];
        return data.Input(station, hour, fragments);
    }

    /// <summary>
    /// Adds the assumed tariff to an object that may already contain service fees. The codes have the meanings that the modules assume.
    /// </summary>
    internal static ColumnsFragment TariffOf(JsonObject fees)
    {
        fees["feeNo"] = new JsonArray(
            [.. Enumerable.Range(0, 48).Select(position => (JsonNode)(Price(position / 2) switch { Lowest => "03", Highest => "01", _ => "02" }))]);
        fees["ebbElectricFee"] = Lowest;
        fees["peakElectricFee"] = Highest;
        fees["flatElectricFee"] = Other;
        return ColumnsFragment.OfJson("car_price", fees.ToJsonString());
    }
}
