using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Evaluates the fee revenue and the peak loads under electricity_price on measured loads, compared with a flat fee of the same mean. The module is
/// called at every noon for the next day.
/// </summary>
/// <remarks>The data does not show how drivers respond to a service fee, so the response is assumed. The measured load is treated as the load under
/// the flat fee, and the load of an hour becomes load x (price / price with the flat fee) ^ -elasticity. The elasticity 0.76 is the average of
/// Shenzhen's public stations (Sustainable Cities and Society 2024, doi 10.1016/j.scs.2024.105836), and the module assumes the same value. The other
/// two elasticities show the effect of a wrong assumption. A flat fee of 0.20 per kWh and the electricity price of <see cref="BatteryEvaluation"/>
/// are also assumed.</remarks>
internal static class PriceEvaluation
{
    public const string ModuleName = "electricity_price";

    private const double FlatFee = 0.20;

    private static readonly double[] Elasticities = [0.76, 0.4, 1.2];

    // All baselines have the same mean fee and the same limits, 0.10 and 0.30.
    private static readonly (string Name, Func<int, double> Fee)[] Simple =
    [
        ("0.05 dearer from 8 to 20, else cheaper", hour => hour is >= 8 and < 20 ? FlatFee + 0.05 : FlatFee - 0.05),
        ("0.10 dearer from 17 to 21, else cheaper", hour => hour is >= 17 and < 21 ? FlatFee + 0.10 : FlatFee - 0.02),
        ("flat fee", _ => FlatFee),
    ];

    public static async Task<StudyTable> RunAsync(StudyRequest request, CancellationToken cancellation)
    {
        var data = MelbourneLoad.Read(request.Data, request.Melbourne);
        await using var module = new StudiedModule(request.Pipeline, ModuleName);
        var stations = new List<double[][]>();
        for (var station = 0; station < data.Stations.Count; station++)
        {
            var figures = Enumerable.Range(0, Simple.Length + 1).Select(_ => new double[Elasticities.Length * 2]).ToArray();
            for (var midnight = data.FirstTestHour; midnight + 24 <= data.Times.Count; midnight++)
            {
                if (data.Times[midnight].Hour != 0) continue;
                var result = await module.CallAsync(Input(data, station, midnight - 12), cancellation).ConfigureAwait(false);
                var load = data.Load[station].AsMemory(midnight, 24);
                Add(figures[0], load.Span, hour => result["serviceFee"]![hour]!.GetValue<double>());
                for (var method = 0; method < Simple.Length; method++) Add(figures[method + 1], load.Span, Simple[method].Fee);
            }

            stations.Add(figures);
            request.Done((double)stations.Count / data.Stations.Count);
        }

        // The results are relative to the flat fee, which is the last method.
        static double[] Relative(double[] figures, double[] flat) => [.. figures.Zip(flat, (figure, usual) => figure / usual)];
        var sums = Enumerable.Range(0, Simple.Length + 1)
            .Select(method => Enumerable.Range(0, Elasticities.Length * 2).Select(column => stations.Sum(station => station[method][column])).ToArray())
            .ToList();
        return new StudyTable(
            ModuleName, "Service fee revenue (fees) and daily peak load (peak) relative to a flat fee, by price elasticity of demand.",
            [.. Elasticities.SelectMany(elasticity => new[] { Column("fees", elasticity), Column("peak", elasticity) })],
            [.. sums.Select((figures, method) => new StudyRow(method == 0 ? ModuleName : Simple[method - 1].Name, Relative(figures, sums[^1])))],
            [.. data.Stations.Zip(stations, (id, figures) => new StudyRow(ModuleName, Relative(figures[0], figures[^1]), id))]);
    }

    private static string Column(string figure, double elasticity) => string.Create(CultureInfo.InvariantCulture, $"{figure} at {elasticity}");

    private static void Add(double[] figures, ReadOnlySpan<double> load, Func<int, double> fee)
    {
        for (var index = 0; index < Elasticities.Length; index++)
        {
            var largest = 0.0;
            for (var hour = 0; hour < load.Length; hour++)
            {
                var price = BatteryEvaluation.Price(hour);
                var taken = load[hour] * Math.Pow((price + fee(hour)) / (price + FlatFee), -Elasticities[index]);
                figures[index * 2] += taken * fee(hour);
                largest = Math.Max(largest, taken);
            }

            figures[(index * 2) + 1] += largest;
        }
    }

    private static ModuleInput Input(MelbourneLoad data, int station, int hour)
    {
        var tariff = BatteryEvaluation.TariffOf(new JsonObject { ["ebbServerFee"] = FlatFee, ["peakServerFee"] = FlatFee, ["flatServerFee"] = FlatFee });
        return data.Input(station, hour,
            [.. data.Fragments(station, hour), new("MODULE-OUTPUT-LOAD_PREDICTION", data.Forecast(station, hour)), new("SCHEDULE-CAR-PRICE", tariff)]);
    }
}
