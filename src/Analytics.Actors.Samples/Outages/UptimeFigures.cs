using System.Text.Json;
using Analytics.Actors.Charging.Uptime;
using NodaTime;

namespace Analytics.Actors.Samples.Outages;

/// <summary>Computes and writes the uptime and the attempts of the periods that end with one day.</summary>
/// <param name="attempts">Null if the module does not read the view <c>attempts</c>.</param>
internal sealed class UptimeFigures(AvailabilityInput view, AttemptCounts? attempts, UptimeRule rule, LocalDate day)
{
    private readonly DateInterval last12Months = new(day.PlusDays(1).PlusYears(-1), day);
    private readonly DateInterval calendarYear = new(new LocalDate(day.Year, 1, 1), day);

    /// <summary>Writes one object per period, with the sums over the ports and over the attempts of the guns.</summary>
    public void WritePeriods(Utf8JsonWriter json, IReadOnlyList<PortTime> ports, IEnumerable<string> guns)
    {
        WritePeriod("day", new DateInterval(day, day));
        WritePeriod("last30Days", new DateInterval(day.PlusDays(-29), day));
        WritePeriod("last12Months", last12Months);
        if (rule == UptimeRule.Uk) WritePeriod("calendarYear", calendarYear);

        void WritePeriod(string name, DateInterval days)
        {
            json.WriteStartObject(name);
            WriteFields(json, ports, guns, days);
            json.WriteEndObject();
        }
    }

    /// <summary>Only the station has this period, because the result of a large site must stay below its size limit.</summary>
    public void WriteMonth(Utf8JsonWriter json, IReadOnlyList<PortTime> ports, IEnumerable<string> guns)
    {
        json.WriteStartObject("calendarMonth");
        WriteFields(json, ports, guns, new DateInterval(new LocalDate(day.Year, day.Month, 1), day));
        json.WriteEndObject();
    }

    public void WriteFields(Utf8JsonWriter json, IReadOnlyList<PortTime> ports, IEnumerable<string> guns, DateInterval days)
    {
        var time = Sum(ports, days);
        ResultWriting.WriteNumber(json, "uptime", time.Uptime);
        ResultWriting.WriteMinutes(json, "observedMinutes", time.ObservedMs);
        ResultWriting.WriteMinutes(json, "downMinutes", time.DownMs + time.ExcludedMs);
        ResultWriting.WriteMinutes(json, "excludedMinutes", time.ExcludedMs);
        ResultWriting.WriteMinutes(json, "unknownMinutes", time.UnknownMs);
        var counts = attempts?.Sum(guns, days);
        ResultWriting.WriteCount(json, "attempts", counts?.Attempts);
        ResultWriting.WriteCount(json, "failedAttempts", counts?.Failed);
    }

    /// <summary>Writes whether each port (NEVI) or the average of the ports (UK) meets the target. The value is null if no time counts.</summary>
    public void WriteMeetsTarget(Utf8JsonWriter json, IReadOnlyList<PortTime> ports)
    {
        // False sorts before true, and Min skips null.
        var isMet = rule == UptimeRule.Uk
            ? rule.IsMetBy(Sum(ports, calendarYear).Uptime) : ports.Min(port => rule.IsMetBy(Sum([port], last12Months).Uptime));
        if (isMet is { } known) json.WriteBoolean("meetsTarget", known);
        else json.WriteNull("meetsTarget");
    }

    private UptimeDurations Sum(IReadOnlyList<PortTime> ports, DateInterval days)
    {
        var fromMs = view.StartOf(days.Start);
        var toMs = Math.Min(view.AsOfMs, view.StartOf(days.End.PlusDays(1)));
        return ports.Aggregate(default(UptimeDurations), (sum, port) => sum.Plus(port.Between(fromMs, toMs)));
    }
}
