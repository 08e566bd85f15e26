using System.Buffers.Binary;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// Encodes and decodes a sequence of samples without loss. Each sample is stored as its difference from the previous one, so a regular
/// meter reading takes two bytes. The format is persisted.
/// </summary>
/// <remarks>
/// A sample begins with a header byte: the phase (3 bits), the form of the time (2 bits), and flags for an id, for absent values and for
/// values that are stored in full. A value is an integer with a number of decimals, or else a raw double. If a value has changed at a
/// steady pace, as a counter does, only the deviation from that pace is stored.
/// </remarks>
internal sealed class SampleCodec(int width)
{
    private const int PhaseMask = 7, SameStep = 0, StepInSeconds = 8, StepInMs = 16, StepMask = 24, HasId = 32, HasAbsent = 64,
        HasFull = 128;
    private const int DecimalsMax = 9, RawDouble = 15;

    // Takes the place of the phase if an inherited length follows the id. A sample with an id has no phase.
    private const int Inherits = 7;

    private readonly ColumnState[] previous = new ColumnState[width];
    private long timeMs, stepMs;

    /// <summary>An upper bound for the encoded size of one sample.</summary>
    public int BytesMax => 37 + 12 * width;

    /// <summary>Starts a new sequence.</summary>
    public void Reset(long epochMs = 0)
    {
        timeMs = epochMs;
        stepMs = 0;
        Array.Clear(previous);
    }

    /// <summary>Returns the number of bytes written.</summary>
    public int Write(in Sample sample, ReadOnlySpan<double> values, Span<byte> bytes)
    {
        var at = 1;
        var header = sample.InheritedSeconds > 0 ? Inherits : (int)sample.Phase;
        var step = sample.TimeMs - timeMs;
        if (step != stepMs)
        {
            var isSeconds = (step - stepMs) % 1000 == 0;
            header |= isSeconds ? StepInSeconds : StepInMs;
            Varints.WriteSigned(isSeconds ? (step - stepMs) / 1000 : step - stepMs, bytes, ref at);
        }

        timeMs = sample.TimeMs;
        stepMs = step;
        if (sample.Id != 0)
        {
            header |= HasId;
            BinaryPrimitives.WriteInt64LittleEndian(bytes[at..], sample.Id);
            at += sizeof(long);
            Varints.WriteSigned(sample.VersionMs - timeMs, bytes, ref at);
            if (sample.InheritedSeconds > 0) Varints.WriteSigned(sample.InheritedSeconds, bytes, ref at);
        }

        for (var column = 0; column < width; column++)
            header |= double.IsNaN(values[column]) ? HasAbsent : IsDecimal(values[column], previous[column].Decimals, out _) ? 0 : HasFull;
        if ((header & HasAbsent) != 0)
        {
            bytes.Slice(at, (width + 7) / 8).Clear();
            for (var column = 0; column < width; column++)
                bytes[at + column / 8] |= (byte)(double.IsNaN(values[column]) ? 1 << column % 8 : 0);
            at += (width + 7) / 8;
        }

        for (var column = 0; column < width; column++)
            if (!double.IsNaN(values[column])) WriteValue(values[column], ref previous[column], (header & HasFull) != 0, bytes, ref at);
        bytes[0] = (byte)header;
        return at;
    }

    /// <summary>Decodes the sample at <paramref name="at"/>, advances that position, and appends the sample to the list.</summary>
    public void Read(ReadOnlySpan<byte> bytes, ref int at, SampleList into)
    {
        int header = bytes[at++];
        if ((header & StepMask) != SameStep) stepMs += Varints.ReadSigned(bytes, ref at) * ((header & StepMask) == StepInSeconds ? 1000 : 1);
        var sample = new Sample(timeMs += stepMs, (SamplePhase)(header & PhaseMask));
        if ((header & HasId) != 0)
        {
            var id = BinaryPrimitives.ReadInt64LittleEndian(bytes[at..]);
            at += sizeof(long);
            sample = sample with { Id = id, VersionMs = timeMs + Varints.ReadSigned(bytes, ref at) };
            if ((header & PhaseMask) == Inherits)
                sample = sample with { Phase = SamplePhase.None, InheritedSeconds = (int)Varints.ReadSigned(bytes, ref at) };
        }

        var absent = (header & HasAbsent) == 0 ? [] : bytes.Slice(at, (width + 7) / 8);
        at += absent.Length;
        var values = into.Add(sample);
        for (var column = 0; column < width; column++)
        {
            if (absent.IsEmpty || (absent[column / 8] >> column % 8 & 1) == 0)
                values[column] = ReadValue(ref previous[column], (header & HasFull) != 0, bytes, ref at);
        }
    }

    /// <summary>Decodes a whole sequence and appends it to the list.</summary>
    public void ReadAll(ReadOnlySpan<byte> bytes, SampleList into)
    {
        Reset();
        for (var at = 0; at < bytes.Length;) Read(bytes, ref at, into);
    }

    private static void WriteValue(double value, ref ColumnState previous, bool isFull, Span<byte> bytes, ref int at)
    {
        // The number of decimals only grows, so that 12.3 after 12.345 needs no full value.
        var decimals = previous.Decimals;
        var integer = 0L;
        while (decimals <= DecimalsMax && !IsDecimal(value, decimals, out integer)) decimals++;
        if (decimals > DecimalsMax)
        {
            bytes[at++] = RawDouble;
            BinaryPrimitives.WriteDoubleLittleEndian(bytes[at..], value);
            at += sizeof(double);
            return;
        }

        if (isFull) bytes[at++] = (byte)decimals;
        Varints.WriteSigned(isFull ? integer : integer - previous.Predicted, bytes, ref at);
        previous = isFull ? new ColumnState(integer, decimals, 0, integer) : previous.Next(integer);
    }

    private static double ReadValue(ref ColumnState previous, bool isFull, ReadOnlySpan<byte> bytes, ref int at)
    {
        var decimals = isFull ? bytes[at++] : previous.Decimals;
        if (decimals == RawDouble) return BinaryPrimitives.ReadDoubleLittleEndian(bytes[((at += sizeof(double)) - sizeof(double))..]);
        var stored = Varints.ReadSigned(bytes, ref at);
        previous = isFull ? new ColumnState(stored, decimals, 0, stored) : previous.Next(previous.Predicted + stored);
        return previous.Integer / GridNumber.PowerOf(decimals);
    }

    private static bool IsDecimal(double value, int decimals, out long integer)
    {
        var scaled = Math.Round(value * GridNumber.PowerOf(decimals));
        integer = (long)scaled;
        return Math.Abs(scaled) < 1e15 && scaled / GridNumber.PowerOf(decimals) == value;
    }

    /// <summary>The last value of a column, its difference from the value before, and the value that is expected next.</summary>
    private readonly record struct ColumnState(long Integer, int Decimals, long Change, long Predicted)
    {
        public ColumnState Next(long integer)
        {
            var change = integer - Integer;
            return new ColumnState(
                integer, Decimals, change, 2 * Math.Abs(change - Change) < Math.Abs(change) ? integer + change : integer);
        }
    }
}
