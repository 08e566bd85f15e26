using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>
/// Builds the shape <c>aligned</c>: one row per entry, with one value per key (gun). Keys are in order of first appearance. A missing value
/// takes the nearest earlier value, then the nearest later value, then the field's default. In mode <c>merge</c>, the shape has only the
/// newest row, and its keys are sorted so that their order does not depend on arrival.
/// </summary>
internal static class AlignedShape
{
    private static readonly byte[] NoTime = [.. "\"\""u8];

    public static InputFragment Shape(WindowPlan plan, ReadOnlySpan<Entry> entries)
    {
        var aligned = plan.Topic.Aligned!;
        var (keys, values, times) = Read(plan, entries);
        var order = Enumerable.Range(0, keys.Count).ToArray();
        var first = 0;
        if (plan.Topic.Mode == UpdateMode.Merge)
        {
            Array.Sort(order, (one, other) => DeviceCode.Compare(keys.Spelling(one), keys.Spelling(other)));
            first = entries.Length - 1;
        }

        AbsentValues.RequireFew(entries.Length - first, keys.Count, values.Max(rows => rows.Sum(row => (long)row.Count)), "keys");
        var builder = new FragmentBuilder(plan, values.Length + 2);
        builder.Add(aligned.TimesName, List(times.Skip(first)));
        builder.Add(aligned.KeysName, List(order.Select(key => (ReadOnlyMemory<byte>)keys.Spelling(key))));
        for (var series = 0; series < values.Length; series++)
            builder.Add(plan.Series[series].Name, Table(values[series], order, first, plan.Series[series].Default));
        return builder.ToFragment()!;
    }

    /// <summary>
    /// Returns the arrays of the entries whose values are all superseded by newer entries. The entries must be in time order.
    /// </summary>
    public static HashSet<byte[]> FindSuperseded(WindowPlan plan, ReadOnlySpan<Entry> entries)
    {
        var (keys, values, _) = Read(plan, entries);
        var isSeen = new bool[keys.Count * (values.Length + 1)];
        var superseded = new HashSet<byte[]>();
        for (var entry = entries.Length - 1; entry >= 0; entry--)
        {
            var addsData = false;
            for (var series = 0; series < values.Length; series++)
            {
                foreach (var (key, value) in values[series][entry])
                {
                    // The existence of a key is information too, even if its value is null.
                    addsData |= !isSeen[key];
                    isSeen[key] = true;
                    if (JsonText.IsNull(value.Span)) continue;
                    ref var isValueSeen = ref isSeen[(series + 1) * keys.Count + key];
                    addsData |= !isValueSeen;
                    isValueSeen = true;
                }
            }

            if (!addsData) superseded.Add(entries[entry].Array);
        }

        return superseded;
    }

    // Values are indexed by series, entry and key. The last level is a dictionary, because keys are discovered while the entries are read.
    private static (KeyTable Keys, Dictionary<int, ReadOnlyMemory<byte>>[][] Values, ReadOnlyMemory<byte>[] Times) Read(
        WindowPlan plan, ReadOnlySpan<Entry> entries)
    {
        var keys = new KeyTable();
        var times = new ReadOnlyMemory<byte>[entries.Length];
        var values = new Dictionary<int, ReadOnlyMemory<byte>>[plan.Series.Length][];
        for (var series = 0; series < values.Length; series++) values[series] = new Dictionary<int, ReadOnlyMemory<byte>>[entries.Length];
        for (var i = 0; i < entries.Length; i++) times[i] = Read(plan, entries[i].Item, i, keys, values);
        return (keys, values, times);
    }

    // Returns the entry's time.
    private static ReadOnlyMemory<byte> Read(
        WindowPlan plan, ReadOnlyMemory<byte> item, int entry, KeyTable keys, Dictionary<int, ReadOnlyMemory<byte>>[][] values)
    {
        var found = new JsonSlice[plan.Locator.SlotCount];
        if (!plan.Locator.TryLocate(item.Span, found)) throw new ShapeException("The entry is not valid JSON.");
        var keyList = found[plan.KeysSlot];
        var ids = new List<int>();
        if (keyList.Kind == JsonTokenType.StartArray)
            foreach (var key in JsonList.Elements(keyList.Of(item.Span))) ids.Add(keys.IdOf(key.Of(keyList.Of(item.Span)), key.Kind));
        for (var series = 0; series < values.Length; series++)
        {
            var row = values[series][entry] = [];
            var list = found[plan.Series[series].Slot];
            if (list.Kind != JsonTokenType.StartArray) continue;
            var elements = JsonList.Elements(list.Of(item.Span));
            if (elements.Count != ids.Count)
                throw new ShapeException($"The list {plan.Series[series].Source} does not have one value per key.");
            for (var i = 0; i < ids.Count; i++)
                if (ids[i] >= 0) row[ids[i]] = elements[i].Of(list.Of(item));
        }

        return plan.TimeSlot >= 0 && found[plan.TimeSlot].HasValue ? found[plan.TimeSlot].Of(item) : NoTime;
    }

    private static byte[] Table(Dictionary<int, ReadOnlyMemory<byte>>[] rows, int[] order, int first, byte[]? defaultValue)
    {
        // Each key begins with its first value, which fills the rows before it.
        var latest = new ReadOnlyMemory<byte>[order.Length];
        for (var row = rows.Length - 1; row >= 0; row--) Update(rows[row]);
        var json = new JsonBuilder().StartList();
        for (var row = 0; row < rows.Length; row++)
        {
            Update(rows[row]);
            if (row < first) continue;
            json.StartList();
            foreach (var key in order) json.Value(latest[key].IsEmpty ? defaultValue ?? JsonText.Null : latest[key].Span);
            json.EndList();
        }
        return json.EndList().ToArray();

        void Update(Dictionary<int, ReadOnlyMemory<byte>> values)
        {
            foreach (var (key, value) in values)
                if (!JsonText.IsNull(value.Span)) latest[key] = value;
        }
    }

    private static byte[] List(IEnumerable<ReadOnlyMemory<byte>> values)
    {
        var json = new JsonBuilder().StartList();
        foreach (var value in values) json.Value(value.Span);
        return json.EndList().ToArray();
    }
}
