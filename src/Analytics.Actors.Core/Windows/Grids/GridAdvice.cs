using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// Suggests configuration fixes for warnings and dead letters: the topic's <c>keys</c> if guns of several cabinets share numbers, and its
/// <c>time</c> if rows lack the configured time field.
/// </summary>
internal static class GridAdvice
{
    private const int ItemsMax = 32;

    /// <summary>
    /// Suggests a <c>keys</c> setting that distinguishes the keys of these rows by another field, or reports that no field does.
    /// </summary>
    public static string Advise(WindowPlan plan, ReadOnlySpan<ReadOnlyMemory<byte>> items)
    {
        var keys = plan.Topic.Grid!.Keys!;
        var rows = new List<JsonElement>();
        foreach (var item in items[..Math.Min(items.Length, ItemsMax)])
            if (Parse(item) is { ValueKind: JsonValueKind.Object } row) rows.Add(row);
        string[] known =
            [.. plan.Topic.StationPaths, plan.Topic.TimeField ?? "", keys, .. plan.Series.Concat(plan.RowSeries).Select(series => series.Source)];
        var around = keys.Contains('.', StringComparison.Ordinal) ? keys[..(keys.LastIndexOf('.') + 1)] : "";
        var part = new[] { "", around }.Distinct()
            .SelectMany(path => rows.SelectMany(row => FieldNames(At(row, path))).Select(name => path + name).Distinct()).Except(known)
            .OrderBy(path => At(rows[0], path) is { ValueKind: JsonValueKind.Number }).FirstOrDefault(Distinguishes);
        return part is null ? "No other field distinguishes these keys, so the producer must make them unique"
            : part.Contains("hour", StringComparison.OrdinalIgnoreCase)
            ? $"The field {part} is part of the time. Send the full timestamp in one field"
            : $"Set \"keys\": [\"{part}\", \"{keys}\"] to distinguish the keys";

        // A cabinet id repeats across keys, which rules out measurements.
        bool Distinguishes(string path)
        {
            var seen = new HashSet<(string, string, string)>();
            var parts = new List<string>();
            foreach (var row in rows)
            {
                if (At(row, keys) is not { ValueKind: JsonValueKind.Array } list || At(row, path) is not { } value) return false;
                var names = list.EnumerateArray().ToList();
                var each = value.ValueKind == JsonValueKind.Array ? value.EnumerateArray().ToList() : null;
                if (value.ValueKind is JsonValueKind.Object or JsonValueKind.Null || (each is not null && each.Count != names.Count))
                    return false;
                parts.AddRange((each ?? [value]).Select(one => one.ToString()));
                for (var i = 0; i < names.Count; i++)
                    if (!seen.Add(($"{At(row, plan.Topic.TimeField ?? "")}", (each?[i] ?? value).ToString(), names[i].ToString())))
                        return false;
            }

            return parts.Count == 2 || parts.Distinct().Count() * 2 <= parts.Count;
        }
    }

    /// <summary>Returns the field of a row that looks like the row's timestamp, or null if there is none.</summary>
    /// <param name="other">Another row with a different time, or empty if there is none.</param>
    public static string? FindTime(WindowPlan plan, ReadOnlySpan<byte> item, ReadOnlySpan<byte> other = default)
    {
        var fields = new ItemFields(item);
        while (fields.MoveNext())
        {
            var name = JsonText.Display(fields.Name[1..^1]);
            // Only numbers with the length of Unix seconds or milliseconds are candidates. Other numbers could mean anything.
            if (!fields.Value.StartsWith("\""u8) && fields.Value.Length is not (10 or 13)) continue;
            if (plan.Topic.StationPaths.Contains(name) || !EventTime.TryRead(fields.Value, out _)) continue;
            if (other.IsEmpty || Differs(fields, other)) return name;
        }

        return null;

        static bool Differs(in ItemFields field, ReadOnlySpan<byte> other)
        {
            var fields = new ItemFields(other);
            while (fields.MoveNext())
                if (fields.Name.SequenceEqual(field.Name)) return !fields.Value.SequenceEqual(field.Value);
            return false;
        }
    }

    // JsonElement cannot return strings that are not valid Unicode.
    private static JsonElement? Parse(ReadOnlyMemory<byte> item)
    {
        if (!Utf8.IsValid(item.Span) || JsonText.HasLoneSurrogate(item.Span)) return null;
        try
        {
            return JsonElement.Parse(item.Span);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static JsonElement? At(JsonElement row, string path)
    {
        foreach (var name in path.Split('.', StringSplitOptions.RemoveEmptyEntries))
            if (row.ValueKind != JsonValueKind.Object || !row.TryGetProperty(name, out row)) return null;
        return row;
    }

    private static IEnumerable<string> FieldNames(JsonElement? value) =>
        value is { ValueKind: JsonValueKind.Object } json ? json.EnumerateObject().Select(property => property.Name) : [];
}
