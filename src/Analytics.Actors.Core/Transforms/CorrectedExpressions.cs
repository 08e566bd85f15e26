using System.Text;
using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>
/// A slice whose cost is linear in its input. The library's slice iterates over all indexes between the bounds, and can overflow.
/// </summary>
internal sealed class SliceExpression(JmesPathSliceProjection slice, MemoryBudget memory) : JmesPathExpression
{
    protected override JmesPathArgument Transform(JToken json)
    {
        if (json is JArray list) return new JmesPathArgument(IndexesIn(list.Count).ConvertAll(index => new JmesPathArgument(list[index])));
        if (json is not JValue { Value: string text }) return JmesPathArgument.Null;
        memory.Require((long)TokenSizes.CharacterScratchBytes * text.Length);
        var runes = new List<Rune>(text.Length);
        foreach (var rune in text.EnumerateRunes()) runes.Add(rune);
        var sliced = new StringBuilder();
        Span<char> encoded = stackalloc char[2];
        foreach (var index in IndexesIn(runes.Count)) sliced.Append(encoded[..runes[index].EncodeToUtf16(encoded)]);
        memory.Spend(TokenSizes.ScalarBytes + TokenSizes.OfText(sliced.Length));
        return new JmesPathArgument(new JValue(sliced.ToString()));
    }

    protected override string Format() => slice.ToString();

    private List<int> IndexesIn(int length)
    {
        long step = slice.Step ?? 1;
        var (lowest, highest) = step > 0 ? (0, length) : (-1, length - 1);
        var (start, stop) = (Limit(slice.Start) ?? (step > 0 ? lowest : highest), Limit(slice.Stop) ?? (step > 0 ? highest : lowest));
        List<int> indexes = [];
        for (long index = start; step > 0 ? index < stop : index > stop; index += step) indexes.Add((int)index);
        return indexes;

        int? Limit(int? bound) => bound is { } given ? Math.Clamp(given < 0 ? given + length : given, lowest, highest) : null;
    }
}

/// <summary>The projection <c>[*]</c>. The library's version leaves large arrays in the array pool of each thread.</summary>
internal sealed class WildcardExpression : JmesPathProjection
{
    protected override JmesPathArgument Project(JmesPathArgument argument)
    {
        if (argument.IsProjection) return argument;
        if (argument.Token is not JArray list) return JmesPathArgument.Null;
        var elements = new List<JmesPathArgument>(list.Count);
        foreach (var element in list)
            if (element.Type != JTokenType.Null) elements.Add(element);
        return new JmesPathArgument(elements);
    }

    protected override string Format() => "[*]";
}

/// <summary>A step such as <c>a.b</c> or <c>a[0]</c>. The library's version copies a whole projection to test it for null.</summary>
internal sealed class ChainExpression(JmesPathExpression first, string separator, JmesPathExpression second)
    : JmesPathCompoundExpression(first, second)
{
    protected override JmesPathArgument Transform(JToken json)
    {
        var left = Left.Transform(json);
        return left.Token?.Type == JTokenType.Null ? left : Right.Transform(left);
    }

    protected override string Format() => $"{Left}{separator}{Right}";
}

/// <summary>
/// The operators <c>*</c>, <c>/</c>, <c>//</c> and <c>%</c>. The library rounds towards zero, and limits an integer quotient to 32 bits.
/// </summary>
/// <remarks>
/// The library gives each of these operators its own precedence, and a minus sign a lower one. It therefore parses them as a chain of
/// divisions with the operators as strings: <c>a * -b</c> becomes <c>a / '*' / '-' / b</c>. <see cref="Of"/> builds the intended tree from
/// that chain.
/// </remarks>
internal sealed class Product(JmesPathExpression first, string symbol, JmesPathExpression second)
    : JmesPathArithmeticExpression(first, second)
{
    /// <summary>Returns the text that the library parses in place of an operator or a minus sign.</summary>
    public static string Spell(string symbol) => symbol == "-" ? " '-' / " : $" / '{symbol}' / ";

    public static JmesPathExpression Of(JmesPathDivisionExpression chain)
    {
        var (rest, operand) = Split(chain);
        while (rest is not null && Split(rest) is var (before, last))
        {
            var text = last is JmesPathRawString ? (string?)last.Transform(JmesPathArgument.True).Token : null;
            if (text is "*" or "//" or "%" && before is not null) return new Product(before, text, operand);
            if (text != "-") return new Product(rest, "/", operand);
            rest = before;
            operand = new Product(new JmesPathLiteral(new JValue(-1)), "*", operand);
        }

        return operand;
    }

    protected override double Compute(double left, double right) => symbol switch
    {
        "*" => left * right,
        _ when right == 0 => throw new TransformException("not-a-number, division by zero"),
        "/" => left / right,
        "//" => Math.Floor(left / right),
        _ => left % right is var rest && rest != 0 && rest < 0 != right < 0 ? rest + right : rest,
    };

    protected override string Format() => $"{Left} {symbol} {Right}";

    private static (JmesPathExpression? Before, JmesPathExpression Last) Split(JmesPathExpression node) =>
        node is JmesPathDivisionExpression && ExpressionTree.ChildrenOf(node) is [var before, var last] ? (before, last) : (null, node);
}
