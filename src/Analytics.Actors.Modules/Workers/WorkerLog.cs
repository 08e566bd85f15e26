using System.Text;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Modules.Workers.Output;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Logs the events of one module's workers or instances, and reports those that need attention as node problems.</summary>
/// <param name="warn">Receives the warnings for operators.</param>
internal sealed class WorkerLog(string module, ILogger logger, Action<string> warn, TimeProvider time)
{
    private const int MaxLines = 50, MaxLosses = 100;

    private static readonly TimeSpan NotesKept = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan Span = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private readonly HashSet<string> logged = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<string, ConversionLoss> losses = new(StringComparer.Ordinal);
    private readonly SortedSet<string> hints = new(StringComparer.Ordinal);
    private long spanBegan;
    private int lines;
    private readonly Dictionary<string, (long At, string Text)> notes = new(StringComparer.Ordinal);

    /// <summary>All <see cref="Losses"/>, and the latest noteworthy worker event of each kind from the last few minutes.</summary>
    public IReadOnlyList<string> Notes
    {
        get
        {
            lock (gate)
            {
                var recent = notes.Values.Where(note => time.GetElapsedTime(note.At) < NotesKept).OrderBy(note => note.At);
                return [.. losses.Values.Select(loss => loss.Text), .. recent.Select(note => note.Text)];
            }
        }
    }

    /// <summary>Receives the payload of each new loss, so that a worker process can pass it on.</summary>
    public Action<byte[]>? OnLoss { get; init; }

    /// <summary>False to log every printed line. A command can end before the suppressed lines are counted.</summary>
    public bool LimitsOutput { get; init; } = true;

    /// <summary>Describes the first unexpected exit of a process, or is null.</summary>
    public string? FirstDeath { get; private set; }

    public IReadOnlyList<ConversionLoss> Losses
    {
        get { lock (gate) return [.. losses.Values]; }
    }

    public IReadOnlyList<string> Hints
    {
        get { lock (gate) return [.. hints]; }
    }

    /// <summary>Warns once, however many processes report the loss.</summary>
    public void Lost(byte[] payload)
    {
        var loss = ConversionLoss.Parse(module, payload);
        lock (gate)
            if (losses.Count == MaxLosses || !losses.TryAdd(loss.Id, loss)) return;
        warn(loss.Text);
        OnLoss?.Invoke(payload);
    }

    /// <param name="previous">The code of the module's previous process, or null for its first process.</param>
    public void Ready(int process, LoadedCode code, LoadedCode? previous)
    {
        logger.ModuleLoaded(module, code.Label is null ? code.Version : $"{code.Version} ({code.Label})", code.Python, process);
        if (previous is null)
        {
            foreach (var hint in code.Hints ?? []) Hint(hint);
        }
        else if (previous.Version != code.Version)
        {
            Note("version", true,
                $"Worker process {process} of module {module} loaded version {code.Version} instead of {previous.Version}, because files have changed. "
                + $"To run one version in all processes, run: analytics modules reload {module}");
        }
    }

    /// <summary>Warns once of a probable mistake that does not prevent the code from running.</summary>
    public void Hint(string hint)
    {
        var text = $"In module {module}, {hint}.";
        lock (gate)
            if (!hints.Add(text)) return;
        Note(hint, true, text);
    }

    public void CannotGrow(string reason) =>
        Note("grow", true,
            $"Module {module} cannot start another worker process, and continues with its running processes. Cause: {reason}");

    /// <summary>Returns the first line of an error for the caller. The traceback is logged once per rate-limit period.</summary>
    public string Raised(byte[] payload)
    {
        var text = SettingSecrets.Mask(Encoding.UTF8.GetString(payload));
        var end = text.IndexOf('\n', StringComparison.Ordinal);
        if (end < 0) return text;
        var line = text[..end];
        Raised(line, () => text[(end + 1)..].TrimEnd());
        return line;
    }

