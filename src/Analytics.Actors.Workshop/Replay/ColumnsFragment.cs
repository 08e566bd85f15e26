using System.Text.Json;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>A module input fragment that holds lists of strings and numbers as fields, in insertion order.</summary>
internal sealed class ColumnsFragment : InputFragment
{
    private readonly OrderedDictionary<string, (byte[] Json, double[]? Numbers)> fields = new(StringComparer.Ordinal);

    public override IReadOnlyList<string> Names => [.. fields.Keys];

    public ColumnsFragment Add(string name, IEnumerable<string> texts)
    {
        fields.Add(name, (JsonSerializer.SerializeToUtf8Bytes(texts), null));
        return this;
    }

    public ColumnsFragment Add(string name, double[] numbers)
    {
        fields.Add(name, (JsonSerializer.SerializeToUtf8Bytes(numbers), numbers));
        return this;
    }

    /// <summary>Creates a fragment with one field of arbitrary JSON.</summary>
    public static ColumnsFragment OfJson(string name, string json)
    {
        var fragment = new ColumnsFragment();
        fragment.fields.Add(name, (System.Text.Encoding.UTF8.GetBytes(json), null));
        return fragment;
    }

    public override ReadOnlyMemory<byte> GetJson(string name) => fields.TryGetValue(name, out var field) ? field.Json : default;

    public override bool TryGetSeries(string name, out NumericSeries series)
    {
        series = default;
        if (!fields.TryGetValue(name, out var field) || field.Numbers is null) return false;
        series = new NumericSeries(field.Numbers, field.Numbers.Length, 1);
        return true;
    }
}
