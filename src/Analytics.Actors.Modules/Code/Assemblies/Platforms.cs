using System.Runtime.InteropServices;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>Decides which of the folders <c>runtimes/RID</c> in a build output a platform can use.</summary>
internal static class Platforms
{
    public const string Folder = "runtimes";

    private static readonly string[] OtherSystems = ["win", "osx", "ios", "tvos", "maccatalyst", "android", "browser", "wasi", "freebsd", "illumos", "solaris"];
    private static readonly string[] Architectures = [.. Enum.GetNames<Architecture>().Select(name => name.ToLowerInvariant()), "armel", "mips64"];

    /// <summary>The system and the architecture of this process, such as <c>linux-x64</c>.</summary>
    public static string Current { get; } =
        $"{SystemOf(RuntimeInformation.RuntimeIdentifier)}-{RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant()}";

    public static bool IsForeign(DirectoryInfo folder, IEnumerable<string> platforms) =>
        folder.Parent?.Name == Folder && !platforms.Any(platform => Fits(folder.Name, platform));

    private static bool Fits(string identifier, string platform)
    {
        var hasSystem = identifier is "any" or "unix" || SystemOf(identifier) == SystemOf(platform);
        var hasArchitecture = ArchitectureOf(identifier) is not { } architecture || architecture == ArchitectureOf(platform);
        return hasSystem && hasArchitecture;
    }

    // Linux has many names, such as "linux-musl" and "debian.12".
    private static string SystemOf(string identifier) => Array.Find(OtherSystems, name => identifier.StartsWith(name, StringComparison.Ordinal)) ?? "linux";

    private static string? ArchitectureOf(string identifier) => identifier.Split('-').Intersect(Architectures).FirstOrDefault();
}
