using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Keeps the views that describe a state at the present station of a device. A device reports only changes, so its newest items are
/// repeated at the new station and cleared at the old one. See <see cref="ProtocolView.IsState"/>.
/// </summary>
internal static class StateRoutes
{
    public static void Forward(
        IList<SeriesRouteState> routes, string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin,
        IDeviceOutput output)
    {
        Follow(routes, station, origin, output);
        output.Forward(station, topic, item, origin);
        var (key, timeMs) = topic.View!.LocateState(item);
        var route = SeriesRoutes.RouteOf(routes, topic.Name, key);
        if (route.Steps.Count == 0) route.Steps.Add(new RouteStepState { Station = station, UntilMs = long.MinValue });
        if (timeMs < route.Steps[0].UntilMs) return;
        route.NewestItem = ByteString.CopyFrom(item);
        route.NewestTimestampMs = origin.TimestampMs;
        route.Steps[0].UntilMs = timeMs;
    }

    /// <summary>Moves the newest items to a station. An empty station means that the device has no entry.</summary>
    public static void Follow(IList<SeriesRouteState> routes, string station, in ItemOrigin origin, IDeviceOutput output)
    {
        foreach (var route in routes)
        {
            if (route.Steps is not [var step] || step.Station == station) continue;
            if (output.FindTopic(route.Topic) is not { View: { IsState: true } view } topic) continue;
            var item = route.NewestItem.Span;
            var cleared = view.ClearState(item);
            var repeated = origin with { TimestampMs = Math.Max(origin.TimestampMs, route.NewestTimestampMs) };
            if (step.Station.Length > 0 && !cleared.SequenceEqual(item)) output.Forward(step.Station, topic, cleared, repeated);
            if (station.Length > 0 && view.MovesWithDevice) output.Forward(station, topic, item, repeated);
            step.Station = station;
        }
    }
}
