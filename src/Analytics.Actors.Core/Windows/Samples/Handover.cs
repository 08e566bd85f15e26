using System.Buffers.Text;
using System.Text;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>Why a device that has moved sends only some columns of an item.</summary>
internal enum HandoverKind
{
    None,

    /// <summary>The other columns of this late item belong to another station.</summary>
    Part,

    /// <summary>The item is repeated to begin a series at the new station.</summary>
    Begin,

    /// <summary>An earlier value of a gauge or state still holds at the time of the item.</summary>
    Hold,

    /// <summary>The item passes on the highest rate of a counter, or the age of a held gauge in ms.</summary>
    Rate,

    /// <summary>All series of the key end at the old station.</summary>
    End,

    /// <summary>The entry of the device has ended, and no later sample has arrived.</summary>
    Suspend,
}

/// <summary>The content of the item field <see cref="SampleLayout.HandoverField"/>.</summary>
/// <param name="Columns">A bit for each column that counts. Columns beyond the first 64 share the last bit.</param>
internal readonly record struct Handover(HandoverKind Kind, ulong Columns = 0, double PeakRate = 0)
{
    private static readonly string[] Names = ["", "part", "begin", "hold", "rate", "end", "suspend"];

    public static ulong BitOf(int column) => 1UL << Math.Min(column, 63);

    /// <summary>Reads the field. Any other content is not a handover.</summary>
    public static Handover Read(ReadOnlySpan<byte> json)
    {
        if (json is not [(byte)'[', (byte)'"', .. var rest] || rest.IndexOf("\","u8) is not (> 0 and var end)) return default;
        var kind = Array.IndexOf(Names, Encoding.UTF8.GetString(rest[..end]));
        rest = rest[(end + 2)..];
        return kind > 0 && Utf8Parser.TryParse(rest, out ulong columns, out var length) && length < rest.Length
            && Utf8Parser.TryParse(rest[(length + 1)..], out double rate, out _) ? new Handover((HandoverKind)kind, columns, rate) : default;
    }

    public bool Includes(int column) => Kind == HandoverKind.None || (Columns & BitOf(column)) != 0;

    public byte[] ToField() =>
        Encoding.UTF8.GetBytes(FormattableString.Invariant($"\"{SampleLayout.HandoverField}\":[\"{Names[(int)Kind]}\",{Columns},{PeakRate}]"));
}
