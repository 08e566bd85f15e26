namespace Analytics.Actors.Tests;

/// <summary>The Kafka timestamps that producers write if they use a wrong unit or no timestamp.</summary>
internal static class TimestampUnits
{
    public static long Of(string unit, long timeMs) => unit switch
    {
        "seconds" => timeMs / 1_000,
        "milliseconds" => timeMs,
        "microseconds" => timeMs * 1_000,
        "nanoseconds" => timeMs * 1_000_000,
        "missing" => -1,
        _ => throw new ArgumentOutOfRangeException(nameof(unit), unit, "Unknown timestamp unit."),
    };
}
