namespace Analytics.Actors.Tests.Tidy;

/// <summary>Locates the repository's files from the directory in which the tests run.</summary>
internal static class Repository
{
    public static string Root { get; } =
        SharedData.Checkout ?? throw new DirectoryNotFoundException("Analytics.Actors.sln is in no folder above the tests");

    /// <summary>Returns the files below a repository folder, excluding build output.</summary>
    public static IEnumerable<string> Files(string folder, string pattern)
    {
        var separator = Path.DirectorySeparatorChar;
        return Directory.EnumerateFiles(Path.Combine(Root, folder), pattern, SearchOption.AllDirectories)
            .Where(file => !file.Contains($"{separator}obj{separator}", StringComparison.Ordinal)
                && !file.Contains($"{separator}bin{separator}", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal);
    }

    /// <summary>The path of a file or folder in tests/inputs.</summary>
    public static string Input(params string[] parts) => Path.Combine([Root, "tests", "inputs", .. parts]);

    public static string Relative(string file) => Path.GetRelativePath(Root, file).Replace(Path.DirectorySeparatorChar, '/');
}
