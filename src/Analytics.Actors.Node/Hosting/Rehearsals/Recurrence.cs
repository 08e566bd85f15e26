namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>What one repetition of both versions has shown about a difference.</summary>
internal enum Sighting
{
    Recurred,

    /// <summary>Both versions have run, and did not differ.</summary>
    Absent,

    /// <summary>A failure could have hidden the difference.</summary>
    Inconclusive,
}

internal enum RecurrenceVerdict { Open, Confirmed, Dismissed }

/// <summary>Decides from the repetitions for one station whether a difference is chance.</summary>
/// <param name="isFlaky">True if the current version has failed for a station for which the new version works.</param>
/// <param name="hasLiveFailure">True if a live call has already shown the difference.</param>
internal sealed class Recurrence(bool isFlaky, bool hasLiveFailure)
{
    // If both versions fail at random, a failure of only the new one recurs with a probability of at most 1 in 4.
    private const int Needed = 10, InconclusiveMax = 5;

    private int recurred, missed;

    /// <param name="isSlow">True if the repetitions have used up their time.</param>
    public RecurrenceVerdict Add(Sighting sighting, bool isSlow)
    {
        if (sighting == Sighting.Recurred) recurred++;
        else missed++;
        return sighting switch
        {
            Sighting.Recurred when recurred >= NeededFor(isSlow) => RecurrenceVerdict.Confirmed,
            Sighting.Absent => RecurrenceVerdict.Dismissed,
            Sighting.Inconclusive when isSlow || missed > InconclusiveMax => RecurrenceVerdict.Dismissed,
            _ => RecurrenceVerdict.Open,
        };
    }

    // Slow calls allow only a few repetitions. They suffice if nothing suggests that the module is flaky.
    private int NeededFor(bool isSlow)
    {
        var isSteady = missed == 0 && !isFlaky;
        if (!isSlow || !isSteady) return Needed;
        return hasLiveFailure ? 1 : 2;
    }
}
