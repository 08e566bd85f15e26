using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Keeps the newest interval energies of a transaction, so that a repeat is recognized. The oldest sample holds the sum of all earlier
/// ones.
/// </summary>
internal static class IntervalSamples
{
    private const int SamplesMax = 32;

    /// <summary>True if a time is too old for a sample of its own.</summary>
    public static bool IsMerged(TransactionState transaction, long timeMs) =>
        transaction.Samples.Count >= SamplesMax && timeMs <= transaction.Samples[1].TimeMs;

    /// <summary>Finds or adds the sample of a time. Returns null if that time has already been merged into the oldest sample.</summary>
    public static TransactionSample? At(TransactionState transaction, long timeMs)
    {
        if (IsMerged(transaction, timeMs)) return null;
        var samples = transaction.Samples;
        var index = samples.Count;
        while (index > 0 && samples[index - 1].TimeMs >= timeMs) index--;
        if (index < samples.Count && samples[index].TimeMs == timeMs) return samples[index];
        var added = new TransactionSample { TimeMs = timeMs };
        samples.Insert(index, added);
        if (samples.Count <= SamplesMax) return added;

        if (samples[0].HasIntervalKwh) samples[1].IntervalKwh += samples[0].IntervalKwh;
        samples.RemoveAt(0);
        return added;
    }
}
