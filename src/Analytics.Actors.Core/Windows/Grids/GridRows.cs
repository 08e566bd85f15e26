using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// A buffer of parsed rows that are about to be placed on a grid. Each row has a time, keys and consecutive numbers: one per key for each
/// keyed series, then one for each row series. NaN marks a missing value. The instance is reused for the next station event.
/// </summary>
internal sealed class GridRows(WindowPlan plan)
{
    /// <summary>One parsed row.</summary>
    /// <param name="LocalMs">The row's position on the grid's time axis.</param>
    /// <param name="RecordMs">The timestamp of the row's record, in Unix milliseconds.</param>
    /// <param name="WithT">True if the time was written with a T.</param>
    /// <param name="Keys">The ids of the row's keys in <see cref="Keys"/>.</param>
    /// <param name="Start">The index of the row's first number in <see cref="Numbers"/>.</param>
    public readonly record struct Row(long LocalMs, long RecordMs, bool WithT, int[] Keys, int Start);

    private readonly GridRowLayout layout = new(plan);
    private Row[] rows = [];
    private GridNumber[] numbers = [];
    private GridNumber[] column = [];
    private int rowCount, numberCount;
    private byte[] lastKeyList = [];
    private int[] lastKeys = [];
    private bool isKeyRepeated;

    /// <summary>The rejection of a row that has different values for one key.</summary>
    public static Rejection SameKey { get; } = new("same-key", "The row has different values for one key.");
    private byte[][] keyList = [];

    // The keys of a row whose key list is present but empty.
    private static readonly int[] EmptyKeys = new int[0];
    private int heldFrom = int.MaxValue;

    // The 1-based position of each key in a row. All entries are 0 between uses.
    private int[] places = [];

    public ReadOnlySpan<Row> Rows => rows.AsSpan(0, rowCount);
    /// <summary>The times of the oldest and the newest row.</summary>
    public (long FirstMs, long LastMs) TimeRange
    {
        get
        {
            var (first, last) = (long.MaxValue, long.MinValue);
            foreach (ref readonly var row in Rows) (first, last) = (Math.Min(first, row.LocalMs), Math.Max(last, row.LocalMs));
            return (first, last);
        }
    }

    public KeyTable Keys { get; } = new();

    /// <summary>True if any parsed row has a key list, even an empty one.</summary>
    public bool HasKeyLists { get; private set; }

    /// <summary>
    /// True if a record of the topic has held several rows for one station. The record timestamp then cannot serve as the row time.
    /// </summary>
    public bool HasSeenMultiRow { get; set; }

    /// <summary>True if any row labels its period by the end, with the time 24:00.</summary>
    public bool HasEndOfDay { get; private set; }

    /// <summary>The number of parsed rows that were superseded by a row with the same time and different values.</summary>
    public int Repeated { get; private set; }

    /// <summary>The time of the first row counted in <see cref="Repeated"/>.</summary>
    public long RepeatedMs { get; private set; }

    /// <summary>The keys of the rows that the window already holds, in the window's order.</summary>
    public int[] HeldKeys { get; private set; } = [];

    public ReadOnlySpan<GridNumber> Numbers => numbers.AsSpan(0, numberCount);

    /// <summary>The text of each number that a double cannot represent exactly, by index in <see cref="Numbers"/>.</summary>
    public Dictionary<int, byte[]>? Exact { get; private set; }

    /// <summary>Returns a scratch buffer filled with missing values, in which the caller assembles one column.</summary>
    public Span<GridNumber> MissingBuffer(int count)
    {
        if (column.Length < count) Resize(ref column, 0, count);
        var buffer = column.AsSpan(0, count);
        buffer.Fill(new GridNumber(double.NaN));
        return buffer;
    }

