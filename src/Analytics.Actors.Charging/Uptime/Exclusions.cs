using System.Globalization;
using Analytics.Actors.Core.Literals;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>Identifies a connector for the filters of the settings and the tables.</summary>
/// <param name="Name">The name in the station. In a site, it also contains the charger.</param>
internal readonly record struct GunPlace(string Station, string Charger, string Name)
{
    public string Connector => Name[(Name.LastIndexOf('/') + 1)..];
}

/// <summary>The excluded periods of the setting <c>excluded</c> and of the table.</summary>
internal sealed class Exclusions
{
    private static readonly string[] TimeFormats =
        ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mmzzz", "yyyy-MM-dd'T'HH:mm'Z'"];

    private readonly ChargerTable chargers;
    private readonly List<Exclusion> periods;
    private readonly ILookup<string?, Exclusion> byCharger, bySite;

    public Exclusions(IReadOnlyList<ExcludedSetting?> settings, FleetTables tables, ChargerTable chargers)
    {
        this.chargers = chargers;
        periods =
        [
            .. settings.Select(Parse),
            .. tables.Excluded.Select(row => new Exclusion(
                $"{tables.ExcludedFile}:{row.Line}", new UtcRange(row.FromMs, row.UntilMs ?? long.MaxValue), row.Site, row.Charger, row.Connector,
                row.Reason)),
        ];
        byCharger = periods.Where(period => period.Charger is not null).ToLookup(period => (string?)chargers.CurrentIdOf(period.Charger!));
        bySite = periods.Where(period => period.Charger is null).ToLookup(period => period.Site is null ? null : chargers.CurrentIdOf(period.Site));
    }

    public IReadOnlyList<Exclusion> All => periods;

    /// <summary>Returns the periods that apply to a connector. They can overlap.</summary>
    public IEnumerable<UtcRange> Of(GunPlace gun) => Matching(gun).Select(period => period.Time);

    /// <summary>Returns the places of the periods within a time that apply to none of the connectors.</summary>
    public IEnumerable<string> Unmatched(IEnumerable<GunPlace> guns, UtcRange time) =>
        periods.Where(period => period.Time.Overlaps(time)).Except(guns.SelectMany(Matching)).Select(period => period.Place);

    private static bool HasConnector(Exclusion period, GunPlace gun)
    {
        if (period.Gun is null || period.Gun == $"{gun.Charger}/{gun.Connector}") return true;
        var name = period is { IsSetting: true, Charger: null } ? gun.Name : gun.Connector;
        return Numbering.KeyOf(period.Gun) == Numbering.KeyOf(name);
    }

    private static Exclusion Parse(ExcludedSetting? period, int index)
    {
        var place = FormattableString.Invariant($"settings.excluded[{index}]");
        if (period is null) throw new ArgumentException($"{place}: must be an object with \"from\" and \"to\"");
        var fromMs = ParseTime(period.From, $"{place}.from");
        var toMs = period.To is null ? long.MaxValue : ParseTime(period.To, $"{place}.to");
        if (toMs <= fromMs) throw new ArgumentException($"{place}.to: must be after \"from\" ({period.From}), but is {period.To}");
        if (period is { Gun: { } gun, Station: null, Charger: null } && !gun.Contains('/', StringComparison.Ordinal))
            throw new ArgumentException($"{place}.gun: \"{gun}\" would match a connector of every charger. Add \"charger\" or \"station\"");
        return new Exclusion(place, new UtcRange(fromMs, toMs), period.Station, period.Charger, period.Gun) { IsSetting = true };
    }

    private static long ParseTime(string text, string place) =>
        DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.ToUnixTimeMilliseconds()
            : throw new ArgumentException($"{place}: must be a time with a UTC offset, such as \"2025-11-04T08:00:00+01:00\", but is \"{text}\"");

    public IEnumerable<Exclusion> Matching(GunPlace gun)
    {
        if (periods.Count == 0) return [];
        var places = chargers.PlacesOf(gun);
        var ofCharger = byCharger[chargers.CurrentIdOf(gun.Charger)]
            .Where(period => period.Site is null || places.Contains(chargers.CurrentIdOf(period.Site)));
        return ofCharger.Concat(places.Append(null).SelectMany(place => bySite[place])).Where(period => HasConnector(period, gun));
    }
}

/// <summary>A row of the table of excluded periods, or an entry of the setting.</summary>
/// <param name="Place">The setting, or the file and the line.</param>
/// <param name="Site">A site of the table, or a station.</param>
internal sealed record Exclusion(string Place, UtcRange Time, string? Site, string? Charger, string? Gun, string? Reason = null)
{
    public bool IsSetting { get; init; }
}
