using System.Diagnostics;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>The earlier releases that ANALYTICS_TEST_RELEASE names, oldest first.</summary>
internal static class Releases
{
    private static readonly Version OldestPeer = new(0, 10, 0);

    /// <summary>The full paths of the programs. Colons separate them in the variable, and a relative path starts at the root of the checkout.</summary>
    public static IReadOnlyList<string> Programs { get; } =
    [
        .. (Environment.GetEnvironmentVariable("ANALYTICS_TEST_RELEASE") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Select(path => Path.GetFullPath(path, SharedData.Checkout ?? Environment.CurrentDirectory)),
    ];

    public static string? SkipReason => Programs.Count == 0 ? "needs an earlier release: set ANALYTICS_TEST_RELEASE to its analytics.dll" : null;

    /// <summary>Returns true if the nodes of this release may run beside current nodes.</summary>
    public static bool HasRollingUpgrade(string program) =>
        Version.Parse(FileVersionInfo.GetVersionInfo(program).ProductVersion!.Split('-', '+')[0]) >= OldestPeer;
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
