using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Encodes the input of a module with <c>"arrays": "numpy"</c>. The format must match analytics_actors/arrays.py.</summary>
/// <remarks>The payload has four parts. The header is the byte <c>A</c> and the end offsets of the next two parts. The layout has the kind (1 byte), the
/// rows and the columns of each array. The buffer has the 8-byte elements of all arrays, in the machine's byte order. The rest is a pickle of the input,
/// which refers to the arrays as out-of-band buffers. Offsets and sizes are 4 bytes, little-endian.</remarks>
internal sealed class ArrayInput : IDisposable
{
    /// <summary>Lists in deeper objects remain lists. Each level scans its text once more, so the limit also bounds the work.</summary>
    private const int DepthMax = 8;

    private const int LevelsMax = 128, EntryBytes = 9;

    private readonly PooledBuffer layout = new(), elements = new(), pickle = new(), json = new(), converted = new();

    private readonly List<string> path = [];

    // The arrays by their paths as JSON. Null unless the caller wants a description.
    private OrderedDictionary<string, ArrayShape>? described;

    public static void Write(ModuleInput input, ArrayFields rules, IBufferWriter<byte> to)
    {
        using var encoder = new ArrayInput();
        encoder.Add(input, rules);
        encoder.WriteTo(to);
    }

    /// <summary>Writes the inputs of a vectorized call as one list. Each input has its own part of the buffer, even if inputs share a window.</summary>
    public static void Write(IReadOnlyList<ModuleInput> inputs, ArrayFields rules, IBufferWriter<byte> to)
    {
        using var encoder = new ArrayInput();
        encoder.pickle.Add(Pickle.StartList);
        for (var index = 0; index < inputs.Count; index++) encoder.Add(inputs[index], rules);
        encoder.pickle.Add(Pickle.EndList);
        encoder.WriteTo(to);
    }

    /// <summary>Returns a JSON list with the <c>path</c>, <c>dtype</c> and <c>shape</c> of each field that the module receives as an array.</summary>
    public static byte[] Describe(ModuleInput input, ArrayFields rules)
    {
        using var encoder = new ArrayInput { described = new(StringComparer.Ordinal) };
        encoder.Add(input, rules);
        using var list = new PooledBuffer().Add("["u8);
        foreach (var (index, (path, shape)) in encoder.described.Index())
        {
            list.Separate(index).Add("{\"path\":"u8).Add(Encoding.UTF8.GetBytes(path)).Add(",\"dtype\":"u8)
                .AddString(shape.Kind == ArrayKind.Times ? "datetime64[s]" : "float64").Add(",\"shape\":["u8).AddNumber(shape.Rows);
            if (shape.Kind == ArrayKind.Matrix) list.Add(","u8).AddNumber(shape.Columns);
            list.Add("]}"u8);
        }

        return list.Add("]"u8).ToArray();
    }

    public void Dispose()
    {
        layout.Dispose();
        elements.Dispose();
        pickle.Dispose();
        json.Dispose();
        converted.Dispose();
    }

    private static void WriteEntry(byte kind, int first, int second, IBufferWriter<byte> to)
    {
        var entry = to.GetSpan(EntryBytes);
        entry[0] = kind;
        BinaryPrimitives.WriteInt32LittleEndian(entry[1..], first);
        BinaryPrimitives.WriteInt32LittleEndian(entry[5..], second);
        to.Advance(EntryBytes);
    }

    private void WriteTo(IBufferWriter<byte> to)
    {
        var layoutEnd = EntryBytes + layout.Written.Length;
        var bufferEnd = checked(layoutEnd + elements.Written.Length);
        // A destination that grows in steps would end up with twice the size.
        to.GetSpan(checked(bufferEnd + Pickle.StartWithBuffers.Length + pickle.Written.Length + Pickle.End.Length));
        WriteEntry((byte)'A', layoutEnd, bufferEnd, to);
        to.Write(layout.Written);
        to.Write(elements.Written);
        to.Write(Pickle.StartWithBuffers);
        to.Write(pickle.Written);
        to.Write(Pickle.End);
    }

    private void Add(ModuleInput input, ArrayFields rules)
    {
        pickle.Add(Pickle.StartObject);
        AddText("stationId");
        AddText(input.Station);
        foreach (var field in input.EncodedFields)
        {
            AddText(field.Name);
            path.Add(field.Name);
            AddField(input.Fragments[field.Owner].Fragment!, field.Name, rules[field.Name]);
            path.Clear();
        }

        if (input.Span is { } span)
        {
            AddText("_window");
            json.Clear();
            ModuleInput.Write(span, json);
            AddPlain(json.Written);
        }

        AddText("_data_quality");
        json.Clear();
        input.WriteQuality(json);
        AddPlain(json.Written);
        pickle.Add(Pickle.EndObject);
    }

    private void AddField(InputFragment fragment, string name, ArrayFields rules)
    {
        if (fragment is GridFragment grid) AddGridField(grid, name, rules);
        else if (fragment is NestedFragment nested) AddNested(nested.Inner, rules);
        else if (fragment is not ListFragment lists || !TryAddList(lists, name, rules.Rule)) AddValue(fragment.GetJson(name).Span, rules);
    }