    /// <summary>Logs the details of each kind of error once per rate-limit period.</summary>
    public void Raised(string kind, Func<string> details)
    {
        if (IsNew(kind)) logger.ModuleRaised(module, SettingSecrets.Mask(details()));
    }

    public void Died(int process, string how, int running)
    {
        FirstDeath ??= SettingSecrets.Mask(how);
        Note("died", true,
            $"Worker process {process} of module {module} died."
            + (running == 0 ? "" : running == 1 ? " Its running call is retried." : $" Its {running} running calls are retried.")
            + $" Cause: {how}");
    }

    public void Hung(int process, string stations, TimeSpan after) =>
        Note("hung", true,
            $"Worker process {process} of module {module} was killed because its call for {stations} was still running after "
            + $"{after.TotalSeconds:0.0} s. Its other calls are retried.");

    public void TooLarge(int process, long used, long limit) =>
        Note("large", true,
            $"Worker process {process} of module {module} is being replaced. It uses {used / 1_048_576} MB, which exceeds the {limit / 1_048_576} MB that "
            + "its pool limit or the available memory allows.");

    public void Renewed(int process) =>
        Note("renewed", true, $"A call of module {module} has succeeded in the new worker process {process}, which replaces the failing processes.");

    public void Broken(int process, int errors) =>
        Note("broken", true, $"Worker process {process} of module {module} is being replaced. It has failed {errors} calls in a row, while others succeed.");

    public void Harmed(int process, string stations) =>
        Note("harmed", false,
            $"Worker process {process} of module {module} is being replaced, because its call for {stations} has failed. "
            + "Earlier processes have failed all their calls after the same input.");

    public void CleanupFailed(int process, byte[] payload) =>
        Note("cleanup", true,
            $"The cleanup of worker process {process} of module {module} has failed, so data that the module has buffered may be lost. "
            + $"Cause: {Raised(payload)}");

    public void Unavailable(string reason, TimeSpan pause) =>
        warn($"Module {module} is not running; retrying in {pause.TotalSeconds:0} s. Cause: {SettingSecrets.Mask(reason)}");

    public void Forked(int process) =>
        Note("forks", false,
            $"Module {module} forks in worker process {process}. Its child processes handle no calls and stop with their worker.");

    public void Printed(int process, string line, string? station = null)
    {
        lock (gate)
        {
            RollPeriod();
            if (LimitsOutput) lines++;
            if (lines > MaxLines) return;
        }

        line = SettingSecrets.Mask(line);
        if (station is null) logger.ModuleOutput(module, process, line);
        else logger.ModuleOutputOfStation(module, station, line);
        Note("prints", null, $"Module {module} prints output. Read it with \"analytics log tail\" (event ModuleOutput).");
    }

    /// <param name="isWarning">True warns every time, false warns only if there is no recent note of this kind, and null never warns
    /// because the log has the information.</param>
    private void Note(string kind, bool? isWarning, string text)
    {
        text = SettingSecrets.Mask(text);
        bool isFirst;
        lock (gate)
        {
            isFirst = !notes.TryGetValue(kind, out var last) || time.GetElapsedTime(last.At) >= NotesKept;
            notes[kind] = (time.GetTimestamp(), text);
        }

        if (isWarning == true || (isWarning == false && isFirst)) warn(text);
    }

    private bool IsNew(string line)
    {
        lock (gate)
        {
            RollPeriod();
            return logged.Count < MaxLines && logged.Add(line);
        }
    }

    // Starts a new rate-limit period. A module that prints or fails on every call must not flood the log.
    private void RollPeriod()
    {
        if (time.GetElapsedTime(spanBegan) < Span) return;
        if (lines > MaxLines) logger.ModuleOutputSuppressed(module, lines - MaxLines);
        spanBegan = time.GetTimestamp();
        lines = 0;
        logged.Clear();
    }
}
