using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Keeps the OCPP views that describe a state at the present station of a charger. A charger reports only changes, so its newest items are repeated at
/// the new station. At the old station, its guns become unavailable, its errors are cleared, and its availability and its attempts are removed.
/// </summary>
internal static class StatusRoutes
{
    private static readonly FieldLocator Gun = new(["gunNo"]), Status = new(["status"]), Time = new(["sendTime"]);
    private static readonly FieldLocator[] Errors = [new(["hostError"]), new(["terminalError"])];

    public static bool Handles(TopicConfiguration topic) => topic.Ocpp is OcppView.Status or OcppView.Errors or OcppView.Availability or OcppView.Attempts;

    public static void Forward(
        IList<SeriesRouteState> routes, string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin, IDeviceOutput output)
    {
        Follow(routes, station, origin, output);
        output.Forward(station, topic, item, origin);
        var route = SeriesRoutes.RouteOf(routes, topic.Name, Gun.First(item).Of(item).ToArray());
        if (route.Steps.Count == 0) route.Steps.Add(new RouteStepState { Station = station, UntilMs = long.MinValue });
        // The items of the other views have no time, and the last one counts.
        var timeMs = topic.Ocpp == OcppView.Status && Time.First(item) is { HasValue: true } time && EventTime.TryRead(time.Of(item), out var own) ? own.Ms : 0;
        if (timeMs < route.Steps[0].UntilMs) return;
        (route.NewestItem, route.NewestTimestampMs, route.Steps[0].UntilMs) = (ByteString.CopyFrom(item), origin.TimestampMs, timeMs);
    }

    /// <summary>Moves the newest items to a station. An empty station means that the charger has no entry.</summary>
    public static void Follow(IList<SeriesRouteState> routes, string station, in ItemOrigin origin, IDeviceOutput output)
    {
        foreach (var route in routes)
        {
            if (route.Steps is not [var step] || step.Station == station || output.FindTopic(route.Topic) is not { } topic || !Handles(topic)) continue;
            var item = route.NewestItem.Span;
            var cleared = Cleared(topic, item);
            var repeated = origin with { TimestampMs = Math.Max(origin.TimestampMs, route.NewestTimestampMs) };
            if (step.Station.Length > 0 && !cleared.SequenceEqual(item)) output.Forward(step.Station, topic, cleared, repeated);
            if (station.Length > 0 && topic.Ocpp != OcppView.Attempts) output.Forward(station, topic, item, repeated);
            step.Station = station;
        }
    }

    private static ReadOnlySpan<byte> Cleared(TopicConfiguration topic, ReadOnlySpan<byte> item)
    {
        if (topic.Ocpp is OcppView.Availability or OcppView.Attempts) return DeviceWindow.WithField(ReliabilityJson.Removed, item);
        foreach (var field in topic.Ocpp == OcppView.Status ? [Status] : Errors)
        {
            if (field.First(item) is { IsPresent: true } value) item = DeviceWindow.WithValue(item, value, field == Status ? "[\"Unavailable\"]"u8 : "[]"u8);
        }

        return item;
    }
}
