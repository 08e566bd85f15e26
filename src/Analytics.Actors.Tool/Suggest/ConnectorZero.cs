namespace Analytics.Actors.Tool.Suggest;

/// <summary>Decides whether gun 0 is a gun or, as in OCPP, the whole charger. Counting the charger as a gun would double the energy.</summary>
internal static class ConnectorZero
{
    public const string TotalField = "stationTotal";

    /// <summary>Returns the selection without connector 0, and whether its values go to <see cref="TotalField"/>.</summary>
    /// <param name="number">The measurement to compare; null for states.</param>
    /// <param name="from">The path of the series in the selected item.</param>
    public static (Selection Selection, bool HasTotal) Separate(Readings readings, Selection selection, FieldProfile? number, string from, bool isCounter)
    {
        if (readings.Keys is not [.., var gun] || gun == readings.Station || gun.Distinct < 2) return (selection, false);
        bool IsZero(List<SampleItem> track) => Readings.NumberOf(track[0], gun) == 0;
        if (!readings.Tracks.Exists(IsZero)) return (selection, false);

        var chargers = readings.Tracks.GroupBy(track => (Readings.TextOf(track[0], readings.Station!), Readings.TextOf(track[0], readings.Keys[0]) is var first
            && readings.Keys.Count > 1 ? first : null)).ToList();
        var sums = number is null ? [] : chargers.Where(tracks => tracks.Any(IsZero) && !tracks.All(IsZero))
            .Select(tracks => (Zero: tracks.Where(IsZero).Sum(Size), Others: tracks.Where(track => !IsZero(track)).Sum(Size)))
            .Where(sum => sum.Zero + sum.Others > 0).ToList();
        var isSum = sums.Count > 0 && sums.Count(sum => Math.Abs(sum.Zero - sum.Others) <= 0.1 * sum.Zero) * 2 > sums.Count;
        var isZero = $"to_number({JmesText.Path(gun.Path)}) == `0`";
        if (isSum && readings is { Keys.Count: 1, Time: { } time, Station: { } station }
            && !$"{time.Path}{station.Path}".Contains('.', StringComparison.Ordinal))
        {
            var total = JmesText.Object((station.Path, JmesText.Name(station.Path)), (time.Path, JmesText.Name(time.Path)), (TotalField, JmesText.Path(from)));
            return (selection.Then($"{isZero} && {total} || @",
                $"{gun.Path} 0 is the sum of the other connectors, so it becomes the station's own series."), true);
        }

        var isOcppName = FieldNameHints.Words(gun.Path).Exists(word => word is "connector" or "evse");
        if (!isSum && (sums.Count > 0 || !isOcppName))
            return (selection.Then("@",
                $"Uncertain: {gun.Path} 0 is kept as a connector. If it is the whole charger, replace the last @ with !({isZero}) && @."),
                false);
        return (selection.Then($"!({isZero}) && @", isSum
            ? $"Skips {gun.Path} 0, which is the sum of the other connectors."
            : $"Skips {gun.Path} 0, which is the whole charger in OCPP. "
                + "Uncertain: remove the condition if connectors are numbered from 0."), false);

        double Size(List<SampleItem> track) => isCounter
            ? Readings.Steps([track], number!).Sum(step => Math.Max(0, step.To - step.From))
            : track.Sum(item => Readings.NumberOf(item, number!) ?? 0);
    }
}
