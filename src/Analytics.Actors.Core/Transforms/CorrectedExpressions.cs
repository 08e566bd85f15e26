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

/// <summary>The operators <c>/</c>, <c>//</c> and <c>%</c>. The library rounds towards zero, and limits an integer quotient to 32 bits.</summary>
internal sealed class Division(JmesPathExpression dividend, string symbol, JmesPathExpression divisor) : JmesPathArithmeticExpression(dividend, divisor)
{
    /// <summary>
    /// Returns the text that the library parses in place of <c>//</c> or <c>%</c>, to which it gives a higher precedence than to <c>/</c>. The text is two
    /// divisions with the operator between them, and <see cref="Of"/> joins them again.
    /// </summary>
    public static string Spell(string symbol) => $" / '{symbol}' / ";

    public static Division Of(JmesPathDivisionExpression division)
    {
        var operands = ExpressionTree.ChildrenOf(division);
        return operands[0] is JmesPathDivisionExpression && ExpressionTree.ChildrenOf(operands[0]) is [var left, JmesPathRawString text]
            && (string?)text.Transform(JmesPathArgument.True).Token is ("//" or "%") and var spelled
            ? new Division(left, spelled, operands[1]) : new Division(operands[0], "/", operands[1]);
    }

    protected override double Compute(double left, double right) => symbol switch
    {
        _ when right == 0 => throw new TransformException("not-a-number, division by zero"),
        "/" => left / right,
        "//" => Math.Floor(left / right),
        _ => left % right is var rest && rest != 0 && rest < 0 != right < 0 ? rest + right : rest,
    };

    protected override string Format() => $"{Left} {symbol} {Right}";
}
