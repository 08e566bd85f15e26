using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The intervals of one gun. They are structs, because a year of a large fleet has millions of them.</summary>
/// <param name="Latest">The end of the timeline as it is stored. It includes the last interval that ends an outage, if there is one.</param>
internal sealed record CompactTimeline(string Gun, string Charger, TimelineInterval[] Intervals, IReadOnlyList<GunInterval> Latest)
{
    public static CompactTimeline Of(GunAvailability gun) => new(
        gun.Gun, gun.Charger, [.. gun.Intervals.Select(one => new TimelineInterval(one.StartMs, one.State, one.ErrorCodes, one.IsOnline))], gun.Intervals);
}
