using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Values;

/// <summary>
/// Fills missing values in a sequence, with one algorithm for numeric columns and for JSON values. Filling never changes a known value or
/// the length, and does not fail for any content.
/// </summary>
internal static class Fill
{
    /// <summary>
    /// Fills the missing values of a JSON sequence in place. An empty memory or a JSON null is missing, and becomes null if it cannot be
    /// filled. Only numbers are interpolated. If the sequence has any other value, linear fill acts as forward fill.
    /// </summary>
    /// <param name="times">The times of the values in ascending order, or empty if the values are evenly spaced.</param>
    public static void Values(Span<ReadOnlyMemory<byte>> values, ReadOnlySpan<long> times, FillStrategy strategy)
    {
        var sequence = new JsonValues(values);
        Apply(ref sequence, times, strategy);
        foreach (ref var value in values)
            if (value.IsEmpty) value = JsonText.Null;
    }

    /// <summary>
    /// Returns the newest <paramref name="length"/> values. A shorter sequence is padded at the front, and the padding is filled like other
    /// missing values.
    /// </summary>
    public static ReadOnlyMemory<byte>[] Pad(
        ReadOnlySpan<ReadOnlyMemory<byte>> values, ReadOnlySpan<long> times, int length, FillStrategy strategy)
    {
        var padded = new ReadOnlyMemory<byte>[Math.Max(length, 0)];
        var kept = Math.Min(values.Length, padded.Length);
        values[(values.Length - kept)..].CopyTo(padded.AsSpan(padded.Length - kept));
        var paddedTimes = Array.Empty<long>();
        if (times.Length == values.Length && kept > 0)
        {
            // The padding precedes all values and is never interpolated, so its times do not matter.
            paddedTimes = new long[padded.Length];
            Array.Fill(paddedTimes, long.MinValue);
            times[(times.Length - kept)..].CopyTo(paddedTimes.AsSpan(padded.Length - kept));
        }

        Values(padded, paddedTimes, strategy);
        return padded;
    }

    /// <summary>
    /// Fills every column of a row-major table of numbers in place. The rows are evenly spaced, and NaN marks a missing value.
    /// </summary>
    internal static void Columns(double[] values, Dictionary<int, byte[]>? exact, int columns, FillStrategy strategy)
    {
        for (var column = 0; column < columns; column++)
        {
            var sequence = new NumberColumn(values, exact, column, columns);
            Apply(ref sequence, [], strategy);
        }
    }

    /// <summary>Fills a sequence of numbers in place, with the same result as <see cref="Values"/>. NaN marks a missing value.</summary>
    public static void Numbers(Span<double> values, ReadOnlySpan<long> times, FillStrategy strategy)
    {
        var sequence = new NumberColumn(values, null, 0, 1);
        Apply(ref sequence, times, strategy);
    }

    private static void Apply<T>(ref T sequence, ReadOnlySpan<long> times, FillStrategy strategy)
        where T : IFillSequence, allows ref struct
    {
        if (strategy == FillStrategy.Missing) return;
        if (strategy == FillStrategy.Linear && !sequence.IsNumeric) strategy = FillStrategy.Forward;
        var before = -1;
        for (var i = 0; i < sequence.Count;)
        {
            if (sequence.IsKnown(i))
            {
                before = i++;
                continue;
            }

            var after = i + 1;
            while (after < sequence.Count && !sequence.IsKnown(after)) after++;
            for (var missing = i; missing < after; missing++) FillMissing(ref sequence, times, strategy, before, missing, after);
            i = after;
        }
    }

    private static void FillMissing<T>(ref T sequence, ReadOnlySpan<long> times, FillStrategy strategy, int before, int missing, int after)
        where T : IFillSequence, allows ref struct
    {
        var hasAfter = after < sequence.Count;
        if (strategy == FillStrategy.Zero) sequence.SetZero(missing);
        else if (strategy == FillStrategy.Linear && before >= 0 && hasAfter)
            sequence.Interpolate(before, after, Weight(times, before, missing, after), missing);
        else if (before >= 0) sequence.Copy(before, missing);
        else if (hasAfter) sequence.Copy(after, missing);
    }

    /// <summary>
    /// Returns the relative position of a missing value between its known neighbors, by time if times are given and otherwise by index.
    /// </summary>
    private static double Weight(ReadOnlySpan<long> times, int before, int missing, int after)
    {
        if (!times.IsEmpty && times[before] < times[missing] && times[missing] < times[after])
            return ((double)times[missing] - times[before]) / ((double)times[after] - times[before]);
        return (double)(missing - before) / (after - before);
    }

    private static double Between(double before, double after, double weight)
    {
        var value = before * (1 - weight) + after * weight;
        if (!double.IsFinite(value)) return before;
        // Clamp rounding errors, so that equal neighbors yield exactly their value.
        return Math.Clamp(value, Math.Min(before, after), Math.Max(before, after));
    }

    private interface IFillSequence
    {
        int Count { get; }

        /// <summary>True if all known values are numbers.</summary>
        bool IsNumeric { get; }
        bool IsKnown(int index);
        void SetZero(int index);
        void Copy(int from, int to);
        void Interpolate(int before, int after, double weight, int to);
    }

    private readonly ref struct NumberColumn(Span<double> values, Dictionary<int, byte[]>? exact, int offset, int stride) : IFillSequence
    {
        private readonly Span<double> values = values;

        public int Count => values.Length / stride;
        public bool IsNumeric => true;
        public bool IsKnown(int index) => !double.IsNaN(values[At(index)]);
        public void SetZero(int index) => values[At(index)] = 0;

        public void Copy(int from, int to)
        {
            values[At(to)] = values[At(from)];
            if (exact is not null && exact.TryGetValue(At(from), out var text)) exact[At(to)] = text;
        }

        public void Interpolate(int before, int after, double weight, int to)
        {
            var value = Between(values[At(before)], values[At(after)], weight);
            // Outside the range of doubles, only the exact text of a neighbor can be copied.
            if (double.IsFinite(value)) values[At(to)] = value;
            else Copy(before, to);
        }

        private int At(int index) => index * stride + offset;
    }

    private readonly ref struct JsonValues(Span<ReadOnlyMemory<byte>> values) : IFillSequence
    {
        private readonly Span<ReadOnlyMemory<byte>> values = values;

        public int Count => values.Length;

        public bool IsNumeric
        {
            get
            {
                for (var i = 0; i < values.Length; i++)
                    if (IsKnown(i) && !IsNumber(values[i].Span)) return false;
                return true;
            }
        }

        public bool IsKnown(int index) => !values[index].IsEmpty && !JsonText.IsNull(values[index].Span);
        public void SetZero(int index) => values[index] = JsonText.Zero;
        public void Copy(int from, int to) => values[to] = values[from];

        public void Interpolate(int before, int after, double weight, int to)
        {
            var value = Between(Number(before), Number(after), weight);
            if (!double.IsFinite(value))
            {
                Copy(before, to);
                return;
            }

            Span<byte> buffer = stackalloc byte[32];
            values[to] = buffer[..JsonText.FormatNumber(value, buffer)].ToArray();
        }

        private double Number(int index) => JsonText.ReadNumber(values[index].Span, out _);
        private static bool IsNumber(ReadOnlySpan<byte> value) => value[0] is (byte)'-' or (>= (byte)'0' and <= (byte)'9');
    }
}
