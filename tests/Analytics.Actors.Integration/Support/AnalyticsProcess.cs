using System.Diagnostics;
using Analytics.Actors.Storage;
using Analytics.Actors.Tests;
using Xunit.Sdk;

namespace Analytics.Actors.Integration.Support;

/// <summary>Runs the executable as a process and captures all its output. A process that is still running is killed when the test ends.</summary>
internal sealed class AnalyticsProcess : IDisposable
{
    private static readonly TimeSpan OutputLimit = TimeSpan.FromSeconds(10);

    private readonly Process process;
    private readonly string arguments;
    private readonly TestLog log;
    private readonly Lock gate = new();
    private readonly List<string> output = [];
    private readonly List<string> errors = [];
    private readonly List<(Predicate<string> Matches, TaskCompletionSource<string> Found)> waiting = [];
    private readonly TaskCompletionSource outputEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool areErrorsComplete;

    private AnalyticsProcess(Process process, IReadOnlyList<string> arguments)
    {
        this.process = process;
        this.arguments = string.Join(' ', arguments);
        var node = arguments.FirstOrDefault(argument => argument.StartsWith("nodeId=", StringComparison.Ordinal));
        log = new TestLog(node?["nodeId=".Length..] ?? arguments.FirstOrDefault(argument => argument.All(char.IsAsciiLetter)) ?? "process");
        log.Write($"$ {process.StartInfo.FileName} {string.Join(' ', process.StartInfo.ArgumentList)}");
        process.OutputDataReceived += (_, line) => Take(output, line.Data);
        process.ErrorDataReceived += (_, line) => Take(errors, line.Data);
        process.Start();
        Janitor.Watch(process);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    /// <summary>
    /// The workshop program, which has the benchmarks and the published measurements. The script in a repository clone starts it for those commands.
    /// </summary>
    public static string Workshop => Find("ANALYTICS_TEST_WORKSHOP", "Analytics.Actors.Workshop.dll");

    /// <summary>The installed program that ANALYTICS_TEST_PROGRAM names, or else the program that was built with the tests.</summary>
    private static string Tested => Find("ANALYTICS_TEST_PROGRAM", "analytics.dll");

    /// <summary>The tested program as a shell runs it.</summary>
    public static string ShellCommand => Tested.EndsWith(".dll", StringComparison.Ordinal) ? $"dotnet '{Tested}'" : $"'{Tested}'";

    public string Output
    {
        get { lock (gate) return string.Join('\n', output); }
    }

    public string Errors
    {
        get { lock (gate) return string.Join('\n', errors); }
    }

    public bool HasExited => process.HasExited;

    /// <summary>True if the process has exited and its standard error is captured to the end.</summary>
    public bool HasEnded => areErrorsComplete && process.HasExited;

    /// <summary>True if the process was ended by SIGKILL.</summary>
    public bool WasKilled => process is { HasExited: true, ExitCode: 128 + 9 };

    /// <summary>The process id.</summary>
    public int Id => process.Id;

    /// <summary>Starts the program.</summary>
    public static AnalyticsProcess Start(string directory, params IReadOnlyList<string> arguments) => Start(directory, [], arguments);

    /// <summary>Starts the program with additional environment variables.</summary>
    /// <param name="networkNamespace">The network namespace to run in, or null for the test's own namespace.</param>
    /// <param name="program">The analytics.dll of another release, or <see cref="Workshop"/>. Null selects <see cref="Tested"/>.</param>
    public static AnalyticsProcess Start(
        string directory, IReadOnlyList<(string Name, string Value)> environment, IReadOnlyList<string> arguments, string? networkNamespace = null,
        string? program = null)
    {
        program ??= Tested;
        // "ip netns exec" replaces itself with the program, so the process id stays the same and signals reach the program.
        List<string> command = networkNamespace is null ? [] : ["ip", "netns", "exec", networkNamespace];
        // A child inherits the signals that nohup or a background shell ignores, and tests send exactly these signals. "env" also keeps the process id.
        if (Signals.IsIgnored(Signal.Interrupt) || Signals.IsIgnored(Signal.HangUp)) command.AddRange(["env", "--default-signal=INT,HUP"]);
        if (program.EndsWith(".dll", StringComparison.Ordinal)) command.Add("dotnet");
        command.Add(program);
        var start = new ProcessStartInfo(command[0])
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        foreach (var argument in command.Skip(1).Concat(arguments)) start.ArgumentList.Add(argument);
        // The developer's own node settings must not affect the test processes.
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("ANALYTICS__", StringComparison.Ordinal)).ToList())
            start.Environment.Remove(name);
        foreach (var name in new[] { "LOG_LEVEL", "DATA_ANALYSIS_LOG", "DATA_ANALYSIS_CONFIG", "DATABASE_URL", "KAFKA_BOOTSTRAP_SERVERS", CrashPoint.Variable })
            start.Environment.Remove(name);
        foreach (var (name, value) in environment) start.Environment[name] = value;
        return new AnalyticsProcess(new Process { StartInfo = start }, arguments);
    }

    /// <summary>Returns the first matching line of standard output, and waits for it if necessary. Fails at once if the output ends first.</summary>
    public Task<string> LineAsync(Predicate<string> matches, TimeSpan limit)
    {
        lock (gate) return output.Find(matches) is { } line ? Task.FromResult(line) : NextLineAsync(matches, limit, "a line");
    }

    /// <summary>Writes a line to standard input, and waits for a matching line of standard output.</summary>
    public Task AskAsync(string line, Predicate<string> isResponse, TimeSpan limit)
    {
        var response = NextLineAsync(isResponse, limit, $"the response to '{line}'");
        process.StandardInput.WriteLine(line);
        process.StandardInput.Flush();
        return response.AsSetupAsync();
    }

    public void Send(Signal signal) => Signals.Send(process.Id, signal, () => $"'analytics {arguments}' {State()}");

    /// <summary>Waits until the process has exited and all its output is captured. Returns the exit code.</summary>
    public async Task<int> ExitAsync(TimeSpan limit)
    {
        using var late = new CancellationTokenSource(limit);
        try
        {
            await process.WaitForExitAsync(late.Token);
        }
        catch (OperationCanceledException)
        {
            throw new ConditionNotMetException($"not within {limit.TotalSeconds:0.#} s: the end of 'analytics {arguments}', which {State()}");
        }

        // The pipes may still hold lines after the process has exited.
        process.WaitForExit(OutputLimit);
        return process.ExitCode;
    }

    public string State()
    {
        lock (gate)
        {
            var last = string.Join('\n', output.TakeLast(15).Select(line => line.Length > 2_000 ? line[..2_000] : line));
            return $"{(process.HasExited ? $"has exited with {process.ExitCode}" : "runs")} and wrote:\n{last}\n{string.Join('\n', errors.TakeLast(15))}";
        }
    }

    public void Dispose()
    {
        if (!process.HasExited) process.Kill(entireProcessTree: true);
        process.WaitForExit(OutputLimit);
        process.Dispose();
    }

    private static string Find(string variable, string name)
    {
        if (Environment.GetEnvironmentVariable(variable) is { Length: > 0 } installed) return installed;
        // The build copies referenced programs into the folder of this assembly.
        var program = Path.Combine(AppContext.BaseDirectory, name);
        return File.Exists(program) ? program : throw new FileNotFoundException($"{program} is missing: build the solution first");
    }

    private async Task<string> NextLineAsync(Predicate<string> matches, TimeSpan limit, string what)
    {
        var found = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate) waiting.Add((matches, found));
        await Task.WhenAny(found.Task, outputEnd.Task).EventuallyAsync(() => $"{what} from 'analytics {arguments}', which {State()}", limit);
        if (found.Task.IsCompleted) return await found.Task;

        await ExitAsync(limit);
        throw FailException.ForFailure($"Expected {what} from 'analytics {arguments}', which {State()}");
    }

    private void Take(List<string> lines, string? line)
    {
        if (line is null && lines == output) outputEnd.TrySetResult();
        if (line is null && lines == errors) areErrorsComplete = true;
        if (line is null) return;
        log.Write(line);
        lock (gate)
        {
            lines.Add(line);
            if (lines != output) return;
            foreach (var (_, found) in waiting.Where(one => one.Matches(line))) found.TrySetResult(line);
            waiting.RemoveAll(one => one.Found.Task.IsCompleted);
        }
    }
}