    /// <summary>Returns the keys as an immutable array, so that stations with the same guns can share it.</summary>
    public byte[][] KeyList(List<byte[]> keys)
    {
        var isLast = keys.Count == keyList.Length;
        for (var i = 0; isLast && i < keyList.Length; i++) isLast = keys[i].AsSpan().SequenceEqual(keyList[i]);
        return isLast ? keyList : keyList = [.. keys];
    }

    /// <summary>Removes all rows and returns the buffers to the pool, so that no memory is retained between station events.</summary>
    public void Clear()
    {
        Resize(ref rows, 0, 0);
        Resize(ref numbers, 0, 0);
        Resize(ref column, 0, 0);
        rowCount = 0;
        numberCount = 0;
        Exact = null;
        HasKeyLists = false;
        HasEndOfDay = false;
        heldFrom = int.MaxValue;
        HeldKeys = [];
        Repeated = 0;
        lastKeyList = [];
        lastKeys = [];
        Keys.Clear();
        layout.Reset();
    }

    /// <summary>Adds a row without validation.</summary>
    public void Add(Row row)
    {
        if (rowCount == rows.Length) Resize(ref rows, rowCount, Math.Max(256, rowCount * 2));
        rows[rowCount++] = row;
    }

    /// <summary>Marks the rows that are added next as rows that the window already holds.</summary>
    public void BeginExisting(int[] keys)
    {
        heldFrom = rowCount;
        HeldKeys = keys;
    }

    /// <summary>Moves all rows back by one period, for rows that label their period by its end.</summary>
    public void MoveBack(long period)
    {
        foreach (ref var row in rows.AsSpan(0, rowCount)) row = row with { LocalMs = row.LocalMs - period };
    }

    /// <summary>True if a parsed row is the newest row of some period after the merge with the window's rows.</summary>
    public bool IsNewest { get; private set; }

    /// <summary>Records which rows are the newest of their periods.</summary>
    public void TrackNewest(int[] newest) => IsNewest = heldFrom != int.MaxValue && Array.Exists(newest, row => row >= 0 && IsParsed(row));

    // True for a newly parsed row, false for a row that the window already held.
    private bool IsParsed(int row) => row < heldFrom;

    /// <summary>Orders rows by event time, then by record timestamp, then by log position. The greater row takes precedence.</summary>
    public int Compare(int one, int other)
    {
        ref readonly var left = ref rows[one];
        ref readonly var right = ref rows[other];
        var order = left.LocalMs.CompareTo(right.LocalMs);
        if (order == 0) order = left.RecordMs.CompareTo(right.RecordMs);
        if (order == 0) order = IsParsed(one).CompareTo(IsParsed(other));
        return order == 0 ? one.CompareTo(other) : order;
    }

    /// <summary>True if the newer row has a number wherever the older row may have one.</summary>
    public bool Covers(int newer, int older)
    {
        if (!rows[newer].Keys.AsSpan().SequenceEqual(rows[older].Keys)) return false;
        foreach (ref readonly var number in NumbersOf(rows[newer]))
            if (number.IsMissing) return false;
        return true;
    }

    public bool HasNumbers
    {
        get
        {
            for (var row = 0; row < rowCount; row++)
                if (HasNumber(row)) return true;
            return false;
        }
    }

    public bool HasNumber(int row) => HasNumber(NumbersOf(rows[row]));

    /// <summary>
    /// Returns true if the row has a number for the key at this index. The index after the last key selects the row series.
    /// </summary>
    public bool HasNumber(int row, int key)
    {
        var numbersOf = NumbersOf(rows[row]);
        var keys = rows[row].Keys.Length;
        if (key == keys) return HasNumber(numbersOf[(plan.Series.Length * keys)..]);
        for (var series = 0; series < plan.Series.Length; series++)
            if (!numbersOf[series * keys + key].IsMissing) return true;
        return false;
    }

