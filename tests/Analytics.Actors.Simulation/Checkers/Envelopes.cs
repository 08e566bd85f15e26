using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Simulation;

internal static class Envelopes
{
    /// <summary>Returns one message per station, in the order in which the receiver applies them.</summary>
    public static IEnumerable<BatchOutcome> SingleOutcomes(this BatchEnvelope envelope)
    {
        foreach (var group in envelope.Outcomes)
        {
            var first = group.Clone();
            first.Others = ByteString.Empty;
            yield return first;
            for (var others = group.Others.Memory; StationOutcome.TryTake(ref others, out var other);)
                yield return new BatchOutcome(first) { Station = other.Station, Result = ByteString.CopyFrom(other.Result.Span), TookMs = other.TookMs };
        }
    }
}
