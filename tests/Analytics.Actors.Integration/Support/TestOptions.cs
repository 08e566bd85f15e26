using System.Globalization;

namespace Analytics.Actors.Integration.Support;

/// <summary>The size and the seed of the fault tests, read from the environment.</summary>
internal static class TestOptions
{
    /// <summary>The seed of all random choices. It is fixed unless ANALYTICS_SEED is set.</summary>
    public static int Seed => Number("ANALYTICS_SEED", 1);

    public static int Number(string variable, int defaultValue) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } value ? int.Parse(value, CultureInfo.InvariantCulture) : defaultValue;
}
