using System.Text.Json;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>
/// The rule, the excluded periods, the ports, the opening hours and the dates of service by which uptime is calculated. The report, the
/// fleet API and the module <c>reliability</c> share it. An instance is immutable.
/// </summary>
internal sealed class UptimePolicy
{
    private const int NamedRowsMax = 5;

    // No period of a module's result begins earlier than this.
    private const long HistoryMs = 400 * Milliseconds.DayMs;

    private static readonly JsonSerializerOptions Form = new(JsonSerializerDefaults.Web)
    {
        RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    };

    private readonly UptimeSettings settings;

    private UptimePolicy(UptimeSettings settings, FleetTables tables)
    {
        this.settings = settings;
        Tables = tables;
        Rule = UptimeRule.Parse(settings.Rule);
        Chargers = new ChargerTable(tables.Chargers);
        Exclusions = new Exclusions(settings.Excluded ?? [], tables, Chargers);
        Ports = new PortGroups(settings.Ports ?? [], Chargers);
        OpeningHours = new OpeningHours(settings.OpeningHours ?? [], Rule, Chargers);
    }

    /// <summary>The formula and the target.</summary>
    public UptimeRule Rule { get; }

    internal static UptimePolicy Default { get; } = new(new UptimeSettings(), FleetTables.None);

    internal FleetTables Tables { get; }
    internal ChargerTable Chargers { get; }
    internal Exclusions Exclusions { get; }
    internal PortGroups Ports { get; }
    internal OpeningHours OpeningHours { get; }

    /// <summary>Why the pipeline's settings do not apply, or null.</summary>
    internal string? Problem { get; private init; }

    /// <summary>Reads the settings of the module <c>reliability</c>.</summary>
    /// <param name="settingsJson">A JSON object.</param>
    /// <exception cref="ArgumentException">A setting is invalid. The message begins with its path.</exception>
    public static UptimePolicy Parse(string settingsJson)
    {
        try
        {
            var settings = JsonSerializer.Deserialize<UptimeSettings>(settingsJson, Form) ?? new UptimeSettings();
            return new UptimePolicy(settings, FleetTables.Parse(settings.Fleet));
        }
        catch (JsonException invalid)
        {
            throw new ArgumentException($"settings{invalid.Path?.TrimStart('$')}: {invalid.Message}", invalid);
        }
    }

    /// <summary>Returns the ports of a station. Their durations are valid for the 400 days before <paramref name="asOfMs"/>.</summary>
    /// <param name="timeZone">The zone of the opening hours, as an IANA name or an offset.</param>
    /// <exception cref="ArgumentException">The time zone is unknown.</exception>
    public StationUptime Apply(string station, IReadOnlyList<AvailabilityTimeline> guns, string timeZone, long asOfMs)
    {
        var clock = LocalClock.Utc;
        if (OpeningHours.Exist && !LocalClock.TryParse(timeZone, out clock))
            throw new ArgumentException($"The time zone \"{timeZone}\" is unknown.", nameof(timeZone));
        return new StationUptime(this, station, guns, new OpeningCalendar(clock, new UtcRange(asOfMs - HistoryMs, asOfMs)), null);
    }

    /// <summary>Returns the policy of a pipeline's section <c>fleet</c> and of its module <c>reliability</c>.</summary>
    internal static UptimePolicy Of(PipelineConfiguration pipeline)
    {
        var module = pipeline.Modules.Values.Where(module => module.CalculatesUptime).MaxBy(module => module.Name == ModuleReader.UptimeModule);
        try
        {
            return module?.Settings is { } settings ? Parse(settings) : Default.With(FleetTables.Parse(pipeline.Fleet));
        }
        catch (ArgumentException invalid)
        {
            return new UptimePolicy(new UptimeSettings(), FleetTables.Parse(pipeline.Fleet))
            {
                Problem = $"The adjusted uptime ignores the settings of module {module!.Name}, because they are invalid: {invalid.Message}",
            };
        }
    }

    internal UptimePolicy With(FleetTables tables) => new(settings, tables) { Problem = Problem };

    /// <summary>Returns one sentence for each table whose rows concern a time, but match none of the connectors.</summary>
    /// <param name="guns">The connectors under the ids of their messages.</param>
    internal IEnumerable<string> DescribeUnmatchedRows(IReadOnlyCollection<GunPlace> guns, UtcRange time)
    {
        var ids = guns.Select(gun => gun.Charger).ToHashSet(StringComparer.Ordinal);
        var seen = ids.Select(Chargers.CurrentIdOf).ToHashSet(StringComparer.Ordinal);
        var chargers = Tables.Chargers.Where(row => !seen.Contains(Chargers.CurrentIdOf(row.Charger)))
            .Where(row => Chargers.ServiceOf(row.Charger, _ => null).Overlaps(time))
            .Select(row => $"{Tables.ChargersFile}:{row.Line} ({row.Charger})").ToList();
        if (chargers.Count > 0) yield return $"Rows that match no charger: {Listed(chargers)}. A charger without any message has no uptime.";
        var unseenSuccessors = Tables.Chargers.Where(row => row.Replaces is not null && ids.Contains(row.Replaces) && !ids.Contains(row.Charger))
            .Where(row => !(row.FromMs >= time.UntilMs)).Select(row => $"{Tables.ChargersFile}:{row.Line} ({row.Charger})").ToList();
        if (unseenSuccessors.Count > 0)
            yield return $"New ids without a message: {Listed(unseenSuccessors)}. Their former ids still count. Check the ids, or fill in \"from\".";
        var periods = Exclusions.Unmatched(guns, time).ToList();
        if (periods.Count > 0) yield return $"Excluded periods that match no connector: {Listed(periods)}. Check their sites and chargers.";

        static string Listed(List<string> places) =>
            string.Join(", ", places.Take(NamedRowsMax)) + (places.Count > NamedRowsMax ? $" and {places.Count - NamedRowsMax} more" : "");
    }
}
