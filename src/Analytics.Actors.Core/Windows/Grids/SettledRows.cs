using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// The older part of a long grid. New rows are merged into a short grid of the recent periods, so their cost does not depend on the window's length.
/// The settled rows end with the <em>seam</em>, a row that both parts have.
/// </summary>
/// <remarks>
/// Invariant: both parts together equal the grid that the same rows give without a split. A restart splits the grid elsewhere, so no result may depend on
/// the seam. Rows for which that is not certain are refused, and the window merges them into the whole grid.
/// </remarks>
internal sealed record SettledRows
{
    private const int SplitPeriodsMin = 512, RecentPeriodsMin = 128;

    // The whole grid at the time of the split. Its rows from "First" up to the seam still count.
    private readonly GridColumns older;
    private readonly int seam;

    // The last row up to the seam in which a key has a number.
    private readonly Dictionary<byte[], int> lastRows = new(ByBytes.Instance);
    private readonly double[] largest;

    private SettledRows(GridColumns whole, int seam)
    {
        older = whole;
        this.seam = seam;
        Keys = whole.Keys;
        largest = [.. whole.Keyed.Concat(whole.Single).Select(column => column?.Largest(0, seam) ?? 0)];
        First = NextRow(0);
        for (var key = 0; key < Keys.Length; key++)
        {
            var last = seam;
            while (last >= First && !whole.HasNumber(last, key)) last--;
            lastRows[Keys[key]] = last;
        }
    }

    /// <summary>The keys of the whole grid.</summary>
    public byte[][] Keys { get; private init; }

    public long OldestRowMs => older.RowTimeMs(First);

    public long SizeBytes => older.SizeBytes;

    private int First { get; init; }

    private long SeamMs => older.PeriodLocalMs(seam);

    /// <summary>Splits a whole grid. Returns null if it is short, or if its rows cannot be separated.</summary>
    public static (SettledRows Settled, GridColumns Recent)? Split(GridColumns whole)
    {
        if (whole.Count < SplitPeriodsMin) return null;
        // With this length, joining the parts costs about as much per row as a merge into the recent part.
        var recentCount = Math.Max(RecentPeriodsMin, (int)Math.Sqrt(whole.Count));
        var start = whole.Count - recentCount;
        // Late and resent rows can still reach the last quarter.
        var preferred = whole.Count - (recentCount / 4);
        var seam = Enumerable.Range(preferred, whole.Count - preferred).Concat(Enumerable.Range(start + 1, preferred - start - 1).Reverse())
            .FirstOrDefault(row => whole.HasRow(row) && !IsEarly(whole, whole.RowTimeMs(row)), -1);
        if (seam < 0 || (whole.HasEarly && !SurviveEvictions(whole, seam))) return null;
        var recent = GridParts.Join([new GridPart(whole, start, recentCount)], recentCount, whole.Keys, withRanks: true);
        return (new SettledRows(whole, seam), recent);
    }

    /// <summary>The largest number that a series had before the seam.</summary>
    public double Largest(int series) => largest[series];

    /// <summary>True if the rows certainly change the grid, and if merging them into the recent part alone gives the same result.</summary>
    public bool Admits(GridRows rows, GridColumns recent)
    {
        var (firstMs, lastMs) = rows.TimeRange;
        var endMs = Math.Max(recent.EndLocalMs, PositionOf(recent, lastMs));
        var followsSeam = firstMs >= SeamMs + recent.PeriodMs;
        // An early row can move the end by one more period.
        var keepsSeam = (endMs - SeamMs) / recent.PeriodMs < recent.Count - 2;
        var keepsPeriods = (endMs - recent.EndLocalMs) % recent.PeriodMs == 0;
        var agreesOnKeys = (recent.Keys.Length > 0 || Keys.Length == 0) && KeepsSpellings(rows.Keys);
        return followsSeam && keepsSeam && keepsPeriods && agreesOnKeys && ChangesGrid(rows, recent);
    }

    /// <summary>Returns the settled rows that remain in the window after a merge has given this recent part.</summary>
    public SettledRows Before(GridColumns recent) => From((int)((recent.EndLocalMs - older.EndLocalMs) / older.PeriodMs), recent);

