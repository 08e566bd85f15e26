using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>An input fragment with one field, whose JSON is written only when a module reads it.</summary>
/// <param name="write">Writes the value from immutable data. Any thread may call it.</param>
internal sealed class DeferredFragment(string[] names, long sizeBytes, Action<Utf8JsonWriter> write) : InputFragment
{
    private WeakCache<byte[]> cache;

    public override IReadOnlyList<string> Names => names;

    internal override long SizeBytes => sizeBytes;

    public override ReadOnlyMemory<byte> GetJson(string name)
    {
        if (name != names[0]) return default;
        if (cache.TryGet(out var known)) return known;
        using var buffer = new PooledBuffer();
        using (var json = new Utf8JsonWriter(buffer, new JsonWriterOptions { SkipValidation = true })) write(json);
        return cache.Set(buffer.ToArray());
    }

    public override bool TryGetSeries(string name, out NumericSeries series) => SeriesParser.TryParse(GetJson(name).Span, out series);
}
