using System.Text;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Protocol;

/// <summary>The fields in which the outcomes of one <see cref="BatchOutcome"/> differ.</summary>
internal readonly record struct StationOutcome(string Station, ReadOnlyMemory<byte> Result, long TookMs)
{
    public static StationOutcome FirstOf(BatchOutcome message) => new(message.Station, message.Result.Memory, message.TookMs);

    /// <summary>Takes the next outcome from <see cref="BatchOutcome.Others"/>. The result is a slice of those bytes.</summary>
    /// <returns>False at the end, or if the bytes are malformed. In that case they are not consumed.</returns>
    public static bool TryTake(ref ReadOnlyMemory<byte> others, out StationOutcome outcome)
    {
        var rest = others;
        outcome = default;
        if (!TryTakeVarint(ref rest, out var tookMs) || !TryTakeBytes(ref rest, out var station) || !TryTakeBytes(ref rest, out var result)) return false;
        (others, outcome) = (rest, new StationOutcome(Encoding.UTF8.GetString(station.Span), result, (long)tookMs));
        return true;
    }

    private static bool TryTakeBytes(ref ReadOnlyMemory<byte> rest, out ReadOnlyMemory<byte> bytes)
    {
        bytes = default;
        if (!TryTakeVarint(ref rest, out var length) || length > (ulong)rest.Length) return false;
        bytes = rest[..(int)length];
        rest = rest[(int)length..];
        return true;
    }

    private static bool TryTakeVarint(ref ReadOnlyMemory<byte> rest, out ulong value)
    {
        if (!Varints.TryRead(rest.Span, out value, out var length)) return false;
        rest = rest[length..];
        return true;
    }
}
