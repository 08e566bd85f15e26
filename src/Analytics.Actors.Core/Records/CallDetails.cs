using System.Text;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Core.Records;

/// <summary>The fields by which the store selects, groups and orders the dead letters of module calls.</summary>
/// <param name="Batch">The id of the call's newest batch or of its event-time window. Empty if it has neither.</param>
/// <param name="Version">The version of the code that has failed. Empty if it is unknown, or if the code did not run.</param>
/// <param name="FirstRecordMs">The timestamp of the oldest record. The dead letter itself has that of the newest one.</param>
internal sealed partial record CallDetails(string Module, string Batch, string Version, long FirstRecordMs)
{
    // The other columns of a row, and its index entries.
    private const int RowBytes = 400;

    /// <summary>The dead letters of the direct and indirect dependencies whose failure has prevented the call.</summary>
    public IReadOnlyList<DeadLetterId> Causes { get; init; } = [];

    /// <summary>The number of calls. It exceeds 1 only for <see cref="DeadLetter.CallsDropped"/>.</summary>
    public long Count { get; init; } = 1;

    /// <summary>The ids of the call's windows, except those with the result of a later call, which a replay must not replace.</summary>
    public IReadOnlyList<string> Windows { get; init; } = [];

    /// <summary>The start of the call's newest window, or 0.</summary>
    public long WindowMs { get; init; }

    /// <summary>After a replay with a result, the <c>CapturedTopic</c> that dependent modules receive. Only a read with payloads sets it.</summary>
    public ReadOnlyMemory<byte> Output { get; init; }

    /// <summary>Returns how much of its limit a dead letter uses: bytes for a call, and otherwise one place.</summary>
    public static long CostOf(DeadLetter deadLetter) => deadLetter.Call is null ? 1
        : deadLetter.Length + deadLetter.Reason.Detail.Length + deadLetter.Call.Windows.Sum(id => id.Length) + RowBytes;

    /// <summary>Returns a hash that is equal for errors that differ only in their station and their numbers.</summary>
    public static long ErrorHashOf(string detail, string station)
    {
        var general = Word().Replace(detail, word => word.Value == station || word.ValueSpan.ContainsAnyInRange('0', '9') ? "#" : word.Value);
        return Binary.Checksum.Of(Encoding.UTF8.GetBytes(general));
    }

    public static DeadLetterId[] ParseIds(IEnumerable<string> texts) =>
        [.. texts.Select(text => DeadLetterId.TryParse(text, out var id) ? id : throw new FormatException($"\"{text}\" is not a dead letter id."))];

    [GeneratedRegex(@"[\w*-]+")]
    private static partial Regex Word();
}
