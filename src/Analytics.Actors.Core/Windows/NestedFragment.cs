using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Windows;

/// <summary>Exposes a fragment as one input field that holds an object. The JSON is built on demand, so a reader of arrays never pays for it.</summary>
internal sealed class NestedFragment(string member, InputFragment inner) : InputFragment
{
    public InputFragment Inner => inner;

    public override IReadOnlyList<string> Names { get; } = [member];

    internal override long SizeBytes => inner.SizeBytes;

    internal override int? FilledPeriods => inner.FilledPeriods;

    internal override IReadOnlyList<Range> FilledRanges => inner.FilledRanges;

    public override ReadOnlyMemory<byte> GetJson(string name) => name == member ? inner.Saved.Memory : default;

    public override bool TryGetSeries(string name, out NumericSeries series)
    {
        series = default;
        return false;
    }

    internal override MeasuredSeries? FindMeasured(string name) => inner.FindMeasured(name);
}
