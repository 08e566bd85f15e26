using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// A child process of a benchmark, such as this program with another command. The process exits when its standard input closes, and is
/// killed if it does not.
/// </summary>
internal sealed class BenchProcess : IAsyncDisposable
{
    public static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan OutputLimit = TimeSpan.FromSeconds(2);

    private readonly Process process;
    private readonly string command;
    private readonly Task exited;
    private readonly Lock gate = new();
    private readonly List<(Predicate<string> IsResponse, TaskCompletionSource<string> Found)> waiting = [];
    private string lastLine = "";

    /// <param name="command">The name of the process in error messages.</param>
    public BenchProcess(string command, ProcessStartInfo start)
    {
        this.command = command;
        process = new Process { StartInfo = start };
        process.OutputDataReceived += (_, line) => OnOutput(line.Data);
        process.ErrorDataReceived += (_, line) => OnOutput(line.Data);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        exited = process.WaitForExitAsync().ContinueWith(_ => FailWaiting(), TaskScheduler.Default);
    }

    public static BenchProcess Start(string command, params IEnumerable<string> arguments) => StartOf(null, command, arguments);

    /// <param name="program">Another program that has the command, or null for this program.</param>
    public static BenchProcess StartOf(string? program, string command, params IEnumerable<string> arguments) => new(
        $"analytics {command}", program is null ? SelfLauncher.Of(typeof(BenchProcess).Assembly, arguments.Prepend(command))
            : SelfLauncher.At(program, arguments.Prepend(command)));

    /// <summary>Writes a line to the process and returns the next output line that matches the predicate.</summary>
    public async Task<string> RequestAsync(string? line, Predicate<string> isResponse, TimeSpan limit, CancellationToken cancellation)
    {
        var found = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate) waiting.Add((isResponse, found));
        if (process.HasExited) FailWaiting();
        if (line is not null)
        {
            await process.StandardInput.WriteLineAsync(line.AsMemory(), cancellation).ConfigureAwait(false);
            await process.StandardInput.FlushAsync(cancellation).ConfigureAwait(false);
        }

        try
        {
            return await found.Task.WaitAsync(limit, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new BenchFailedException(
                $"\"{command}\" did not respond within {limit.TotalSeconds:0} s. Last output: {lastLine}");
        }
    }

    public int Id => process.Id;

    public bool HasExited => process.HasExited;

    public string LastLine => lastLine;

    /// <summary>Fails with the process's last output if it has exited. A node that stops on its own prints the reason last.</summary>
    public void ThrowIfExited()
    {
        if (!process.HasExited) return;
        // The exit can be visible before the last line has been read.
        exited.Wait(OutputLimit);
        throw Exited();
    }

    /// <summary>Returns the total CPU time of all threads of the process.</summary>
    public double ProcessorSeconds()
    {
        if (!OperatingSystem.IsLinux())
        {
            process.Refresh();
            return process.TotalProcessorTime.TotalSeconds;
        }

        return ProcessorSecondsOf($"/proc/{process.Id}");
    }

    /// <summary>
    /// Returns the CPU time of the running child processes, such as a node's Python workers. Returns 0 on systems other than Linux.
    /// </summary>
    public double ChildProcessorSeconds() => SumOfChildren(ProcessorSecondsOf);

    /// <summary>Returns the resident memory of the running child processes. Returns 0 on systems other than Linux.</summary>
    public long ChildResidentBytes() =>
        (long)SumOfChildren(folder =>
            long.Parse(File.ReadAllText($"{folder}/statm").Split(' ')[1], CultureInfo.InvariantCulture)) * Environment.SystemPageSize;

    private double SumOfChildren(Func<string, double> read)
    {
        var sum = 0.0;
        foreach (var thread in OperatingSystem.IsLinux() ? Directory.GetDirectories($"/proc/{process.Id}/task") : [])
        {
            try
            {
                var children = File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries);
                sum += children.Sum(child => read($"/proc/{child}"));
            }
            catch (IOException)
            {
                // The thread or its child has ended.
            }
        }

        return sum;
    }

    /// <summary>Returns the CPU time of the process or thread that a folder of /proc describes.</summary>
    public static double ProcessorSecondsOf(string folder) => ProcStat.Read(folder).CpuTime.TotalSeconds;

    /// <summary>Returns the current resident memory of the process.</summary>
    public long ResidentBytes()
    {
        process.Refresh();
        return process.WorkingSet64;
    }

    public long PeakResidentBytes()
    {
        process.Refresh();
        return process.PeakWorkingSet64;
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public async Task KillAsync()
    {
        process.Kill(entireProcessTree: true);
        await process.WaitForExitAsync().ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        if (!process.HasExited)
        {
            try
            {
                process.StandardInput.Close();
                await process.WaitForExitAsync().WaitAsync(EndLimit).ConfigureAwait(false);
            }
            catch (Exception late) when (late is TimeoutException or IOException)
            {
                await KillAsync().ConfigureAwait(false);
            }
        }

        process.Dispose();
    }

    private void OnOutput(string? line)
    {
        if (string.IsNullOrWhiteSpace(line)) return;
        lock (gate)
        {
            lastLine = line;
            foreach (var (_, found) in waiting.Where(one => one.IsResponse(line))) found.TrySetResult(line);
            waiting.RemoveAll(one => one.Found.Task.IsCompleted);
        }
    }

    private BenchFailedException Exited() => new($"\"{command}\" exited. Last output: {lastLine}");

    private void FailWaiting()
    {
        lock (gate)
        {
            foreach (var (_, found) in waiting) found.TrySetException(Exited());
            waiting.Clear();
        }
    }
}
