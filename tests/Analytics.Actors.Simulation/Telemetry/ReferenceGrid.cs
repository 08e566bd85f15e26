using static Analytics.Actors.Simulation.TelemetryPipeline;

namespace Analytics.Actors.Simulation;

/// <summary>Computes the value of one period naively from the distinct samples of one key, in time order. A missing value is 0.</summary>
internal static class ReferenceGrid
{
    public static double Energy(IReadOnlyList<Measurement> samples, long startMs)
    {
        var readings = samples.Where(sample => !sample.IsGlitch).ToList();
        return readings.Zip(readings.Skip(1), (from, to) => (to.Kwh - from.Kwh) * Overlap(from.TimeMs, to.TimeMs, startMs) / (to.TimeMs - from.TimeMs)).Sum();
    }

    public static double Cost(IReadOnlyList<Measurement> samples, long startMs) =>
        samples.Sum(sample => sample.Cost * Overlap(sample.TimeMs, sample.UntilMs, startMs) / (sample.UntilMs - sample.TimeMs));

    public static double Busy(IReadOnlyList<Measurement> samples, long startMs) =>
        Held(samples, startMs, int.MaxValue).Where(held => held.Sample.IsCharging).Sum(held => held.Ms) / PeriodMs;

    public static double Mean(IReadOnlyList<Measurement> samples, long startMs)
    {
        var all = Held(samples, startMs, MaxGapMs).ToList();
        return all.Sum(held => held.Sample.Kw * held.Ms) / Math.Max(1, all.Sum(held => held.Ms));
    }

    private static IEnumerable<(Measurement Sample, double Ms)> Held(IReadOnlyList<Measurement> samples, long startMs, long limitMs) =>
        samples.Select((sample, index) =>
            (sample, Overlap(sample.TimeMs, Math.Min(sample.TimeMs + limitMs, samples.ElementAtOrDefault(index + 1)?.TimeMs ?? long.MaxValue), startMs)));

    private static double Overlap(long fromMs, long untilMs, long startMs) => Math.Max(0, Math.Min(untilMs, startMs + PeriodMs) - Math.Max(fromMs, startMs));
}
