namespace Analytics.Actors.Tests;

/// <summary>The versions of PostgreSQL and Python that the suite "versions" installs, in one folder each. Without them, a test is skipped.</summary>
internal static class OtherVersions
{
    private static string Folder => Environment.GetEnvironmentVariable("ANALYTICS_TEST_VERSIONS") is { Length: > 0 } folder
        ? folder : throw new MissingPackageException("other versions of PostgreSQL and Python", "run ./test.sh --suite versions");

    /// <summary>Returns the folder with the server and the client programs of a major version.</summary>
    public static string PostgreSql(int version) => Path.Combine(Folder, $"postgresql-{version}", "bin");

    /// <summary>Returns the interpreter of 3.9, 3.14 or 3.10. The last one has aiokafka.</summary>
    public static string Python(string version) => Path.Combine(Folder, $"python-{version}", "bin", "python3");
}