    /// <summary>Counts rows that arrived together and have the same time but conflicting values.</summary>
    public void CountConflict(int older, int newer)
    {
        if (heldFrom != int.MaxValue || rows[older].LocalMs != rows[newer].LocalMs || !Contradict(rows[older], rows[newer])) return;
        if (Repeated++ == 0) RepeatedMs = rows[older].LocalMs;
    }

    /// <summary>True if a row contradicts the row before it, or the last row with one of its keys.</summary>
    public bool HasConflictingRows()
    {
        Dictionary<int, int> lastRows = [];
        for (var row = 0; row < rowCount; row++)
        {
            var current = rows[row];
            var earlier = current.Keys.Select(key => lastRows.GetValueOrDefault(key, -1)).Append(row - 1).Where(other => other >= 0).Distinct();
            if (earlier.Any(other => Contradict(rows[other], current))) return true;
            foreach (var key in current.Keys) lastRows[key] = row;
        }

        return false;
    }

    public void Remove(bool[] which)
    {
        var kept = 0;
        for (var row = 0; row < rowCount; row++)
            if (!which[row]) rows[kept++] = rows[row];
        rowCount = kept;
    }

    /// <summary>Appends a number to the row under construction.</summary>
    public void Add(GridNumber number, byte[]? exactText = null)
    {
        if (exactText is not null) (Exact ??= [])[numberCount] = exactText;
        if (numberCount == numbers.Length) Resize(ref numbers, numberCount, Math.Max(1024, numberCount * 2));
        numbers[numberCount++] = number;
    }

    /// <summary>Parses one item as a row. Returns null if the row was added or has exceeded its TTL.</summary>
    /// <param name="recordTimeMs">The record timestamp, for topics whose rows have no time field.</param>
    public Rejection? Read(ReadOnlySpan<byte> item, EventTimeValidator times, PeriodAxis axis, long recordTimeMs)
    {
        var start = numberCount;
        var keys = lastKeys;
        if (layout.TryRead(item, lastKeys.Length, this, out var written)
            && (layout.HasKeys || plan.KeysSlot < 0 || HasNumber(Numbers[start..])))
        {
            if (!layout.HasKeys) keys = [];
        }
        else
        {
            RollBack(start);
            if (ReadWithFallback(item, times, out written, out keys) is { } reason) return reason;
        }

        if (plan.HasNumberRules && ApplyRules(start, keys.Length)) times.Warn().OutOfRange++;
        if (isKeyRepeated && ReferenceEquals(keys, lastKeys) && HasConflictingKeys(start, keys))
        {
            RollBack(start);
            return SameKey;
        }

        var timeMs = plan.TimeSlot < 0 ? recordTimeMs : times.UtcOf(written);
        if (times.IsAhead(timeMs) || times.IsTooOld(timeMs))
        {
            RollBack(start);
            return times.IsAhead(timeMs) ? TooFarAhead(timeMs) : null;
        }

        HasKeyLists |= layout.HasKeys;
        HasEndOfDay |= written.IsEndOfDay;
        Add(new Row(axis.Of(timeMs), recordTimeMs, written.WithT, keys, start));
        return null;
    }

    /// <summary>
    /// Removes the rows without keys and values, which stations send while their guns do not report. Returns the number of removed rows.
    /// </summary>
    public int RemoveEmpty()
    {
        if (!HasKeyLists) return 0;
        var which = new bool[rowCount];
        var count = 0;
        for (var row = 0; row < rowCount; row++)
            if (which[row] = ReferenceEquals(rows[row].Keys, EmptyKeys) && !HasNumber(row)) count++;
        if (count > 0) Remove(which);
        return count;
    }

    private bool HasConflictingKeys(int start, int[] keys)
    {
        Dictionary<int, int> firstPlaces = [];
        for (var place = 0; place < keys.Length; place++)
        {
            if (firstPlaces.TryAdd(keys[place], place)) continue;
            for (var at = start; at < start + (plan.Series.Length * keys.Length); at += keys.Length)
                if (!numbers[at + firstPlaces[keys[place]]].Value.Equals(numbers[at + place].Value)) return true;
        }

        return false;
    }

