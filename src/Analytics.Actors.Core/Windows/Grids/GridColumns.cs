using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// The content of a grid window: rows placed on consecutive periods that end at the newest row. The data is stored in contiguous columns,
/// oldest period first. The grid is immutable, so a window and the inputs built from it can share it.
/// </summary>
internal sealed record GridColumns
{
    /// <summary>The value in <see cref="RowTimes"/> for a period without a row.</summary>
    public const long NoRow = long.MinValue;

    /// <summary>The time axis of the periods and rows.</summary>
    public required PeriodAxis Axis { get; init; }

    /// <summary>The position of the newest period on the axis.</summary>
    public required long EndLocalMs { get; init; }
    public long PeriodMs => Axis.PeriodMs;
    public required bool AlignNewest { get; init; }
    public required bool WithT { get; init; }

    /// <summary>The keys as JSON text, in order of first appearance.</summary>
    public required byte[][] Keys { get; init; }

    /// <summary>
    /// The axis time of each period's row, or <see cref="NoRow"/>. Null if every period has a row with exactly the period's time.
    /// </summary>
    public required long[]? RowTimes { get; init; }

    /// <summary>
    /// The timestamp of the records that provided the rows, in Unix milliseconds. Applies only if <see cref="Ranks"/> is null.
    /// </summary>
    public long RecordMs { get; init; }

    /// <summary>
    /// The rank of each period, or for each period the rank of every key followed by the rank of the station-level series. Null if
    /// <see cref="RecordMs"/> determines all ranks.
    /// </summary>
    public long[]? Ranks { get; init; }

    /// <summary>Whether the rows are labelled by the ends of their periods. The grid places them at the period starts either way.</summary>
    public PeriodEnds Ends { get; init; }

    /// <summary>True if a row may belong to the period after the one that contains its time. See <see cref="GridPlacement"/>.</summary>
    public bool HasEarly { get; init; }

    /// <summary>The per-key series, in configuration order.</summary>
    public required GridColumn[] Keyed { get; init; }

    /// <summary>The station-level series, in configuration order. An entry is null if no row has the series.</summary>
    public required GridColumn?[] Single { get; init; }

    /// <summary>The number of periods, with or without a row.</summary>
    public required int Count { get; init; }

    /// <summary>Returns the time of a period's row, or <see cref="NoRow"/>.</summary>
    public long RowTimeMs(int row) => RowTimes is null ? PeriodLocalMs(row) : RowTimes[row];

    public bool HasRow(int row) => RowTimes is null || RowTimes[row] != NoRow;

    /// <summary>The number of periods that have a row.</summary>
    public int RowCount => RowTimes is null ? Count : Count - RowTimes.AsSpan().Count(NoRow);

    /// <summary>The time of the oldest row.</summary>
    public required long OldestRowMs { get; init; }

    /// <summary>The time of the newest row.</summary>
    public long NewestRowMs => RowTimes?.Max() ?? EndLocalMs;

    /// <summary>True if some period has values from several rows.</summary>
    public bool HasRanksPerKey => Ranks?.Length > Count;

    public long SizeBytes
    {
        get
        {
            long bytes = (RowTimes?.Length ?? 0) * sizeof(long);
            foreach (var key in Keys) bytes += key.Length + 32L;
            foreach (var column in Keyed) bytes += column.SizeBytes;
            foreach (var column in Single) bytes += column?.SizeBytes ?? 0;
            return bytes;
        }
    }

    public long PeriodLocalMs(int row) => EndLocalMs - (Count - 1 - row) * PeriodMs;

    /// <summary>Returns the rank that decides between two values for the same cell. See <see cref="GridRank"/>.</summary>
    /// <param name="slot">The index of a key, or the key count for the station-level series.</param>
    public long RankOf(int row, int slot) => Ranks is null ? GridRank.Of(RowTimeMs(row), RecordMs, PeriodLocalMs(row))
        : Ranks.Length == Count ? Ranks[row]
        : Ranks[row * (Keys.Length + 1) + slot];

