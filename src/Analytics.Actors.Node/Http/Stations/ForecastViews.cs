using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>Describes what a client needs to compare a station's past forecasts with its measured values.</summary>
internal static class ForecastViews
{
    /// <summary>Returns the declaration, and each period of the station's window with its start and its measured value. Filled values are null.</summary>
    public static ForecastView Of(ForecastConfiguration forecast, CapturedStation station)
    {
        List<IReadOnlyList<double?>> measured = [];
        if (station.Windows.FirstOrDefault(window => window.Topic == forecast.Topic && window.HasInput)?.Fragment?.FindMeasured(forecast.Of) is { } series)
        {
            for (var periodMs = series.OldestMs; periodMs <= series.NewestMs; periodMs += series.PeriodMs)
                measured.Add([series.Axis.UtcMs(periodMs), series.At(periodMs) is var value && double.IsFinite(value) ? value : null]);
        }

        return new ForecastView(forecast.Values, forecast.Of, forecast.Horizon, forecast.PeriodMs, measured);
    }
}
