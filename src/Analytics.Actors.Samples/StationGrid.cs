using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>
/// The SCHEDULE-STATION-REALTIME-DATA grid as the sample modules use it: the station's average power per period, oldest first, and the
/// start time of each period if the input has it.
/// </summary>
internal sealed class StationGrid
{
    private StationGrid(double[] averageKw, ReadOnlyMemory<DateTime> starts, double periodHours)
    {
        AverageKw = averageKw;
        Starts = starts;
        PeriodHours = periodHours;
    }

    /// <summary>The station's average power per period in kW. A missing value is NaN.</summary>
    public double[] AverageKw { get; }

    /// <summary>
    /// The start of each period as written in the input, or the year 1 if it cannot be parsed. Empty unless the input has a time for every
    /// period.
    /// </summary>
    public ReadOnlyMemory<DateTime> Starts { get; }

    /// <summary>
    /// The length of a period in hours, derived from the latest times. It is 1 if they do not determine it or give more than a month.
    /// </summary>
    public double PeriodHours { get; }

    /// <summary>
    /// Reads <c>outputPowerPerStationAvg[]</c>. If that has no known value, sums <c>outputPowerPerGunAvg[][]</c> over the guns and ignores
    /// missing guns. Returns null if neither contains a number.
    /// </summary>
    public static StationGrid? Read(ModuleInput input)
    {
        var power = StationSeries(input) ?? SumOverGuns(input);
        if (power is null) return null;
        var isFilled = FindFilled(input, power.Length);
        // "fill" also supplies the total of a row that has only the guns' power.
        var guns = power.Contains(0.0) && SumOverGuns(input) is { } sums && sums.Length == power.Length ? sums : null;
        for (var row = 0; row < power.Length; row++)
        {
            if (isFilled[row]) power[row] = double.NaN;
            else if (power[row] == 0 && guns is not null && !double.IsNaN(guns[row])) power[row] = guns[row];
        }

        if (Array.TrueForAll(power, double.IsNaN)) return null;
        var starts = Times(input, power.Length);
        return new StationGrid(power, starts, Period(starts.Span));
    }

    /// <summary>Returns for each period whether its values come from the grid's <c>fill</c>.</summary>
    public static bool[] FindFilled(ModuleInput input, int rows)
    {
        var isFilled = new bool[rows];
        var topic = input.Fragments.LastOrDefault(topic => topic.Fragment?.Names.Any(IsPower) == true);
        foreach (var range in input.Quality.FilledRanges.Where(ranges => ranges.Key == topic.Topic).SelectMany(ranges => ranges.Value))
            if (range.End.Value <= rows) isFilled.AsSpan(range).Fill(true);
        return isFilled;

        static bool IsPower(string name) => name is "outputPowerPerStationAvg" or "outputPowerPerGunAvg";
    }

    /// <summary>
    /// Returns the grid with one row per hour, or null if the period does not divide an hour. An hour gets the mean of its known periods.
    /// An incomplete first or last hour is dropped.
    /// </summary>
    public StationGrid? ToHourly()
    {
        if (PeriodHours == 1) return this;
        var periodSeconds = (int)Math.Round(PeriodHours * 3600);
        if (periodSeconds == 0 || 3600 % periodSeconds != 0) return null;
        var perHour = 3600 / periodSeconds;
        var newest = Starts.Span[^1];
        var end = Math.Max(0, AverageKw.Length - (((((newest.Minute * 60) + newest.Second) / periodSeconds) + 1) % perHour));
        var power = new double[end / perHour];
        var starts = new DateTime[end / perHour];
        for (var hour = 0; hour < power.Length; hour++)
        {
            var first = (end % perHour) + (hour * perHour);
            var sum = 0.0;
            var known = 0;
            foreach (var value in AverageKw.AsSpan(first, perHour))
            {
                if (!double.IsNaN(value))
                {
                    sum += value;
                    known++;
                }
            }

            power[hour] = Known(sum / known);
            starts[hour] = Starts.Span[first].Date.AddHours(Starts.Span[first].Hour);
        }

        return new StationGrid(power, starts, 1);
    }

    private static double[]? StationSeries(ModuleInput input)
    {
        if (!TolerantInput.TrySeries(input, "outputPowerPerStationAvg", out var series) || series.Columns != 1) return null;
        var power = new double[series.Rows];
        for (var row = 0; row < power.Length; row++) power[row] = Known(series[row, 0]);
        return Array.TrueForAll(power, double.IsNaN) ? null : power;
    }

    private static double[]? SumOverGuns(ModuleInput input)
    {
        if (!TolerantInput.TrySeries(input, "outputPowerPerGunAvg", out var series)) return null;
        var power = new double[series.Rows];
        for (var row = 0; row < power.Length; row++)
        {
            var sum = double.NaN;
            foreach (var value in series.Row(row))
            {
                if (double.IsFinite(value)) sum = double.IsNaN(sum) ? value : sum + value;
            }

            power[row] = Known(sum);
        }

        return Array.TrueForAll(power, double.IsNaN) ? null : power;
    }

    private static ReadOnlyMemory<DateTime> Times(ModuleInput input, int rows)
    {
        if (input.TryGetTimes("sendTime", out var times)) return times.Length == rows ? times : default;
        var element = TolerantInput.Element(input, "sendTime");
        if (element.ValueKind != System.Text.Json.JsonValueKind.Array || element.GetArrayLength() != rows) return default;
        return TolerantInput.Items(element).Select(time => TolerantInput.Time(time) ?? default).ToArray();
    }

    private static double Period(ReadOnlySpan<DateTime> starts)
    {
        if (starts is not [.., var before, var newest]) return 1;
        var hours = (newest - before).TotalHours;
        // A daylight saving time change distorts at most one of the last two intervals.
        if (starts is [.., var third, _, _] && (before - third).TotalHours is > 0 and var earlier && (hours <= 0 || earlier < hours))
            hours = earlier;
        return hours is > 0 and <= 24 * 31 ? hours : 1;
    }

    private static double Known(double value) => double.IsFinite(value) ? value : double.NaN;
}
