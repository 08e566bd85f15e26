using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Export;

/// <summary>An output file that is written under a temporary name, so that a failed run leaves an existing file unchanged.</summary>
internal sealed class PendingFile : IDisposable
{
    private readonly string path;

    public PendingFile(string path, string option = "--out")
    {
        this.path = Path.GetFullPath(path);
        if (Directory.Exists(path)) throw new BadArgumentsException($"{option} {path}: This is a directory. Name a file.");
        var directory = Path.GetDirectoryName(this.path)!;
        TemporaryPath = Path.Combine(directory, $".analytics-{Guid.NewGuid():N}.tmp");
        try
        {
            File.Create(TemporaryPath).Dispose();
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException(
                $"{option} {path}: Cannot create a file in {directory}. Check that the directory exists and is writable.");
        }
    }

    public string TemporaryPath { get; }

    public void Commit() => File.Move(TemporaryPath, path, overwrite: true);

    public void Dispose() => File.Delete(TemporaryPath);
}
