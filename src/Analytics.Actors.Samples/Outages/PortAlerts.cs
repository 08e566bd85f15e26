namespace Analytics.Actors.Samples.Outages;

/// <summary>Keeps the connectors of one port from alerting each other.</summary>
internal static class PortAlerts
{
    /// <summary>
    /// Returns the timeline from which a connector's alerts are derived. A charger reports a connector as unavailable while another connector of the port
    /// is in use, so that state is an outage only if the whole port is down.
    /// </summary>
    public static GunTimeline TimelineOf(GunTimeline gun, GunTimeline[] port)
    {
        if (port.Length == 1) return gun;
        List<StateInterval> intervals = [];
        foreach (var startMs in port.SelectMany(connector => connector.Intervals).Select(interval => interval.StartMs).Distinct().Order())
        {
            var own = gun.At(startMs) with { StartMs = startMs };
            if (own.State == GunState.Unavailable && !Array.TrueForAll(port, connector => connector.At(startMs).IsDown))
                own = own with { State = Array.Exists(port, connector => connector.At(startMs).IsUp) ? GunState.Up : GunState.Unknown };
            if (intervals is not [.., var last] || (last.State, last.IsOnline) != (own.State, own.IsOnline)) intervals.Add(own);
        }

        return gun with { Intervals = intervals };
    }
}
