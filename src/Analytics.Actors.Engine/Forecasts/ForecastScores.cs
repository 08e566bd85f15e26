using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Forecasts;

/// <summary>The errors of a set of forecast values, and of the baseline "same time yesterday". Scores of different sets can be added.</summary>
/// <param name="All">The module's errors in all scored periods.</param>
/// <param name="Compared">The module's errors in the periods for which the baseline has a value.</param>
/// <param name="Yesterday">The baseline's errors in the same periods as <paramref name="Compared"/>.</param>
internal readonly record struct ForecastScores(ErrorSums All, ErrorSums Compared, ErrorSums Yesterday)
{
    /// <summary>The fraction by which the module's MAE is below the baseline's in the same periods. Null if the baseline has no error.</summary>
    public double? Skill => ErrorSums.Skill(Compared.AbsoluteError, Yesterday.AbsoluteError);

    /// <summary>The better of "same time yesterday" and "always zero". Null without values.</summary>
    public BestBaseline? Best => BestBaseline.Of(
    [
        (Baseline.Yesterday, new ComparedErrors(Compared, Yesterday)),
        (Baseline.Zero, new ComparedErrors(All, new ErrorSums(All.Count, All.AbsoluteActual, 0, All.AbsoluteActual))),
    ]);

    /// <param name="baseline">NaN if the baseline has no value for the period.</param>
    /// <param name="mean">As for <see cref="ErrorSums.Of"/>. If it is missing, the baseline's RMSE leaves out the period too.</param>
    public static ForecastScores Of(double forecast, double baseline, double actual, double? mean = null)
    {
        var error = ErrorSums.Of(forecast, actual, mean);
        if (double.IsNaN(baseline)) return new ForecastScores(error, default, default);
        return new ForecastScores(error, error, ErrorSums.Of(baseline, actual, error.Mean.Count == 0 ? double.NaN : baseline));
    }

    public static ForecastScores operator +(ForecastScores left, ForecastScores right) =>
        new(left.All + right.All, left.Compared + right.Compared, left.Yesterday + right.Yesterday);
}

/// <summary>The scores of one version of a module, for a station, a shard or the cluster.</summary>
/// <param name="SinceMs">When the first forecast of this version arrived, in Unix milliseconds.</param>
internal sealed record VersionScores(string Version, long SinceMs, ForecastScores Scores = default)
{
    /// <summary>Adds up the scores of the version that appeared last. Returns null if there are no parts.</summary>
    public static VersionScores? Merge(IEnumerable<VersionScores> parts) => parts
        .GroupBy(part => part.Version, StringComparer.Ordinal).MaxBy(version => version.Max(part => part.SinceMs))
        ?.Aggregate((sum, part) => new VersionScores(sum.Version, Math.Min(sum.SinceMs, part.SinceMs), sum.Scores + part.Scores));

    /// <summary>Returns false if these scores belong to a version that has been replaced.</summary>
    /// <param name="running">The versions in which the module runs on this node. Empty if the node does not know them.</param>
    public bool IsCurrent(IReadOnlyList<string> running) => running.Count == 0 || running.Contains(Version);

    public static VersionScores From(VersionScoresState state) =>
        new(state.Version, state.SinceMs, new ForecastScores(From(state.All), From(state.Compared ?? state.All), From(state.Yesterday)));

    public VersionScoresState ToState() => new()
    {
        Version = Version, SinceMs = SinceMs, All = ToState(Scores.All), Yesterday = ToState(Scores.Yesterday),
        Compared = Scores.Compared == Scores.All ? null : ToState(Scores.Compared),
    };

    private static ErrorSums From(ErrorSumsState state) => new(
        state.Count, state.AbsoluteError, state.Error, state.AbsoluteActual, new MeanErrorSums(state.MeanCount, state.MeanSquaredError, state.MeanError));

    private static ErrorSumsState ToState(ErrorSums sums) => new()
    {
        Count = sums.Count, AbsoluteError = sums.AbsoluteError, Error = sums.Error, AbsoluteActual = sums.AbsoluteActual,
        MeanCount = sums.Mean.Count, MeanSquaredError = sums.Mean.SquaredError, MeanError = sums.Mean.Error,
    };
}
