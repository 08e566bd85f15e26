using System.Reflection;
using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>A slice whose cost is linear in its input. The library's slice iterates over all indexes between the bounds, and can overflow.</summary>
internal sealed class SliceExpression(JmesPathSliceProjection slice) : JmesPathExpression
{
    protected override JmesPathArgument Transform(JToken json)
    {
        if (json is JArray list) return new JmesPathArgument(IndexesIn(list.Count).Select(index => new JmesPathArgument(list[index])));
        if (json is not JValue { Value: string text }) return JmesPathArgument.Null;
        var runes = text.EnumerateRunes().ToArray();
        return new JmesPathArgument(new JValue(string.Concat(IndexesIn(runes.Length).Select(index => runes[index]))));
    }

    protected override string Format() => slice.ToString();

    private IEnumerable<int> IndexesIn(int length)
    {
        long step = slice.Step ?? 1;
        var (lowest, highest) = step > 0 ? (0, length) : (-1, length - 1);
        var (start, stop) = (Limit(slice.Start) ?? (step > 0 ? lowest : highest), Limit(slice.Stop) ?? (step > 0 ? highest : lowest));
        for (long index = start; step > 0 ? index < stop : index > stop; index += step) yield return (int)index;

        int? Limit(int? bound) => bound is { } given ? Math.Clamp(given < 0 ? given + length : given, lowest, highest) : null;
    }
}

/// <summary>The operator <c>//</c>. The library's operator rounds towards zero and limits the result to 32 bits.</summary>
internal sealed class FloorDivision(JmesPathIntegerDivisionExpression division)
    : JmesPathArithmeticExpression(OperandOf(division, nameof(Left)), OperandOf(division, nameof(Right)))
{
    protected override double Compute(double left, double right) => Math.Floor(left / right);

    protected override string Format() => $"{Left} // {Right}";

    private static JmesPathExpression OperandOf(JmesPathCompoundExpression parent, string name) =>
        (JmesPathExpression)typeof(JmesPathCompoundExpression).GetProperty(name, BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(parent)!;
}
