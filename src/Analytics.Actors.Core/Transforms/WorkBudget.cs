using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>
/// Limits the work of one evaluation. It counts evaluation steps and copied data instead of time or memory, because every node must reach the same
/// verdict for a record. One unit is about one character.
/// </summary>
internal sealed class WorkBudget(MemoryBudget memory)
{
    public const int UnitsPerValue = 16;

    // Copying and writing a value are recursive. An object counts as two levels.
    private const int DepthMax = 256;
    private const long UnitsPerRecord = 1_000_000, UnitsPerRecordByte = 24, UnitsMax = 64_000_000;
    private long remaining;

    public MemoryBudget Memory => memory;

    public void Reset(int recordBytes) => remaining = Math.Min(UnitsMax, UnitsPerRecord + UnitsPerRecordByte * recordBytes);

    /// <exception cref="TransformException">The budget is exhausted.</exception>
    public void Spend(long units)
    {
        if ((remaining -= units) < 0)
            throw new TransformException("the expression copies or scans too much data for this record. Avoid large values inside projections");
    }

    public void Spend(JmesPathArgument value)
    {
        if (!value.IsProjection) Spend(value.Token, 0);
        else foreach (var element in value.Projection) Spend(element);
    }

    private void Spend(JToken token, int depth)
    {
        if (depth > DepthMax) throw new TransformException("the expression builds a value that is nested too deeply");
        Spend(UnitsPerValue + token switch { JValue { Value: string text } => text.Length, JProperty field => field.Name.Length, _ => 0 });
        for (var child = (token as JContainer)?.First; child is not null; child = child.Next) Spend(child, depth + 1);
    }
}

/// <summary>An expression is invalid, or its evaluation has failed. The message is a fragment without a final period.</summary>
internal sealed class TransformException(string message, Exception? cause = null) : Exception(message, cause);
