using System.Buffers;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Shaping;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows;

/// <summary>
/// The ordered, named fields that one topic contributes to a module input. Every field is available as JSON, and numeric series are also available as
/// doubles. A fragment is immutable, so a window and several calls can share it without copying.
/// </summary>
public abstract class InputFragment
{
    // Below this size, the memory that a weak reference saves is not worth its CPU time.
    private const int LargeBytesMin = 1024;

    private ByteString? savedSmall;
    private WeakCache<ByteString> savedLarge;

    /// <summary>
    /// The fragment as one JSON object, which pending calls share. A window keeps its fragment long after those calls have ended, so a large object is
    /// cached only until the next garbage collection.
    /// </summary>
    internal ByteString Saved
    {
        get
        {
            if (savedSmall is { } small) return small;
            if (savedLarge.TryGet(out var large)) return large;
            var json = UnsafeByteOperations.UnsafeWrap(this.ToJsonObject());
            if (json.Length >= LargeBytesMin) savedLarge.Set(json);
            else savedSmall = json;
            return json;
        }
    }

    /// <summary>The number of periods without a measured value, or null if the fragment is neither a grid nor a padded list.</summary>
    internal virtual int? FilledPeriods => null;

    /// <summary>The periods of a grid whose values come from its <c>fill</c>, in ascending order. The same fragment returns the same list.</summary>
    internal virtual IReadOnlyList<Range> FilledRanges => [];

    internal virtual FragmentForm Form => default;

    /// <summary>An estimate of the size as JSON, which is how a checkpoint stores the input of a pending call. It must be cheap to compute.</summary>
    internal virtual long SizeBytes => 0;

    /// <summary>The names of the fields, in serialization order.</summary>
    public abstract IReadOnlyList<string> Names { get; }

    /// <summary>
    /// Returns the value of a field as UTF-8 JSON, or empty memory if the fragment has no such field. A fragment that holds numeric columns
    /// serializes them on first use.
    /// </summary>
    public abstract ReadOnlyMemory<byte> GetJson(string name);

    /// <summary>
    /// Writes the JSON that <see cref="GetJson"/> returns. A fragment that holds numeric columns writes them directly to the destination.
    /// </summary>
    public virtual void WriteJson(string name, IBufferWriter<byte> destination) => destination.Write(GetJson(name).Span);

    /// <summary>
    /// Gets a field as numbers. The field must be a list of numbers, such as <c>[1, 2]</c>, or a list of equally long lists of numbers, such as
    /// <c>[[1, 2], [3, 4]]</c>. A JSON null becomes NaN.
    /// </summary>
    /// <returns>False if the field is absent or has another shape.</returns>
    public abstract bool TryGetSeries(string name, out NumericSeries series);

    /// <summary>
    /// Gets the period times of a grid without formatting or parsing text. The times are local times of kind <see cref="DateTimeKind.Unspecified"/>,
    /// oldest first.
    /// </summary>
    /// <returns>False if the field does not hold a grid's period times.</returns>
    public virtual bool TryGetTimes(string name, out ReadOnlyMemory<DateTime> times)
    {
        times = default;
        return false;
    }

    /// <summary>Returns a grid series without the values that were filled in, or null if the fragment is not a grid with this series.</summary>
    internal virtual MeasuredSeries? FindMeasured(string name) => null;
}

/// <summary>The numbers of one input field, as a matrix in row-major order. A flat list has one column.</summary>
/// <param name="Values"><paramref name="Rows"/> times <paramref name="Columns"/> values. A value is NaN where the input has null.</param>
/// <param name="Rows">The number of periods or entries.</param>
/// <param name="Columns">The number of keys (guns) per row, or 1 for a flat list.</param>
public readonly record struct NumericSeries(ReadOnlyMemory<double> Values, int Rows, int Columns)
{
    /// <summary>
    /// Gets the value at a zero-based row and column. The column must be less than <see cref="Columns"/>; the indexer does not check this separately.
    /// </summary>
    public double this[int row, int column] => Values.Span[row * Columns + column];

    /// <summary>Returns the values of one zero-based row, without copying them.</summary>
    public ReadOnlySpan<double> Row(int row) => Values.Span.Slice(row * Columns, Columns);
}
