using System.Buffers;
using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers;

/// <summary>A worker that runs as an operating system process. Each pipe has its own thread, because pipe I/O blocks.</summary>
internal sealed partial class WorkerProcess : IWorker
{
    private const int LinesKept = 3;
    private const int CrashReportMs = 30_000;
    private const int LineLengthMax = 2_000;
    private const int StackBytes = 256 * 1024;
    private const int KillSignal = 9;
    private const int SignalBase = 128;

    // The buffer is flushed at this size, so that many megabytes of inputs are not all copied in memory at once.
    private const int PieceBytes = 1_048_576;

    private static readonly TimeSpan EndsAfterExit = TimeSpan.FromSeconds(1);

    // The .NET runtime prints the cause of a crash first, and then a long stack trace.
    private static readonly string[] CrashHeadings = ["Stack overflow.", "Unhandled exception. ", "Process terminated.", "Fatal error."];

    private static readonly MachineMemory Memory = new();

    // The number of worker processes of all modules in this program.
    private static int running;

    private readonly ProcessStartInfo start;
    private readonly IWorkerListener listener;
    private readonly Action<ArrayBufferWriter<byte>, WorkerTask> encode;
    private volatile bool takesCall;
    private readonly object gate = new();
    private readonly Queue<string> lastLines = new();
    private readonly long oomKillsBefore = Memory.OomKills;
    private List<WorkerTask> outgoing = [];
    private Process? process;
    private bool isEnding;
    private bool isKilled;
    private long crashReportEndMs;
    private int hasEnded;

    /// <param name="definition">The definition of the module to run, which is sent as the first message.</param>
    /// <param name="encode">Appends a message in the format that the worker reads.</param>
    public WorkerProcess(ProcessStartInfo start, byte[] definition, IWorkerListener listener, Action<ArrayBufferWriter<byte>, WorkerTask> encode)
    {
        this.start = start;
        this.listener = listener;
        this.encode = encode;
        outgoing.Add(new WorkerTask(WorkerRequest.Define, Definition: definition));
        new Thread(Run, StackBytes) { IsBackground = true, Name = "worker-answers" }.Start();
    }

    /// <summary>The memory limit per running worker process, or null if memory is not short.</summary>
    public static long? MemoryShare => Memory.ShareOf(Volatile.Read(ref running));

    public int ProcessId { get; private set; }

    public long MemoryBytes
    {
        get
        {
            try
            {
                using var current = Process.GetProcessById(ProcessId);
                return current.WorkingSet64;
            }
            catch (Exception gone) when (gone is ArgumentException or InvalidOperationException or Win32Exception)
            {
                return 0;
            }
        }
    }

    public static ProcessStartInfo StartInfo(string program, IEnumerable<string> arguments) => new(program, arguments)
    {
        RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true, UseShellExecute = false,
    };

    public void Call(uint number, ModuleInput input, string? traceParent) =>
        Send(new WorkerTask(traceParent is null ? WorkerRequest.Call : WorkerRequest.TracedCall, number, input, TraceParent: traceParent));

    public void Call(uint number, IReadOnlyList<ModuleInput> inputs, string? traceParent) =>
        Send(new WorkerTask(
            traceParent is null ? WorkerRequest.Call : WorkerRequest.TracedCall, number, TraceParent: traceParent, Inputs: inputs));

    public void Flush()
    {
        lock (gate)
            if (outgoing.Count > 0) Monitor.Pulse(gate);
    }

    public void Cancel(uint number) => Send(new WorkerTask(WorkerRequest.Cancel, number));

    public void Loaded(LoadedCode code) => takesCall = code.TakesCall;

    public void Recall() => Send(new WorkerTask(WorkerRequest.Recall));

    public void End()
    {
        lock (gate)
        {
            isEnding = true;
            Monitor.Pulse(gate);
        }
    }

    public void Kill()
    {
        lock (gate)
        {
            isKilled = isEnding = true;
            Monitor.Pulse(gate);
            if (process is null || process.HasExited) return;
            // The program may exit before Finish runs.
            KillGroup();
            try
            {
                process.Kill();
            }
            catch (Exception gone) when (gone is InvalidOperationException or Win32Exception)
            {
                // The process has just exited by itself.
            }
        }
    }

    private void Send(in WorkerTask task)
    {
        lock (gate)
        {
            if (isEnding) return;
            outgoing.Add(task);
            if (task.Kind is WorkerRequest.Cancel or WorkerRequest.Recall) Monitor.Pulse(gate);
        }
    }

