namespace Analytics.Actors.Integration.Support;

/// <summary>The trait that keeps a test of the gate out of the default tier.</summary>
internal static class Tier
{
    public const string Trait = "Tier";

    /// <summary>The test is long, or it needs network namespaces, an earlier release or a real Kafka.</summary>
    public const string Gate = "Gate";
}

/// <summary>The trait that moves a test from the gate to a suite of test.sh. CONTRIBUTING.md describes the suites.</summary>
internal static class Suite
{
    public const string Trait = "Suite";

    public const string Scenarios = "scenarios", Faults = "faults", Properties = "properties", Manual = "manual", Benchmarks = "benchmarks";
    public const string Timing = "timing", Performance = "performance", Versions = "versions";
}
