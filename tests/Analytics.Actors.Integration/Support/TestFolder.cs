namespace Analytics.Actors.Integration.Support;

/// <summary>A temporary folder for one test's files. The folder is deleted after the test.</summary>
internal sealed class TestFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("analytics-test-").FullName;

    public string File(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose()
    {
        try
        {
            Directory.Delete(Path, true);
        }
        catch (IOException)
        {
            // A killed process may still be releasing its files. The folder is in the temporary directory, so it can stay.
        }
    }
}