    private void AddNested(InputFragment inner, ArrayFields rules)
    {
        pickle.Add(Pickle.StartObject);
        foreach (var name in inner.Names)
        {
            AddText(name);
            path.Add(name);
            AddField(inner, name, rules[name]);
            path.RemoveAt(path.Count - 1);
        }

        pickle.Add(Pickle.EndObject);
    }

    private bool TryAddList(ListFragment lists, string name, ArrayRule rule)
    {
        if (rule is ArrayRule.Plain or ArrayRule.Times || (rule == ArrayRule.ByContent && ArrayFields.IsIdentifier(name))) return false;
        if (!lists.TryGetNumbers(name, out var series, out var hasRows)) return false;
        elements.Add(MemoryMarshal.AsBytes(series.Values.Span));
        AddArray(new ArrayShape(hasRows ? ArrayKind.Matrix : ArrayKind.Vector, series.Rows, series.Columns));
        return true;
    }

    // This shortcut and TryAddList must give the same result as AddValue gives for the field's JSON, which is what a checkpoint stores.
    private void AddGridField(GridFragment grid, string name, ArrayFields rules)
    {
        if (rules.Rule == ArrayRule.Times && name == grid.Names[0])
        {
            grid.CopyLocalSeconds(ArrayLists.Reserve<long>(grid.Periods, elements));
            elements.Advance(grid.Periods * sizeof(long));
            AddArray(new ArrayShape(ArrayKind.Times, grid.Periods));
        }
        else if (rules.Rule is ArrayRule.Series or ArrayRule.KeyedSeries && grid.Periods > 0 && grid.FindSeries(name) is var (columns, isKeyed))
        {
            grid.CopySeries(name, ArrayLists.Reserve<double>(grid.Periods * columns, elements));
            elements.Advance(grid.Periods * columns * sizeof(double));
            AddArray(new ArrayShape(isKeyed ? ArrayKind.Matrix : ArrayKind.Vector, grid.Periods, columns));
        }
        else
        {
            AddValue(grid.GetJson(name).Span, rules);
        }
    }

    private void AddValue(ReadOnlySpan<byte> value, ArrayFields rules)
    {
        var first = JsonScanner.At(value, 0);
        if (first == '[' && TryAddElements(value, rules.Rule) is { } shape) AddArray(shape);
        else if (first == '{' && path.Count < DepthMax && value.Contains((byte)'[') && JsonScanner.SkipValue(value, 0, LevelsMax) > 0) AddObject(value, rules);
        else AddPlain(value);
    }

    private ArrayShape? TryAddElements(ReadOnlySpan<byte> list, ArrayRule rule) => rule switch
    {
        ArrayRule.Plain => null,
        ArrayRule.Times => ArrayLists.TryAddTimes(list, elements),
        ArrayRule.ByContent => ArrayFields.IsIdentifier(path[^1]) ? null : ArrayLists.TryAddNumbers(list, mayRound: false, elements),
        _ => ArrayLists.TryAddNumbers(list, mayRound: true, elements) switch
        {
            { Rows: 0 } when rule == ArrayRule.KeyedSeries => new ArrayShape(ArrayKind.Matrix, 0, 0),
            var shape => shape,
        },
    };

    // The object is well-formed.
    private void AddObject(ReadOnlySpan<byte> value, ArrayFields rules)
    {
        pickle.Add(Pickle.StartObject);
        for (var at = JsonScanner.SkipSpace(value, 1); value[at] != '}';)
        {
            var nameEnd = JsonScanner.SkipString(value, at);
            var name = Encoding.UTF8.GetString(JsonText.Unescape(value[at..nameEnd]));
            var start = JsonScanner.SkipSpace(value, JsonScanner.SkipSpace(value, nameEnd) + 1);
            var end = JsonScanner.SkipValue(value, start, LevelsMax);
            AddText(name);
            path.Add(name);
            AddValue(value[start..end], rules[name]);
            path.RemoveAt(path.Count - 1);
            at = JsonScanner.SkipSpace(value, end);
            if (value[at] == ',') at = JsonScanner.SkipSpace(value, at + 1);
        }

        pickle.Add(Pickle.EndObject);
    }

    private void AddPlain(ReadOnlySpan<byte> value)
    {
        converted.Clear();
        if (Pickle.TryAppend(value, converted))
        {
            pickle.Add(converted.Written);
            return;
        }

        // Python parses this one value itself, so the other fields keep their types.
        elements.Add(value).Add("       "u8[..(-value.Length & (sizeof(long) - 1))]);
        AddArray(new ArrayShape(ArrayKind.Json, value.Length));
    }

    private void AddText(string text) => Pickle.AppendText(text, pickle);

    private void AddArray(ArrayShape shape)
    {
        WriteEntry((byte)shape.Kind, shape.Rows, shape.Columns, layout);
        pickle.Add(Pickle.NextBuffer);
        if (described is null || shape.Kind == ArrayKind.Json) return;
        using var names = new PooledBuffer();
        described[Encoding.UTF8.GetString(names.AddStrings(path).Written)] = shape;
    }
}
