using System.Globalization;

namespace Analytics.Actors.Samples.Outages;

/// <summary>The validated setting <c>excluded</c>.</summary>
internal sealed class Exclusions(IReadOnlyList<ExcludedPeriod> settings)
{
    private static readonly string[] TimeFormats =
        ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mmzzz", "yyyy-MM-dd'T'HH:mm'Z'"];

    private readonly (ExcludedPeriod Filter, long FromMs, long ToMs)[] periods = [.. settings.Select(Parse)];

    /// <summary>Returns the periods that apply to a gun. They can overlap.</summary>
    public List<(long FromMs, long ToMs)> Of(string station, GunTimeline gun) =>
        [.. periods.Where(period => Matches(period.Filter, station, gun)).Select(period => (period.FromMs, period.ToMs))];

    private static bool Matches(ExcludedPeriod filter, string station, GunTimeline gun) =>
        (filter.Station ?? station) == station
        && (filter.Charger ?? gun.Charger) == gun.Charger
        && (filter.Gun is null || filter.Gun == (filter.Charger is null ? gun.Name : gun.Connector) || filter.Gun == $"{gun.Charger}/{gun.Connector}");

    private static (ExcludedPeriod, long, long) Parse(ExcludedPeriod? period, int index)
    {
        var place = FormattableString.Invariant($"settings.excluded[{index}]");
        if (period is null) throw new ArgumentException($"{place}: must be an object with \"from\" and \"to\"");
        var fromMs = ParseTime(period.From, $"{place}.from");
        var toMs = period.To is null ? long.MaxValue : ParseTime(period.To, $"{place}.to");
        if (toMs <= fromMs) throw new ArgumentException($"{place}.to: must be after \"from\" ({period.From}), but is {period.To}");
        if (period is { Gun: { } gun, Station: null, Charger: null } && !gun.Contains('/', StringComparison.Ordinal))
            throw new ArgumentException($"{place}.gun: \"{gun}\" would match a connector of every charger. Add \"charger\" or \"station\"");
        return (period, fromMs, toMs);
    }

    private static long ParseTime(string text, string place) =>
        DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.ToUnixTimeMilliseconds()
            : throw new ArgumentException($"{place}: must be a time with a UTC offset, such as \"2025-11-04T08:00:00+01:00\", but is \"{text}\"");
}
