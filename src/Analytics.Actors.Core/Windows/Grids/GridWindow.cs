using System.Buffers.Text;
using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// A window of rows on a regular grid of periods that ends at the newest row. A station event updates only its own periods. In mode
/// <c>replace</c>, it also clears everything between its first and last row. Missing values are filled only when the grid is shaped, so a
/// change of the fill strategy takes effect immediately. An event without a usable row changes nothing.
/// </summary>
internal sealed class GridWindow : TopicWindow
{
    private const int GridOverhead = 256;

    // A jump by a factor between JumpFrom and JumpTo suggests a different unit.
    private const double JumpFrom = 300, JumpTo = 3_000, HugeKw = 3_000;

    // The whole grid, or only its recent periods while older rows are settled.
    private GridColumns? grid;
    private SettledRows? settled;
    private long appliedMs;
    private CounterDetector counters;

    public GridWindow(WindowContext context) : base(context)
    {
    }

    /// <summary>False to keep even a long grid whole, which must give the same results.</summary>
    internal bool Splits { get; init; } = true;

    /// <summary>The whole grid.</summary>
    internal GridColumns? Grid => settled?.Join(grid!, withRanks: true) ?? grid;

    public override bool IsEmpty => grid is null;

    public override long? NewestTimeMs => grid is null ? null : EffectiveMs(grid, grid.NewestRowMs);

    public override long SizeBytes => grid is null ? 0 : GridOverhead + grid.SizeBytes + (settled?.SizeBytes ?? 0);

