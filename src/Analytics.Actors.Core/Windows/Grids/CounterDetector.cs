using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// Detects a series without a <c>kind</c> that is probably a cumulative counter. Power also rises for hours, so rising is not enough: a
/// series must rise for most of a day without a drop, or creep upwards from a high level as a meter reading does. A series that has
/// fallen is not a counter, and an interpolated gap is not a rise. The detector allocates nothing and is not persisted.
/// </summary>
internal struct CounterDetector
{
    private const long LongRunMs = 20 * 3_600_000;
    private const int LongRunRises = 12, InterpolatedSteps = 6;

    // A series creeps if it is above this level and grows by at most this share per step.
    private const double HighLevel = 1_000, SmallStep = 0.01;

    // The number of creeping steps that identify a counter: periods or records for a series that is named like energy, records for another
    // series.
    private const int EnergyPeriods = 3, EnergyRecords = 6, UnknownRecords = 24;

    // Counts across records, because a short window or a long period keeps too few of the samples.
    private byte creepingRecords;
    private bool isReported;

    // One bit for each of the first 16 series, set once it has fallen. A rise can last longer than the window.
    private ushort fallen;

    /// <summary>Examines a changed grid. Warns at most once per period.</summary>
    public void Check(GridColumns grid, GridColumns? before, SeriesHints hints, EventTimeValidator times)
    {
        if (grid.EndLocalMs != before?.EndLocalMs) isReported = false;
        if (isReported || FindCounter(grid, before, hints) is not (>= 0 and var series)) return;
        isReported = true;
        times.Warn().ProbableCounter = hints.Sources[series];
    }

    private int FindCounter(GridColumns grid, GridColumns? before, SeriesHints hints)
    {
        var creeping = -1;
        var hasOtherStep = false;
        for (var series = 0; series < hints.Sources.Length; series++)
        {
            var bit = series < 16 ? (ushort)(1 << series) : default;
            if ((fallen & bit) != 0 || ColumnOf(grid, series) is not { } column) continue;
            var quantity = hints.Quantities[series];
            var earlier = before is null || quantity == SeriesQuantity.Power ? null : ColumnOf(before, series);
            for (var key = 0; key < column.Width; key++)
            {
                var value = column[((grid.Count - 1) * column.Width) + key];
                if (double.IsNaN(value)) continue;
                var hasGrown = HasOnlyGrown(grid, column, key, quantity);
                if (HasFallen(grid, column, key, quantity, hasGrown || before is null ? grid.Count : 3))
                {
                    fallen |= bit;
                    break;
                }

                if (hasGrown) return series;
                if (earlier is null || key >= earlier.Width) continue;
                if (series < grid.Keyed.Length && !grid.Keys[key].AsSpan().SequenceEqual(before!.Keys[key])) continue;
                var previous = Latest(earlier, before!.Count, key);
                if (Creeps(previous, value)) creeping = series;
                else hasOtherStep |= previous >= HighLevel && value != previous;
            }
        }

        if (hasOtherStep) creepingRecords = 0;
        if (hasOtherStep || creeping < 0) return -1;
        if (creepingRecords < byte.MaxValue) creepingRecords++;
        return creepingRecords >= (hints.Quantities[creeping] == SeriesQuantity.Energy ? EnergyRecords : UnknownRecords) ? creeping : -1;
    }

    private static bool HasFallen(GridColumns grid, GridColumn column, int key, SeriesQuantity quantity, int rows)
    {
        var (earlier, hasDropped) = (double.NaN, false);
        for (var row = Math.Max(0, grid.Count - rows); row < grid.Count; row++)
        {
            var value = column[(row * column.Width) + key];
            if (double.IsNaN(value) || value == earlier) continue;
            // A counter also drops once, at a reset or a glitch.
            if (value < earlier && (hasDropped || quantity == SeriesQuantity.Power)) return true;
            (earlier, hasDropped) = (value, value < earlier);
        }

        return false;
    }

    // A meter has at most three decimals. For a series that is named like power, similar fractional steps suffice, because it may be rounded.
    private static bool IsInterpolated(double step, double nextStep, SeriesQuantity quantity)
    {
        var (tolerance, resolution) = quantity == SeriesQuantity.Power ? (0.25, 1) : (1e-6, 0.001);
        return Math.Abs(step - nextStep) <= tolerance * step && Math.Abs(Math.IEEERemainder(step, resolution)) > 1e-7;
    }

    // Walks back from the newest period to the last drop, which for power is a few periods away.
    private static bool HasOnlyGrown(GridColumns grid, GridColumn column, int key, SeriesQuantity quantity)
    {
        var later = column[((grid.Count - 1) * column.Width) + key];
        var (rises, steadySteps, nextStep) = (0, 0, 0.0);
        var creeps = quantity == SeriesQuantity.Energy;
        for (var row = grid.Count - 2; row >= 0 && later > 0; row--)
        {
            var value = column[(row * column.Width) + key];
            if (double.IsNaN(value)) continue;
            // Stopping at an unchanged newest value avoids scanning the whole window of a constant series.
            if (value > later || (value == later && rises == 0)) return false;
            // A run is measured from its first rise, so a constant base load before it does not lengthen it.
            if (value == later) continue;
            steadySteps = IsInterpolated(later - value, nextStep, quantity) ? steadySteps + 1 : 0;
            if (steadySteps == InterpolatedSteps) return false;
            nextStep = later - value;
            rises++;
            creeps &= Creeps(value, later);
            if ((creeps && rises >= EnergyPeriods) || (rises >= LongRunRises && (grid.Count - 1 - row) * grid.PeriodMs >= LongRunMs))
                return true;
            later = value;
        }

        return false;
    }

    // Returns the key's value in the newest period or, if each record carries one key, in the period before it.
    private static double Latest(GridColumn column, int rows, int key)
    {
        var index = ((rows - 1) * column.Width) + key;
        return column.IsMissing(index) && rows > 1 ? column[index - column.Width] : column[index];
    }

    private static bool Creeps(double earlier, double later) =>
        earlier >= HighLevel && later > earlier && later - earlier <= earlier * SmallStep;

    private static GridColumn? ColumnOf(GridColumns grid, int series) =>
        series < grid.Keyed.Length ? grid.Keyed[series] : grid.Single[series - grid.Keyed.Length];
}
