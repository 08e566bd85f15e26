using NodaTime;
using NodaTime.Text;

namespace Analytics.Actors.Samples.Outages;

/// <summary>The validated setting <c>openingHours</c>. A charger is open while the local clock is within one of its periods.</summary>
internal sealed class OpeningHours
{
    private const long DayMs = NodaConstants.MillisecondsPerDay;

    // No period of a result begins earlier than this.
    private const long HistoryMs = 400 * DayMs;

    private static readonly string[] DayNames = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
    private static readonly LocalTimePattern TimePattern = LocalTimePattern.CreateWithInvariantCulture("HH':'mm");

    // The times are measured on the local clock from the start of the day on which the period begins.
    private readonly (OpeningPeriod Setting, long FromMs, long ToMs)[] periods;

    public OpeningHours(IReadOnlyList<OpeningPeriod> settings, UptimeRule rule)
    {
        if (settings.Count > 0 && !rule.IsUk)
            throw new ArgumentException(
                $"settings.openingHours: the rule \"{rule.Name}\" counts all hours. Set \"rule\" to \"uk\", or remove them");
        periods = [.. settings.Select(Parse)];
    }

    /// <summary>Returns the times at which a charger alternately opens and closes, or null if it is always open.</summary>
    public List<long>? BoundsOf(string station, string charger, AvailabilityInput view)
    {
        var own = periods.Where(period => (period.Setting.Station ?? station) == station && (period.Setting.Charger ?? charger) == charger)
            .GroupBy(period => period.Setting.Charger is not null ? 2 : period.Setting.Station is not null ? 1 : 0)
            .MaxBy(specificity => specificity.Key);
        if (own is null) return null;
        List<long> bounds = [];
        foreach (var (openMs, closeMs) in own.SelectMany(period => Occurrences(period, view)).Order())
        {
            if (bounds.Count > 0 && openMs <= bounds[^1]) bounds[^1] = Math.Max(bounds[^1], closeMs);
            else bounds.AddRange([openMs, closeMs]);
        }

        return bounds;
    }

    // Each span with a constant UTC offset is handled separately, so a skipped local time never counts and a repeated one counts twice.
    private static IEnumerable<(long OpenMs, long CloseMs)> Occurrences(
        (OpeningPeriod Setting, long FromMs, long ToMs) period, AvailabilityInput view)
    {
        var firstMs = Math.Max(0, view.AsOfMs - HistoryMs);
        var history = new Interval(Instant.FromUnixTimeMilliseconds(firstMs), Instant.FromUnixTimeMilliseconds(view.AsOfMs));
        foreach (var span in view.Zone.GetZoneIntervals(history))
        {
            var startMs = span.HasStart ? Math.Max(firstMs, span.Start.ToUnixTimeMilliseconds()) : firstMs;
            var endMs = span.HasEnd ? Math.Min(view.AsOfMs, span.End.ToUnixTimeMilliseconds()) : view.AsOfMs;
            var offsetMs = span.WallOffset.Milliseconds;
            for (var day = (startMs + offsetMs) / DayMs - 1; day * DayMs - offsetMs < endMs; day++)
            {
                // 1970-01-01 was a Thursday.
                if (period.Setting.Days?.Contains(DayNames[(day + 3) % 7]) == false) continue;
                var openMs = Math.Max(startMs, day * DayMs - offsetMs + period.FromMs);
                var closeMs = Math.Min(endMs, day * DayMs - offsetMs + period.ToMs);
                if (openMs < closeMs) yield return (openMs, closeMs);
            }
        }
    }

    private static (OpeningPeriod, long, long) Parse(OpeningPeriod? period, int index)
    {
        var place = FormattableString.Invariant($"settings.openingHours[{index}]");
        if (period is null)
            throw new ArgumentException($"{place}: must be an object, such as {{ \"from\": \"07:00\", \"to\": \"19:00\" }}");
        var fromMs = ParseTime(period.From, $"{place}.from");
        var toMs = period.To == "24:00" ? DayMs : ParseTime(period.To, $"{place}.to");
        if (toMs == fromMs)
            throw new ArgumentException(
                $"{place}.to: must differ from \"from\" ({period.From}). For a whole day, write \"00:00\" to \"24:00\"");
        if (period.Days is []) throw new ArgumentException($"{place}.days: must list at least one day. Omit it for every day");
        foreach (var day in period.Days ?? [])
        {
            if (Array.IndexOf(DayNames, day) < 0)
                throw new ArgumentException($"{place}.days: \"{day}\" must be one of {string.Join(", ", DayNames)}");
        }

        return (period, fromMs, toMs < fromMs ? toMs + DayMs : toMs);
    }

    private static long ParseTime(string text, string place) => TimePattern.Parse(text) is { Success: true } time
        ? time.Value.TickOfDay / NodaConstants.TicksPerMillisecond
        : throw new ArgumentException($"{place}: must be a local time, such as \"07:00\", but is \"{text}\"");
}
