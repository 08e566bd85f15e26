using Analytics.Actors.Core.Times;
using static System.FormattableString;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>Describes the rows of a table that would make the load wrong.</summary>
internal static class SessionChecks
{
    // Energies in kWh that are read as Wh stay below one of these medians, even for fast chargers.
    private const double TypicalKwMin = 0.1, TypicalKwhMin = 0.4;

    /// <summary>Returns what is wrong with a row, as the end of a sentence about rows.</summary>
    public static string Describe(SessionFault fault) => fault switch
    {
        SessionFault.NoStation => "without a station",
        SessionFault.NoStart => "without a valid start",
        SessionFault.EndBeforeStart => "that end before they start",
        SessionFault.InvalidEnergy => "with an energy of more than one billion kWh",
        SessionFault.NoEnergy => "without an energy",
        SessionFault.NoEnd => "without a valid end",
        SessionFault.NegativeEnergy => "with a negative energy",
        SessionFault.TooLong => Invariant($"that last more than {SessionLayout.PlausibleMs / DayMs} days"),
        _ => "with a mean power that no charger delivers",
    };

    /// <summary>Returns sentences about the faults of the rows, and about their effect in a pipeline.</summary>
    public static IEnumerable<string> Faults(SessionLayout layout, LocalClock zone)
    {
        var sessions = new SessionSet(layout);
        HashSet<(string? Station, string? Gun, long? StartMs)> intervals = [];
        var replacing = new RowTally();
        foreach (var cells in layout.Sessions)
        {
            var session = cells.In(zone);
            var place = () => Invariant($"in line {cells.Line}");
            if (!sessions.Check(session, place)) continue;
            if (!layout.AreIntervals) sessions.Add(session, cells.RowHash, place);
            else if (!intervals.Add((session.Station, session.Gun, session.StartMs))) replacing.Add(session.Kwh, place);
        }

        foreach (var (fault, rows) in sessions.Faults) yield return $"Rows {Describe(fault)}: {rows}. {EffectOf(fault)}";
        foreach (var (_, text) in sessions.Warnings) yield return text;
        if (replacing.Count > 0)
            yield return $"Intervals with the station, connector and start of another row: {replacing}. They replace that row. "
                + "If they are other connectors, pass --gun.";
    }

    /// <summary>Returns sentences about times that may mean something else than they seem to.</summary>
    public static IEnumerable<string> TimeDoubts(SessionLayout layout)
    {
        var rows = layout.Rows;
        var start = layout.Span.Start;
        var zones = rows.Columns.Find(
            column => ChargingHints.Has(column.Path, "zone", "timezone", "tz") && SessionLayout.IsAbbreviation(column));
        if (zones is not null && rows.Items.Select(start.Read).FirstOrDefault(time => time is not null) is { IsUtc: true }
            && PipelineZone.OfOffsets(start.Columns.SelectMany(column => column.Values.Take(100))) is null)
        {
            yield return $"{start.Label} is marked as UTC, but {zones.Label} has local zones such as {zones.Values[0]}. "
                + "If the times are local times, keep the zone +00:00, so that they are not shifted.";
        }

        // If day and month are swapped, a session over midnight lasts a month longer.
        var swapped = layout.Lengths.Count(ms => ms is >= 27 * DayMs and <= 32 * DayMs);
        if (swapped >= 3 && swapped > layout.Lengths.Count(ms => ms is >= 7 * DayMs and < 27 * DayMs))
            yield return Invariant(
                $"{swapped:N0} sessions last about one month. The file probably has dates in which the day and the month are swapped.");
    }

    /// <summary>Returns a sentence if the energies are too small for charging, which suggests a wrong unit or column.</summary>
    public static IEnumerable<string> EnergyDoubts(SessionLayout layout)
    {
        var charging = layout.Sessions.FindAll(session => session.Kwh > 0);
        var kwh = SessionRows.Median(charging.Select(session => session.Kwh));
        var kw = SessionRows.Median(
            charging.Where(session => session.LengthMs > 0).Select(session => session.Kwh * HourMs / session.LengthMs));
        if (kw is not (> 0 and < TypicalKwMin) && (layout.AreIntervals || kwh is not (> 0 and < TypicalKwhMin))) yield break;
        yield return Invariant(
            $"A typical row has {kwh:0.####} kWh{(kw > 0 ? Invariant($" and a mean power of {kw * 1000:#,0.#} W") : "")}, ")
            + $"which is implausibly low. {layout.Energy.Label} is read as {layout.Energy.Unit}. If that is wrong, correct the unit in its name.";
    }

    private static string EffectOf(SessionFault fault) => fault switch
    {
        SessionFault.NoStation or SessionFault.EndBeforeStart => "They become dead letters.",
        SessionFault.NoStart => "Their energy counts at their end, or they become dead letters.",
        SessionFault.InvalidEnergy => "They make the load wrong. To ignore them, add \"min\": 0 and a \"max\" in kWh to the series.",
        SessionFault.NoEnergy => "They add no load.",
        SessionFault.NoEnd => "Their energy counts in the hour of their start.",
        SessionFault.NegativeEnergy => "They lower the load. To ignore them, add \"min\": 0 to the series.",
        SessionFault.TooLong =>
            "Their energy is missing from the hours before \"lateness\". A row that ends in the future becomes a dead letter.",
        _ => "They count as they are. To ignore them, add a \"max\" in kWh to the series.",
    };
}
