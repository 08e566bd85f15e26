using System.Buffers;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows.Validation;

/// <summary>
/// Converts the fields with the type <c>localTime</c> to <c>yyyy-MM-dd HH:mm:ss</c>. Items are converted before they are stored, because
/// the station's time zone is known only while a record is applied. Converting an item again does not change it.
/// </summary>
internal static class LocalTimes
{
    private const int QuotedLength = 21;

    /// <summary>
    /// Returns a copy of a validated item with its times converted. A placeholder for "no time", such as 0, becomes null.
    /// </summary>
    public static ReadOnlyMemory<byte> Convert(WindowPlan plan, LocalClock clock, ReadOnlyMemory<byte> item)
    {
        var times = new List<(int Start, int Length)>();
        bool? isDayFirst = null;
        if (plan.Topic.Shape == ShapeKind.Columns)
        {
            var list = plan.ColumnsOf(item);
            item.Span.Overlaps(list.Span, out var listStart);
            var elements = JsonList.Elements(list.Span);
            isDayFirst = EventTime.IsDayFirst(ItemValidator.TimesOf(plan, list, elements));
            foreach (var element in elements) FindTimes(plan, element.Of(list.Span), listStart + element.Start, times);
        }
        else
        {
            FindTimes(plan, item.Span, 0, times);
        }

        if (times.Count == 0) return item;
        times.Sort();
        var converted = new ArrayBufferWriter<byte>(item.Length + (times.Count * QuotedLength));
        var copied = 0;
        foreach (var (start, length) in times)
        {
            // A time can be an object, and another field can select a value inside that object.
            if (start < copied) continue;
            converted.Write(item.Span[copied..start]);
            Write(item.Span.Slice(start, length), isDayFirst, clock, converted);
            copied = start + length;
        }

        converted.Write(item.Span[copied..]);
        return converted.WrittenMemory;
    }

    private static void FindTimes(WindowPlan plan, ReadOnlySpan<byte> json, int offset, List<(int Start, int Length)> times)
    {
        var found = JsonSlice.Buffer(stackalloc JsonSlice[64], plan.Elements.SlotCount);
        if (!plan.Elements.TryLocate(json, found)) return;
        foreach (var slot in plan.LocalTimeSlots)
            if (found[slot].HasValue) times.Add((offset + found[slot].Start, found[slot].Length));
    }

    private static void Write(ReadOnlySpan<byte> value, bool? isDayFirst, LocalClock clock, ArrayBufferWriter<byte> destination)
    {
        if (EventTime.IsNone(value) || !EventTime.TryRead(value, isDayFirst, out var time))
        {
            destination.Write("null"u8);
            return;
        }

        var text = destination.GetSpan(QuotedLength)[..QuotedLength];
        text[0] = text[^1] = (byte)'"';
        EventTime.FormatLocal(time.IsUtc ? clock.ToLocalMs(time.Ms) : time.Ms, false, text[1..^1]);
        destination.Advance(QuotedLength);
    }
}
