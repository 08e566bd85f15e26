using System.Buffers;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>An input fragment with one list per field. It shares the columns of its window, and pads and fills a list only when a module reads it.</summary>
/// <param name="count">The number of entries.</param>
/// <param name="times">The times of the entries, if the topic's fill needs them.</param>
internal sealed class ListFragment(TopicConfiguration topic, string[] names, ListValues[] lists, int count, ReadOnlyMemory<long> times) : InputFragment
{
    // Module threads may serialize a field at the same time. They get equal arrays, so any of them may be kept.
    private byte[]?[]? serialized;

    public override IReadOnlyList<string> Names => names;

    internal override int? FilledPeriods => topic.Pad ? Padding : null;

    internal override long SizeBytes
    {
        get
        {
            var bytes = 0L;
            for (var index = 0; index < names.Length; index++)
                bytes += names[index].Length + 1 + lists[index].Text.Length + (Padding == 0 ? 0 : (long)Padding * (PaddingOf(lists[index]).Length + 1));
            return bytes;
        }
    }

    private int Padding => topic.Pad ? Math.Max(0, topic.Window - count) : 0;

    private bool FillsFromNeighbors => topic.Fill is FillStrategy.Forward or FillStrategy.Linear;

    public override ReadOnlyMemory<byte> GetJson(string name)
    {
        if (NameIndex.Of(names, name) is not (>= 0 and var index)) return default;
        if ((serialized ??= new byte[names.Length][])[index] is { } known) return known;
        using var json = new PooledBuffer();
        if (HasGaps(index)) WriteFilled(lists[index].Text, json);
        else WriteJson(name, json);
        return serialized[index] = json.ToArray();
    }

    public override void WriteJson(string name, IBufferWriter<byte> destination)
    {
        if (NameIndex.Of(names, name) is not (>= 0 and var index)) return;
        if (HasGaps(index))
        {
            destination.Write(GetJson(name).Span);
            return;
        }

        var text = lists[index].Text.Span;
        var padding = PaddingOf(lists[index]);
        var length = checked(1 + (Padding * (padding.Length + 1)) + text.Length);
        var json = destination.GetSpan(length)[..length];
        json[0] = (byte)'[';
        for (var at = 1; at < length - text.Length; at += padding.Length + 1)
        {
            padding.CopyTo(json[at..]);
            json[at + padding.Length] = (byte)',';
        }

        text.Replace(json[^text.Length..], ListColumn.Terminator, (byte)',');
        json[^1] = (byte)']';
        destination.Advance(length);
    }

    public override bool TryGetSeries(string name, out NumericSeries series) =>
        TryGetNumbers(name, out series, out _) || SeriesParser.TryParse(GetJson(name).Span, out series);

    /// <summary>Gets a field's numbers if they are known without parsing. No such number is -0 or exceeds the range of exact integers.</summary>
    /// <param name="hasRows">True if the field is a list of lists.</param>
    public bool TryGetNumbers(string name, out NumericSeries series, out bool hasRows)
    {
        var (_, numbers, rowLength) = NameIndex.Of(names, name) is >= 0 and var index ? lists[index] : default;
        (series, hasRows) = (default, rowLength > 0);
        // A list that mixes rows with scalar padding is not a series.
        if (numbers.IsEmpty || (hasRows && Padding > 0 && !FillsFromNeighbors)) return false;
        var columns = Math.Max(rowLength, 1);
        var hasGaps = FillsFromNeighbors && !hasRows && HasNaN(numbers.Span);
        if (numbers.Length < (count + Padding) * columns || hasGaps)
        {
            var all = new double[checked((count + Padding) * columns)];
            var padding = all.AsSpan(0, Padding * columns);
            var own = all.AsSpan(padding.Length);
            numbers.Span.CopyTo(own);
            if (hasGaps) Fill.Numbers(own, AscendingTimes(), topic.Fill);
            if (topic.Fill == FillStrategy.Missing) padding.Fill(double.NaN);
            for (var at = 0; FillsFromNeighbors && at < padding.Length; at += columns) own[..columns].CopyTo(padding[at..]);
            numbers = all;
        }

        series = new NumericSeries(numbers, count + Padding, columns);
        return true;
    }

    private static bool HasNaN(ReadOnlySpan<double> numbers)
    {
        foreach (var number in numbers)
            if (double.IsNaN(number)) return true;
        return false;
    }

    private bool HasGaps(int index) => FillsFromNeighbors && lists[index].Text.Span.IndexOf("null\0"u8) >= 0;

    private ReadOnlySpan<byte> PaddingOf(in ListValues list) =>
        FillsFromNeighbors ? list.Text.Span[..list.Text.Span.IndexOf(ListColumn.Terminator)] : topic.Fill == FillStrategy.Zero ? JsonText.Zero : JsonText.Null;

    private void WriteFilled(ReadOnlyMemory<byte> text, PooledBuffer destination)
    {
        var values = new ReadOnlyMemory<byte>[count];
        foreach (ref var value in values.AsSpan())
        {
            value = text[..text.Span.IndexOf(ListColumn.Terminator)];
            text = text[(value.Length + 1)..];
        }

        values = Fill.Pad(values, AscendingTimes(), count + Padding, topic.Fill);
        for (var index = 0; index < values.Length; index++)
        {
            destination.Write(index == 0 ? "["u8 : ","u8);
            destination.Write(values[index].Span);
        }

        destination.Write("]"u8);
    }

    // Without ascending times, the entries count as evenly spaced.
    private ReadOnlySpan<long> AscendingTimes()
    {
        var all = times.Span;
        for (var index = 1; index < all.Length; index++)
            if (all[index] <= all[index - 1]) return [];
        return all;
    }
}
