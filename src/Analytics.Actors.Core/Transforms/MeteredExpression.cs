using System.Reflection;
using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>Wraps one node of a parsed expression and charges its evaluation to a <see cref="WorkBudget"/>.</summary>
/// <param name="isCopied">True if the parent node copies or scans the result, so that the cost is proportional to the size of the result.</param>
internal sealed class MeteredExpression(JmesPathExpression inner, WorkBudget budget, bool isCopied) : JmesPathExpression
{
    private const int DepthMax = 200, UnitsPerStep = 4;

    /// <summary>Wraps a node and all nodes below it.</summary>
    /// <remarks>JmesPath.Net has no evaluation hook and no public setters, so the children are replaced by reflection.</remarks>
    /// <exception cref="TransformException">The expression is nested too deeply.</exception>
    /// <exception cref="FormatException">The expression uses a variable that it does not define.</exception>
    public static JmesPathExpression Wrap(JmesPathExpression root, WorkBudget budget) => Wrap(root, new Scope(budget, []), true, 0);

    public override JmesPathArgument Transform(JmesPathArgument argument)
    {
        budget.Spend(UnitsPerStep);
        // A projection scans its input even if it selects nothing.
        if (inner is JmesPathProjection && argument.Token is JContainer scanned) budget.Spend(scanned.Count);
        if (inner is SliceExpression && argument.Token is JValue) budget.Spend(argument);
        var result = Normalize(inner.Transform(argument));
        // The library copies a projection whenever it tests it for null.
        if (isCopied || result.IsProjection) budget.Spend(result);
        return result;
    }

    protected override JmesPathArgument Transform(JToken json) => Transform(new JmesPathArgument(json));

    protected override string Format() => inner.ToString().TrimStart('&');

    // The library keeps explicit nulls in projections, which the specification drops, and returns every result of arithmetic as a double.
    private static JmesPathArgument Normalize(JmesPathArgument result) =>
        result.IsProjection ? new JmesPathArgument(result.Projection.Where(element => element.Token?.Type != JTokenType.Null).Select(Normalize))
        : result.Token is JValue { Value: double number } && double.IsInteger(number) ? new JmesPathArgument(JsonTokens.NumberOf(number))
        : result;

    private static MeteredExpression Wrap(JmesPathExpression node, Scope scope, bool isCopied, int depth)
    {
        if (depth > DepthMax) throw new TransformException($"the expression is nested more than {DepthMax} levels deep");
        if (node is JmesPathVariableReference && node.ToString().TrimStart('&', '$') is var variable && !scope.Variables.Contains(variable))
            throw new FormatException($"undefined-variable, the variable ${variable} is not defined");
        var corrected = node switch
        {
            JmesPathSliceProjection slice => new SliceExpression(slice),
            JmesPathDivisionExpression division => Product.Of(division),
            _ => node,
        };
        if (corrected is not SliceExpression) WrapChildren(corrected, scope, depth + 1);
        var metered = new MeteredExpression(corrected, scope.Budget, isCopied);
        if (node.IsExpressionType) MakeExpressionType(metered);
        return metered;
    }

    private static void WrapChildren(object parent, Scope scope, int depth)
    {
        var copies = parent is JmesPathMultiSelectList or JmesPathMultiSelectHash or JmesPathFunctionExpression or JmesPathComparison or JmesPathBinding;
        for (var type = parent.GetType(); type is not null; type = type.BaseType)
        {
            foreach (var field in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            {
                switch (field.GetValue(parent))
                {
                    case JmesPathExpression child:
                        field.SetValue(parent, Wrap(child, scope, copies, depth));
                        break;
                    case IList<JmesPathExpression> children:
                        for (var index = 0; index < children.Count; index++) children[index] = Wrap(children[index], scope, copies, depth);
                        break;
                    case IDictionary<string, JmesPathExpression> named:
                        foreach (var (name, child) in named.ToList()) named[name] = Wrap(child, scope, copies, depth);
                        break;
                    case IList<JmesPathBinding> bindings:
                        foreach (var binding in bindings) WrapChildren(binding, scope, depth);
                        scope = scope with { Variables = [.. scope.Variables, .. bindings.Select(binding => binding.Name.TrimStart('$'))] };
                        break;
                }
            }
        }
    }

    private readonly record struct Scope(WorkBudget Budget, string[] Variables);
}
