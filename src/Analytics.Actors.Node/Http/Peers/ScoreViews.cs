using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>
/// Writes forecast scores with the field names of <c>evaluate --json</c>, and merges the scores that several nodes report.
/// </summary>
internal static class ScoreViews
{
    /// <param name="series">The name of the series that the module forecasts.</param>
    /// <param name="totals">Null if the module has not returned a forecast yet.</param>
    public static ScoresView Of(string series, VersionScores? totals)
    {
        var scores = totals?.Scores ?? default;
        return With(new ScoresView(), scores.All) with
        {
            Of = series,
            Version = totals?.Version,
            Since = totals?.SinceMs,
            Skill = scores.Skill,
            Yesterday = With(new ForecastErrorsView(), scores.Yesterday),
            BesideYesterday = With(new ForecastErrorsView(), scores.Compared),
            BestBaseline = Of(scores.Best),
        };
    }

    public static BestBaselineView? Of(BestBaseline? best) =>
        best is null ? null : new(best.Baseline.Code, best.Errors.Baseline.Count, best.Errors.Baseline.Mae, best.Skill);

    /// <summary>Merges the scores that nodes report for one module. See <see cref="VersionScores.Merge"/>.</summary>
    public static ScoresView Merge(IReadOnlyList<ScoresView> reported) => Of(reported[0].Of, VersionScores.Merge(
        from view in reported
        where view.Since is not null
        select new VersionScores(
            view.Version ?? "", view.Since!.Value, new ForecastScores(SumsOf(view), SumsOf(view.BesideYesterday), SumsOf(view.Yesterday)))));

    private static T With<T>(T view, ErrorSums errors)
        where T : ForecastErrorsView => view with
        {
            Count = errors.Count,
            Mae = errors.Mae,
            Wape = errors.Wape,
            Bias = errors.Bias,
            MeanActual = errors.Count == 0 ? null : errors.AbsoluteActual / errors.Count,
            MeanCount = errors.Mean.Count,
            Rmse = errors.Mean.Rmse,
            MeanBias = errors.Mean.Bias,
        };

    private static ErrorSums SumsOf(ForecastErrorsView view) => new(
        view.Count, (view.Mae * view.Count) ?? 0, (view.Bias * view.Count) ?? 0, (view.MeanActual * view.Count) ?? 0,
        new MeanErrorSums(view.MeanCount, (view.Rmse * view.Rmse * view.MeanCount) ?? 0, (view.MeanBias * view.MeanCount) ?? 0));
}
