using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>
/// Builds the shape <c>fields</c> of several entries, which has one list per field. A window adds and drops single entries. The cost of a shape
/// depends on the number of entries only if the topic selects no fields, and the entries list different fields.
/// </summary>
internal sealed class ListColumns(WindowPlan plan)
{
    private ListColumn[] columns = Array.ConvertAll(plan.Fields, static field => new ListColumn(field.Name));

    // Only linear fill needs the times.
    private SlidingBuffer<long> times;

    // The field names of each entry, if the topic selects no fields.
    private SlidingBuffer<string[]> names;
    private long valueCount;

    /// <summary>The number of entries.</summary>
    public int Count { get; private set; }

    public long SizeBytes => columns.Sum(static column => column.SizeBytes) + ((long)sizeof(long) * (times.Span.Length + names.Span.Length));

    private bool HasTimes => plan.Topic.Fill == FillStrategy.Linear;

    private bool HasAllFields => plan.Fields.Length == 0;

    /// <summary>Adds the newest entry. The columns are unusable after an exception.</summary>
    [SkipLocalsInit]
    public void Add(long timeMs, ReadOnlyMemory<byte> item)
    {
        if (HasAllFields)
        {
            AddAllFields(FieldsShape.ShapeFlat(plan, item));
        }
        else
        {
            var found = FieldsShape.Locate(plan, item, stackalloc JsonSlice[16]);
            for (var index = 0; index < columns.Length; index++)
                columns[index].Add(FieldsShape.Value(plan.Topic, plan.Fields[index], item, found).Span, plan.Topic.Fill);
        }

        if (HasTimes) times.Append(1)[0] = timeMs;
        Count++;
    }

    public void DropFirst()
    {
        foreach (ref var column in columns.AsSpan()) column.DropFirst();
        if (HasTimes) times.DropFirst(1);
        if (HasAllFields) valueCount -= names.Span[0].Length;
        if (HasAllFields) names.DropFirst(1);
        Count--;
    }

    /// <inheritdoc cref="ListColumn.DropLast"/>
    public void DropLast()
    {
        foreach (ref var column in columns.AsSpan()) column.DropLast();
        if (HasTimes) times.DropLast(1);
        if (HasAllFields) valueCount -= names.Span[^1].Length;
        if (HasAllFields) names.DropLast(1);
        Count--;
    }

    /// <summary>Returns the lists of the fields that any entry has, or null if there are none.</summary>
    public ListFragment? ToFragment()
    {
        if (HasAllFields) SortByFirstAppearance();
        var (presentCount, isKnown) = (0, true);
        var known = plan.LastListNames;
        foreach (ref readonly var column in columns.AsSpan())
        {
            if (!column.IsPresent) continue;
            isKnown &= presentCount < known.Length && known[presentCount] == column.Name;
            presentCount++;
        }

        if (presentCount == 0) return null;
        if (!isKnown || presentCount != known.Length)
            plan.LastListNames = known = [.. columns.Where(static column => column.IsPresent).Select(static column => column.Name)];
        var lists = new ListValues[presentCount];
        presentCount = 0;
        var padding = plan.Topic.Pad ? Math.Max(0, plan.Topic.Window - Count) : 0;
        foreach (ref var column in columns.AsSpan())
            if (column.IsPresent) lists[presentCount++] = column.Snapshot(padding, plan.Topic.Fill);
        return new ListFragment(plan.Topic, known, lists, Count, times.Memory);
    }

    private void AddAllFields(JsonFragment? entry)
    {
        var own = entry?.NameArray ?? [];
        names.Append(1)[0] = own;
        valueCount += own.Length;
        AbsentValues.RequireFew(Count + 1, columns.Length, valueCount, "fields");
        if (StartsColumns(own))
        {
            for (var index = 0; index < columns.Length; index++) columns[index].Add(index < own.Length ? entry!.JsonAt(index).Span : [], plan.Topic.Fill);
            return;
        }

        var positions = own.Index().ToDictionary(static field => field.Item, static field => field.Index, StringComparer.Ordinal);
        List<string> added = [.. own.Except(columns.Select(static column => column.Name))];
        AbsentValues.RequireFew(Count + 1, columns.Length + added.Count, valueCount, "fields");
        columns = [.. columns, .. added.Select(NewColumn)];
        foreach (ref var column in columns.AsSpan())
            column.Add(positions.TryGetValue(column.Name, out var position) ? entry!.JsonAt(position).Span : [], plan.Topic.Fill);
    }

    private ListColumn NewColumn(string name)
    {
        var column = new ListColumn(name);
        for (var entry = 0; entry < Count; entry++) column.Add([], plan.Topic.Fill);
        return column;
    }

    private bool StartsColumns(string[] fields)
    {
        if (fields.Length > columns.Length) return false;
        for (var index = 0; index < fields.Length; index++)
            if (fields[index] != columns[index].Name) return false;
        return true;
    }

    // Also removes the columns that no entry has any more.
    private void SortByFirstAppearance()
    {
        var sorted = 0;
        foreach (var fields in names.Span)
        {
            if (!StartsColumns(fields)) break;
            if ((sorted = Math.Max(sorted, fields.Length)) == columns.Length) return;
        }

        var byName = columns.ToDictionary(static column => column.Name, StringComparer.Ordinal);
        List<ListColumn> ordered = [];
        string[]? previous = null;
        foreach (var fields in names.Span)
        {
            if (fields == previous) continue;
            foreach (var name in previous = fields)
                if (byName.Remove(name, out var column)) ordered.Add(column);
        }

        columns = [.. ordered];
    }
}