    /// <summary>
    /// Places rows on a grid, or returns null if there are none. If a period has several rows, the newest wins and the others supply its
    /// missing values.
    /// </summary>
    /// <param name="isWhole">True to include all <paramref name="periods"/>. False to include only those from the oldest to the newest
    /// row.</param>
    public static GridColumns? Place(TopicConfiguration topic, GridRows rows, PeriodAxis axis, int periods, bool isWhole = true)
    {
        if (rows.Rows.IsEmpty) return null;
        var places = GridPlacement.Of(rows, topic, axis.PeriodMs, periods, isWhole);
        var columnOfKey = ColumnsOfKeys(rows, places, out var keys);
        var keyed = new GridColumn[topic.Grid!.KeyedSeries.Count];
        for (var series = 0; series < keyed.Length; series++) keyed[series] = PlaceKeyed(rows, places, series, columnOfKey, keys.Length);
        var single = new GridColumn?[topic.Grid.RowSeries.Count];
        for (var series = 0; series < single.Length; series++) single[series] = PlaceSingle(rows, places, keyed.Length, series);
        var (oldest, newest) = (long.MaxValue, default(GridRows.Row) with { LocalMs = long.MinValue });
        foreach (var row in places.Newest)
        {
            if (row < 0) continue;
            oldest = Math.Min(oldest, rows.Rows[row].LocalMs);
            if (rows.Rows[row].LocalMs > newest.LocalMs) newest = rows.Rows[row];
        }

        var (recordMs, ranks) = GridRank.Of(rows, places, axis.PeriodMs, columnOfKey, keys.Length);
        return new GridColumns
        {
            OldestRowMs = oldest, RecordMs = recordMs, Ranks = ranks, HasEarly = places.HasEarly,
            Axis = axis, EndLocalMs = places.EndLocalMs, AlignNewest = topic.Align == GridAlignment.Newest, WithT = newest.WithT,
            Count = places.Newest.Length,
            Keys = keys, RowTimes = Times(rows, places, axis.PeriodMs), Keyed = keyed, Single = single,
        };
    }

    /// <summary>
    /// Copies the rows whose time <paramref name="keep"/> accepts, so that they can be placed again on an axis. A key without a number in
    /// any kept row is dropped.
    /// </summary>
    public void CopyRows(GridRows rows, PeriodAxis axis, Func<long, bool>? keep = null)
    {
        var ids = new int[Keys.Length];
        for (var key = 0; key < ids.Length; key++)
            ids[key] = rows.Keys.IdOf(Keys[key], ItemValidator.Kind(Keys[key]));
        rows.BeginExisting(ids);
        // A period with values from several records is copied as several rows.
        var present = new List<int>(ids.Length);
        for (var row = 0; row < Count; row++)
        {
            if (!HasRow(row) || keep?.Invoke(RowTimeMs(row)) == false) continue;
            present.Clear();
            for (var key = 0; key < ids.Length; key++)
                if (HasNumber(row, key)) present.Add(key);
            if (!HasRanksPerKey)
            {
                AddRow(row, present, true, Ranks?[row], RowTimeMs(row));
                continue;
            }

            foreach (var key in present) AddRow(row, [key], false, RankOf(row, key), null);
            var own = RankOf(row, Keys.Length);
            if (own != GridRank.None) AddRow(row, [], true, own, null);
            else if (present.Count == 0) AddRow(row, [], true, null, RowTimeMs(row));
        }

        void AddRow(int row, List<int> keys, bool isOwn, long? rank, long? timeMs)
        {
            var start = rows.Numbers.Length;
            foreach (var column in Keyed)
                foreach (var key in keys) AddNumber(rows, column, row * column.Width + key);
            foreach (var column in Single)
            {
                if (column is null || !isOwn) rows.AddMissing(1);
                else AddNumber(rows, column, row);
            }

            var placeMs = PeriodLocalMs(row);
            var (ownMs, recordMs) = rank is { } known && GridRank.Times(known) is var times
                ? (placeMs + times.Row, placeMs + times.Record)
                : (placeMs, RecordMs);
            ownMs = timeMs ?? ownMs;
            rows.Add(new GridRows.Row(axis == Axis ? ownMs : axis.Of(Axis.UtcMs(ownMs)), recordMs, WithT,
                keys.Count == ids.Length ? ids : [.. keys.Select(key => ids[key])], start));
        }
    }

