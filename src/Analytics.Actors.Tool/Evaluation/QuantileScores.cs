using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>The sums from which the measures of one quantile level are computed.</summary>
internal readonly record struct QuantileSums(long Count, double Loss, long BelowCount, long CoveredCount)
{
    /// <summary>The mean pinball loss, or null without values.</summary>
    public double? Pinball => Share(Loss);

    /// <summary>The share of the actual values that are less than the quantile.</summary>
    public double? Below => Share(BelowCount);

    /// <summary>
    /// The share of the actual values that do not exceed the quantile. Idle periods make it larger than <see cref="Below"/>.
    /// </summary>
    public double? Coverage => Share(CoveredCount);

    public static QuantileSums Of(double level, double quantile, double actual)
    {
        var excess = ErrorSums.Limit(actual) - ErrorSums.Limit(quantile);
        return new QuantileSums(1, Math.Max(level * excess, (level - 1) * excess), excess < 0 ? 1 : 0, excess <= 0 ? 1 : 0);
    }

    public static QuantileSums operator +(QuantileSums left, QuantileSums right) =>
        new(left.Count + right.Count, left.Loss + right.Loss, left.BelowCount + right.BelowCount, left.CoveredCount + right.CoveredCount);

    private double? Share(double sum) => Count == 0 ? null : sum / Count;
}

/// <summary>The scores of one quantile level, and of the empirical quantile of the same time on seven days.</summary>
/// <param name="Compared">The module's scores in the periods of <paramref name="Empirical"/>.</param>
internal readonly record struct QuantileScores(QuantileSums All, QuantileSums Compared, QuantileSums Empirical)
{
    public double? Skill => ErrorSums.Skill(Compared.Loss, Empirical.Loss);

    /// <param name="empirical">NaN if the baseline has no value for the period.</param>
    public static QuantileScores Of(double level, double quantile, double empirical, double actual)
    {
        var own = QuantileSums.Of(level, quantile, actual);
        return double.IsNaN(empirical)
            ? new QuantileScores(own, default, default) : new QuantileScores(own, own, QuantileSums.Of(level, empirical, actual));
    }

    public static QuantileScores operator +(QuantileScores left, QuantileScores right) =>
        new(left.All + right.All, left.Compared + right.Compared, left.Empirical + right.Empirical);
}
