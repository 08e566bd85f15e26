using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>Warns if a grid without a <c>kind</c> receives several samples per period, because it keeps only the newest sample.</summary>
internal static class ExtraSamples
{
    // A row within this fraction of the end of its period may belong to the next period. See GridPlacement.
    private const long EarlyPart = 60;

    public static void Warn(WindowContext context, GridRows rows, GridColumns? held)
    {
        var periodMs = context.Axis.PeriodMs;
        var hints = context.Plan.Hints;
        var beforeMs = held is null || !held.HasRow(held.Count - 1) ? 0 : held.RowTimeMs(held.Count - 1);
        for (var i = 0; i < rows.Rows.Length; i++)
        {
            var timeMs = rows.Rows[i].LocalMs;
            var stepMs = timeMs - beforeMs;
            beforeMs = timeMs;
            // A producer that aggregates may update the running period at arbitrary times, so only a regular interval indicates samples
            // there.
            var isExtra = hints.AreAggregates
                ? stepMs < periodMs && stepMs >= MinuteMs && periodMs % stepMs == 0 && timeMs % stepMs == 0
                : SharesPeriodWithRecord(rows, i, periodMs)
                    || (held is not null && held.Axis == context.Axis && SharesPeriodWithGrid(rows, i, held));
            if (!isExtra) continue;
            ref var warnings = ref context.Times.Warn();
            warnings.Finer++;
            warnings.KindAdvice = hints.KindAdvice;
            warnings.PeriodMs = periodMs;
        }
    }

    // Looks at a bounded number of preceding rows, which is enough for records that list the guns of each sample time in turn.
    private static bool SharesPeriodWithRecord(GridRows rows, int index, long periodMs)
    {
        const int RowsBack = 64;
        ref readonly var row = ref rows.Rows[index];
        for (var i = index - 1; i >= Math.Max(0, index - RowsBack); i--)
        {
            ref readonly var other = ref rows.Rows[i];
            if (LocalClock.Floor(other.LocalMs, periodMs) != LocalClock.Floor(row.LocalMs, periodMs)) return false;
            if (AreTwoSamples(row.LocalMs, other.LocalMs, periodMs)
                && (row.Keys.Length == 0 ? other.Keys.Length == 0 : other.Keys.AsSpan().Contains(row.Keys[0]))) return true;
        }

        return false;
    }

    // Guns may report at different times, so the time of the gun's own cell is compared and not that of the period's newest row.
    private static bool SharesPeriodWithGrid(GridRows rows, int index, GridColumns held)
    {
        ref readonly var row = ref rows.Rows[index];
        var startMs = LocalClock.Floor(row.LocalMs, held.PeriodMs);
        var place = held.Count - 1 - ((held.EndLocalMs - startMs) / held.PeriodMs);
        if (place < 0 || place >= held.Count || !held.HasRow((int)place)) return false;
        var slot = row.Keys.Length == 0 ? held.Keys.Length : ColumnOf(held, rows.Keys.Spelling(row.Keys[0]));
        if (slot < 0 || !HasValue(held, (int)place, slot)) return false;
        var rank = held.RankOf((int)place, slot);
        return rank != GridRank.None && AreTwoSamples(row.LocalMs, startMs + GridRank.Times(rank).Row, held.PeriodMs);
    }

    private static bool AreTwoSamples(long oneMs, long otherMs, long periodMs) =>
        oneMs != otherMs && Math.Min(oneMs, otherMs) >= LocalClock.Floor(Math.Max(oneMs, otherMs), periodMs)
        && Math.Max(oneMs, otherMs) - LocalClock.Floor(oneMs, periodMs) < periodMs - (periodMs / EarlyPart);

    private static int ColumnOf(GridColumns held, ReadOnlySpan<byte> key)
    {
        for (var column = 0; column < held.Keys.Length; column++)
            if (key.SequenceEqual(held.Keys[column])) return column;
        return -1;
    }

    private static bool HasValue(GridColumns held, int row, int slot)
    {
        if (slot < held.Keys.Length)
        {
            foreach (var column in held.Keyed)
                if (!column.IsMissing((row * column.Width) + slot)) return true;
            return false;
        }

        foreach (var column in held.Single)
            if (column?.IsMissing(row) == false) return true;
        return false;
    }
}
