using System.CommandLine;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli.Offline;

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
            throw new BadArgumentsException($"{option} {path}: Cannot create a file in {directory}. Check that the directory exists and is writable.");
        }
    }

    public string TemporaryPath { get; }

    /// <summary>Creates the file for an option of a command that reads <c>--records</c>.</summary>
    public static PendingFile For(ParseResult parse, string path, string option = "--out")
    {
        // An entry of --records is FILE or TOPIC=FILE.
        var inputs = (parse.GetValue<string[]>("--records") ?? []).SelectMany(entry => entry.Split('=', 2).TakeLast(1).Append(entry));
        if (inputs.Any(input => input.Length > 0 && Path.GetFullPath(input) == Path.GetFullPath(path)))
            throw new BadArgumentsException($"{option} {path}: This file is also the input. Choose another name, so that the records are not overwritten.");
        return new PendingFile(path, option);
    }

    public void Commit() => File.Move(TemporaryPath, path, overwrite: true);

    public void Dispose() => File.Delete(TemporaryPath);
}