    // Returns true if any number is out of range.
    private bool ApplyRules(int start, int keyCount)
    {
        var isAnyOutOfRange = false;
        foreach (var series in plan.Series) Apply(series, keyCount);
        foreach (var series in plan.RowSeries) Apply(series, 1);
        return isAnyOutOfRange;

        void Apply(FieldPlan series, int count)
        {
            for (; count > 0; count--, start++)
            {
                if (series.Numbers is not { } rules || numbers[start].IsMissing) continue;
                var value = rules.Apply(numbers[start].Value, out var isOutOfRange);
                isAnyOutOfRange |= isOutOfRange;
                if (value == numbers[start].Value) continue;
                Exact?.Remove(start);
                numbers[start] = GridNumber.Of(value);
            }
        }
    }

    // Parses the row strictly first. If that fails, retries leniently and without the guns whose key is null.
    private Rejection? ReadWithFallback(ReadOnlySpan<byte> item, EventTimeValidator times, out ParsedTime written, out int[] keys)
    {
        var start = numberCount;
        if (ReadAny(item, out written, out keys) is not { } reason) return null;
        RollBack(start);
        var normalized = LenientReader.Read(item.ToArray(), plan.Schema) is { } repaired ? repaired.Span : item;
        var withoutNullKeys = NullKeys.Remove(plan, normalized);
        if (withoutNullKeys is null && normalized.SequenceEqual(item)) return reason;
        if (ReadAny(withoutNullKeys ?? normalized, out written, out keys) is { } retryReason)
        {
            RollBack(start);
            return retryReason;
        }

        if (withoutNullKeys is not null) times.Warn().NullKey++;
        return null;
    }

    private static bool HasNumber(ReadOnlySpan<GridNumber> numbers)
    {
        foreach (ref readonly var number in numbers)
            if (!number.IsMissing) return true;
        return false;
    }

    private bool Contradict(in Row left, in Row right)
    {
        var these = NumbersOf(left);
        var those = NumbersOf(right);
        if (places.Length < Keys.Count) places = new int[Keys.Count * 2];
        for (var i = 0; i < left.Keys.Length; i++) places[left.Keys[i]] = i + 1;
        var differs = false;
        for (var series = 0; series < plan.Series.Length; series++)
            for (var i = 0; i < right.Keys.Length; i++)
                if (places[right.Keys[i]] is > 0 and var place)
                    differs |= Differ(these[series * left.Keys.Length + place - 1], those[series * right.Keys.Length + i]);
        for (var series = 1; series <= plan.RowSeries.Length; series++) differs |= Differ(these[^series], those[^series]);
        foreach (var key in left.Keys) places[key] = 0;
        return differs;

        static bool Differ(in GridNumber one, in GridNumber other) => !one.IsMissing && !other.IsMissing && one.Value != other.Value;
    }

    // A row has one number per key for each keyed series, then one number per row series.
    private ReadOnlySpan<GridNumber> NumbersOf(in Row row) =>
        Numbers.Slice(row.Start, plan.Series.Length * row.Keys.Length + plan.RowSeries.Length);

    // The window ends at its newest row, so a row in the far future would evict all other rows.
    private static Rejection TooFarAhead(long timeMs) =>
        new("time-ahead",
            $"The row's timestamp {RecordTimestamp.Format(timeMs)} is too far in the future. To accept it, increase the topic's \"maxAhead\".");

