using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Forecasts;

/// <summary>Extracts what a <c>forecast</c> declaration refers to: the measured series from an input, and the forecast values from a result.</summary>
internal static class ForecastValues
{
    /// <summary>Returns the series that the forecast continues, or null if the input has no data of its topic.</summary>
    public static MeasuredSeries? Basis(ModuleInput input, ForecastConfiguration forecast)
    {
        for (var index = 0; index < input.Fragments.Count; index++)
            if (input.Fragments[index].Topic == forecast.Topic) return input.Fragments[index].Fragment?.FindMeasured(forecast.Of);
        return null;
    }

    /// <summary>
    /// Returns one value per period of the horizon. A value is NaN if the result has no finite number for the period. A single number is a forecast of
    /// one period, and a list of numbers in place of a number is summed, like the keys of a series.
    /// </summary>
    /// <param name="result">A valid module result.</param>
    /// <returns>Null if the result has no such field, or if the field is neither a list nor a number.</returns>
    public static double[]? Read(ReadOnlySpan<byte> result, ForecastConfiguration forecast)
    {
        var reader = new Utf8JsonReader(result);
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isForecast = reader.ValueTextEquals(forecast.Values);
            reader.Read();
            if (isForecast) return ReadList(ref reader, forecast.Horizon);
            reader.Skip();
        }

        return null;
    }

    private static double[]? ReadList(ref Utf8JsonReader reader, int horizon)
    {
        if (reader.TokenType is not (JsonTokenType.StartArray or JsonTokenType.Number)) return null;
        var values = new double[horizon];
        Array.Fill(values, double.NaN);
        if (reader.TokenType == JsonTokenType.Number) values[0] = ReadNumber(ref reader);
        else
            for (var lead = 0; lead < horizon && reader.Read() && reader.TokenType != JsonTokenType.EndArray; lead++) values[lead] = ReadSum(ref reader);
        return values;
    }

    private static double ReadSum(ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.StartArray) return ReadNumber(ref reader);
        var sum = double.NaN;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            if (ReadNumber(ref reader) is var number && !double.IsNaN(number)) sum = double.IsNaN(sum) ? number : sum + number;
        return double.IsFinite(sum) ? sum : double.NaN;
    }

    private static double ReadNumber(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.Number && reader.TryGetDouble(out var number) && double.IsFinite(number)) return number;
        reader.Skip();
        return double.NaN;
    }
}