    private void Run()
    {
        var how = "";
        try
        {
            Process begun;
            start.FileName = PythonShims.Resolve(start.FileName);
            lock (gate)
            {
                if (isKilled) return;
                begun = process = Process.Start(start)!;
                ProcessId = begun.Id;
                Interlocked.Increment(ref running);
            }

            begun.EnableRaisingEvents = true;
            // A child of the worker may keep its pipe open.
            begun.Exited += (_, _) => _ = Task.Delay(EndsAfterExit).ContinueWith(_ => Finish(Describe(begun)), TaskScheduler.Default);
            new Thread(() => Write(begun.StandardInput.BaseStream), StackBytes) { IsBackground = true, Name = "worker-calls" }.Start();
            var errors = new Thread(() => ReadLines(begun.StandardError), StackBytes) { IsBackground = true, Name = "worker-output" };
            errors.Start();
            WorkerMessages.Read(begun.StandardOutput.BaseStream, messages =>
            {
                // Waking up for each outcome would cost more than a short call.
                if (listener.OnMessages(this, messages) is { Ticks: > 0 } busy) _ = SleepMicroseconds((uint)busy.TotalMicroseconds);
            });
            begun.WaitForExit();
            // The last output often explains a crash.
            errors.Join(EndsAfterExit);
            how = Describe(begun);
        }
        catch (Exception failure)
        {
            // Any failure, such as a result that does not fit in memory, ends the worker and not the node.
            how = process is null ? $"cannot start {start.FileName}: {failure.Message}" : failure.Message;
            Kill();
        }
        finally
        {
            Finish(how);
        }
    }

    private void Finish(string how)
    {
        if (Interlocked.Exchange(ref hasEnded, 1) == 1) return;
        End();
        if (ProcessId > 0)
        {
            KillGroup();
            Interlocked.Decrement(ref running);
        }

        var wasKilled = !isKilled && process is { HasExited: true, ExitCode: SignalBase + KillSignal };
        listener.OnExited(
            this, how, !wasKilled ? WorkerExit.Own : Memory.OomKills > oomKillsBefore ? WorkerExit.Memory : WorkerExit.Killed);
    }

    // Unless it is debugged, the worker leads its own process group, which includes the child processes of the module.
    private void KillGroup() => _ = Signal(-ProcessId, KillSignal);

    private string Describe(Process ended)
    {
        var code = ended.ExitCode;
        var how = code == 0 ? "the process exited with code 0"
            : code > SignalBase ? $"the process was terminated by signal {code - SignalBase}{NameOf(code - SignalBase)}"
            : $"the process exited with code {code}";
        lock (lastLines) return lastLines.Count == 0 ? how : $"{how}; last output: {string.Join(" | ", lastLines)}";
    }

    private static string NameOf(int signal) => signal switch
    {
        6 => " (abort)", 9 => " (killed manually or out of memory)", 11 => " (segmentation fault)", 15 => " (terminate)", _ => "",
    };

    private void Write(Stream stream)
    {
        try
        {
            var buffer = new ArrayBufferWriter<byte>(PieceBytes / 16);
            List<WorkerTask> taken = [];
            while (true)
            {
                lock (gate)
                {
                    while (outgoing.Count == 0 && !isEnding) Monitor.Wait(gate);
                    if (outgoing.Count == 0 || isKilled) break;
                    (taken, outgoing) = (outgoing, taken);
                }

                foreach (var task in taken)
                {
                    encode(buffer, task with { WithCause = takesCall });
                    if (buffer.WrittenCount >= PieceBytes) Flush();
                }

                taken.Clear();
                Flush();
            }

            stream.Dispose();

            void Flush()
            {
                stream.Write(buffer.WrittenSpan);
                if (buffer.Capacity > 2 * PieceBytes) buffer = new ArrayBufferWriter<byte>(PieceBytes / 16);
                else buffer.ResetWrittenCount();
            }
        }
        catch (Exception)
        {
            // Either the process has exited, which the reading thread reports, or an input cannot be written and the process must be
            // killed.
            Kill();
        }
    }

    private void ReadLines(StreamReader errors)
    {
        try
        {
            var line = new StringBuilder();
            var buffer = new char[1024];
            for (int read; (read = errors.Read(buffer, 0, buffer.Length)) > 0;)
            {
                foreach (var character in buffer.AsSpan(0, read))
                {
                    if (character != '\n') line.Append(character);
                    // An overlong line is split.
                    if (character == '\n' || line.Length == LineLengthMax) Take(line);
                }
            }

            Take(line);
        }
        catch (Exception gone) when (gone is IOException or ObjectDisposedException)
        {
            // As above.
        }
    }

    private void Take(StringBuilder characters)
    {
        var line = characters.ToString().TrimEnd();
        characters.Clear();
        if (line.Length == 0) return;
        lock (lastLines)
        {
            if (Array.Exists(CrashHeadings, heading => line.StartsWith(heading, StringComparison.Ordinal)))
            {
                crashReportEndMs = Environment.TickCount64 + CrashReportMs;
                lastLines.Clear();
            }

            if (Environment.TickCount64 >= crashReportEndMs && lastLines.Count == LinesKept) lastLines.Dequeue();
            if (lastLines.Count < LinesKept && line.AsSpan().ContainsAnyExcept('-')) lastLines.Enqueue(line.TrimStart());
        }

        listener.OnOutput(this, line);
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Signal(int process, int signal);

    // Thread.Sleep supports only whole milliseconds.
    [LibraryImport("libc", EntryPoint = "usleep")]
    private static partial int SleepMicroseconds(uint microseconds);
}
