using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>The elements of a list or the values of a dictionary.</summary>
/// <param name="Type">The declared type, which can be nullable.</param>
internal sealed record Elements(Type Type, ValueReader Reader, bool AllowsNull)
{
    public object? Read(JsonElement value)
    {
        try
        {
            return Reader.Read(value) ?? ForMissing(value);
        }
        catch (BindingException wrong)
        {
            wrong.Prepend("[]");
            throw;
        }
    }

    private object? ForMissing(JsonElement value)
    {
        if (AllowsNull) return null;
        if (Type == typeof(double)) return double.NaN;
        if (Type == typeof(float)) return float.NaN;
        return Type == typeof(JsonElement) ? value.Clone() : throw BindingException.Missing(Type);
    }
}

/// <summary>Reads an array or another collection. Each call gets its own copy, which the module may change.</summary>
/// <param name="fromArray">Converts an array of the elements to the collection.</param>
/// <param name="isProperty">False for a list inside another collection.</param>
internal sealed class ListReader(Type type, Elements elements, Func<Array, object> fromArray, bool isProperty) : ValueReader(type)
{
    public override int ListDepth => 1 + elements.Reader.ListDepth;

    public override object? Read(InputFragment fragment, string name) => CopyOf(fragment, name) is { } array ? fromArray(array) : base.Read(fragment, name);

    public override bool Accepts(InputField field) =>
        field.ListDepth > 0 ? elements.Reader.Accepts(field with { ListDepth = field.ListDepth - 1 }) : field.Type == FieldType.Any;

    protected override object? Convert(JsonElement value)
    {
        if (Type == typeof(byte[]) && value.ValueKind == JsonValueKind.String && value.TryGetBytesFromBase64(out var bytes)) return bytes;
        // A window of one has single values instead of lists.
        if (isProperty && !MayHaveDepth(value, ListDepth)) return Collect([value], 1);
        return value.ValueKind == JsonValueKind.Array ? Collect(value.EnumerateArray(), value.GetArrayLength()) : throw BindingException.WrongType(value, Type);
    }

    private static bool MayHaveDepth(JsonElement value, int depth)
    {
        if (value.ValueKind != JsonValueKind.Array) return false;
        if (depth == 1) return true;
        var known = value.EnumerateArray().Where(element => element.ValueKind != JsonValueKind.Null);
        return !known.Any() || known.Any(element => MayHaveDepth(element, depth - 1));
    }

    private object Collect(IEnumerable<JsonElement> values, int count)
    {
        var array = Array.CreateInstance(elements.Type, count);
        foreach (var (index, value) in values.Index()) array.SetValue(elements.Read(value), index);
        return fromArray(array);
    }

    // Returns null if the window does not hold the values in this form.
    private Array? CopyOf(InputFragment fragment, string name)
    {
        if (elements.Type == typeof(DateTime)) return fragment.TryGetTimes(name, out var times) ? times.ToArray() : null;
        var wantsRows = elements.Type == typeof(double[]);
        if (!wantsRows && elements.Type != typeof(double)) return null;
        if (!TryGetNumbers(fragment, name, out var series, out var hasRows) || hasRows != wantsRows) return null;
        if (!hasRows) return series.Values.ToArray();
        var rows = new double[series.Rows][];
        for (var row = 0; row < rows.Length; row++) rows[row] = series.Row(row).ToArray();
        return rows;
    }

    private static bool TryGetNumbers(InputFragment fragment, string name, out NumericSeries series, out bool hasRows)
    {
        if (fragment is ListFragment list) return list.TryGetNumbers(name, out series, out hasRows);
        var layout = (fragment as GridFragment)?.FindSeries(name);
        hasRows = layout is { IsKeyed: true };
        series = default;
        return layout is not null && fragment.TryGetSeries(name, out series);
    }
}
