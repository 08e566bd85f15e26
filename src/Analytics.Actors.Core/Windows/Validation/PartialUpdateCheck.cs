using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Core.Windows.Validation;

/// <summary>
/// A heuristic that detects when a partial update has replaced a full item. The new item must repeat only its station and device, change
/// every other field that it has, and lack at least as many fields as it changes. Items with an identifying field, such as an event id, are
/// not treated as partial updates.
/// </summary>
internal static class PartialUpdateCheck
{
    private const int FieldsMax = 256;

    /// <summary>Compares the items only if the newer one is considerably shorter, so the usual cost is one length check.</summary>
    /// <returns>True if the warning was raised.</returns>
    public static bool WarnIfPartial(WindowContext context, ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older)
    {
        if (newer.Length >= older.Length - older.Length / 8 || !context.Plan.ReplacesWholeItems) return false;
        // The comparison below is quadratic in the number of fields.
        if (older.Count((byte)':') > FieldsMax) return false;
        if (FindLostFields(context.Topic, newer, older) is not { Count: > 0 } lost) return false;
        ref var warnings = ref context.Times.Warn();
        warnings.Partial++;
        warnings.LostFields = string.Join(", ", lost);
        return true;
    }

    private static List<string>? FindLostFields(TopicConfiguration topic, ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older)
    {
        var lost = new List<string>();
        var common = 0;
        var changed = 0;
        var fields = new ItemFields(older);
        while (fields.MoveNext())
        {
            var name = Encoding.UTF8.GetString(fields.Name[1..^1]);
            if (!TryFind(newer, fields.Name, out var value))
            {
                if (fields.HasValue && IsSelected(topic, name)) lost.Add(name);
                continue;
            }

            common++;
            if (topic.StationPaths.Contains(name) || name == topic.DeviceField || name == topic.TimeField) continue;
            if (value.SequenceEqual(fields.Value) || IsIdentifier(name)) return null;
            changed++;
        }

        return changed > 0 && lost.Count >= changed && Count(newer) == common ? lost : null;
    }

    private static bool TryFind(ReadOnlySpan<byte> json, ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        var fields = new ItemFields(json);
        value = default;
        while (fields.MoveNext())
        {
            if (!ItemFields.IsSameName(fields.Name, name)) continue;
            value = fields.Value;
            return true;
        }

        return false;
    }

    private static int Count(ReadOnlySpan<byte> json)
    {
        var fields = new ItemFields(json);
        var count = 0;
        while (fields.MoveNext()) count++;
        return count;
    }

    private static bool IsSelected(TopicConfiguration topic, string name) => topic.Fields.Count == 0
        || topic.Fields.Any(
            field => field.Default is null && (field.Source == name || field.Source.StartsWith(name + ".", StringComparison.Ordinal)));

    private static bool IsIdentifier(string name) =>
        name.EndsWith("id", StringComparison.OrdinalIgnoreCase) || name.EndsWith("no", StringComparison.OrdinalIgnoreCase)
        || name.EndsWith("type", StringComparison.OrdinalIgnoreCase);
}
