using System.Reflection;
using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>Wraps one node of a parsed expression and charges its evaluation to a <see cref="WorkBudget"/> and its <see cref="MemoryBudget"/>.</summary>
/// <param name="isCopied">True if the parent node copies or scans the result, so that the cost is proportional to the size of the result.</param>
internal sealed class MeteredExpression(JmesPathExpression inner, WorkBudget budget, bool isCopied, ResultUse use) : JmesPathExpression
{
    private const int DepthMax = 200, UnitsPerStep = 4;

    /// <summary>Wraps a node and all nodes below it.</summary>
    /// <remarks>JmesPath.Net has no evaluation hook and no public setters, so the children are replaced by reflection.</remarks>
    /// <exception cref="TransformException">The expression is nested too deeply.</exception>
    /// <exception cref="FormatException">The expression uses a variable that it does not define.</exception>
    public static JmesPathExpression Wrap(JmesPathExpression root, WorkBudget budget) =>
        Wrap(root, new Scope(budget, []), true, new ResultUse(ResultUse.Kinds.Read), 0);

    public override JmesPathArgument Transform(JmesPathArgument argument)
    {
        budget.Spend(UnitsPerStep);
        // A projection scans its input even if it selects nothing.
        if (inner is JmesPathProjection && argument.Token is JContainer scanned) budget.Spend(scanned.Count);
        if (inner is SliceExpression && argument.Token is JValue) budget.Spend(argument);
        if (inner is JmesPathProjection or SliceExpression || argument.IsProjection) ChargeProjection(argument);
        var result = Normalize(inner.Transform(argument));
        // Each step of a projection visits all its elements.
        if (isCopied || result.IsProjection) budget.Spend(result);
        if (inner is JmesPathCurrentNodeExpression or JmesPathRootNodeExpression && result.Token is JContainer { Parent: null } shared)
        {
            budget.Memory.Spend(TokenSizes.ListBytes);
            Pin(shared);
        }

        use.Charge(result, budget.Memory);
        return result;
    }

    protected override JmesPathArgument Transform(JToken json) => Transform(new JmesPathArgument(json));

    protected override string Format() => inner.ToString().TrimStart('&');

    // A token that an expression can return several times needs a parent. Otherwise only its first use would be free, but no use would be charged.
    private static void Pin(JToken token) => _ = new JArray { token };

    private void ChargeProjection(JmesPathArgument argument)
    {
        var flattens = inner is JmesPathFlattenProjection;
        if (flattens && argument.IsProjection) budget.Memory.Spend(TokenSizes.ToStore(argument));
        var count = inner is JmesPathProjection or SliceExpression ? TokenSizes.CountElements(argument, flattens) : CountProjected(argument);
        budget.Memory.Spend(TokenSizes.ProjectedBytes * count);
        budget.Memory.Require(TokenSizes.ProjectionScratchBytes * count);

        static long CountProjected(JmesPathArgument value) => value.IsProjection ? value.Projection.Length + value.Projection.Sum(CountProjected) : 0;
    }

    // The library keeps explicit nulls in projections, which the specification drops, and returns every result of arithmetic as a double.
    private static JmesPathArgument Normalize(JmesPathArgument result)
    {
        if (!result.IsProjection) return result.Token is JValue { Value: double number } && double.IsInteger(number) ? JsonTokens.NumberOf(number) : result;
        var elements = result.Projection;
        var count = 0;
        foreach (var element in elements)
            if (element.Token?.Type != JTokenType.Null) elements[count++] = Normalize(element);
        return count == elements.Length ? result : new JmesPathArgument(new ArraySegment<JmesPathArgument>(elements, 0, count));
    }

    private static MeteredExpression Wrap(JmesPathExpression node, Scope scope, bool isCopied, ResultUse use, int depth)
    {
        if (depth > DepthMax) throw new TransformException($"the expression is nested more than {DepthMax} levels deep");
        if (node is JmesPathVariableReference && node.ToString().TrimStart('&', '$') is var variable && !scope.Variables.Contains(variable))
            throw new FormatException($"undefined-variable, the variable ${variable} is not defined");
        if (node is JmesPathLiteral literal) Pin(literal.Value);
        var corrected = node switch
        {
            JmesPathSliceProjection slice => new SliceExpression(slice, scope.Budget.Memory),
            JmesPathListWildcardProjection => new WildcardExpression(),
            JmesPathSubExpression or JmesPathIndexExpression when ExpressionTree.ChildrenOf(node) is [var left, var right] =>
                new ChainExpression(left, node is JmesPathSubExpression ? "." : "", right),
            JmesPathDivisionExpression division => Product.Of(division),
            _ => node,
        };
        if (corrected is not SliceExpression) WrapChildren(corrected, scope, depth + 1);
        var metered = new MeteredExpression(corrected, scope.Budget, isCopied, use);
        if (node.IsExpressionType) MakeExpressionType(metered);
        return metered;
    }

    private static void WrapChildren(object parent, Scope scope, int depth)
    {
        var copies = parent is JmesPathMultiSelectList or JmesPathMultiSelectHash or JmesPathFunctionExpression or JmesPathComparison or JmesPathBinding;
        var wrappedCount = 0;
        for (var type = parent.GetType(); type is not null; type = type.BaseType)
        {
            foreach (var field in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            {
                switch (field.GetValue(parent))
                {
                    case JmesPathExpression child:
                        field.SetValue(parent, WrapChild(child));
                        break;
                    case IList<JmesPathExpression> children:
                        for (var index = 0; index < children.Count; index++) children[index] = WrapChild(children[index]);
                        break;
                    case IDictionary<string, JmesPathExpression> named:
                        foreach (var (name, child) in named.ToList()) named[name] = WrapChild(child);
                        break;
                    case IList<JmesPathBinding> bindings:
                        foreach (var binding in bindings) WrapChildren(binding, scope, depth);
                        scope = scope with { Variables = [.. scope.Variables, .. bindings.Select(binding => binding.Name.TrimStart('$'))] };
                        break;
                }
            }
        }

        MeteredExpression WrapChild(JmesPathExpression child) => Wrap(child, scope, copies, ResultUse.Of(parent, child, wrappedCount++ == 0), depth);
    }

    private readonly record struct Scope(WorkBudget Budget, string[] Variables);
}
