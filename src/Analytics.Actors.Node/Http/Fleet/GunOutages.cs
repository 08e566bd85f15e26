using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Http.Monitoring;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Describes the guns of a station that are down, for its diagnosis.</summary>
internal static class GunOutages
{
    /// <param name="gunsOf">Returns the station's guns in a view.</param>
    public static IEnumerable<(string What, string Detail)> Describe(
        PipelineConfiguration pipeline, Func<string?, CapturedGuns> gunsOf, long nowMs) =>
        from timeline in ReliabilityViews.Of(pipeline).SelectMany(views => gunsOf(views.Availability).Timelines)
        group timeline by (timeline.Charger, timeline.Gun) into same
        let gun = same.MaxBy(timeline => FleetGun.RecencyOf(timeline.Intervals))!
        let current = gun.Intervals[^1]
        let downMs = Outage.OpenSince(gun.Intervals)
        where downMs is not null && IsInService(pipeline, gun.Charger, current.State == Availability.Offline ? current.StartMs : null, nowMs)
        orderby downMs
        group gun.Gun by (current.State, current.StartMs, DownMs: downMs.GetValueOrDefault(), Codes: string.Join(", ", current.ErrorCodes))
            into alike
        let guns = alike.Count() == 1 ? $"Connector {alike.First()} has" : $"Connectors {ProblemGroups.Listed([.. alike])} have"
        let outage = alike.Key.DownMs < alike.Key.StartMs ? $", in an outage that began at {RecordTimestamp.Format(alike.Key.DownMs)}" : ""
        select (
            $"{guns} been {ReliabilityJson.NameOf(alike.Key.State)} since {RecordTimestamp.Format(alike.Key.StartMs)}{outage}.",
            alike.Key.Codes.Length > 0 ? $"Error codes: {alike.Key.Codes}" : "");

    private static bool IsInService(PipelineConfiguration pipeline, string charger, long? silentSinceMs, long nowMs) =>
        FleetPolicies.Of(pipeline).Chargers.ServiceOf(charger, _ => null, silentSinceMs).Contains(nowMs);
}
