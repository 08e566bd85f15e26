using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Engine.Forecasts;

/// <summary>Extracts what a <c>forecast</c> declaration refers to: the measured series from an input, and the forecast values from a result.</summary>
internal static class ForecastValues
{
    /// <summary>The number of quantile levels that are scored per module.</summary>
    public const int LevelsMax = 99;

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
    public static double[]? Read(ReadOnlySpan<byte> result, ForecastConfiguration forecast) => Read(result, forecast.Values, forecast.Horizon);

    /// <summary>Returns the expected value of each period, which is NaN if the result lacks it.</summary>
    /// <param name="values">The values of the same result. They are the expected values unless the declaration has <c>mean</c>.</param>
    public static double[] ReadMean(ReadOnlySpan<byte> result, ForecastConfiguration forecast, double[] values) =>
        forecast.Mean is null ? values : Read(result, forecast.Mean, forecast.Horizon) ?? Missing(forecast.Horizon);

    /// <summary>Returns the values of each quantile level, lowest level first. A key that is not a number between 0 and 1 is ignored.</summary>
    public static SortedList<double, double[]> ReadQuantiles(ReadOnlySpan<byte> result, ForecastConfiguration forecast)
    {
        SortedList<double, double[]> levels = [];
        var reader = new Utf8JsonReader(result);
        if (forecast.Quantiles is null || !Find(ref reader, forecast.Quantiles) || reader.TokenType != JsonTokenType.StartObject) return levels;
        while (levels.Count < LevelsMax && reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isLevel = double.TryParse(reader.GetString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var level) && level is > 0 and < 1;
            reader.Read();
            var list = reader;
            if (isLevel && ReadList(ref list, forecast.Horizon) is { } values) levels.TryAdd(level, values);
            reader.Skip();
        }

        return levels;
    }

    private static double[]? Read(ReadOnlySpan<byte> result, string field, int horizon)
    {
        var reader = new Utf8JsonReader(result);
        return Find(ref reader, field) ? ReadList(ref reader, horizon) : null;
    }

    // Moves the reader from the start of a result to the value of a field.
    private static bool Find(ref Utf8JsonReader reader, string field)
    {
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isFound = reader.ValueTextEquals(field);
            reader.Read();
            if (isFound) return true;
            reader.Skip();
        }

        return false;
    }

    private static double[] Missing(int horizon)
    {
        var values = new double[horizon];
        Array.Fill(values, double.NaN);
        return values;
    }

    private static double[]? ReadList(ref Utf8JsonReader reader, int horizon)
    {
        if (reader.TokenType is not (JsonTokenType.StartArray or JsonTokenType.Number)) return null;
        var values = Missing(horizon);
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