    /// <summary>
    /// Returns the grid without the rows in a time range, for a merge. Returns null if one of those rows comes from a later record.
    /// </summary>
    public GridColumns? Without(long fromMs, long untilMs, long recordMs)
    {
        long[]? times = null;
        for (var row = 0; row < Count; row++)
        {
            if (!HasRow(row) || RowTimeMs(row) < fromMs || RowTimeMs(row) > untilMs) continue;
            if (RecordMsOf(row) > recordMs) return null;
            times ??= RowTimes?.ToArray() ?? [.. Enumerable.Range(0, Count).Select(PeriodLocalMs)];
            times[row] = NoRow;
        }

        return times is null ? this : this with { RowTimes = times };
    }

    /// <summary>Returns the timestamp of the newest record with a value in this period.</summary>
    public long RecordMsOf(int row)
    {
        if (Ranks is null) return RecordMs;
        var slots = Ranks.Length / Count;
        var newest = long.MinValue;
        foreach (var rank in Ranks.AsSpan(row * slots, slots))
            if (rank != GridRank.None) newest = Math.Max(newest, PeriodLocalMs(row) + GridRank.Times(rank).Record);
        return newest;
    }

    public bool HasSingleNumber(int row)
    {
        foreach (var column in Single)
            if (column?.IsMissing(row) == false) return true;
        return false;
    }

    public bool HasNumber(int row, int key)
    {
        foreach (var column in Keyed)
            if (!column.IsMissing(row * column.Width + key)) return true;
        return false;
    }

    /// <summary>Returns the grid shifted to another convention for labelling periods.</summary>
    public GridColumns WithEnds(PeriodEnds ends)
    {
        var byMs = (ends == PeriodEnds.Unnamed ? PeriodMs : 0) - (Ends == PeriodEnds.Unnamed ? PeriodMs : 0);
        return this with
        {
            Ends = ends, EndLocalMs = EndLocalMs + byMs, OldestRowMs = OldestRowMs + byMs,
            RowTimes = RowTimes is null ? null : Array.ConvertAll(RowTimes, time => time == NoRow ? NoRow : time + byMs),
            Ranks = Ranks is null ? null : Array.ConvertAll(Ranks, rank => rank == GridRank.None ? rank : rank - byMs),
        };
    }

    /// <summary>
    /// Returns the grid without the station-level series that start later or end earlier than the gun series. Filling those periods would
    /// contradict the guns' values.
    /// </summary>
    public GridColumns WithoutPartialSeries()
    {
        if (Keys.Length == 0 || Array.TrueForAll(Single, column => column?.HasMissing() != true)) return this;
        return this with { Single = Array.ConvertAll(Single, column => column?.HasMissing() == true && IsPartial(column) ? null : column) };

        bool IsPartial(GridColumn column)
        {
            var (first, last) = (0, Count - 1);
            while (first < Count && column.IsMissing(first)) first++;
            while (last > first && column.IsMissing(last)) last--;
            // A single missing period at the end is only a gap. Several mean that the series has ended.
            var before = 0;
            var behind = 0;
            for (var row = 0; row < first; row++) before += HasPower(row) ? 1 : 0;
            for (var row = last + 1; row < Count; row++) behind += HasPower(row) ? 1 : 0;
            return before > 0 || behind > 1;
        }

        bool HasPower(int row)
        {
            foreach (var column in Keyed)
                for (var key = 0; key < column.Width; key++)
                    if (column[row * column.Width + key] is not (0 or double.NaN)) return true;
            return false;
        }
    }