    [SkipLocalsInit]
    private Rejection? ReadAny(ReadOnlySpan<byte> item, out ParsedTime written, out int[] keys)
    {
        written = default;
        keys = [];
        layout.Reset();
        var kind = ItemValidator.Kind(item);
        if (kind != JsonTokenType.StartObject)
            return new Rejection("item-not-object", $"The row is {JsonText.KindName(kind)}, but an object is expected.");
        var found = JsonSlice.Buffer(stackalloc JsonSlice[64], plan.Locator.SlotCount);
        if (!plan.Locator.TryLocate(item, found)) return ItemValidator.NotJson;

        if (plan.TimeSlot >= 0)
        {
            var time = found[plan.TimeSlot];
            if (!time.HasValue) return WithoutTime(item);
            if (!EventTime.TryRead(time.Of(item), out written)) return ItemValidator.BadTime(time.Of(item));
        }

        if (ReadKeys(item, found, out keys) is { } badKeys) return badKeys;
        if ((ReadSeries(item, found, keys.Length) ?? ReadRowSeries(item, found)) is { } reason) return reason;
        if (plan.CheckHasValues(found, keys.Length) is { } empty && !HasOnlyTime(item)) return empty;
        layout.Learn(item, found);
        return null;
    }

    private Rejection WithoutTime(ReadOnlySpan<byte> item) => new("bad-time", $"The row has no field {plan.Topic.TimeField}. "
        + (GridAdvice.FindTime(plan, item) is { } field ? $"Set \"time\": \"{field}\" to use the field {field}."
            : HasSeenMultiRow ? "No other field looks like a timestamp. Each row of a record must have its own timestamp."
            : "Set \"time\": \"record\" to use the Kafka timestamp."));

    // Some producers omit zero values, so the row of an idle hour has only its time and station.
    private bool HasOnlyTime(ReadOnlySpan<byte> item)
    {
        if (plan.TimeSlot < 0) return false;
        var fields = new ItemFields(item);
        while (fields.MoveNext())
        {
            var name = Encoding.UTF8.GetString(fields.Name[1..^1]);
            if (name != plan.Topic.TimeField && !plan.Topic.StationPaths.Contains(name)) return false;
        }

        return true;
    }

    // Prefixes each key with its parent fields. For example, gun "1" of cabinet "H2" becomes "H2/1".
    private byte[]? JoinKeys(ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found, ReadOnlySpan<byte> list)
    {
        var elements = JsonList.Elements(list);
        var texts = new string[elements.Count];
        foreach (var slot in plan.KeyPartSlots)
        {
            if (!found[slot].HasValue) continue;
            var part = found[slot].Of(item);
            var each = found[slot].Kind == JsonTokenType.StartArray ? JsonList.Elements(part) : null;
            if (each is not null && each.Count != texts.Length) return null;
            for (var i = 0; i < texts.Length; i++) texts[i] += TextOf(each is null ? part : each[i].Of(part)) + "/";
        }

        var json = new JsonBuilder().StartList();
        for (var i = 0; i < texts.Length; i++) json.Value(JsonBuilder.Quote(texts[i] + TextOf(elements[i].Of(list))));
        return json.EndList().ToArray();

        static string TextOf(ReadOnlySpan<byte> value) =>
            Encoding.UTF8.GetString(value[0] == '"' && !JsonText.HasLoneSurrogate(value) ? JsonText.Decode(value) : value);
    }

    private Rejection? ReadKeys(ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found, out int[] keys)
    {
        keys = [];
        if (plan.KeysSlot < 0 || !found[plan.KeysSlot].HasValue) return null;
        var slice = found[plan.KeysSlot];
        var path = plan.Topic.Grid!.Keys!;
        if (slice.Kind != JsonTokenType.StartArray) return WindowPlan.WrongType(path, slice.Kind, FieldType.List, slice.Of(item));
        var list = slice.Of(item);
        if (plan.KeyPartSlots.Length > 0)
        {
            if (JsonList.Elements(list).Exists(key => !key.HasValue)) return new Rejection("wrong-type", $"The list {path} contains null.");
            if (JoinKeys(item, found, list) is not { } joined)
                return new Rejection(
                    "wrong-type", $"A list in {string.Join(", ", plan.Topic.Grid.KeyParts)} does not have the same length as {path}.");
            list = joined;
        }

        if (list.SequenceEqual(lastKeyList))
        {
            keys = lastKeys;
            return null;
        }

        var elements = JsonList.Elements(list);
        keys = elements.Count == 0 ? EmptyKeys : new int[elements.Count];
        for (var i = 0; i < keys.Length; i++)
        {
            keys[i] = Keys.IdOf(elements[i].Of(list), elements[i].Kind);
            if (keys[i] < 0)
                return new Rejection("wrong-type",
                    $"The list {path} contains {JsonText.KindName(elements[i].Kind)}, but keys must be strings or integers of at most 256 bytes.");
        }

        lastKeyList = list.ToArray();
        lastKeys = keys;
        isKeyRepeated = keys.ToHashSet().Count < keys.Length;
        return null;
    }

