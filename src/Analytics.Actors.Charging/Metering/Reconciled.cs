using System.Runtime.InteropServices;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Charging.Metering;

/// <summary>The settings of the views that the reconciliation needs.</summary>
/// <param name="SlotMs">A length that divides every period of the views.</param>
internal sealed record MeteringLimits(double MaxPowerKw, long LatenessMs, long SlotMs)
{
    /// <summary>A gun that draws less is on standby.</summary>
    public const double ChargingKw = 0.3;

    /// <summary>How far back the reconciliation may place a sample, so that the grid still accepts it.</summary>
    public long ReachMs => LatenessMs * 9 / 10;
}

/// <summary>
/// A sample for the view <c>power</c>, with corrected registers. Its time and phase identify it. NaN means that a value is absent.
/// </summary>
internal readonly record struct GridSample(
    long TimeMs, SamplePhase Phase, double Kwh = double.NaN, double Kw = double.NaN, double ExportKwh = double.NaN,
    double IntervalKwh = double.NaN)
{
    public (long, SamplePhase) Key => (TimeMs, Phase);

    /// <summary>The sample that the grid holds after it has received both.</summary>
    public GridSample Merge(in GridSample newer) =>
        this with { Kwh = Or(newer.Kwh, Kwh), Kw = Or(newer.Kw, Kw), ExportKwh = Or(newer.ExportKwh, ExportKwh) };

    private static double Or(double value, double fallback) => double.IsNaN(value) ? fallback : value;
}

/// <summary>A session that has ended.</summary>
/// <param name="Stop">Null if the stop is missing.</param>
/// <param name="Index">The point that ended the session, or the number of points if the end of the segment did.</param>
internal sealed record EndedSession(SessionState State, long EndMs, GunPoint? Stop, int Index)
{
    public bool IsComplete => State.HasStart && Stop is not null;

    public double Kwh => EnergyOf(State.ImportMeter);

    public double ExportKwh => EnergyOf(State.ExportMeter);

    public double PeakKw => State.ImportMeter switch
    {
        { HasPowerKw: true } meter => meter.PeakKw,
        { IsKnown: true } meter when State.HasReadings => meter.PeakRateKw,
        _ => double.NaN,
    };

    /// <summary>
    /// Null if no message shows when the gun was charging. Statuses are more exact than readings, but only if they include the pauses.
    /// </summary>
    public long? ChargingMs => State switch
    {
        { ImportMeter.IsAdopted: true } => null,
        { ChargingMs: > 0, WasSuspended: true } => State.ChargingMs,
        { HasReadings: true, ImportMeter.PoweredMs: > 0 } => State.ImportMeter.PoweredMs,
        { HasReadings: true, ImportMeter.IsKnown: true } => State.ImportMeter.GrowingMs,
        { ChargingMs: > 0 } => State.ChargingMs,
        _ => null,
    };

    private static double EnergyOf(MeterState? meter) => meter is { IsKnown: true } ? Math.Round(meter.EnergyKwh, 6) : double.NaN;
}

/// <summary>What a <see cref="Reconciler"/> has derived from some points. The instance is reused.</summary>
internal sealed class Reconciled
{
    public List<GridSample> Samples { get; } = [];

    public List<EndedSession> Sessions { get; } = [];

    /// <summary>Each warning with the index of its point.</summary>
    public List<(ChargerWarning Warning, int Index)> Warnings { get; } = [];

    /// <summary>False if a further point could change a decision, or if a point has changed an earlier decision.</summary>
    public bool IsRegular { get; set; }

    public void Clear()
    {
        Samples.Clear();
        Sessions.Clear();
        Warnings.Clear();
        IsRegular = true;
    }

    public void Add(in GridSample sample)
    {
        if (CollectionsMarshal.AsSpan(Samples) is [.., var last] && last.Key == sample.Key) Samples[^1] = last.Merge(sample);
        else Samples.Add(sample);
    }

    /// <summary>Returns the samples as the grid holds them.</summary>
    public SortedList<(long, SamplePhase), GridSample> MergeSamples()
    {
        var merged = new SortedList<(long, SamplePhase), GridSample>(Samples.Count);
        foreach (var sample in Samples) merged[sample.Key] = merged.TryGetValue(sample.Key, out var known) ? known.Merge(sample) : sample;
        return merged;
    }
}
