namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Computes the exact maximum saving of a battery when the load of every hour is known in advance. The marginal value of stored energy falls as the
/// battery fills, so the value function is a sorted list of slopes. The algorithm goes backwards in time and inserts the energy that each hour can
/// buy and use into that list.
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
    public static double Saving(ReadOnlySpan<double> load, ReadOnlySpan<double> price, double capacity, double power, double efficiency, double leftValue)
    {
        // The value of an empty battery, and the marginal value of each further segment, with the most valuable kWh first.
        var empty = 0.0;
        List<(double Worth, double Kwh)> parts = [(leftValue, capacity)];
        for (var hour = load.Length - 1; hour >= 0; hour--)
        {
            var (buy, bought) = (price[hour] / efficiency, power * efficiency);
            Insert(parts, (buy, bought));
            Insert(parts, (price[hour], Math.Min(power, load[hour])));
            // Energy that is bought during the hour need not be stored at its start. It is removed from the front, where kWh are worth most.
            empty -= bought * buy;
            for (var left = bought; left > 0;)
            {
                var (worth, kwh) = parts[0];
                var taken = Math.Min(left, kwh);
                empty += taken * worth;
                left -= taken;
                if (taken < kwh) parts[0] = (worth, kwh - taken);
                else parts.RemoveAt(0);
            }

            // The stored energy cannot exceed the capacity.
            var room = capacity;
            for (var index = 0; index < parts.Count; index++)
            {
                var kwh = Math.Min(room, parts[index].Kwh);
                parts[index] = (parts[index].Worth, kwh);
                room -= kwh;
            }

            parts.RemoveAll(part => part.Kwh <= 1e-12);
        }

        return empty;
    }

    private static void Insert(List<(double Worth, double Kwh)> parts, (double Worth, double Kwh) part)
    {
        if (part.Kwh <= 0) return;
        var at = parts.FindIndex(other => other.Worth <= part.Worth);
        if (at < 0) parts.Add(part);
        else if (parts[at].Worth == part.Worth) parts[at] = (part.Worth, parts[at].Kwh + part.Kwh);
        else parts.Insert(at, part);
    }
}
