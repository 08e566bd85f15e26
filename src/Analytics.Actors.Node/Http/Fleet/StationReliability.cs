using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// A copy of a window of the view <c>availability</c> or <c>attempts</c>, which can be read outside the executor's thread.
/// </summary>
internal sealed record CapturedGuns(
    IReadOnlyList<GunAvailability> Timelines, IReadOnlyList<GunAttempts> Counts, IReadOnlyList<ChargeAttempt> Failures)
{
    public static readonly CapturedGuns None = new([], [], []);

    public static CapturedGuns Of(TopicWindow window)
    {
        if (window.Topic.Ocpp is not (OcppView.Availability or OcppView.Attempts)) return None;
        var state = WindowState.Parser.ParseFrom(window.Save());
        var failures = state.Attempts?.Recent.Where(attempt => attempt.Failure != AttemptFailure.None);
        return new CapturedGuns(state.Availability?.Guns ?? [], state.Attempts?.Guns ?? [], [.. failures ?? []]);
    }
}

/// <summary>Describes one station with the figures of the fleet's list, and adds its timelines and its failed attempts.</summary>
internal static class StationReliability
{
    /// <param name="windowOf">Returns the station's window of a topic.</param>
    /// <returns>Null if the station has no gun in the views.</returns>
    public static FleetStationView? Of(
        string id, int shard, IReadOnlyList<SourceViews> views, UptimePolicy policy, Func<string?, CapturedGuns> windowOf, long nowMs)
    {
        PeriodChoice recent = default;
        List<(FleetGun Gun, SourceViews Source)> found = [];
        List<ChargeAttempt> failures = [];
        foreach (var source in views)
        {
            var calculator = new GunCalculator(source, policy, recent, nowMs);
            var availability = windowOf(source.Availability);
            var attempts = windowOf(source.Attempts);
            found.AddRange(calculator.GunsOf(id, [.. availability.Timelines.Select(CompactTimeline.Of)], attempts.Counts).Select(gun => (gun, source)));
            failures.AddRange(attempts.Failures.Where(attempt => attempt.StartMs >= calculator.Period.FromMs));
        }

        if (found.Count == 0) return null;
        var guns = found.GroupBy(entry => entry.Gun.Key)
            .Select(same => (Gun: FleetGun.Merge([.. same.Select(entry => entry.Gun)]), same.MaxBy(entry => entry.Gun.Recency).Source))
            .ToList();
        var station = FleetViews.Station(new FleetStation(id, shard, [.. guns.Select(entry => entry.Gun)]));
        List<FleetGunView> detailed = [];
        List<(GunAvailability Timeline, long FromMs)> timelines = [];
        foreach (var (shown, (gun, source)) in station.Guns.Zip(guns))
        {
            var period = recent.At(source.Clock, nowMs);
            var own = windowOf(source.Availability).Timelines.FirstOrDefault(timeline => timeline.Gun == gun.Name);
            detailed.Add(shown with { Timeline = Timeline(own?.Intervals ?? [], period), Outages = Outages(own?.Intervals ?? [], period) });
            if (own is not null) timelines.Add((own, period.FromMs));
        }

        var chargers = timelines.GroupBy(entry => entry.Timeline.Charger)
            .Select(same => same.MaxBy(entry => (entry.Timeline.Basis is not null, FleetGun.RecencyOf(entry.Timeline.Intervals))));
        return station with
        {
            Guns = detailed,
            Chargers = [.. chargers.Select(entry => Charger(entry.Timeline, entry.FromMs))],
            Time = nowMs,
            TimeZone = guns[0].Source.Clock.Text,
            PeriodDays = recent.At(guns[0].Source.Clock, nowMs).Days,
            PeriodStart = views.Min(source => recent.At(source.Clock, nowMs).FromMs),
            RecentFailures = [.. failures.OrderByDescending(attempt => attempt.StartMs).Select(Failure)],
        };
    }

    // An interval keeps its real start, so that the length of an outage that began before the period is known.
    private static List<GunIntervalView> Timeline(IReadOnlyList<GunInterval> intervals, FleetPeriod period) =>
    [
        .. FleetGun.Within(intervals, period)
            .Select(part => new GunIntervalView(part.Interval.StartMs, part.UntilMs, ReliabilityJson.NameOf(part.Interval.State), part.Interval.ErrorCodes)),
    ];

    private static List<GunOutageView> Outages(IReadOnlyList<GunInterval> intervals, FleetPeriod period) =>
    [
        .. Outage.Of(intervals, period.UntilMs).Where(outage => (outage.EndMs ?? long.MaxValue) > period.FromMs)
            .Select(outage => new GunOutageView(outage.StartMs, outage.EndMs, outage.DownMs, [.. outage.Causes], [.. outage.ErrorCodes])),
    ];

    // State that an earlier release has stored has no basis until the charger's next message.
    private static ChargerView Charger(GunAvailability gun, long fromMs) => new(
        gun.Charger, gun.Basis?.OfflineAfterMs, gun.Basis is null ? null : ReliabilityJson.NameOf(gun.Basis.Source),
        [.. gun.Basis.WarningsSince(fromMs).Select(warning => new ChargerWarningView(warning.Kind, warning.TimeMs))]);

    private static FailedAttemptView Failure(ChargeAttempt attempt) =>
        new(attempt.Gun, attempt.StartMs, attempt.EndMs, ReliabilityJson.NameOf(attempt.Failure), attempt.ErrorCodes);
}
