namespace Analytics.Actors.Core.Protocol;

internal sealed partial class BatchOutcome
{
    /// <summary>Turns this message into the outcome of one of its <see cref="Others"/>.</summary>
    public void MoveTo(OtherOutcome other) => (Station, Result, TookMs) = (other.Station, other.Result, other.TookMs);
}
