using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// Resolves the real interpreter behind the shim script of a version manager such as pyenv. A shim takes ten times as long to start as the
/// interpreter and uses all processors. It is therefore resolved once instead of being run for every worker.
/// </summary>
internal static class PythonShims
{
    // All version managers use this folder name. A user's own wrapper script may set up the interpreter's environment, so it runs every time.
    private const string Folder = "shims";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);
    private static readonly ConcurrentDictionary<string, Lazy<string?>> Known = new();

    /// <summary>Returns the real interpreter. Returns the program itself if it is not a shim or cannot be resolved.</summary>
    public static string Resolve(string program)
    {
        if (Path.GetFileName(Path.GetDirectoryName(program)) != Folder) return program;
        var found = Known.GetOrAdd(program, static program => new Lazy<string?>(() => Ask(program)));
        if (found.Value is { } interpreter && File.Exists(interpreter)) return interpreter;
        // The interpreter may have been replaced by another version.
        Known.TryRemove(KeyValuePair.Create(program, found));
        return program;
    }

    private static string? Ask(string program)
    {
        var start = new ProcessStartInfo(program, ["-c", "import sys; print(sys.executable)"]) { RedirectStandardOutput = true, RedirectStandardError = true };
        try
        {
            using var process = Process.Start(NodeVariables.WithoutNodeVariables(start))!;
            process.ErrorDataReceived += (_, _) => { };
            process.BeginErrorReadLine();
            var output = process.StandardOutput.ReadLineAsync();
            if (output.Wait(Limit) && process.WaitForExit(Limit) && process.ExitCode == 0) return output.Result;
            process.Kill(entireProcessTree: true);
            return null;
        }
        catch (Exception failure) when (failure is Win32Exception or InvalidOperationException)
        {
            // The worker is about to start the same program and reports why that fails.
            return null;
        }
    }
}
