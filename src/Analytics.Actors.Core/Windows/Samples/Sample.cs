using System.Runtime.InteropServices;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>The role of a sample in a charging transaction. Samples of the same time are ordered by it. The numbers are persisted.</summary>
internal enum SamplePhase : byte
{
    None = 0,

    /// <summary>The sample was taken during a transaction.</summary>
    Active = 1,
    Stop = 2,
    Start = 3,

    /// <summary>The key has moved to another station. No earlier value carries over.</summary>
    End = 4,

    /// <summary>The values are not readings, but the highest rates of the counters and the ages of the gauges at the previous station.</summary>
    PeakRate = 5,

    /// <summary>The device has left the station, so its states do not hold. This phase precedes all others of the same time.</summary>
    Suspend = 6,
}

/// <summary>The identity of a sample within its key. Its values are stored separately, one per <see cref="SampleColumn"/>.</summary>
/// <param name="Id">A hash of the item's <c>id</c> field, or 0 if it has none.</param>
/// <param name="VersionMs">For a sample with an id, the timestamp of its record.</param>
/// <param name="InheritedSeconds">If an earlier version described a later time than this version, how long after <paramref name="TimeMs"/> that was.</param>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct Sample(long TimeMs, SamplePhase Phase = SamplePhase.None, long Id = 0, long VersionMs = 0, int InheritedSeconds = 0)
{
    /// <summary>Orders samples by time. The result is 0 for a repeat.</summary>
    public int Compare(in Sample other) =>
        TimeMs != other.TimeMs ? TimeMs.CompareTo(other.TimeMs) : Phase != other.Phase ? Rank - other.Rank : Id.CompareTo(other.Id);

    private int Rank => Phase == SamplePhase.Suspend ? -1 : (int)Phase;
}

/// <summary>A reusable list of decoded samples with their values. An absent value is NaN.</summary>
internal sealed class SampleList(int width)
{
    private Sample[] samples = new Sample[4];
    private double[] values = new double[4 * width];

    public int Count { get; private set; }

    public ref readonly Sample this[int index] => ref samples[index];

    public Span<double> ValuesOf(int index) => values.AsSpan(index * width, width);

    public void Clear() => Count = 0;

    /// <summary>Inserts a sample without values, and returns its values for the caller to set.</summary>
    public Span<double> Insert(int index, in Sample sample)
    {
        if (Count == samples.Length)
        {
            Array.Resize(ref samples, 2 * Count);
            Array.Resize(ref values, 2 * Count * width);
        }

        if (index < Count) Move(index, index + 1);
        Count++;
        samples[index] = sample;
        var added = ValuesOf(index);
        added.Fill(double.NaN);
        return added;
    }

    public Span<double> Add(in Sample sample) => Insert(Count, sample);

    public void ReplaceLast(in Sample sample) => samples[Count - 1] = sample;

    public void RemoveAt(int index)
    {
        Move(index + 1, index);
        Count--;
    }

    public void RemoveFirst(int count)
    {
        Move(count, 0);
        Count -= count;
    }

    /// <summary>Returns the index of the first sample that does not precede the given one. The list must be sorted.</summary>
    public int Find(in Sample sample)
    {
        var index = Count;
        while (index > 0 && samples[index - 1].Compare(sample) >= 0) index--;
        return index;
    }

    private void Move(int from, int to)
    {
        Array.Copy(samples, from, samples, to, Count - from);
        Array.Copy(values, from * width, values, to * width, (Count - from) * width);
    }
}
