using System.Collections.Concurrent;
using System.Diagnostics;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>A Java program with its captured output. Disposing the object kills the process.</summary>
internal sealed class JavaProcess : IAsyncDisposable
{
    private readonly Process process;
    private readonly ConcurrentQueue<string> lines = new();
    private readonly TestLog log = new("java");

    /// <summary>Starts the Java of JAVA_HOME, or else the Java on the PATH, as Kafka's own scripts do.</summary>
    public JavaProcess(IEnumerable<string> arguments)
    {
        var java = Environment.GetEnvironmentVariable("JAVA_HOME") is { Length: > 0 } home ? Path.Combine(home, "bin", "java") : "java";
        process = new Process { StartInfo = new ProcessStartInfo(java, arguments) { RedirectStandardOutput = true, RedirectStandardError = true } };
        process.OutputDataReceived += Capture;
        process.ErrorDataReceived += Capture;
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public bool HasExited => process.HasExited;

    public bool Logged(string text) => lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    public string LastLines(int count) => string.Join('\n', lines.TakeLast(count));

    /// <summary>Waits until the process has exited and all its output is captured. Returns the exit code.</summary>
    public async Task<int> ExitAsync()
    {
        await process.WaitForExitAsync();
        return process.ExitCode;
    }

    /// <summary>Sends SIGKILL, unless the process has already exited.</summary>
    public Task KillAsync()
    {
        process.Kill();
        return ExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        process.Dispose();
    }

    private void Capture(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is null) return;
        log.Write(line.Data);
        lines.Enqueue(line.Data);
    }
}
