using Analytics.Actors.Core.Forecasts;

namespace Analytics.Actors.Tool.Cli.Evaluation;

/// <summary>The errors of a set of forecast values, and those of the baseline "same time yesterday". Scores of different sets can be added.</summary>
/// <param name="All">The module's errors in all scored periods.</param>
/// <param name="Compared">The module's errors in the periods for which the baseline has a value.</param>
/// <param name="Yesterday">The baseline's errors in the same periods as <paramref name="Compared"/>.</param>
internal readonly record struct Score(ErrorSums All, ErrorSums Compared, ErrorSums Yesterday)
{
    /// <summary>The fraction by which the module's MAE is below the baseline's in the same periods. Null if the baseline has no error.</summary>
    public double? Skill => Yesterday.AbsoluteError == 0 ? null : Math.Max(double.MinValue, 1 - Compared.AbsoluteError / Yesterday.AbsoluteError);

    /// <summary>The module's errors that belong beside <see cref="Yesterday"/> in a chart.</summary>
    public ErrorSums BesideYesterday => Yesterday.Count > 0 ? Compared : All;

    /// <param name="yesterday">NaN if the baseline has no value.</param>
    public static Score Of(double forecast, double yesterday, double actual)
    {
        var errors = ErrorSums.Of(forecast, actual);
        return double.IsNaN(yesterday) ? new Score(errors, default, default) : new Score(errors, errors, ErrorSums.Of(yesterday, actual));
    }

    public static Score operator +(Score left, Score right) => new(left.All + right.All, left.Compared + right.Compared, left.Yesterday + right.Yesterday);
}
