using System.ComponentModel.DataAnnotations;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>The uptime over a period.</summary>
internal record UptimeView : ApiRecord
{
    /// <summary>Up time divided by the sum of up and down time in the period. Null if both are 0.</summary>
    public double? Uptime { get; init; }

    /// <summary>
    /// The uptime under the rule, the excluded periods, the ports and the opening hours. It decides the target. A connector has that of its port.
    /// </summary>
    public double? AdjustedUptime { get; init; }

    /// <summary>True if the state was unknown for more than half of the observed time in the period.</summary>
    public bool MostlyUnknown { get; init; }
}

/// <summary>The uptime and the charging attempts over a period.</summary>
internal record FiguresView : UptimeView
{
    /// <summary>The number in the period. Null without the view attempts.</summary>
    public long? Attempts { get; init; }

    /// <summary>The number in the period. Null without the view attempts.</summary>
    public long? FailedAttempts { get; init; }
}

/// <summary>The summary of the fleet, and one page of the matching stations.</summary>
/// <param name="Fleet">Null if the pipeline has neither view.</param>
/// <param name="Matching">The number of stations that match the filters.</param>
/// <param name="NextOffset">The value of the offset parameter for the next page.</param>
internal sealed record FleetPageView(FleetView? Fleet, int Matching, IReadOnlyList<FleetStationView> Stations, long? NextOffset) : ApiRecord;

/// <param name="Views">The topics that the figures come from.</param>
/// <param name="Time">When the store was read. The states are those of this time.</param>
/// <param name="TimeZone">The time zone of the views, as a name or an offset.</param>
/// <param name="Period">The value of the parameter period.</param>
/// <param name="PeriodDays">The number of local days in the period, including today.</param>
/// <param name="Months">The calendar months that can be requested, newest first.</param>
/// <param name="Warnings">The reasons why states may be unknown or outdated, and the rows of the fleet's tables that match no charger.</param>
/// <param name="StationCount">The number of stations that have connectors.</param>
/// <param name="Guns">The number of connectors by current state. Null without the view availability.</param>
/// <param name="Target">The adjusted uptime that each connector should reach: 0.99 if the module reliability has the rule uk, else 0.97.</param>
/// <param name="GunsBelowTarget">The number of connectors that miss the target. Null without the view availability.</param>
/// <param name="Days">The uptime of each local day of the period, oldest first. Empty without the view availability.</param>
/// <param name="LowestUptime">Up to 5 stations, the lowest adjusted uptime first.</param>
/// <param name="OpenOutages">The number of connectors whose outage has not ended.</param>
/// <param name="LongestOutages">Up to 10 connectors that are down, longest first.</param>
internal sealed record FleetView(
    IReadOnlyList<string> Views, long Time, string TimeZone, string Period, int PeriodDays, long PeriodStart, long PeriodEnd,
    IReadOnlyList<string> Months, IReadOnlyList<string> Warnings, int StationCount, IReadOnlyDictionary<string, long>? Guns,
    [AllowedValues("nevi", "uk")] string Rule, double Target, int? GunsBelowTarget, IReadOnlyList<DayUptimeView> Days,
    IReadOnlyList<StationUptimeView> LowestUptime, int OpenOutages, IReadOnlyList<FleetGunView> LongestOutages) : FiguresView;

internal sealed record DayUptimeView(string Date) : UptimeView;

internal sealed record StationUptimeView(string Station) : UptimeView;

/// <summary>The connectors of a station. The fields from time to recent_failures are present only in the response for a single station.</summary>
/// <param name="State">The first value of the enumeration that one of the connectors has.</param>
/// <param name="DownSince">The start of the longest current outage of a connector.</param>
/// <param name="TimeZone">The time zone of the views, as a name or an offset.</param>
/// <param name="Chargers">The offline limit of each charger that has a timeline, and the warnings that affect its uptime in the period.</param>
/// <param name="RecentFailures">The failed attempts of the period that the view attempts still lists, newest first.</param>
internal sealed record FleetStationView(
    string Station, [GunStateValues] string? State, long? DownSince, IReadOnlyList<FleetGunView> Guns, long? Time = null, string? TimeZone = null,
    int? PeriodDays = null, long? PeriodStart = null, IReadOnlyList<ChargerView>? Chargers = null,
    IReadOnlyList<FailedAttemptView>? RecentFailures = null) : FiguresView;

/// <param name="Site">The site in the table of chargers, or else the station of a lookup.</param>
/// <param name="InService">False outside the charger's dates of service. The state is then null.</param>
/// <param name="Excluded">True while an excluded period applies to the connector.</param>
/// <param name="State">Null without a timeline.</param>
/// <param name="Since">The start of the current state.</param>
/// <param name="DownSince">The start of the current outage. A silent source does not end it.</param>
/// <param name="Station">Present only in longest_outages.</param>
/// <param name="Timeline">The intervals that overlap the period, oldest first. Present only in the response for a single station.</param>
/// <param name="Outages">The maximal spans of down states that overlap the period, oldest first. Present only in the response for a single station.</param>
internal sealed record FleetGunView(
    string Gun, string Charger, string? Site, bool InService, bool Excluded, [GunStateValues] string? State, long? Since, long? DownSince,
    IReadOnlyList<string> ErrorCodes, string? Station = null, IReadOnlyList<GunIntervalView>? Timeline = null,
    IReadOnlyList<GunOutageView>? Outages = null) : FiguresView;

/// <summary>An interval in which a connector has one state.</summary>
internal sealed record GunIntervalView(
    long Start, long End, [AllowedValues("faulted", "offline", "unavailable", "available", "occupied", "unknown", "up")] string State,
    IReadOnlyList<string> ErrorCodes) : ApiRecord;

/// <summary>A maximal span of down states.</summary>
/// <param name="End">Null if the outage has not ended.</param>
/// <param name="DownMs">The duration, without the time in which the source was silent.</param>
internal sealed record GunOutageView(
    long Start, long? End, long DownMs, [AllowedValues("faulted", "offline", "unavailable")] IReadOnlyList<string> Causes,
    IReadOnlyList<string> ErrorCodes) : ApiRecord;

/// <summary>The offline limit of a charger.</summary>
/// <param name="OfflineAfterMs">Null after an upgrade, until the charger's next message.</param>
internal sealed record ChargerView(
    string Charger, long? OfflineAfterMs, [AllowedValues("default", "setting", "announced", "observed")] string? OfflineAfterSource,
    IReadOnlyList<ChargerWarningView> Warnings) : ApiRecord;

/// <param name="Time">When the warning was last raised. It is raised at most once a day.</param>
internal sealed record ChargerWarningView(
    [AllowedValues("boot-loop", "boot-not-accepted", "charging-while-down", "heartbeat-interval", "meter-after-fault", "too-many-events")] string Kind,
    long Time) : ApiRecord;

/// <summary>A failed charging attempt.</summary>
internal sealed record FailedAttemptView(
    string Gun, long Start, long End, [AllowedValues("not-authorized", "no-transaction", "no-energy", "fault")] string Reason,
    IReadOnlyList<string> ErrorCodes) : ApiRecord;