    /// <summary>Returns the settled rows without the expired ones, or null if a row of the recent part has expired too.</summary>
    /// <param name="recent">The recent part without the keys that have no number.</param>
    public SettledRows? Expire(Func<long, bool> isKept, GridColumns recent)
    {
        var row = First;
        while (row < seam && !isKept(older.RowTimeMs(row))) row = NextRow(row + 1);
        return isKept(recent.OldestRowMs) && isKept(older.RowTimeMs(row)) ? From(row, recent) : null;
    }

    /// <summary>Returns the whole grid.</summary>
    /// <param name="withRanks">False for a module input, which needs only the numbers.</param>
    public GridColumns Join(GridColumns recent, bool withRanks)
    {
        var recentCount = (int)((recent.EndLocalMs - SeamMs) / recent.PeriodMs);
        GridPart[] parts = [new(older, First, seam + 1 - First), new(recent, recent.Count - recentCount, recentCount)];
        return GridParts.Join(parts, older.Count, Keys, withRanks);
    }

    // As in a merge of the whole grid, a key stays while it has a number, and new keys follow the old ones.
    private SettledRows From(int row, GridColumns recent)
    {
        var oldest = NextRow(Math.Max(First, row));
        var keys = Keys;
        if (!GridColumns.AreSameKeys(keys, recent.Keys))
        {
            var recentKeys = recent.Keys.ToHashSet(ByBytes.Instance);
            var kept = keys.Where(key => recentKeys.Contains(key) || lastRows.GetValueOrDefault(key, -1) >= oldest);
            keys = [.. kept.Union(recent.Keys, ByBytes.Instance)];
        }
        return this with { Keys = keys, First = oldest };
    }

    // The keys 1 and "1" are the same.
    private bool KeepsSpellings(KeyTable written) =>
        Array.TrueForAll(Keys, key => written.Spelling(written.IdOf(key, ItemValidator.Kind(key))).AsSpan().SequenceEqual(key));

    private int NextRow(int row)
    {
        while (!older.HasRow(row)) row++;
        return row;
    }

    private static bool ChangesGrid(GridRows rows, GridColumns recent)
    {
        var newestMs = recent.NewestRowMs;
        for (var index = 0; index < rows.Rows.Length; index++)
        {
            var row = rows.Rows[index];
            var hasNumber = rows.HasNumber(index);
            if (row.LocalMs >= recent.EndLocalMs + recent.PeriodMs || (hasNumber && row.LocalMs > newestMs)) return true;
        }
        if (rows.Rows is not [var only] || !rows.HasNumber(0) || IsEarly(recent, only.LocalMs)) return false;
        var place = recent.Count - 1 - (int)((recent.EndLocalMs - PositionOf(recent, only.LocalMs)) / recent.PeriodMs);
        return !recent.HasRow(place) || (only.LocalMs >= recent.RowTimeMs(place) && only.RecordMs >= recent.RecordMsOf(place));
    }

    private static long PositionOf(GridColumns grid, long timeMs) => LocalClock.Floor(timeMs, grid.AlignNewest ? Milliseconds.MinuteMs : grid.PeriodMs);

    private static bool IsEarly(GridColumns grid, long timeMs) =>
        !grid.AlignNewest && GridPlacement.IsEarly(timeMs - LocalClock.Floor(timeMs, grid.PeriodMs), grid.PeriodMs);

    // A row that has moved to the next period needs a neighbour on time. If only the previous row is one, the row moves back at that row's eviction.
    private static bool SurviveEvictions(GridColumns whole, int seam)
    {
        var next = seam;
        for (var row = seam - 1; row >= 0; row--)
        {
            if (!whole.HasRow(row)) continue;
            var hasMoved = whole.RowTimeMs(row) < whole.PeriodLocalMs(row);
            if (hasMoved && !GridPlacement.IsAnchor(whole.RowTimeMs(next), whole.PeriodLocalMs(next), whole.RowTimeMs(row), whole.PeriodMs)) return false;
            next = row;
        }
        return true;
    }
}
