using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>
/// Builds the shape <c>columns</c>: transposes a list of objects into one list per field. For example, a calendar's days become lists of
/// dates, holidays and weekends.
/// </summary>
internal static class ColumnsShape
{
    public static InputFragment Shape(WindowPlan plan, ReadOnlyMemory<byte> item)
    {
        var list = plan.ColumnsOf(item);
        var elements = JsonList.Elements(list.Span);
        var columns = new JsonBuilder[plan.Fields.Length];
        for (var field = 0; field < columns.Length; field++) columns[field] = new JsonBuilder(elements.Count * 8 + 2).StartList();
        var found = new JsonSlice[plan.Elements.SlotCount];
        foreach (var slice in elements)
        {
            var element = slice.Of(list.Span);
            if (!plan.Elements.TryLocate(element, found)) throw new ShapeException("An element of the list is not an object.");
            for (var field = 0; field < columns.Length; field++)
            {
                var value = found[plan.Fields[field].Slot];
                // An element that lacks the field still gets a value, so that the lists stay aligned.
                columns[field].Value(value.IsPresent ? value.Of(element) : plan.Fields[field].Default ?? JsonText.Null);
            }
        }

        var builder = new FragmentBuilder(plan, columns.Length);
        for (var field = 0; field < columns.Length; field++) builder.Add(plan.Fields[field].Name, columns[field].EndList().ToArray());
        return builder.ToFragment()!;
    }
}
