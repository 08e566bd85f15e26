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
    public static JmesPathExpression Wrap(JmesPathExpression node, WorkBudget budget, bool isCopied = true, int depth = 0)
    {
        if (depth > DepthMax) throw new TransformException($"the expression is nested more than {DepthMax} levels deep");
        WrapChildren(node, budget, depth + 1);
        var metered = new MeteredExpression(node, budget, isCopied);
        if (node.IsExpressionType) MakeExpressionType(metered);
        return metered;
    }

    public override JmesPathArgument Transform(JmesPathArgument argument)
    {
        budget.Spend(UnitsPerStep);
        var result = inner.Transform(argument);
        // The library copies a projection whenever it tests it for null.
        if (isCopied || result.IsProjection) budget.Spend(result);
        return result;
    }

    protected override JmesPathArgument Transform(JToken json) => Transform(new JmesPathArgument(json));

    protected override string Format() => inner.ToString().TrimStart('&');

    private static void WrapChildren(object parent, WorkBudget budget, int depth)
    {
        var copies = parent is JmesPathMultiSelectList or JmesPathMultiSelectHash or JmesPathFunctionExpression or JmesPathComparison or JmesPathBinding;
        for (var type = parent.GetType(); type is not null; type = type.BaseType)
        {
            foreach (var field in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            {
                switch (field.GetValue(parent))
                {
                    case JmesPathExpression child:
                        field.SetValue(parent, Wrap(child, budget, copies, depth));
                        break;
                    case IList<JmesPathExpression> children:
                        for (var index = 0; index < children.Count; index++) children[index] = Wrap(children[index], budget, copies, depth);
                        break;
                    case IDictionary<string, JmesPathExpression> named:
                        foreach (var (name, child) in named.ToList()) named[name] = Wrap(child, budget, copies, depth);
                        break;
                    case IList<JmesPathBinding> bindings:
                        foreach (var binding in bindings) WrapChildren(binding, budget, depth);
                        break;
                }
            }
        }
    }
}
