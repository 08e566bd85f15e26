using NodaTime;
using NodaTime.Text;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>An opening period. Its times are measured on the local clock from the start of the day on which it begins.</summary>
internal sealed record WeeklyPeriod(OpeningSetting Setting, long FromMs, long ToMs);

/// <summary>The validated setting <c>openingHours</c>. A charger is open while the local clock is within one of its periods.</summary>
internal sealed class OpeningHours
{
    public static readonly string[] DayNames = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

    private const long DayMs = NodaConstants.MillisecondsPerDay;

    private static readonly LocalTimePattern TimePattern = LocalTimePattern.CreateWithInvariantCulture("HH':'mm");

    private readonly ChargerTable chargers;
    private readonly ILookup<string?, WeeklyPeriod> byCharger, byStation;

    public OpeningHours(IReadOnlyList<OpeningSetting?> settings, UptimeRule rule, ChargerTable chargers)
    {
        if (settings.Count > 0 && rule != UptimeRule.Uk)
            throw new ArgumentException(
                $"settings.openingHours: the rule \"{rule.Name}\" counts all hours. Set \"rule\" to \"uk\", or remove them");
        this.chargers = chargers;
        var periods = settings.Select(Parse).ToList();
        byCharger = periods.Where(period => period.Setting.Charger is not null).ToLookup(period => CurrentIdOf(period.Setting.Charger));
        byStation = periods.Where(period => period.Setting.Charger is null).ToLookup(period => CurrentIdOf(period.Setting.Station));
    }

    public bool Exist => byCharger.Count + byStation.Count > 0;

    /// <summary>Returns the periods with the most specific matching filter. Without a period, the charger is always open.</summary>
    public IReadOnlyList<WeeklyPeriod> Of(GunPlace gun)
    {
        if (!Exist) return [];
        var own = byCharger[CurrentIdOf(gun.Charger)].Where(period => chargers.Matches(period.Setting.Station, gun)).ToList();
        if (own.Count == 0) own.AddRange(chargers.PlacesOf(gun).SelectMany(place => byStation[place]));
        if (own.Count == 0) own.AddRange(byStation[null]);
        return own;
    }

    private static WeeklyPeriod Parse(OpeningSetting? period, int index)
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

        return new WeeklyPeriod(period, fromMs, toMs < fromMs ? toMs + DayMs : toMs);
    }

    private static long ParseTime(string text, string place) => TimePattern.Parse(text) is { Success: true } time
        ? time.Value.TickOfDay / NodaConstants.TicksPerMillisecond
        : throw new ArgumentException($"{place}: must be a local time, such as \"07:00\", but is \"{text}\"");

    private string? CurrentIdOf(string? id) => id is null ? null : chargers.CurrentIdOf(id);
}