    /// <summary>True if both grids have the same numbers from the same rows.</summary>
    public bool ValueEquals(GridColumns other)
    {
        if (EndLocalMs != other.EndLocalMs || Count != other.Count || !AreSameKeys(Keys, other.Keys)) return false;
        // The same ranks can be stored in different forms.
        for (var row = 0; row < Count; row++)
        {
            if (RowTimeMs(row) != other.RowTimeMs(row)) return false;
            for (var slot = 0; slot <= Keys.Length; slot++)
            {
                var hasNumber = slot < Keys.Length ? HasNumber(row, slot) : HasSingleNumber(row);
                if (hasNumber && RankOf(row, slot) != other.RankOf(row, slot)) return false;
            }
        }
        foreach (var (column, same) in Keyed.Concat(Single).Zip(other.Keyed.Concat(other.Single)))
            if (column is null ? same is not null : same is null || !column.ValueEquals(same)) return false;
        return true;
    }

    /// <summary>
    /// Returns a copy of the row times, or null if every row has exactly its period's time and the times need not be stored.
    /// </summary>
    public static long[]? IrregularTimes(ReadOnlySpan<long> rowTimes, long endLocalMs, long periodMs)
    {
        for (var row = 0; row < rowTimes.Length; row++)
            if (rowTimes[row] != endLocalMs - (rowTimes.Length - 1 - row) * periodMs) return rowTimes.ToArray();
        return null;
    }

    public static bool AreSameKeys(byte[][] one, byte[][] other) => ReferenceEquals(one, other) || one.AsSpan().SequenceEqual(other, ByBytes.Instance);

    public static long PeriodOf(TopicConfiguration topic) => Math.Max(1, topic.PeriodMs ?? 3_600_000);

    private static void AddNumber(GridRows rows, GridColumn column, int index) =>
        rows.Add(column.Number(index), column.Exact?.GetValueOrDefault(index));

    private static long[]? Times(GridRows rows, in GridPlacement places, long period)
    {
        var all = rows;
        var newest = places.Newest;
        var isUsual = true;
        for (var row = 0; row < newest.Length && isUsual; row++)
            isUsual = TimeOf(row) == places.EndLocalMs - (newest.Length - 1 - row) * period;
        return isUsual ? null : [.. Enumerable.Range(0, newest.Length).Select(TimeOf)];

        long TimeOf(int row) => newest[row] < 0 ? NoRow : all.Rows[newest[row]].LocalMs;
    }

    // Existing keys keep their order. New keys follow in the order of their first appearance in time.
    private static int[] ColumnsOfKeys(GridRows rows, in GridPlacement places, out byte[][] keys)
    {
        const int Unnamed = -1, Named = -2;
        var columns = new int[rows.Keys.Count];
        Array.Fill(columns, Unnamed);
        var named = new List<int>();
        int[] last = [];
        var order = places.Newest;
        if (places.Others is not null)
        {
            order = [.. order.Where(row => row >= 0), .. places.Others.Select(other => other.Row)];
            Array.Sort(order, rows.Compare);
        }

        foreach (var row in order)
            if (row >= 0) Name(rows.Rows[row].Keys);
        var spellings = new List<byte[]>(named.Count);
        foreach (var key in rows.HeldKeys) Add(key);
        foreach (var key in named) Add(key);
        keys = rows.KeyList(spellings);
        return columns;

        void Name(int[] keysOfRow)
        {
            // The rows of one record share the same key array.
            if (ReferenceEquals(keysOfRow, last)) return;
            foreach (var key in last = keysOfRow)
            {
                if (columns[key] != Unnamed) continue;
                columns[key] = Named;
                named.Add(key);
            }
        }

        void Add(int key)
        {
            if (columns[key] != Named) return;
            columns[key] = spellings.Count;
            spellings.Add(rows.Keys.Spelling(key));
        }
    }

