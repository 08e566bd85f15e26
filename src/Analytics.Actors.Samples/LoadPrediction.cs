using System.Globalization;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>
/// The load_prediction module. It forecasts the station's average power for each of the next 24 hours from its grid (168 hours) and the
/// calendar. Shorter periods are aggregated to hours. It returns no result if no hour has a value or the period does not divide an hour.
/// </summary>
/// <remarks>The result has these fields: <list type="bullet"> <item><c>loadForecast</c>: 24 values in kW, rounded to watts, starting with the hour
/// after the grid's latest hour. The method is <see cref="AnalogDayMedian"/>.</item> <item><c>forecastTime</c>: the start of each forecast hour as
/// <c>yyyy-MM-dd HH:mm:ss</c>, in the time zone of the grid's times. It is null if the latest time cannot be parsed.</item> <item><c>unit</c>:
/// <c>kW</c>. <c>method</c>: <see cref="Method"/>, which changes whenever the forecast for the same input changes.</item> <item><c>historyHours</c>:
/// the number of grid hours used, excluding missing hours and suspected outages.</item> <item><c>forecastEnergyKwh</c>, <c>forecastPeakKw</c>: the
/// sum and the maximum of the forecast. The forecast consists of medians, so both tend to be below the actual values; see docs/shipped-modules.md.</item>
/// <item><c>gridCapacityKw</c>: the station's <c>gridCapacity</c>, passed on for modules that see only this result. It is null if PARAM is
/// missing.</item> </list></remarks>
public sealed class LoadPrediction : SynchronousModule
{
    public const string ModuleName = "load_prediction";
    public const string Method = "analog-day-median/1";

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
        var days = new DayTypes(input);
        var hours = grid.AverageKw.Length;
        bool[] freeHistory = [], freeForecast = [];
        if (newest is { } last)
        {
            freeHistory = [.. Enumerable.Range(0, hours).Select(hour => days.IsFree(last.AddHours(hour + 1 - hours)))];
            freeForecast = [.. Enumerable.Range(1, AnalogDayMedian.Horizon).Select(hour => days.IsFree(last.AddHours(hour)))];
        }

        var forecast = new double[AnalogDayMedian.Horizon];
        var historyHours = AnalogDayMedian.Forecast(grid.AverageKw, freeHistory, freeForecast, forecast);
        if (!Array.TrueForAll(forecast, double.IsFinite)) return ModuleResult.NoResult("the grid's power values do not give a finite forecast");
        for (var hour = 0; hour < forecast.Length; hour++) forecast[hour] = Math.Round(forecast[hour], 3);

        return ModuleResult.Write(writer =>
        {
            writer.WriteStartArray("loadForecast");
            foreach (var value in forecast) writer.WriteNumberValue(value);
            writer.WriteEndArray();
            if (newest is { } time)
            {
                writer.WriteStartArray("forecastTime");
                for (var hour = 1; hour <= forecast.Length; hour++)
                    writer.WriteStringValue(time.AddHours(hour).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture));
                writer.WriteEndArray();
            }
            else
            {
                writer.WriteNull("forecastTime");
            }

            writer.WriteString("unit", "kW");
            writer.WriteString("method", Method);
            writer.WriteNumber("historyHours", historyHours);
            ResultWriting.WriteNumber(writer, "forecastEnergyKwh", forecast.Sum());
            ResultWriting.WriteNumber(writer, "forecastPeakKw", forecast.Max());
            ResultWriting.WriteNumber(writer, "gridCapacityKw", TolerantInput.Number(input, "gridCapacity"));
        });
    }

    // A year so close to the calendar's limits that a window or a forecast would overflow counts as unparsable.
    private static DateTime? NewestStart(StationGrid grid) =>
        grid.Starts.Span is [.., var newest] && newest.Year is > 1 and < 9999 && grid.AverageKw.Length < 8_000 ? newest : null;
}
