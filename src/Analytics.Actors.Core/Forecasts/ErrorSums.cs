namespace Analytics.Actors.Core.Forecasts;

/// <summary>The sums from which the error measures of a set of forecast values are computed. Sums of different sets can be added.</summary>
/// <param name="Count">The number of scored values.</param>
/// <param name="Error">The sum of forecast minus actual value.</param>
internal readonly record struct ErrorSums(long Count, double AbsoluteError, double Error, double AbsoluteActual)
{
    // An absurd value such as 1e308 counts as this value. It still ruins the score, but no sum overflows to infinity, which JSON cannot represent.
    private const double ValueMax = 1e100;

    /// <summary>The mean absolute error, or null without values.</summary>
    public double? Mae => Count == 0 ? null : AbsoluteError / Count;

    /// <summary>The weighted absolute percentage error as a fraction, or null if all actual values are 0.</summary>
    public double? Wape => AbsoluteActual == 0 ? null : Math.Min(AbsoluteError / AbsoluteActual, double.MaxValue);

    /// <summary>The mean of forecast minus actual value, or null without values. A positive bias means that the forecasts are too high.</summary>
    public double? Bias => Count == 0 ? null : Error / Count;

    public static ErrorSums Of(double forecast, double actual)
    {
        (forecast, actual) = (Math.Clamp(forecast, -ValueMax, ValueMax), Math.Clamp(actual, -ValueMax, ValueMax));
        return new ErrorSums(1, Math.Abs(forecast - actual), forecast - actual, Math.Abs(actual));
    }

    public static ErrorSums operator +(ErrorSums left, ErrorSums right) =>
        new(left.Count + right.Count, left.AbsoluteError + right.AbsoluteError, left.Error + right.Error, left.AbsoluteActual + right.AbsoluteActual);
}
