using System.Globalization;

namespace Analytics.Actors.Integration.Support;

/// <summary>The trait by which test.sh selects tests. A test without this trait belongs to the default tier.</summary>
internal static class Tier
{
    public const string Trait = "Tier";

    /// <summary>The test is long, or it needs packaging, systemd, network namespaces or a real Kafka.</summary>
    public const string Full = "Full";

    /// <summary>The test takes minutes, and CI omits it. Shorter tests must cover the same feature.</summary>
    public const string Extended = "Extended";

    /// <summary>The test asserts a time, a rate or a memory size. test.sh runs these tests one at a time.</summary>
    public const string Performance = "Performance";
}

/// <summary>The size and the seed of the fault tests, read from the environment.</summary>
internal static class TestOptions
{
    /// <summary>The seed of all random choices. It is fixed unless ANALYTICS_SEED is set.</summary>
    public static int Seed => Number("ANALYTICS_SEED", 1);

    public static int Number(string variable, int defaultValue) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } value ? int.Parse(value, CultureInfo.InvariantCulture) : defaultValue;
}
