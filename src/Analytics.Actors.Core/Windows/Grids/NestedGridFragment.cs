namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>Exposes a grid as one input field that holds an object. The JSON is built on demand, so a reader of arrays never pays for it.</summary>
internal sealed class NestedGridFragment(string member, GridFragment grid) : InputFragment
{
    public GridFragment Grid => grid;

    public override IReadOnlyList<string> Names { get; } = [member];

    internal override long SizeBytes => grid.SizeBytes;

    internal override int? FilledPeriods => grid.FilledPeriods;

    public override ReadOnlyMemory<byte> GetJson(string name) => name == member ? grid.Saved.Memory : default;

    public override bool TryGetSeries(string name, out NumericSeries series)
    {
        series = default;
        return false;
    }

    internal override MeasuredSeries? FindMeasured(string name) => grid.FindMeasured(name);
}
