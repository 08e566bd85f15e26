using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// Merges partial updates field by field, at every level of nesting. The newest value that is not null takes precedence. An object is
/// merged with the older objects of the same field, back to the newest value that is not an object. Lists and large objects are replaced
/// whole. The instance is reused.
/// </summary>
internal sealed class ItemMerger(WindowPlan plan)
{
    // Without a limit, an object whose field names keep changing would grow forever, and merging takes quadratic time.
    private const int NestedBytesMax = 8 * 1024;

    // The objects of each open nesting level, oldest first, each with the index of its update.
    private readonly List<(ReadOnlyMemory<byte> Json, int Update)> stack = [];

    /// <summary>True if the older object contributes nothing to a merge that includes the newer object.</summary>
    public static bool Covers(ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older)
    {
        // Objects from one producer usually have the same fields in the same order.
        var these = new ItemFields(newer);
        for (var those = new ItemFields(older); those.MoveNext();)
        {
            var value = these.MoveNext() && these.Name.SequenceEqual(those.Name) && these.HasValue ? these.Value : Find(newer, those.Name);
            if (!those.HasValue) continue;
            if (value.IsEmpty) return false;
            // An object does not cover a value of another type, because that value hides the objects before it, which may still arrive.
            if (IsMergeable(value) && !(IsMergeable(those.Value) && Covers(value, those.Value))) return false;
        }

        return true;
    }

    /// <summary>
    /// Adds an update for the next call of <see cref="CoverTogether"/> or <see cref="Merge"/>. Add the oldest update first.
    /// </summary>
    public void Add(ReadOnlyMemory<byte> item) => stack.Add((item, stack.Count));

    /// <summary>True if the older object contributes nothing to a merge that includes all added updates.</summary>
    public bool CoverTogether(ReadOnlySpan<byte> older)
    {
        try
        {
            return IsCovered(older, 0);
        }
        finally
        {
            stack.Clear();
        }
    }

    /// <summary>Returns the added updates as one object.</summary>
    /// <param name="positionsFrom">The index of the oldest update whose tariff positions are included.</param>
    public byte[] Merge(int positionsFrom)
    {
        try
        {
            var json = new JsonBuilder();
            WriteObject(0, positionsFrom, json);
            return json.ToArray();
        }
        finally
        {
            stack.Clear();
        }
    }

    private bool IsCovered(ReadOnlySpan<byte> older, int from)
    {
        var end = stack.Count;
        for (var fields = new ItemFields(older); fields.MoveNext();)
        {
            if (!fields.HasValue) continue;
            var isCovered = PushObjects(fields.Name, from, end)
                || (IsMergeable(fields.Value) && stack.Count > end && IsCovered(fields.Value, end));
            stack.RemoveRange(end, stack.Count - end);
            if (!isCovered) return false;
        }

        return true;
    }

    private void WriteObject(int from, int positionsFrom, JsonBuilder json)
    {
        var end = stack.Count;
        json.StartObject();
        for (var i = end - 1; i >= from; i--)
        {
            var (item, update) = stack[i];
            for (var fields = new ItemFields(item.Span); fields.MoveNext();)
            {
                if ((update < positionsFrom && TariffPositions.NumberOf(plan, fields.Name) > 0) || IsSuperseded(fields, i, from, end))
                    continue;
                json.Name(fields.Name);
                if (IsMergeable(fields.Value)) PushObjects(fields.Name, from, i);
                if (stack.Count == end)
                {
                    json.Value(fields.Value);
                    continue;
                }

                stack.Add((Slice(item, fields.Value), update));
                WriteObject(end, positionsFrom, json);
                stack.RemoveRange(end, stack.Count - end);
            }
        }

        json.EndObject();
    }

    // A null is written only if no update has a value for the field.
    private bool IsSuperseded(in ItemFields field, int index, int from, int end)
    {
        for (var other = field.HasValue ? index + 1 : from; other < end; other++)
            if (other != index && ItemFields.Has(stack[other].Json.Span, field.Name, orNull: other > index && !field.HasValue)) return true;
        return false;
    }

    // Pushes the field's objects that are newer than its last value of another type. Returns true if there is such a value.
    private bool PushObjects(ReadOnlySpan<byte> name, int from, int end)
    {
        var start = stack.Count;
        var isReplaced = false;
        for (var i = end - 1; i >= from && !isReplaced; i--)
        {
            var (item, update) = stack[i];
            var value = Find(item.Span, name);
            if (IsMergeable(value)) stack.Insert(start, (Slice(item, value), update));
            else isReplaced = !value.IsEmpty;
        }

        return isReplaced;
    }

    // Returns an empty span if the field is absent or null.
    private static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> json, ReadOnlySpan<byte> name)
    {
        for (var fields = new ItemFields(json); fields.MoveNext();)
            if (ItemFields.IsSameName(fields.Name, name) && fields.HasValue) return fields.Value;
        return default;
    }

    private static ReadOnlyMemory<byte> Slice(ReadOnlyMemory<byte> item, ReadOnlySpan<byte> value)
    {
        item.Span.Overlaps(value, out var start);
        return item.Slice(start, value.Length);
    }

    private static bool IsMergeable(ReadOnlySpan<byte> value) => value is [(byte)'{', ..] && value.Length <= NestedBytesMax;
}
