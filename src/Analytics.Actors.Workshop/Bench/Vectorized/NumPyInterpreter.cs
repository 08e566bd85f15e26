using System.ComponentModel;
using System.Diagnostics;

namespace Analytics.Actors.Workshop.Bench.Vectorized;

/// <summary>Finds and runs a Python interpreter that has NumPy.</summary>
internal static class NumPyInterpreter
{
    /// <summary>A version manager's Python often hides the system's, for which the package manager installs NumPy.</summary>
    public static IReadOnlyList<string> Candidates { get; } = ["python3", "/usr/bin/python3"];

    /// <summary>Returns the path of the first candidate that has NumPy, or null.</summary>
    public static async Task<string?> FindAsync(CancellationToken cancellation)
    {
        foreach (var candidate in Candidates)
        {
            try
            {
                return await RunAsync(candidate, ["-c", "import numpy, sys; print(sys.executable)"], [], cancellation)
                    .ConfigureAwait(false);
            }
            catch (Exception absent) when (absent is Win32Exception or BenchFailedException)
            {
                // This interpreter is missing or lacks NumPy, so try the next candidate.
            }
        }

        return null;
    }

    /// <summary>Runs the interpreter and returns its output.</summary>
    public static async Task<string> RunAsync(string python, IEnumerable<string> arguments, byte[] input, CancellationToken cancellation)
    {
        using var process = Process.Start(
            new ProcessStartInfo(
                python, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true })!;
        var output = process.StandardOutput.ReadToEndAsync(cancellation);
        var errors = process.StandardError.ReadToEndAsync(cancellation);
        await process.StandardInput.BaseStream.WriteAsync(input, cancellation).ConfigureAwait(false);
        process.StandardInput.Close();
        await process.WaitForExitAsync(cancellation).ConfigureAwait(false);
        return process.ExitCode == 0
            ? (await output.ConfigureAwait(false)).Trim()
            : throw new BenchFailedException($"{python} failed: {await errors.ConfigureAwait(false)}");
    }
}
