using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;
using static Analytics.Actors.Core.Transforms.TokenSizes;

namespace Analytics.Actors.Core.Transforms;

/// <summary>What JmesPath.Net allocates for the result of a node, which depends on the node's parent.</summary>
/// <param name="OverheadBytes">The node's share of the value that its parent builds.</param>
/// <param name="ElementBytes">What a function builds for each element or field of this argument.</param>
internal readonly record struct ResultUse(ResultUse.Kinds Kind, int OverheadBytes = 0, int ElementBytes = 0)
{
    internal enum Kinds
    {
        /// <summary>The parent returns the result as it is.</summary>
        Passed,

        /// <summary>The parent turns a projection into a list.</summary>
        Read,

        /// <summary>The parent puts the result into a new list or object.</summary>
        Stored,

        /// <summary>The result is the argument of a function that returns a scalar or a part of the argument.</summary>
        Inspected,

        /// <summary>The result is the argument of a function that may copy it.</summary>
        Copied,
    }

    public static ResultUse Of(object parent, JmesPathExpression child, bool isFirst) => parent switch
    {
        JmesPathMultiSelectList list => new(Kinds.Stored, ListBytes / list.Expressions.Length),
        JmesPathMultiSelectHash hash => new(Kinds.Stored, ObjectBytes / hash.Dictionary.Count + FieldBytes),
        JmesPathBinding => new(Kinds.Stored, ObjectBytes + FieldBytes),
        JmesPathFunctionExpression { Name: "map" } when child.IsExpressionType => new(Kinds.Stored, ProjectedBytes),
        JmesPathFunctionExpression when child.IsExpressionType => new(Kinds.Read, ScalarBytes),
        JmesPathFunctionExpression function => OfArgument(function.Name),
        JmesPathPipeExpression or JmesPathOrExpression or JmesPathAndExpression => new(isFirst ? Kinds.Read : Kinds.Passed),
        ChainExpression or JmesPathLetExpression or (JmesPathSimpleExpression and not JmesPathNotExpression) => new(Kinds.Passed),
        _ => new(Kinds.Read),
    };

    /// <exception cref="TransformException">The budget is exhausted.</exception>
    public void Charge(JmesPathArgument result, MemoryBudget memory)
    {
        if (Kind == Kinds.Passed) return;
        var bytes = OverheadBytes + (Kind == Kinds.Stored || result.IsProjection ? ToStore(result) : 0);
        if (Kind == Kinds.Copied) bytes += CopyOf(result);
        if (ElementBytes > 0) bytes += (long)ElementBytes * (result.Projection?.Length ?? (result.Token as JContainer)?.Count ?? 0);
        memory.Spend(bytes);
        if (Kind is Kinds.Inspected or Kinds.Copied && result.Token is JValue { Value: string text }) memory.Require((long)CharacterScratchBytes * text.Length);
    }

    private static long CopyOf(JmesPathArgument value) => value.IsProjection ? ListBytes + value.Projection.Sum(CopyOf) : TokenSizes.Of(value.Token);

    private static ResultUse OfArgument(string function) => function switch
    {
        "abs" or "avg" or "ceil" or "contains" or "ends_with" or "find_first" or "find_last" or "floor" or "length" or "not_null" or "pow" or "starts_with"
            or "sum" or "to_number" or "to_string" or "type" => new(Kinds.Inspected, ScalarBytes),
        "max" or "min" => new(Kinds.Inspected, ScalarBytes, sizeof(long)),
        "map" or "max_by" or "min_by" => new(Kinds.Inspected, ListBytes, ProjectionScratchBytes),
        "keys" => new(Kinds.Inspected, ListBytes, ScalarBytes),
        "sort" or "sort_by" => new(Kinds.Copied, 0, ProjectionScratchBytes),
        "zip" or "items" => new(Kinds.Copied, 0, ListBytes),
        "from_items" => new(Kinds.Copied, ObjectBytes),
        "group_by" => new(Kinds.Copied, ObjectBytes, 2 * ListBytes + FieldBytes),
        _ => new(Kinds.Copied, ListBytes),
    };
}
