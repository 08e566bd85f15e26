using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>A fragment in JSON form, together with what the JSON cannot show: which of its values were measured and which were filled in.</summary>
/// <param name="findMeasured">Returns a measured series by its name. Null if the fields do not come from a grid.</param>
internal sealed class FilledFragment(JsonFragment fields, int filledPeriods, Func<string, MeasuredSeries?>? findMeasured = null) : InputFragment
{
    public override IReadOnlyList<string> Names => fields.Names;

    internal override long SizeBytes => fields.SizeBytes;

    internal override int? FilledPeriods => filledPeriods;

    public override ReadOnlyMemory<byte> GetJson(string name) => fields.GetJson(name);

    public override bool TryGetSeries(string name, out NumericSeries series) => fields.TryGetSeries(name, out series);

    internal override MeasuredSeries? FindMeasured(string name) => findMeasured?.Invoke(name);
}
