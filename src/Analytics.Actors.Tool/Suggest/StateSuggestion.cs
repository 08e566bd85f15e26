namespace Analytics.Actors.Tool.Suggest;

/// <summary>Recognizes status changes, and declares the share of each hour that a gun spends charging.</summary>
internal static class StateSuggestion
{
    private const int StatesMax = 20;

    /// <summary>Returns null if no field holds the state of a gun.</summary>
    public static Declaration? Of(Readings readings)
    {
        var (status, states) = readings.Fields
            .Where(found => found.Distinct is > 1 and <= StatesMax && found != readings.Station && !readings.Keys.Contains(found))
            .Select(found => (Field: found, States: readings.Items.Select(item => Readings.TextOf(item, found)).OfType<string>().Distinct().ToList()))
            .Where(found => found.States.Exists(ChargingHints.IsChargingState) || (readings.HasGun && ChargingHints.IsStatus(found.Field.Path)))
            .OrderBy(found => ChargingHints.Has(found.Field.Path, "previous", "prev", "old", "from"))
            .ThenByDescending(found => found.States.Count(ChargingHints.IsGunState)).FirstOrDefault();
        if (status is null) return null;

        var known = states.FindAll(ChargingHints.IsChargingState);
        var doubt = known.Count > 0 ? "" : " Uncertain: no state is known to mean charging. Set \"in\" to the states to count.";
        var counted = known.Count > 0 ? known : [states.Find(state => state.Contains("charg", StringComparison.OrdinalIgnoreCase)) ?? states[1]];
        var declaration = readings.Declare(null, "occupancy",
            ConnectorZero.Separate(readings, readings.Selection, null, status.Path, isCounter: false).Selection);
        readings.DeclareTime(declaration, 0);
        readings.DeclareGrid(declaration, ("occupancyTime", "occupancyGunNo"),
            [new FieldEntry(status.Path, "occupancy") { Kind = "state", In = counted }],
            $"Each {status.Path} holds until the next one. The series is the share of each hour in the listed states, from 0 to 1. "
                + $"The sample has the states {string.Join(", ", states)}.{doubt}");
        return declaration;
    }
}
