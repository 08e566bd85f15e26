namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Computes the exact maximum saving of a battery when the load of every hour is known in advance. The marginal value of stored energy
/// falls as the battery fills, so the value function is a sorted list of slopes. The algorithm goes backwards in time and inserts the
/// energy that each hour can buy and use into that list.
/// </summary>
internal static class PerfectBattery
{
    /// <summary>Returns the saving compared with no battery. The battery starts empty, and nothing is fed into the grid.</summary>
    /// <param name="load">The kWh of each hour.</param>
    /// <param name="price">The price per kWh of each hour.</param>
    /// <param name="capacity">The kWh that the battery delivers from full to empty.</param>
    /// <param name="power">The maximum kWh per hour in either direction, measured on the grid side.</param>
    /// <param name="efficiency">The round-trip efficiency.</param>
    /// <param name="leftValue">The value of a kWh that is left at the end.</param>
    public static double Saving(
        ReadOnlySpan<double> load, ReadOnlySpan<double> price, double capacity, double power, double efficiency, double leftValue)
    {
        // The value of an empty battery, and the marginal value of each further segment, with the most valuable kWh first.
        var empty = 0.0;
        List<(double Worth, double Kwh)> segments = [(leftValue, capacity)];
        for (var hour = load.Length - 1; hour >= 0; hour--)
        {
            var buy = price[hour] / efficiency;
            var bought = power * efficiency;
            Insert(segments, (buy, bought));
            Insert(segments, (price[hour], Math.Min(power, load[hour])));
            // Energy that is bought during the hour need not be stored at its start. It is removed from the front, where kWh are worth
            // most.
            empty -= bought * buy;
            for (var left = bought; left > 0;)
            {
                var (worth, kwh) = segments[0];
                var taken = Math.Min(left, kwh);
                empty += taken * worth;
                left -= taken;
                if (taken < kwh) segments[0] = (worth, kwh - taken);
                else segments.RemoveAt(0);
            }

            // The stored energy cannot exceed the capacity.
            var space = capacity;
            for (var index = 0; index < segments.Count; index++)
            {
                var kwh = Math.Min(space, segments[index].Kwh);
                segments[index] = (segments[index].Worth, kwh);
                space -= kwh;
            }

            segments.RemoveAll(segment => segment.Kwh <= 1e-12);
        }

        return empty;
    }

    private static void Insert(List<(double Worth, double Kwh)> segments, (double Worth, double Kwh) segment)
    {
        if (segment.Kwh <= 0) return;
        var at = segments.FindIndex(other => other.Worth <= segment.Worth);
        if (at < 0) segments.Add(segment);
        else if (segments[at].Worth == segment.Worth) segments[at] = (segment.Worth, segments[at].Kwh + segment.Kwh);
        else segments.Insert(at, segment);
    }
}
