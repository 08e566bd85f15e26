using System.Diagnostics;
using Analytics.Actors.Workshop.Bench.Vectorized;

namespace Analytics.Actors.Tests;

/// <summary>The Python interpreter for tests that need NumPy.</summary>
internal static class NumPy
{
    public static string? Python { get; } = Task.Run(() => NumPyInterpreter.FindAsync(CancellationToken.None)).GetAwaiter().GetResult();

    public static string? SkipReason => Python is null ? "NumPy is not installed (Debian package python3-numpy)" : null;

    /// <summary>Runs a script that can import analytics_actors, and returns its output. The script must succeed.</summary>
    public static async Task<string> RunAsync(string script, string input = "", string folder = "")
    {
        using var python = Process.Start(new ProcessStartInfo(Python!, ["-B", "-W", "error", "-c", script])
        {
            WorkingDirectory = folder, RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
            Environment = { ["PYTHONPATH"] = Path.Combine(AppContext.BaseDirectory, "python") },
        })!;
        var (output, errors) = (python.StandardOutput.ReadToEndAsync(), python.StandardError.ReadToEndAsync());
        await python.StandardInput.WriteAsync(input);
        python.StandardInput.Close();
        await python.WaitForExitAsync().EventuallyAsync();
        python.ExitCode.ShouldBe(0, await errors);
        return (await output).TrimEnd();
    }
}

/// <summary>A test that is skipped if no interpreter has NumPy.</summary>
public sealed class NumPyFactAttribute : FactAttribute
{
    public NumPyFactAttribute() => Skip = NumPy.SkipReason;
}

/// <summary>A theory that is skipped if no interpreter has NumPy.</summary>
public sealed class NumPyTheoryAttribute : TheoryAttribute
{
    public NumPyTheoryAttribute() => Skip = NumPy.SkipReason;
}
