using Analytics.Actors.Core.Forecasts;

namespace Analytics.Actors.Tool.Cli.Evaluation;

/// <summary>Relates a module's errors to those of the baseline "same time yesterday".</summary>
internal static class BaselineComparison
{
    /// <summary>Returns the fraction by which the module's MAE is below the baseline's in the same periods, or null if the baseline has no error.</summary>
    public static double? Skill(this ForecastScores scores) =>
        scores.Yesterday.AbsoluteError == 0 ? null : Math.Max(double.MinValue, 1 - scores.Compared.AbsoluteError / scores.Yesterday.AbsoluteError);

    /// <summary>Returns the module's errors in the periods of the baseline, or all of its errors if there is no baseline.</summary>
    public static ErrorSums BesideYesterday(this ForecastScores scores) => scores.Yesterday.Count > 0 ? scores.Compared : scores.All;
}
