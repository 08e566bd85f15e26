using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Metering;

/// <summary>The margins by which the growth of a register is judged.</summary>
internal static class Plausibility
{
    /// <summary>OCPP 1.6 rounds <c>meterStart</c> and <c>meterStop</c> to whole Wh, while meter values may have decimals.</summary>
    public const double RoundingKwh = 0.001_001;

    /// <summary>Some registers count whole kWh, so a smaller difference from the power samples is no contradiction.</summary>
    public const double ResolutionKwh = 1.2;

    /// <summary>The power between two samples is taken to stay within this factor of the samples.</summary>
    public const double PowerMargin = 1.5;

    /// <summary>Few vehicles take more energy in one session.</summary>
    public const double BatteryKwh = 150;

    /// <summary>Samples that are further apart say little about the time between them.</summary>
    public const long DenseMs = 20 * MinuteMs;

    public const long RampUpMs = 3 * MinuteMs;

    private const double WideMargin = 5, AlternatingCurrentKw = 25;

    /// <summary>The floor keeps the resolution of a meter from looking like a jump between two close readings.</summary>
    public static double RateOf(double kwh, long ms) => kwh * HourMs / Math.Max(ms, MinuteMs);

    public static bool IsPossible(double growthKwh, long ms, MeteringLimits limits) =>
        growthKwh > -RoundingKwh && RateOf(growthKwh, ms) <= limits.MaxPowerKw;

    /// <summary>
    /// True if the growth exceeds a known power by a wide margin. Any gun is taken to be able to deliver the power of an AC outlet.
    /// </summary>
    public static bool IsFarAbove(double growthKwh, long ms, double kw) =>
        RateOf(growthKwh - 2 * ResolutionKwh, ms) > Math.Max(WideMargin * kw, AlternatingCurrentKw);
}
