using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Creates temporary files that the operating system removes when their handle closes, even if the process is killed.</summary>
internal static class TemporaryFile
{
    public static FileStream Create()
    {
        var path = Path.Combine(Path.GetTempPath(), $"analytics-{Guid.NewGuid():N}.tmp");
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, BufferSize = 64 * 1024 };
        if (OperatingSystem.IsWindows()) options.Options = FileOptions.DeleteOnClose;
        else options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        try
        {
            var file = new FileStream(path, options);
            if (!OperatingSystem.IsWindows()) File.Delete(path);
            return file;
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw NotWritable(cause);
        }
    }

    public static BadArgumentsException NotWritable(Exception cause) =>
        new($"Cannot write a temporary file in {Path.GetTempPath()}: {cause.Message} Set {(OperatingSystem.IsWindows() ? "TMP" : "TMPDIR")} "
            + "to a writable directory with enough free space.");
}
