using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;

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
    public static JsonObject? Of(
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
        var json = FleetJson.Station(new FleetStation(id, shard, [.. guns.Select(entry => entry.Gun)]));
        List<(GunAvailability Timeline, long FromMs)> timelines = [];
        foreach (var (shown, (gun, source)) in json["guns"]!.AsArray().Zip(guns))
        {
            var period = recent.At(source.Clock, nowMs);
            var own = windowOf(source.Availability).Timelines.FirstOrDefault(timeline => timeline.Gun == gun.Name);
            shown!["timeline"] = Timeline(own?.Intervals ?? [], period);
            shown["outages"] = Outages(own?.Intervals ?? [], period);
            if (own is not null) timelines.Add((own, period.FromMs));
        }

        var chargers = timelines.GroupBy(entry => entry.Timeline.Charger)
            .Select(same => same.MaxBy(entry => (entry.Timeline.Basis is not null, FleetGun.RecencyOf(entry.Timeline.Intervals))));
        json["chargers"] = new JsonArray([.. chargers.Select(entry => Charger(entry.Timeline, entry.FromMs))]);
        json["time"] = nowMs;
        json["time_zone"] = guns[0].Source.Clock.Text;
        json["period_days"] = recent.At(guns[0].Source.Clock, nowMs).Days;
        json["period_start"] = views.Min(source => recent.At(source.Clock, nowMs).FromMs);
        json["recent_failures"] = new JsonArray([.. failures.OrderByDescending(attempt => attempt.StartMs).Select(Failure)]);
        return json;
    }

    // An interval keeps its real start, so that the length of an outage that began before the period is known.
    private static JsonArray Timeline(IReadOnlyList<GunInterval> intervals, FleetPeriod period) =>
    [
        .. FleetGun.Within(intervals, period).Select(part => new JsonObject
        {
            ["start"] = part.Interval.StartMs,
            ["end"] = part.UntilMs,
            ["state"] = ReliabilityJson.NameOf(part.Interval.State),
            ["error_codes"] = FleetJson.Texts(part.Interval.ErrorCodes),
        }),
    ];

    private static JsonArray Outages(IReadOnlyList<GunInterval> intervals, FleetPeriod period) =>
    [
        .. Outage.Of(intervals, period.UntilMs).Where(outage => (outage.EndMs ?? long.MaxValue) > period.FromMs)
            .Select(outage => new JsonObject
            {
                ["start"] = outage.StartMs,
                ["end"] = outage.EndMs,
                ["down_ms"] = outage.DownMs,
                ["causes"] = FleetJson.Texts(outage.Causes),
                ["error_codes"] = FleetJson.Texts(outage.ErrorCodes),
            }),
    ];

    // State that an earlier release has stored has no basis until the charger's next message.
    private static JsonObject Charger(GunAvailability gun, long fromMs) => new()
    {
        ["charger"] = gun.Charger,
        ["offline_after_ms"] = gun.Basis?.OfflineAfterMs,
        ["offline_after_source"] = gun.Basis is null ? null : ReliabilityJson.NameOf(gun.Basis.Source),
        ["warnings"] = new JsonArray(
            [.. gun.Basis.WarningsSince(fromMs).Select(warning => new JsonObject { ["kind"] = warning.Kind, ["time"] = warning.TimeMs })]),
    };

    private static JsonObject Failure(ChargeAttempt attempt) => new()
    {
        ["gun"] = attempt.Gun,
        ["start"] = attempt.StartMs,
        ["end"] = attempt.EndMs,
        ["reason"] = ReliabilityJson.NameOf(attempt.Failure),
        ["error_codes"] = FleetJson.Texts(attempt.ErrorCodes),
    };
}
