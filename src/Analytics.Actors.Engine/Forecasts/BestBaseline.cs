namespace Analytics.Actors.Engine.Forecasts;

/// <summary>The baseline against which a module has the lowest skill. Baselines can cover different periods, so their errors alone cannot rank them.</summary>
internal sealed record BestBaseline(Baseline Baseline, ComparedErrors Errors)
{
    // Sums of equal values differ by rounding. A skill against such an error would be a huge and meaningless number.
    private const double RoundingMax = 1e-12;

    /// <summary>The module's skill. It is 0 if neither forecast has an error, and null if only the module has one.</summary>
    public double? Skill => !IsExact(Errors.Baseline) ? Errors.Skill : IsExact(Errors.Module) ? 0 : null;

    /// <summary>Returns null if no baseline has a value. Of equal baselines, the first one is chosen.</summary>
    public static BestBaseline? Of(IEnumerable<(Baseline Baseline, ComparedErrors Errors)> compared) => compared
        .Where(one => one.Errors.Baseline.Count > 0).Select(one => new BestBaseline(one.Baseline, one.Errors))
        .MinBy(one => one.Skill ?? double.NegativeInfinity);

    private static bool IsExact(ErrorSums errors) => errors.AbsoluteError <= RoundingMax * errors.AbsoluteActual;
}