    private Rejection? ReadSeries(ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found, int keyCount)
    {
        foreach (var series in plan.Series)
        {
            var slice = found[series.Slot];
            if (!slice.HasValue)
            {
                AddAbsent(series, keyCount, isNull: slice.IsPresent);
                continue;
            }

            if (slice.Kind != JsonTokenType.StartArray)
                return WindowPlan.WrongSeriesType(series.Source, slice.Kind, FieldType.List, slice.Of(item));
            var reader = new Utf8JsonReader(slice.Of(item));
            reader.Read();
            var count = 0;
            for (; reader.Read() && reader.TokenType != JsonTokenType.EndArray; count++)
                if (!TryReadNumber(reader.TokenType, reader.ValueSpan))
                    return WindowPlan.WrongType(series.Source + "[]", reader.TokenType, FieldType.Number, reader.ValueSpan);
            if (count != keyCount) return ItemValidator.WrongLength(series.Source, count, keyCount);
        }

        return null;
    }

    private Rejection? ReadRowSeries(ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found)
    {
        foreach (var series in plan.RowSeries)
        {
            var slice = found[series.Slot];
            if (!slice.HasValue) AddAbsent(series, 1, isNull: slice.IsPresent);
            else if (!TryReadNumber(slice.Kind, slice.Of(item)))
                return WindowPlan.WrongSeriesType(series.Source, slice.Kind, FieldType.Number, slice.Of(item));
        }

        return null;
    }

    /// <summary>Adds the values for an absent series: the default if one is declared, otherwise missing values.</summary>
    public void AddAbsent(FieldPlan series, int count, bool isNull = false)
    {
        if (series.Default is null || isNull) AddMissing(count);
        else for (var i = 0; i < count; i++) Read(series.Default);
    }

    /// <summary>Adds missing values for a series that the row does not have.</summary>
    public void AddMissing(int count)
    {
        for (var i = 0; i < count; i++) Add(new GridNumber(double.NaN));
    }

    private bool TryReadNumber(JsonTokenType kind, ReadOnlySpan<byte> text)
    {
        if (kind == JsonTokenType.Null)
        {
            AddMissing(1);
            return true;
        }

        if (kind != JsonTokenType.Number) return false;
        Read(text);
        return true;
    }

    public void Read(ReadOnlySpan<byte> text)
    {
        if (GridNumber.TryRead(text, 0, out var number) == text.Length)
        {
            Add(number);
            return;
        }

        var value = JsonText.ReadNumber(text, out var exact);
        Add(new GridNumber(value), exact ? null : text.ToArray());
    }

    private void RollBack(int start)
    {
        for (var index = start; Exact is not null && index < numberCount; index++) Exact.Remove(index);
        numberCount = start;
    }

    private static void Resize<T>(ref T[] array, int used, int length)
    {
        var old = array;
        array = length == 0 ? [] : ArrayPool<T>.Shared.Rent(length);
        old.AsSpan(0, used).CopyTo(array);
        if (old.Length > 0) ArrayPool<T>.Shared.Return(old, RuntimeHelpers.IsReferenceOrContainsReferences<T>());
    }
}
