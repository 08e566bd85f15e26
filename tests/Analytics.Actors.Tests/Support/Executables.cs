namespace Analytics.Actors.Tests;

internal static class Executables
{
    /// <summary>Writes a script that its owner can run.</summary>
    public static void Write(string path, string script)
    {
        File.WriteAllText(path, script);
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }
}
