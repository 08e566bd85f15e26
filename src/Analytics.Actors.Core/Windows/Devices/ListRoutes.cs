using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Tables;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>Keeps a device only in the list of its present station, for the topics with the shape <c>devices</c>.</summary>
internal static class ListRoutes
{
    /// <summary>Returns true if the routes have changed.</summary>
    /// <param name="present">The station of the device's newest entry. It differs from <paramref name="station"/> for a late item.</param>
    public static bool Forward(
        IList<SeriesRouteState> routes, string station, string? present, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin,
        IDeviceOutput output)
    {
        output.Forward(station, topic, item, origin);
        var code = DeviceCode.Of(topic, RowChanges.IsChange(item) ? RowChanges.FirstOf(item.ToArray()).Span : item);
        if (code.IsEmpty) return false;
        if (station != present)
        {
            output.Forward(station, topic, DeviceCode.RemovalOf(code), origin);
            return false;
        }
        // A table changes with the pipeline, and not through a record.
        var hasMoved = Leave(routes, present, origin, output);
        var route = SeriesRoutes.RouteOf(routes, topic.Name, code.ToArray());
        if (route.Steps.Count > 0) return hasMoved;
        route.Steps.Add(new RouteStepState { Station = station });
        return true;
    }

    /// <summary>Removes the device from the lists of all stations but the present one. Returns true if it was in any.</summary>
    public static bool Leave(IList<SeriesRouteState> routes, string? present, in ItemOrigin origin, IDeviceOutput output)
    {
        var count = routes.Count;
        for (var index = count - 1; index >= 0; index--)
        {
            if (routes[index].Steps is not [var step] || step.Station == present) continue;
            if (output.FindTopic(routes[index].Topic) is not { Shape: ShapeKind.Devices, View: null or { IsState: false } } topic) continue;
            output.Forward(step.Station, topic, DeviceCode.RemovalOf(routes[index].Key.Span), origin);
            routes.RemoveAt(index);
        }
        return routes.Count < count;
    }
}