    private int KeyCount => (settled?.Keys ?? grid?.Keys)?.Length ?? 0;

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        var before = (grid, settled);
        try
        {
            return ApplyRows(items, recordTimeMs, nowMs);
        }
        catch
        {
            (grid, settled) = before;
            throw;
        }
        finally
        {
            Context.Rows.Clear();
        }
    }

    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var change = base.ReceiveCore(input, nowMs);
        if (Topic.Scope == TopicScope.Global) return change;
        WarnBeyondCapacity(input.Siblings);
        WarnMissingSeries();
        return change;
    }

    private WindowChange ApplyRows(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        var before = (grid, settled);
        List<RejectedItem>? rejected = null;
        var rows = Context.Rows;
        var times = Context.Times;
        var axis = Context.Axis;
        times.Begin(recordTimeMs, nowMs);
        rows.HasSeenMultiRow |= items.Length > 1;
        for (var i = 0; i < items.Length; i++)
        {
            if (rows.Read(items[i].Span, times, axis, recordTimeMs) is not { } reason) continue;
            if (reason == GridRows.SameKey) reason = reason with { Detail = $"{reason.Detail} {Context.KeysAdvice[0] ??= GridAdvice.Advise(Plan, items)}." };
            (rejected ??= []).Add(new RejectedItem(i, reason, items[i]));
        }

        if (rows.Keys.Count > Plan.KeysMax) return TooManyKeys(items, rows.Keys.Count);

        if (Plan.TimeSlot < 0 && items.Length > 1 && rows.HasConflictingRows())
        {
            var detail = $"The record has several rows with different values. {Context.KeysAdvice[1] ??= AdviseTime(items)}.";
            return new WindowChange(false, RecordFault.RejectAll(items, new Rejection("repeated-time", detail)));
        }

        // Keep the known values of guns while they do not report.
        if ((Topic.Mode == UpdateMode.Merge || grid is not null) && rows.RemoveEmpty() is > 0 and var emptyRows) WarnEmptyRows(emptyRows);
        var changed = !rows.Rows.IsEmpty;
        if (changed)
        {
            var ends = EndsOf(rows);
            if (ends != PeriodEnds.Unnamed) rows.MoveBack(axis.PeriodMs);
            if (grid is not null && ends != grid.Ends) (grid, settled) = (Grid!.WithEnds(ends), null);
            SplitFor(rows, axis);
            var count = rows.Rows.Length;
            var lastMs = rows.Rows[^1].LocalMs;
            var hasNumbers = rows.HasNumbers;
            WarnUnitJump(rows, grid);
            if (Topic.Align != GridAlignment.Newest) ExtraSamples.Warn(Context, rows, grid);
            var next = Merge(rows, axis);
            var nextSettled = ReferenceEquals(next, grid) ? settled : settled?.Before(next);
            var keyCount = (nextSettled?.Keys ?? next.Keys).Length;
            if (keyCount > Math.Max(Plan.KeysMax, KeyCount))
            {
                (grid, settled) = before;
                return TooManyKeys(items, keyCount);
            }

            next = next.Ends == ends ? next : next with { Ends = ends };
            changed = !ReferenceEquals(next, grid);
            // A row with only a time means an idle hour, but it does not overwrite known numbers for that hour.
            if (!changed && !hasNumbers) WarnEmptyRows(count);
            else if (!changed) times.WarnOutdated(axis.UtcMs(lastMs), count);
            if (rows.Repeated > 0) WarnRepeatedTime(rows, next, items);
            if (changed && grid is not null) Context.Overwrites.CompareGrids(next, grid);
            if (changed && Topic.OutputOf is null) counters.Check(next, grid, Plan.Hints, times);
            (grid, settled) = (next, nextSettled);
        }

        if (changed)
        {
            appliedMs = nowMs;
            MarkChanged();
        }

        return new WindowChange(changed, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    // Leaves in "grid" the part into which these rows must be merged.
    private void SplitFor(GridRows rows, PeriodAxis axis)
    {
        if (!Splits || grid is null || (grid.Axis == axis && settled?.Admits(rows, grid) == true)) return;
        (grid, settled) = (Grid!, null);
        if (grid.Axis != axis || SettledRows.Split(grid) is not var (older, recent) || !older.Admits(rows, recent)) return;
        // The recent periods alone may be too few to show a counter.
        if (Topic.OutputOf is null) counters.Check(grid, null, Plan.Hints, Context.Times);
        (grid, settled) = (recent, older);
    }

    private WindowChange TooManyKeys(ReadOnlySpan<ReadOnlyMemory<byte>> items, int count) =>
        new(false, RecordFault.RejectAll(items, new Rejection(
        "too-many-keys",
        $"The window would hold {count} values of {Topic.Grid!.Keys}. The limit for this topic's window and series is {Plan.KeysMax}.")));

    public override bool MayBeOutdated(long nowMs) =>
        Topic.TtlMs is { } ttl && grid is not null && EffectiveMs(grid, settled?.OldestRowMs ?? grid.OldestRowMs) < nowMs - ttl;

    public override bool Expire(long nowMs)
    {
        if (!MayBeOutdated(nowMs)) return false;
        DropOlder(grid!, nowMs - Topic.TtlMs!.Value);
        return true;
    }

    // A separate method, because the closure would otherwise be allocated by every call of Expire.
    private void DropOlder(GridColumns held, long oldestMs)
    {
        MarkChanged();
        if (settled is not null && Rebuild(held, held.Axis, held.Count) is { } recent && settled.Expire(IsKept, recent) is { } rest)
            (grid, settled) = (recent, rest);
        else
            (grid, settled) = (Rebuild(Grid!, held.Axis, Topic.Window, IsKept), null);

        bool IsKept(long timeMs) => EffectiveMs(held, timeMs) >= oldestMs;
    }

    private protected override void Save(StateWriter state)
    {
        if (Grid is { } whole) Save(whole, state);
        state.Close(WindowState.GridFieldNumber, 0);
    }

    private void Save(GridColumns held, StateWriter state)
    {
        SaveRanks(held, state);
        state.Number(GridState.EndsFieldNumber, (int)held.Ends);
        if (!held.Axis.Clock.IsFixed) state.Text(GridState.ZoneFieldNumber, held.Axis.Clock.Name);
        for (var i = held.Single.Length - 1; i >= 0; i--)
            if (held.Single[i] is { } column) Save(held, column, Plan.RowSeries[i].Source, false, state);
        for (var i = held.Keyed.Length - 1; i >= 0; i--) Save(held, held.Keyed[i], Plan.Series[i].Source, true, state);
        var mark = state.Length;
        for (var row = held.Count - 1; row >= 0; row--)
            if (held.HasRow(row)) state.Varint((ulong)held.RowTimeMs(row));
        state.Close(GridState.RowTimesLocalMsFieldNumber, mark);
        mark = state.Length;
        for (var row = held.Count - 1; row >= 0; row--)
            if (held.HasRow(row)) state.Varint((ulong)(held.Count - 1 - row));
        state.Close(GridState.RowsFieldNumber, mark);
        for (var key = held.Keys.Length - 1; key >= 0; key--) state.Element(GridState.KeysFieldNumber, held.Keys[key]);
        state.Number(GridState.AppliedMsFieldNumber, appliedMs);
        state.Number(GridState.WithTFieldNumber, held.WithT ? 1 : 0);
        state.Number(GridState.AlignNewestFieldNumber, held.AlignNewest ? 1 : 0);
        state.Number(GridState.PeriodMsFieldNumber, held.PeriodMs);
        state.Number(GridState.EndLocalMsFieldNumber, held.EndLocalMs);
    }

    // Saves the row time and the record timestamp of each existing row, relative to its period.
    private static void SaveRanks(GridColumns held, StateWriter state)
    {
        if (held.Ranks is not { } ranks)
        {
            state.Number(GridState.RecordMsFieldNumber, held.RecordMs);
            return;
        }

        var mark = state.Length;
        var slots = ranks.Length / held.Count;
        for (var at = ranks.Length - 1; at >= 0; at--)
        {
            if (!held.HasRow(at / slots)) continue;
            var (row, recordDelta) = GridRank.Times(ranks[at]);
            state.Signed(recordDelta);
            state.Signed(row);
        }

        state.Close(GridState.RanksFieldNumber, mark);
    }

    private static long[]? RestoreRanks(GridState state, int[] rows, int count)
    {
        if (state.Ranks.Count == 0) return null;
        var slots = state.Ranks.Count / 2 / rows.Length;
        var ranks = new long[count * slots];
        Array.Fill(ranks, GridRank.None);
        for (var i = 0; i < rows.Length * slots; i++)
            ranks[rows[i / slots] * slots + i % slots] = GridRank.Of((int)state.Ranks[i * 2], (int)state.Ranks[i * 2 + 1]);
        return ranks;
    }

    /// <summary>Restores the rows that still fit. If the period length or count has changed, the rows are placed again.</summary>
    internal void Restore(GridState state)
    {
        appliedMs = state.AppliedMs;
        if (state.Rows.Count == 0) return;
        var count = Math.Max(Topic.Window, state.Rows.Max() + 1);
        var times = new long[count];
        Array.Fill(times, GridColumns.NoRow);
        var rows = state.Rows.Select(back => count - 1 - back).ToArray();
        for (var i = 0; i < rows.Length; i++) times[rows[i]] = state.RowTimesLocalMs[i];
        // State that was saved with a fixed UTC offset keeps its local times, whichever clock is configured at restore.
        var clock = Context.Times.Clock;
        var periodMs = Math.Max(1, state.PeriodMs);
        var axis = state.Zone.Length > 0 && LocalClock.TryParse(state.Zone, out var zone) ? new PeriodAxis(zone, periodMs)
            : clock.IsFixed ? new PeriodAxis(clock, periodMs) : PeriodAxis.InLocalTime(clock, periodMs);
        if (axis == Context.Axis) axis = Context.Axis;
        var saved = new GridColumns
        {
            Axis = axis, EndLocalMs = state.EndLocalMs, AlignNewest = state.AlignNewest, WithT = state.WithT, Ends = (PeriodEnds)state.Ends,
            RecordMs = state.RecordMs, Ranks = RestoreRanks(state, rows, count), HasEarly = GridPlacement.HaveEarly(times, state.PeriodMs),
            Keys = Context.Rows.KeyList(state.Keys.Select(key => key.ToByteArray()).ToList()), Count = count,
            RowTimes = GridColumns.IrregularTimes(times, state.EndLocalMs, state.PeriodMs), OldestRowMs = state.RowTimesLocalMs.Min(),
            Keyed = Plan.Series.Select(series => Restore(state, series.Source, true, rows, count)
                ?? GridColumn.Of(Missing(count, state.Keys.Count), state.Keys.Count, null)).ToArray(),
            Single = Plan.RowSeries.Select(series => Restore(state, series.Source, false, rows, count)).ToArray(),
        };
        var fits = count == Topic.Window && axis == Context.Axis
            && saved.AlignNewest == (Topic.Align == GridAlignment.Newest) && (Plan.KeysSlot >= 0 || saved.Keys.Length == 0);
        grid = fits ? saved : Rebuild(saved, Context.Axis, Topic.Window);
        MarkChanged();
    }

    protected override InputFragment ShapeCore()
    {
        var shown = (settled?.Join(grid!, withRanks: false) ?? grid!).WithoutPartialSeries();
        return new GridFragment(Topic, shown, GridFragment.NamesOf(Plan, shown)).NestUnder(Topic.ShapeField);
    }

    private GridColumns? Rebuild(GridColumns held, PeriodAxis axis, int periods, Func<long, bool>? keep = null)
    {
        var rows = Context.Rows;
        held.CopyRows(rows, axis, keep);
        var placed = GridColumns.Place(Topic, rows, axis, periods);
        rows.Clear();
        return placed is null ? null : placed with { Ends = held.Ends };
    }

    // A producer that writes 24:00 labels all periods by their end, including the earlier ones.
    private PeriodEnds EndsOf(GridRows rows) => Topic.Align switch
    {
        GridAlignment.End => PeriodEnds.Declared,
        GridAlignment.Period when rows.HasEndOfDay || grid?.Ends == PeriodEnds.Seen => PeriodEnds.Seen,
        _ => PeriodEnds.Unnamed,
    };

    private GridColumns Merge(GridRows rows, PeriodAxis axis)
    {
        if (grid is null) return GridColumns.Place(Topic, rows, axis, Topic.Window)!;
        var held = grid;
        // Rows with only station-level values do not describe the guns, so they must not remove any gun.
        if (Topic.Mode == UpdateMode.Replace && (rows.HasKeyLists || grid.Keys.Length == 0))
        {
            if (WithoutRangeOf(rows, axis) is not { } others) return grid;
            held = others;
        }
        else if (rows.Rows.Length > 1 && grid.Axis == axis)
        {
            held = ResentRows.Deduplicate(grid, rows);
        }

        if (rows.Rows.IsEmpty) return held;
        if (GridSplice.Join(held, GridColumns.Place(Topic, rows, axis, held.Count, isWhole: false)!) is { } joined) return joined;
        held.CopyRows(rows, axis);
        var merged = GridColumns.Place(Topic, rows, axis, held.Count)!;
        return rows.IsNewest || !merged.ValueEquals(grid) ? merged : grid;
    }

    // Returns the grid without the periods that these rows span, or null if a newer record has already written to those periods.
    private GridColumns? WithoutRangeOf(GridRows rows, PeriodAxis axis)
    {
        var (first, last) = rows.TimeRange;
        var (from, until) = GridPlacement.SpanOf(first, last, Topic, axis.PeriodMs);
        return grid!.Without(grid.Axis.Of(axis.UtcMs(from)), grid.Axis.Of(axis.UtcMs(until)), rows.Rows[0].RecordMs);
    }

    // Warns if a new row has about a thousand times the previous maximum, which suggests another unit. A station without history is
    // compared with the other stations. Their maximum may be low, so this comparison applies only to values that hardly any station
    // reaches.
    private void WarnUnitJump(GridRows rows, GridColumns? held)
    {
        var before = new double[Plan.Series.Length + Plan.RowSeries.Length];
        var others = Context.Largest;
        var newestMs = held?.NewestRowMs ?? long.MinValue;
        foreach (ref readonly var row in rows.Rows)
        {
            if (row.LocalMs <= newestMs) continue;
            var at = row.Start;
            for (var series = 0; series < before.Length; series++)
            {
                var isKeyed = series < Plan.Series.Length;
                var largest = 0.0;
                for (var end = at + (isKeyed ? row.Keys.Length : 1); at < end; at++)
                    if (rows.Numbers[at].Value > largest) largest = rows.Numbers[at].Value;
                var column = isKeyed ? held?.Keyed[series] : held?.Single[series - Plan.Series.Length];
                // The newest period usually rules out a jump, which avoids scanning the whole column.
                if (column is not null && largest > column.Largest(held!.Count - 1, 1) * JumpFrom)
                    before[series] = Math.Max(before[series], Math.Max(column.Largest(0, held.Count), settled?.Largest(series) ?? 0));
                (string How, double Than)? jump = IsJump(largest, before[series]) ? ("earlier values reached", before[series])
                    : held is null && before[series] == 0 && largest >= HugeKw && IsJump(largest, others[series])
                    ? ("other stations reached", others[series])
                    : null;
                if (jump is var (how, than))
                {
                    ref var warnings = ref Context.Times.Warn();
                    warnings.OtherUnit++;
                    warnings.UnitHint = string.Create(
                        System.Globalization.CultureInfo.InvariantCulture, $"{largest:0.###}, but {how} at most {than:0.###}");
                    return;
                }

                before[series] = Math.Max(before[series], largest);
                others[series] = Math.Max(others[series], largest);
            }
        }

        static bool IsJump(double value, double before) => before > 0 && value / before is >= JumpFrom and <= JumpTo;
    }

    /// <summary>
    /// Describes a series that has no number in the newest period although another series has one, and the value that replaces it. Also
    /// describes a key list that no row has. Null if nothing is missing.
    /// </summary>
    public override string? MissingSeries
    {
        get
        {
            if (grid is null) return null;
            string? lacking = null;
            var hasNumbers = false;
            for (var series = 0; series < grid.Keyed.Length; series++)
            {
                if (grid.Keyed[series].HasNumber(grid.Count - 1)) hasNumbers = true;
                else lacking ??= Plan.Series[series].Source;
            }

            if (Plan.KeysSlot >= 0 && KeyCount == 0 && Array.TrueForAll(grid.Single, column => column is null))
                return $"{Topic.Grid!.Keys} and no values";
            return lacking is null || !hasNumbers ? null
                : $"{lacking} (filled {(Topic.Fill switch { FillStrategy.Zero => "with 0", FillStrategy.Missing => "with null", _ => "per \"fill\"" })})";
        }
    }

    /// <summary>
    /// Warns about a missing series once for all stations, because some platforms never send it. A grid without keys causes no warning,
    /// because some platforms report an idle station that way.
    /// </summary>
    private void WarnMissingSeries()
    {
        if (grid is { Keys.Length: > 0 } && MissingSeries is { } lacking && Context.ReportedMissing.Add(lacking))
            Context.Times.Warn().MissingSeries = lacking;
    }

    // Power far above the capacity of the station's grid connection is probably in another unit.
    private void WarnBeyondCapacity(NamedItems<TopicWindow> siblings)
    {
        const double Factor = 30;
        if (grid is null) return;
        foreach (var window in siblings.All)
        {
            if (!window.Context.Plan.HasCapacity) continue;
            var power = LargestOfNewestPeriod(grid);
            if (power < Factor) return;
            if (window.TryShape() is not { } known || !known.Names.Contains(WindowPlan.Capacity)) continue;
            if (!Utf8Parser.TryParse(known.GetJson(WindowPlan.Capacity).Span, out double capacity, out _) || capacity <= 0) continue;
            if (power < capacity * Factor) return;
            ref var warnings = ref Context.Times.Warn();
            warnings.OtherUnit++;
            warnings.UnitHint = string.Create(
                CultureInfo.InvariantCulture, $"{power:0.###}, but {WindowPlan.Capacity} is {capacity:0.###}");
            return;
        }
    }

    private static double LargestOfNewestPeriod(GridColumns columns) =>
        columns.Keyed.Concat(columns.Single).Max(column => column?.Largest(columns.Count - 1, 1) ?? 0);

    private void WarnEmptyRows(int count)
    {
        ref var warnings = ref Context.Times.Warn();
        warnings.EmptyRows += count;
        warnings.AbsentField = Topic.Grid!.Keys ?? Plan.RowSeries[0].Source;
    }

    private void WarnRepeatedTime(GridRows rows, GridColumns placed, ReadOnlySpan<ReadOnlyMemory<byte>> items)
    {
        ref var warnings = ref Context.Times.Warn();
        warnings.Repeated += rows.Repeated;
        warnings.RepeatedMs = placed.Axis.LocalMs(rows.RepeatedMs);
        // Known causes: daylight saving time ends early on a Sunday, each cabinet sends its own hourly row, or a meter repeats an hour and
        // skips the next.
        var shown = DateTime.UnixEpoch.AddMilliseconds(warnings.RepeatedMs);
        var behind = placed.Count - (placed.EndLocalMs - LocalClock.Floor(rows.RepeatedMs, placed.PeriodMs)) / placed.PeriodMs;
        warnings.RepeatedHint = placed.Axis.Clock.IsFixed && shown is { DayOfWeek: DayOfWeek.Sunday, Hour: < 4 }
            ? "If daylight saving time ended at that time, set \"timeZone\" to an IANA time zone"
            : rows.Repeated > 1 && rows.Repeated * 2 >= rows.Rows.Length && Plan.KeysSlot >= 0
            ? Context.KeysAdvice[1] ??= GridAdvice.Advise(Plan, items)
            : behind >= 0 && behind < placed.Count && !placed.HasRow((int)behind)
            ? "The next period has no row, so one of these rows may belong to it"
            : null;
    }

    private string AdviseTime(ReadOnlySpan<ReadOnlyMemory<byte>> items) =>
        "With \"time\": \"record\", all rows of a record have the same timestamp. "
        + (GridAdvice.FindTime(Plan, items[0].Span, items[^1].Span) is { } field
            ? $"Set \"time\": \"{field}\" to use the timestamp of each row"
            : "Each row must have its own timestamp field");

    /// <summary>Returns a row's time in UTC, capped at the time when the window was last updated.</summary>
    private long EffectiveMs(GridColumns held, long localMs) => Math.Min(held.Axis.UtcMs(localMs), appliedMs);

    private static void Save(GridColumns held, GridColumn column, string source, bool keyed, StateWriter state)
    {
        var mark = state.Length;
        var rows = held.RowCount;
        var width = column.Width;
        var at = rows * width;
        for (var row = held.Count - 1; column.Exact is not null && row >= 0; row--)
        {
            if (!held.HasRow(row)) continue;
            at -= width;
            for (var key = width - 1; key >= 0; key--)
            {
                if (!column.Exact.TryGetValue(row * width + key, out var text)) continue;
                var number = state.Length;
                state.Bytes(ExactNumberState.TextFieldNumber, text);
                state.Number(ExactNumberState.IndexFieldNumber, at + key);
                state.Close(GridColumnState.ExactFieldNumber, number);
            }
        }

        if (rows * width > 0)
        {
            var bytes = state.Length;
            var values = MemoryMarshal.Cast<byte, double>(state.Reserve(rows * width * sizeof(double)));
            for (int row = 0, to = 0; row < held.Count; row++)
            {
                // Copy consecutive rows in one call.
                var from = row;
                while (row < held.Count && held.HasRow(row)) row++;
                column.CopyTo(from * width, values.Slice(to, (row - from) * width));
                to += (row - from) * width;
            }

            state.Close(GridColumnState.ValuesFieldNumber, bytes);
        }

        state.Number(GridColumnState.KeyedFieldNumber, keyed ? 1 : 0);
        state.Text(GridColumnState.SourceFieldNumber, source);
        state.Close(GridState.ColumnsFieldNumber, mark);
    }

    private static GridColumn? Restore(GridState state, string source, bool keyed, int[] rows, int count)
    {
        if (state.Columns.FirstOrDefault(column => column.Source == source && column.Keyed == keyed) is not { } saved) return null;
        var width = keyed ? state.Keys.Count : 1;
        var values = Missing(count, width);
        var stored = MemoryMarshal.Cast<byte, double>(saved.Values.Span);
        for (var i = 0; i < rows.Length; i++) stored.Slice(i * width, width).CopyTo(values.AsSpan(rows[i] * width));
        if (saved.Exact.Count == 0) return GridColumn.Of(values, width, null);
        var exact = new Dictionary<int, byte[]>();
        foreach (var number in saved.Exact) exact[rows[number.Index / width] * width + number.Index % width] = number.Text.ToByteArray();
        return GridColumn.Of(values, width, exact);
    }

    private static double[] Missing(int count, int width)
    {
        var values = new double[count * width];
        Array.Fill(values, double.NaN);
        return values;
    }
}