    private static GridColumn PlaceKeyed(GridRows rows, in GridPlacement places, int series, int[] columnOfKey, int width)
    {
        var values = rows.MissingBuffer(places.Newest.Length * width);
        Dictionary<int, byte[]>? exact = null;
        if (places.Others is not null)
            foreach (var (row, place) in places.Others)
                PutRow(rows, rows.Rows[row], series, columnOfKey, values.Slice(place * width, width), place * width, ref exact);
        // Most rows have the same keys in the same order, so they are copied as a block.
        int[]? usual = null;
        var all = rows.Rows;
        var numbers = rows.Numbers;
        for (var place = 0; place < places.Newest.Length; place++)
        {
            if (places.Newest[place] < 0) continue;
            ref readonly var row = ref all[places.Newest[place]];
            var to = values.Slice(place * width, width);
            var isPlain = places.Others is null && rows.Exact is null && row.Keys.Length == width;
            if (isPlain && !ReferenceEquals(row.Keys, usual) && IsInOrder(row.Keys, columnOfKey)) usual = row.Keys;
            if (ReferenceEquals(row.Keys, usual)) numbers.Slice(row.Start + series * width, width).CopyTo(to);
            else PutRow(rows, row, series, columnOfKey, to, place * width, ref exact);
        }

        return GridColumn.Of(values, width, exact);
    }

    private static bool IsInOrder(int[] keys, int[] columnOfKey)
    {
        for (var i = 0; i < keys.Length; i++)
            if (columnOfKey[keys[i]] != i) return false;
        return true;
    }

    private static void PutRow(
        GridRows rows, in GridRows.Row row, int series, int[] columnOfKey, Span<GridNumber> values, int first,
        ref Dictionary<int, byte[]>? exact)
    {
        var start = row.Start + series * row.Keys.Length;
        for (var i = 0; i < row.Keys.Length; i++) Put(rows, start + i, values, columnOfKey[row.Keys[i]], first, ref exact);
    }

    private static GridColumn? PlaceSingle(GridRows rows, in GridPlacement places, int keyedCount, int series)
    {
        var values = rows.MissingBuffer(places.Newest.Length);
        Dictionary<int, byte[]>? exact = null;
        if (places.Others is not null)
            foreach (var (row, place) in places.Others) Put(rows, IndexOf(rows.Rows[row]), values, place, 0, ref exact);
        var hasValue = false;
        for (var place = 0; place < places.Newest.Length; place++)
        {
            if (places.Newest[place] >= 0) Put(rows, IndexOf(rows.Rows[places.Newest[place]]), values, place, 0, ref exact);
            hasValue |= !values[place].IsMissing;
        }

        return hasValue ? GridColumn.Of(values, 1, exact) : null;

        int IndexOf(in GridRows.Row row) => row.Start + keyedCount * row.Keys.Length + series;
    }

    /// <param name="first">The column index of the first value, used as the base of the keys in <paramref name="exact"/>.</param>
    private static void Put(GridRows rows, int from, Span<GridNumber> values, int to, int first, ref Dictionary<int, byte[]>? exact)
    {
        ref readonly var number = ref rows.Numbers[from];
        if (number.IsMissing) return;
        values[to] = number;
        // If a row has a key twice, the last value wins.
        exact?.Remove(first + to);
        if (rows.Exact is not null && rows.Exact.TryGetValue(from, out var text)) (exact ??= [])[first + to] = text;
    }
}

/// <summary>
/// Whether rows label their period by its start or by its end. Labelling by the end is either detected (a time of 24:00) or declared. The
/// numeric values are persisted in the window state.
/// </summary>
internal enum PeriodEnds { Unnamed = 0, Seen = 1, Declared = 2 }
