using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>The unit of a forecast series, and how its values add up to a day's energy.</summary>
/// <param name="Name">The unit, or null if neither the result nor the name of the series states it.</param>
/// <param name="IsAmount">True if a value is the amount of a whole period, such as kWh. False if it is a rate per hour, such as kW.</param>
internal sealed partial record SeriesUnit(string Series, string? Name, bool IsAmount)
{
    private const int NameLengthMax = 20;

    /// <summary>The unit of the daily energy, or null if it is unknown.</summary>
    public string? DailyName => Name is null ? null : Name.EndsWith('W') ? Name + "h" : IsAmount ? Name : Name + " x hours";

    public string Text => Name ?? $"the unit of {Series}";

    public string DailyText => DailyName ?? (IsAmount ? Text : $"{Text} x hours");

    /// <summary>Derives the unit from the name and the aggregate of the series.</summary>
    public static SeriesUnit Of(PipelineConfiguration pipeline, ForecastConfiguration forecast)
    {
        var grid = pipeline.Topics[forecast.Topic].Grid!;
        var aggregate = grid.RowSeries.Concat(grid.KeyedSeries).First(series => series.Name == forecast.Of).Sampling?.Aggregate;
        var name = EnergyName().IsMatch(forecast.Of) ? aggregate == SeriesAggregate.Rate ? "kW" : "kWh" : PowerName().IsMatch(forecast.Of)
            ? "kW" : null;
        return new SeriesUnit(forecast.Of, name, aggregate == SeriesAggregate.Sum || name == "kWh");
    }

    /// <summary>Returns the unit in the field <c>unit</c> of a result, or this unit if the result has no such text.</summary>
    public SeriesUnit Or(ReadOnlyMemory<byte> result)
    {
        using var document = JsonDocument.Parse(result);
        return document.RootElement.TryGetProperty("unit", out var unit) && unit.ValueKind == JsonValueKind.String
            && unit.GetString() is { Length: > 0 and <= NameLengthMax } name
                ? this with { Name = name, IsAmount = IsAmount || name.EndsWith("Wh", StringComparison.OrdinalIgnoreCase) }
                : this;
    }

    [GeneratedRegex(@"((?<!Per)K|(^|(?<!(^|[^A-Za-z])[pP]er)[^A-Za-z/])k)[wW][hH]\)?\z")]
    private static partial Regex EnergyName();

    // The series of the shipped pipelines are in kW.
    [GeneratedRegex(@"((?<!Per)K|(^|(?<!(^|[^A-Za-z])[pP]er)[^A-Za-z/])k)[wW]\)?\z|^outputPowerPer(Station|Gun)(Avg|Max)\z")]
    private static partial Regex PowerName();
}
