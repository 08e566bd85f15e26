using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>The load_prediction module. It forecasts the station's average power for each of the next 24 hours.</summary>
/// <remarks>The method is <see cref="AnalogDays"/>. docs/reference/module-settings.md describes the inputs and the fields of the result.</remarks>
public sealed class LoadPrediction : SynchronousModule
{
    public const string ModuleName = "load_prediction";
    public const string Method = "analog-days/2";

    public override string Name => ModuleName;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        if (StationGrid.Read(input) is not { } periods)
            return ModuleResult.NoResult("the input has no power values in outputPowerPerStationAvg or outputPowerPerGunAvg");
        if (periods.ToHourly() is not { } grid)
            return ModuleResult.NoResult(string.Create(CultureInfo.InvariantCulture,
                $"the grid's period of {periods.PeriodHours * 60:0.##} minutes does not divide an hour; set \"period\" to 1h, 15min or another divisor"));
        if (Array.TrueForAll(grid.AverageKw, double.IsNaN)) return ModuleResult.NoResult("the grid has no complete hour with a power value yet");
        var newest = NewestStart(grid);
        var history = LoadHistory.Of(grid, newest, input.State);
        var days = new DayTypes(input);
        var forecast = AnalogDays.Forecast(history.Kw, history.IncompleteHours, hour => newest is { } last && days.IsFree(last.AddHours(hour + 1)));
        if (!Array.TrueForAll(forecast.Mean, double.IsFinite)) return ModuleResult.NoResult("the grid's power values do not give a finite forecast");

        var result = ModuleResult.Write(writer =>
        {
            WriteKw(writer, "loadForecast", forecast.Median);
            WriteKw(writer, "loadMean", forecast.Mean);
            writer.WriteStartObject("loadQuantiles");
            WriteKw(writer, "0.1", forecast.Low);
            WriteKw(writer, "0.5", forecast.Median);
            WriteKw(writer, "0.9", forecast.High);
            writer.WriteEndObject();
            if (newest is { } time)
            {
                writer.WriteStartArray("forecastTime");
                for (var hour = 1; hour <= AnalogDays.Horizon; hour++)
                    writer.WriteStringValue(time.AddHours(hour).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture));
                writer.WriteEndArray();
            }
            else
            {
                writer.WriteNull("forecastTime");
            }

            writer.WriteString("unit", "kW");
            writer.WriteString("method", Method);
            writer.WriteNumber("historyHours", forecast.HistoryHours);
            ResultWriting.WriteNumber(writer, "forecastEnergyKwh", forecast.Mean.Sum(Rounded));
            ResultWriting.WriteNumber(writer, "forecastPeakKw", forecast.Median.Max(Rounded));
            ResultWriting.WriteNumber(writer, "gridCapacityKw", TolerantInput.Number(input, "gridCapacity"));
        });
        return newest is null ? result : result.WithState(history.ToState());
    }

    private static void WriteKw(Utf8JsonWriter writer, string name, double[] values)
    {
        writer.WriteStartArray(name);
        foreach (var value in values) ResultWriting.WriteFraction(writer, Rounded(value));
        writer.WriteEndArray();
    }

    private static double Rounded(double kw) => Math.Round(kw, 3);

    // A year so close to the calendar's limits that the history or a forecast would overflow counts as unparsable.
    private static DateTime? NewestStart(StationGrid grid) =>
        grid.Starts.Span is [.., var newest] && newest.Year is > 1 and < 9999 ? newest : null;
}
