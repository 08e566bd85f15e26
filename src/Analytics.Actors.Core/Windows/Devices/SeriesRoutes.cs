using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Divides the samples of a device between its stations by event time. When the device moves, its newest sample ends the series at the old station and
/// begins it at the new one. Each interval between two samples therefore counts at exactly one station, also if samples arrive late.
/// </summary>
internal static class SeriesRoutes
{
    private const int RoutesMax = 1_000, StepsMax = 16;

    private static readonly byte[] End = Encoding.UTF8.GetBytes($"\"{SampleLayout.HandoverField}\":\"end\"");
    private static readonly byte[] Begin = Encoding.UTF8.GetBytes($"\"{SampleLayout.HandoverField}\":\"begin\"");

    /// <summary>Forwards an item of a sampled grid. Returns true if the routes have changed.</summary>
    /// <param name="station">The station that the lookup names for the item's record.</param>
    public static bool Forward(
        IList<SeriesRouteState> routes, string station, TopicConfiguration topic, LocalClock clock, ReadOnlySpan<byte> item, in ItemOrigin origin,
        IDeviceOutput output)
    {
        var layout = SampleLayout.For(topic);
        var found = JsonSlice.Buffer(stackalloc JsonSlice[32], layout.Locator.SlotCount);
        layout.Locator.TryLocate(item, found);
        var timeMs = layout.TimeSlot >= 0 && found[layout.TimeSlot].HasValue && EventTime.TryRead(found[layout.TimeSlot].Of(item), clock, out var ownMs)
            ? ownMs : origin.TimestampMs;
        // A time far in the future would tie all later samples to the present station.
        if (timeMs - origin.TimestampMs > 3_600_000) timeMs = origin.TimestampMs;

        var route = RouteOf(routes, topic.Name, KeyOf(layout, item, found));
        if (route.Steps.FirstOrDefault(step => timeMs <= step.UntilMs) is { } earlier)
        {
            output.Forward(earlier.Station, topic, item, origin);
            if (earlier != route.Steps[^1] || timeMs < earlier.UntilMs) return false;
        }
        else
        {
            if (route.Steps.Count == 0 || route.Steps[^1].Station != station) HandOver(routes, route, station, topic, origin, output);
            output.Forward(station, topic, item, origin);
        }

        // The new station needs a counter reading to start from, so an item without one does not replace an item that has one.
        var hasCounter = false;
        for (var column = 0; column < layout.Columns.Length; column++)
            hasCounter |= layout.Columns[column].Kind == SeriesKind.Counter && found[layout.ColumnSlots[column]].HasValue;
        if (route.HasCounter && !hasCounter)
        {
            if (layout.HasState) NoteState(RouteOf(routes, topic.Name, StateKeyOf(route)), item, origin.TimestampMs, timeMs);
            return true;
        }

        (route.NewestItem, route.NewestTimestampMs, route.HasCounter) = (ByteString.CopyFrom(item), origin.TimestampMs, hasCounter);
        route.Steps[^1].UntilMs = timeMs;
        return true;
    }

    private static void HandOver(
        IList<SeriesRouteState> routes, SeriesRouteState route, string station, TopicConfiguration topic, in ItemOrigin origin, IDeviceOutput output)
    {
        var untilMs = 0L;
        if (route.Steps is [.., var before])
        {
            untilMs = before.UntilMs;
            var state = Find(routes, route.Topic, StateKeyOf(route)) is { } later && later.Steps[0].UntilMs > untilMs ? later : null;
            Repeat(route, End, before.Station, topic, origin, output);
            Repeat(state, End, before.Station, topic, origin, output);
            // A device may return before it has sent another reading. The series must then begin after the end that this station already has.
            if (route.Steps.Any(step => step.Station == station && step.UntilMs == before.UntilMs)) MoveNewest(route, SampleLayout.For(topic), ++untilMs);
            Repeat(route, Begin, station, topic, origin, output);
            Repeat(state, Begin, station, topic, origin, output);
        }

        route.Steps.Add(new RouteStepState { Station = station, UntilMs = untilMs });
        if (route.Steps.Count > StepsMax) route.Steps.RemoveAt(0);
    }

    private static void Repeat(SeriesRouteState? route, byte[] marker, string station, TopicConfiguration topic, in ItemOrigin origin, IDeviceOutput output)
    {
        if (route is null) return;
        output.Forward(station, topic, DeviceWindow.WithField(marker, route.NewestItem.Span), origin with { TimestampMs = route.NewestTimestampMs });
    }

    private static void MoveNewest(SeriesRouteState route, SampleLayout layout, long timeMs)
    {
        var item = route.NewestItem.Span;
        var found = new JsonSlice[layout.Locator.SlotCount];
        layout.Locator.TryLocate(item, found);
        route.NewestTimestampMs++;
        if (layout.TimeSlot < 0 || found[layout.TimeSlot] is not { HasValue: true } time) return;
        var text = Encoding.UTF8.GetBytes(timeMs.ToString(CultureInfo.InvariantCulture));
        route.NewestItem = ByteString.CopyFrom([.. item[..time.Start], .. text, .. item[(time.Start + time.Of(item).Length)..]]);
    }

    // A state that follows the newest counter reading would hold at the old station for ever. Its item is kept in a second route, with its time.
    private static void NoteState(SeriesRouteState state, ReadOnlySpan<byte> item, long timestampMs, long timeMs)
    {
        if (state.Steps.Count == 0) state.Steps.Add(new RouteStepState { UntilMs = timeMs });
        if (timeMs < state.Steps[0].UntilMs) return;
        (state.NewestItem, state.NewestTimestampMs, state.Steps[0].UntilMs) = (ByteString.CopyFrom(item), timestampMs, timeMs);
    }

    // Every other key is empty or ends with a slash.
    private static byte[] StateKeyOf(SeriesRouteState route) => [.. route.Key.Span, (byte)'#'];

    private static SeriesRouteState? Find(IList<SeriesRouteState> routes, string topic, byte[] key) =>
        routes.FirstOrDefault(route => route.Topic == topic && route.Key.Span.SequenceEqual(key));

    private static SeriesRouteState RouteOf(IList<SeriesRouteState> routes, string topic, byte[] key)
    {
        if (Find(routes, topic, key) is { } known) return known;
        if (routes.Count == RoutesMax) routes.RemoveAt(0);
        routes.Add(new SeriesRouteState { Topic = topic, Key = UnsafeByteOperations.UnsafeWrap(key) });
        return routes[^1];
    }

    private static byte[] KeyOf(SampleLayout layout, ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found)
    {
        byte[] key = [];
        foreach (var slot in layout.KeySlots) key = [.. key, .. found[slot].Of(item).Trim((byte)'"'), (byte)'/'];
        return key;
    }
}
