using System.Reflection;
using DevLab.JmesPath.Expressions;

namespace Analytics.Actors.Core.Transforms;

/// <summary>Inspects a parsed expression. JmesPath.Net does not expose the children of all nodes, so they are read by reflection.</summary>
internal static class ExpressionTree
{
    /// <summary>Returns the children of a node in the order of the expression's text.</summary>
    public static List<JmesPathExpression> ChildrenOf(object node)
    {
        List<JmesPathExpression> children = [];
        for (var type = node.GetType(); type is not null; type = type.BaseType)
        {
            foreach (var field in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            {
                children.AddRange(field.GetValue(node) switch
                {
                    JmesPathExpression child => [child],
                    IList<JmesPathExpression> list => list,
                    IDictionary<string, JmesPathExpression> named => named.Values,
                    IList<JmesPathBinding> bindings => bindings.SelectMany(ChildrenOf),
                    _ => [],
                });
            }
        }

        return children;
    }

    /// <summary>Returns the field names of an expression in the order of its text, and whether each is read from the root of the document.</summary>
    public static List<(string Name, bool IsOfRoot)> FieldsOf(JmesPathExpression root)
    {
        List<(string, bool)> fields = [];
        Visit(root, true);
        return fields;

        // Returns true if the result of the node is the root.
        bool Visit(JmesPathExpression node, bool isAtRoot)
        {
            // A filter and an argument such as &time apply to the elements of a list.
            isAtRoot &= node is not JmesPathProjection && !node.IsExpressionType;
            if (node is JmesPathIdentifier field) fields.Add((field.Name, isAtRoot));
            var isChain = node is JmesPathSubExpression or JmesPathPipeExpression or JmesPathIndexExpression;
            foreach (var child in ChildrenOf(node))
            {
                var returnsRoot = Visit(child, isAtRoot);
                if (isChain) isAtRoot = returnsRoot;
            }

            return node is JmesPathRootNodeExpression || (isAtRoot && (isChain || node is JmesPathCurrentNodeExpression));
        }
    }
}
