using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>The tariffs that have applied during a station's window. The input has only the current one, so the private state keeps them.</summary>
internal sealed class TariffHistory
{
    // A station without a grid prunes nothing, and the private state has a limit.
    private const int TariffsMax = 200;

    private readonly List<DatedTariff> tariffs;
    private bool isChanged;

    private TariffHistory(List<DatedTariff> tariffs) => this.tariffs = tariffs;

    public bool IsEmpty => tariffs.Count == 0;

    /// <summary>Adds the input's tariff to those of the private state.</summary>
    public static TariffHistory Of(ModuleInput input, Tariff? current, StationGrid? grid)
    {
        var history = new TariffHistory((input.State.IsEmpty ? null : JsonSerializer.Deserialize<Saved>(input.State.Span)?.Tariffs) ?? []);
        if (current is not null) history.Add(input, current);
        if (grid is { Starts.IsEmpty: false }) history.FitTo(grid, input.GetUtcOffset("sendTime"));
        return history;
    }

    /// <summary>Returns the result with the private state, if that has changed.</summary>
    public ModuleResult SaveIn(ModuleResult result) => isChanged ? result.WithState(JsonSerializer.SerializeToUtf8Bytes(new Saved(tariffs))) : result;

    /// <summary>Returns the cost of a period's energy, which is spread evenly over the period. Time without a tariff is not priced.</summary>
    public (double Electricity, double Service, double PricedKwh) Price(DateTime start, double hours, double energyKwh)
    {
        double electricity = 0, service = 0, priced = 0;
        var until = hours;
        for (var index = tariffs.Count - 1; index >= 0 && until > 0; index--)
        {
            var tariff = tariffs[index];
            var from = Math.Max(0, (tariff.From - start).TotalHours);
            var length = Math.Min(until, (tariff.Until - start)?.TotalHours ?? until) - from;
            until = Math.Min(until, from);
            if (length <= 0) continue;
            var part = tariff.Prices.Price(start.AddHours(from), length, energyKwh * length / hours);
            electricity += part.Electricity;
            service += part.Service;
            priced += part.PricedKwh;
        }

        return (electricity, service, priced);
    }

    // A time with an offset becomes UTC. A time of day without a date gives null.
    private static DateTime? DateOf(string text) =>
        DateTime.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal | DateTimeStyles.NoCurrentDateDefault, out var time)
        && time.Year is > 1 and < 9999 ? time : null;

    private static DateTime? ArrivalOf(ModuleInput input) =>
        input.Fragments.FirstOrDefault(topic => topic.Fragment?.Names.Contains(Tariff.Field) == true).Topic is { } name
        && input.Quality.AgeSeconds.FirstOrDefault(topic => topic.Key == name) is { Key: not null, Value: var seconds }
            ? DateTime.UnixEpoch.AddMilliseconds(input.TimeMs).AddSeconds(-seconds) : null;

    // An update of some fees keeps the old startTime, so a start counts only if it is new.
    private void Add(ModuleInput input, Tariff prices)
    {
        var price = TolerantInput.Element(input, Tariff.Field);
        var start = TolerantInput.Code(TolerantInput.Field(price, "startTime")) ?? "";
        var end = TolerantInput.Code(TolerantInput.Field(price, "endTime")) ?? "";
        var last = tariffs.LastOrDefault();
        var hasSamePrices = last?.Prices.Runs.SequenceEqual(prices.Runs) == true;
        if (hasSamePrices && last!.EndTime == end)
        {
            isChanged |= last.StartTime != start;
            tariffs[^1] = last with { StartTime = start };
            return;
        }

        var statedStart = tariffs.Exists(known => known.StartTime == start) ? null : DateOf(start);
        tariffs.Add(new DatedTariff(prices, start, end, statedStart ?? (hasSamePrices ? last!.From : ArrivalOf(input) ?? DateTime.MinValue), DateOf(end)));
        if (tariffs.Count > TariffsMax) tariffs.RemoveAt(0);
        isChanged = true;
    }

    private void FitTo(StationGrid grid, TimeSpan utcOffset)
    {
        for (var index = 0; index < tariffs.Count; index++)
        {
            var tariff = tariffs[index];
            if (tariff is not ({ From.Kind: DateTimeKind.Utc } or { Until.Kind: DateTimeKind.Utc })) continue;
            tariffs[index] = tariff with { From = Local(tariff.From), Until = tariff.Until is { } until ? Local(until) : null };
            isChanged = true;
        }

        CoverFirstPeriod(grid);
        var windowStart = grid.Starts.Span[0];
        var superseded = tariffs.FindLastIndex(tariff => tariff.From <= windowStart);
        if (superseded <= 0) return;
        tariffs.RemoveRange(0, superseded);
        isChanged = true;

        DateTime Local(DateTime time) => time.Kind == DateTimeKind.Utc ? DateTime.SpecifyKind(time + utcOffset, DateTimeKind.Unspecified) : time;
    }

    // A tariff that arrives with a station's first measurement has replaced no other one. This includes a tariff without a timestamp, which takes
    // the time of that measurement's record.
    private void CoverFirstPeriod(StationGrid grid)
    {
        if (tariffs is not [var tariff]) return;
        var period = grid.AverageKw.AsSpan().IndexOfAnyExcept(double.NaN);
        var isOnlyMeasurement = period >= 0 && period == grid.AverageKw.AsSpan().LastIndexOfAnyExcept(double.NaN);
        if (!isOnlyMeasurement || DateOf(tariff.StartTime) is not null) return;
        var start = grid.Starts.Span[period];
        // The record of a period arrives during the next one.
        var hasArrivedWithPeriod = tariff.From > start && (tariff.From - start).TotalHours < 2 * grid.PeriodHours;
        if (!hasArrivedWithPeriod) return;
        tariffs[0] = tariff with { From = start };
        isChanged = true;
    }

    private sealed record Saved(List<DatedTariff>? Tariffs);

    /// <summary>A tariff overrides all earlier ones from its start. The times are in UTC until the first grid shows the station's offset.</summary>
    private sealed record DatedTariff(Tariff Prices, string StartTime, string EndTime, DateTime From, DateTime? Until);
}
