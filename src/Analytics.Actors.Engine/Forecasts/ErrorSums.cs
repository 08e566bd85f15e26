namespace Analytics.Actors.Engine.Forecasts;

/// <summary>The sums from which the error measures of a set of forecast values are computed. Sums of different sets can be added.</summary>
/// <param name="Count">The number of scored values.</param>
/// <param name="Error">The sum of forecast minus actual value.</param>
/// <param name="Mean">The errors of the expected values that accompany the forecast values.</param>
internal readonly record struct ErrorSums(
    long Count, double AbsoluteError, double Error, double AbsoluteActual, MeanErrorSums Mean = default)
{
    // An absurd value such as 1e308 counts as this value. It still ruins the score, but no sum overflows to infinity, which JSON cannot
    // represent.
    private const double ValueMax = 1e100;

    /// <summary>The mean absolute error, or null without values.</summary>
    public double? Mae => Count == 0 ? null : AbsoluteError / Count;

    /// <summary>The weighted absolute percentage error as a fraction, or null if all actual values are 0.</summary>
    public double? Wape => AbsoluteActual == 0 ? null : Math.Min(AbsoluteError / AbsoluteActual, double.MaxValue);

    /// <summary>
    /// The mean of forecast minus actual value, or null without values. A positive bias means that the forecasts are too high.
    /// </summary>
    public double? Bias => Count == 0 ? null : Error / Count;

    /// <summary>The total error as a fraction of the absolute actual values, or null if all actual values are 0.</summary>
    public double? RelativeBias => AbsoluteActual == 0 ? null : Math.Clamp(Error / AbsoluteActual, double.MinValue, double.MaxValue);

    /// <summary>Limits a value so that sums and squares stay finite.</summary>
    public static double Limit(double value) => Math.Clamp(value, -ValueMax, ValueMax);

    /// <summary>Returns the fraction by which an error is below a baseline's error. Null if the baseline has no error.</summary>
    public static double? Skill(double? error, double? baseline) => error is { } own && baseline is { } other && other > 0
        ? Math.Max(double.MinValue, 1 - own / other)
        : null;

    /// <param name="mean">The expected value. Null if it is the forecast value, and NaN if it is missing.</param>
    public static ErrorSums Of(double forecast, double actual, double? mean = null)
    {
        var error = Limit(forecast) - Limit(actual);
        var meanError = Limit(mean ?? forecast) - Limit(actual);
        return new ErrorSums(
            1, Math.Abs(error), error, Math.Abs(Limit(actual)),
            double.IsNaN(meanError) ? default : new MeanErrorSums(1, meanError * meanError, meanError));
    }

    public static ErrorSums operator +(ErrorSums left, ErrorSums right) => new(
        left.Count + right.Count, left.AbsoluteError + right.AbsoluteError, left.Error + right.Error,
        left.AbsoluteActual + right.AbsoluteActual,
        left.Mean + right.Mean);
}

/// <summary>
/// The sums for the errors of expected values. They have their own count, because a result or an older checkpoint can lack them.
/// </summary>
internal readonly record struct MeanErrorSums(long Count, double SquaredError, double Error)
{
    /// <summary>The root of the mean squared error, or null without values.</summary>
    public double? Rmse => Count == 0 ? null : Math.Sqrt(SquaredError / Count);

    /// <summary>The mean of expected minus actual value, or null without values.</summary>
    public double? Bias => Count == 0 ? null : Error / Count;

    public static MeanErrorSums operator +(MeanErrorSums left, MeanErrorSums right) =>
        new(left.Count + right.Count, left.SquaredError + right.SquaredError, left.Error + right.Error);
}
