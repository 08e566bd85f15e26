using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Simulation;

internal static class Envelopes
{
    /// <summary>Returns one message per station, in the order in which the receiver applies them.</summary>
    public static IEnumerable<BatchOutcome> SingleOutcomes(this BatchEnvelope envelope)
    {
        foreach (var group in envelope.Outcomes)
        {
            var first = group.Clone();
            first.Others.Clear();
            yield return first;
            foreach (var other in group.Others)
            {
                var single = first.Clone();
                (single.Station, single.Result, single.TookMs) = (other.Station, other.Result, other.TookMs);
                yield return single;
            }
        }
    }
}
