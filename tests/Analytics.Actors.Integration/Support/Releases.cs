namespace Analytics.Actors.Integration.Support;

/// <summary>The earlier releases that ANALYTICS_TEST_RELEASE names, oldest first.</summary>
internal static class Releases
{
    /// <summary>The paths in the variable, which colons separate. A relative path starts at the root of the checkout.</summary>
    public static IReadOnlyList<string> Programs { get; } =
        (Environment.GetEnvironmentVariable("ANALYTICS_TEST_RELEASE") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);

    public static string? SkipReason => Programs.Count == 0 ? "needs an earlier release: set ANALYTICS_TEST_RELEASE to its analytics.dll" : null;
}

/// <summary>A fact that is skipped if there is no release to upgrade from.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReleaseFactAttribute : FactAttribute
{
    public ReleaseFactAttribute() => Skip = Releases.SkipReason;
}

/// <summary>A theory that is skipped if there is no release to upgrade from.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReleaseTheoryAttribute : TheoryAttribute
{
    public ReleaseTheoryAttribute() => Skip = Releases.SkipReason;
}
