using System.Buffers;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// Exposes a grid as input fields: the times, the keys and the series. Doubles and JSON are computed on demand and cached weakly, so calls
/// that run at about the same time share them. Thread-safe. Decimal columns are written directly as JSON, which is cheaper than caching the
/// text.
/// </summary>
internal sealed class GridFragment : InputFragment
{
    // The size of a period's time as JSON.
    private const int TimeBytes = 22;

    private readonly GridColumns grid;
    private readonly FillStrategy fill;
    private readonly string[] names;
    private readonly int keysAt;

    private WeakCache<Cache> cache;
    private int filledPeriods = -1;

    public GridFragment(TopicConfiguration topic, GridColumns grid, string[] names)
    {
        this.grid = grid;
        this.names = names;
        fill = topic.Fill;
        keysAt = topic.Grid!.Keys is null ? -1 : 1;
    }

    /// <summary>Returns the field names of a grid. A row series that no row carries is omitted.</summary>
    public static string[] NamesOf(WindowPlan plan, GridColumns grid)
    {
        var configuration = plan.Topic.Grid!;
        List<string> names = [configuration.TimesName];
        if (configuration.Keys is not null) names.Add(configuration.KeysName ?? configuration.Keys);
        foreach (var series in configuration.KeyedSeries) names.Add(series.Name);
        for (var i = 0; i < grid.Single.Length; i++)
            if (grid.Single[i] is not null) names.Add(configuration.RowSeries[i].Name);
        var lastNames = plan.LastNames;
        return lastNames.SequenceEqual(names) ? lastNames : plan.LastNames = [.. names];
    }

    public override IReadOnlyList<string> Names => names;

    internal override long SizeBytes => grid.Count * (TimeBytes + (sizeof(double) * (((long)grid.Keys.Length * grid.Keyed.Length) + grid.Single.Length)));

    internal override FragmentForm Form =>
        new(grid.Axis.PeriodMs, HasKeys: keysAt > 0, UtcOffsetMs: grid.Axis.LocalMs(grid.EndLocalMs) - grid.Axis.UtcMs(grid.EndLocalMs));

    internal override int? FilledPeriods =>
        filledPeriods >= 0 ? filledPeriods : filledPeriods = FindUnmeasured().Sum(range => range.End.Value - range.Start.Value);

    internal override IReadOnlyList<Range> FilledRanges => field ??= fill == FillStrategy.Missing ? [] : FindUnmeasured();

    public override ReadOnlyMemory<byte> GetJson(string name)
    {
        var index = Array.IndexOf(names, name);
        return index < 0 ? default : Json(index);
    }

    public override void WriteJson(string name, IBufferWriter<byte> destination)
    {
        var index = Array.IndexOf(names, name);
        if (index < 0) return;
        if (IsDirectWrite(index)) Write(index, destination);
        else destination.Write(Json(index));
    }

    public override bool TryGetSeries(string name, out NumericSeries series)
    {
        var index = Array.IndexOf(names, name);
        series = default;
        if (index <= Math.Max(0, keysAt)) return false;
        series = new NumericSeries(Filled(index).Values, grid.Count, Column(index).Width);
        return true;
    }

    public override bool TryGetTimes(string name, out ReadOnlyMemory<DateTime> times)
    {
        times = default;
        if (names[0] != name) return false;
        var cached = GetCache();
        if (cached.Times is null)
        {
            var starts = new DateTime[grid.Count];
            for (var row = 0; row < starts.Length; row++) starts[row] = LocalTimeOf(row);
            cached.Times = starts;
        }

        times = cached.Times;
        return true;
    }

    public int Periods => grid.Count;

    /// <summary>Returns the layout of a series, or null if the field is not a series.</summary>
    public (int Columns, bool IsKeyed)? FindSeries(string name) =>
        Array.IndexOf(names, name) is var index && index > Math.Max(0, keysAt) ? (Column(index).Width, index < FirstSingle) : null;

    /// <summary>Copies the values that <see cref="TryGetSeries"/> returns. It allocates nothing unless values must be filled in.</summary>
    public void CopySeries(string name, Span<double> destination)
    {
        var index = Array.IndexOf(names, name);
        if (Column(index).IsFilledBy(fill)) Filled(index).Values.CopyTo(destination);
        else Column(index).CopyTo(0, destination);
    }

    /// <summary>Copies the local time of each period, as seconds since 1970.</summary>
    public void CopyLocalSeconds(Span<long> destination)
    {
        for (var row = 0; row < grid.Count; row++) destination[row] = (long)Math.Floor(grid.Axis.LocalMs(grid.PeriodLocalMs(row)) / 1000.0);
    }

    internal override MeasuredSeries? FindMeasured(string name) =>
        new(grid.Axis, grid.EndLocalMs, grid.Count,
            Array.IndexOf(names, name) is var index && index > Math.Max(0, keysAt) ? Column(index) : null);

    /// <summary>Nests all fields in one object with the given name. Returns this fragment if the name is null.</summary>
    public InputFragment NestUnder(string? name) => name is null ? this : new NestedFragment(name, this);

