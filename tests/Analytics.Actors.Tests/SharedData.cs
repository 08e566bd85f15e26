namespace Analytics.Actors.Tests;

/// <summary>Locates the published data sets and the reference vectors, which are stored outside the repository and may be absent.</summary>
public static class SharedData
{
    /// <summary>The root of the checkout that these tests were built in; null where they run elsewhere.</summary>
    public static string? Checkout { get; } = FindCheckout();

    /// <summary>A path in one of the two folders. Mark a test that reads it with <see cref="SharedDataFactAttribute"/>.</summary>
    /// <param name="folder">"data" or "golden". Without its variable, the folder is in ../shared beside the checkout.</param>
    public static string Path(string folder, params string[] parts)
    {
        var location = Environment.GetEnvironmentVariable(Variable(folder)) is { Length: > 0 } value ? value : $"../shared/{folder}";
        return System.IO.Path.GetFullPath(System.IO.Path.Combine([Checkout ?? AppContext.BaseDirectory, location, .. parts]));
    }

    /// <summary>The environment variable that names a folder.</summary>
    public static string Variable(string folder) => $"ANALYTICS_TEST_{folder.ToUpperInvariant()}";

    private static string? FindCheckout()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(System.IO.Path.Combine(directory.FullName, "Analytics.Actors.sln"))) directory = directory.Parent;
        return directory?.FullName;
    }
}

/// <summary>A fact that needs a folder of <see cref="SharedData"/>. A wrong path in its variable fails the test instead of skipping it.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class SharedDataFactAttribute : FactAttribute
{
    /// <param name="folder">"data" for the published data sets, or "golden" for the reference vectors.</param>
    public SharedDataFactAttribute(string folder = "data")
    {
        Folder = folder;
        var contents = folder switch
        {
            "data" => "the published data sets",
            "golden" => "the reference vectors",
            _ => throw new ArgumentOutOfRangeException(nameof(folder), folder, "Put other test inputs into tests/inputs."),
        };
        var variable = SharedData.Variable(folder);
        if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable(variable)) && !Directory.Exists(SharedData.Path(folder)))
            Skip = $"needs {contents}: set {variable} to their folder";
    }

    public string Folder { get; }
}
