namespace Analytics.Actors.Tests;

/// <summary>Locates the published data sets and the reference vectors, which are stored beside the repository and may be absent.</summary>
public static class SharedData
{
    /// <summary>The root of the checkout that these tests were built in; null where they run elsewhere.</summary>
    public static string? Checkout { get; } = FindCheckout();

    /// <summary>A path below ../shared. Mark a test that reads it with <see cref="SharedDataFactAttribute"/>.</summary>
    public static string Path(params string[] parts) =>
        System.IO.Path.GetFullPath(System.IO.Path.Combine([Checkout ?? AppContext.BaseDirectory, "..", "shared", .. parts]));

    private static string? FindCheckout()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(System.IO.Path.Combine(directory.FullName, "Analytics.Actors.sln"))) directory = directory.Parent;
        return directory?.FullName;
    }
}

/// <summary>A fact that needs a folder of ../shared. If the folder is absent, the test is skipped with a reason that names the folder.</summary>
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
        if (!Directory.Exists(SharedData.Path(folder))) Skip = $"needs {contents} in ../shared/{folder}";
    }

    public string Folder { get; }
}