    private Range[] FindUnmeasured()
    {
        if (Array.Exists(grid.Single, IsComplete) || Array.Exists(grid.Keyed, IsComplete)) return [];
        // The window of a new station begins with many periods without a number.
        var first = Math.Min(grid.Count, Math.Min(FirstRowWithNumber(grid.Single), FirstRowWithNumber(grid.Keyed)));
        List<Range> ranges = first > 0 ? [0..first] : [];
        for (var row = first; row < grid.Count; row++)
        {
            if (grid.HasRow(row) && (HasNumber(grid.Single, row) || HasNumber(grid.Keyed, row))) continue;
            if (ranges is [.., var last] && last.End.Value == row) ranges[^1] = last.Start..(row + 1);
            else ranges.Add(row..(row + 1));
        }

        return [.. ranges];

        static bool IsComplete(GridColumn? column) => column is { Width: > 0 } && !column.HasMissing();
    }

    private static int FirstRowWithNumber(GridColumn?[] columns)
    {
        var row = int.MaxValue;
        foreach (var column in columns) row = Math.Min(row, column?.FirstRowWithNumber ?? int.MaxValue);
        return row;
    }

    private static bool HasNumber(GridColumn?[] columns, int row)
    {
        foreach (var column in columns)
            if (column is not null && column.HasNumber(row)) return true;
        return false;
    }

    private DateTime LocalTimeOf(int row) =>
        DateTime.SpecifyKind(DateTime.UnixEpoch.AddMilliseconds(grid.Axis.LocalMs(grid.PeriodLocalMs(row))), DateTimeKind.Unspecified);

    private FilledColumn Filled(int index)
    {
        var columns = GetCache().Filled;
        if (Volatile.Read(ref columns[index]) is { } known) return known;
        var column = Column(index).Filled(fill);
        Volatile.Write(ref columns[index], column);
        return column;
    }

    private Cache GetCache() => cache.TryGet(out var known) ? known : cache.Set(new Cache(names.Length));

    private GridColumn Column(int index)
    {
        if (index < FirstSingle) return grid.Keyed[index - FirstSingle + grid.Keyed.Length];
        var single = index - FirstSingle;
        foreach (var column in grid.Single)
            if (column is not null && single-- == 0) return column;
        throw new ArgumentOutOfRangeException(nameof(index));
    }

    private int FirstSingle => (keysAt < 0 ? 1 : 2) + grid.Keyed.Length;

    private byte[] Json(int index)
    {
        var texts = GetCache().Json;
        if (Volatile.Read(ref texts[index]) is { } known) return known;
        byte[] text;
        if (index == keysAt)
        {
            text = KeysJson();
        }
        else if (IsDirectWrite(index))
        {
            using var buffer = new PooledBuffer();
            Write(index, buffer);
            text = buffer.ToArray();
        }
        else
        {
            text = ColumnJson(index);
        }

        Volatile.Write(ref texts[index], text);
        return text;
    }

    /// <summary>True if formatting the field directly is as fast as copying cached text.</summary>
    private bool IsDirectWrite(int index) => index == 0 || (index != keysAt && Column(index).IsDecimal);

    private void Write(int index, IBufferWriter<byte> destination)
    {
        if (index == 0) WriteTimes(destination);
        else Column(index)
            .WriteDecimals(grid.Count, index < FirstSingle, Column(index).IsFilledBy(fill) ? Filled(index) : null, destination);
    }

    private void WriteTimes(IBufferWriter<byte> destination)
    {
        const int Length = 22;
        Span<byte> text = stackalloc byte[Length];
        text[0] = (byte)'[';
        text[1] = (byte)'"';
        text[^1] = (byte)'"';
        var day = -1L;
        for (var row = 0; row < grid.Count; row++)
        {
            EventTime.FormatLocal(grid.Axis.LocalMs(grid.PeriodLocalMs(row)), grid.WithT, text[2..^1], ref day);
            text.CopyTo(destination.GetSpan(Length));
            destination.Advance(Length);
            text[0] = (byte)',';
        }

        destination.Write(grid.Count == 0 ? "[]"u8 : "]"u8);
    }

    private byte[] KeysJson()
    {
        var list = new JsonBuilder().StartList();
        foreach (var key in grid.Keys) list.Value(key);
        return list.EndList().ToArray();
    }

    private byte[] ColumnJson(int index)
    {
        var width = Column(index).Width;
        var isKeyed = index < FirstSingle;
        var column = Filled(index);
        var list = new JsonBuilder(column.Values.Length * 4 + grid.Count * 2 + 2).StartList();
        for (var row = 0; row < grid.Count; row++)
        {
            if (isKeyed) list.StartList();
            for (var i = 0; i < width; i++) WriteNumber(list, column, row * width + i);
            if (isKeyed) list.EndList();
        }

        return list.EndList().ToArray();
    }

    private static void WriteNumber(JsonBuilder list, FilledColumn column, int index)
    {
        if (column.Exact is not null && column.Exact.TryGetValue(index, out var text)) list.Value(text);
        else if (double.IsNaN(column.Values[index])) list.Value(JsonText.Null);
        else list.Number(column.Values[index]);
    }

    /// <summary>The values computed so far, indexed like the field names. A missing value is computed again.</summary>
    private sealed class Cache(int fieldCount)
    {
        public FilledColumn?[] Filled { get; } = new FilledColumn?[fieldCount];
        public byte[]?[] Json { get; } = new byte[]?[fieldCount];
        public DateTime[]? Times { get; set; }
    }
}
