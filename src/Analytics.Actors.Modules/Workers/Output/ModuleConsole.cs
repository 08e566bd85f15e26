using System.Collections.Concurrent;
using System.Text;

namespace Analytics.Actors.Modules.Workers.Output;

/// <summary>A console writer that turns what C# modules print into log entries, and passes all other text on.</summary>
/// <remarks>The runtime locks the console while it writes, and a logger that holds its own lock waits for the console. Lines are therefore queued.</remarks>
internal sealed class ModuleConsole(TextWriter console) : TextWriter
{
    // This is far more than the log's rate limit lets through.
    private const int QueuedLinesMax = 10_000;

    private static readonly ConcurrentQueue<(WorkerLog Log, string? Station, string Line)> Lines = new();
    private static readonly Lock Logging = new();
    private static int isScheduled;

    public override Encoding Encoding => console.Encoding;

    /// <summary>Must run before any code keeps a console writer, which would take the locks in the opposite order.</summary>
    public static void Install()
    {
        Console.SetOut(new ModuleConsole(Console.Out));
        Console.SetError(new ModuleConsole(Console.Error));
    }

    public static void Enqueue(WorkerLog log, string? station, string line)
    {
        if (Lines.Count < QueuedLinesMax) Lines.Enqueue((log, station, line));
        if (Interlocked.Exchange(ref isScheduled, 1) == 0) ThreadPool.UnsafeQueueUserWorkItem(_ => LogQueuedLines(), null);
    }

    public static void LogQueuedLines()
    {
        lock (Logging)
        {
            Interlocked.Exchange(ref isScheduled, 0);
            // Another module may keep printing.
            for (var count = Lines.Count; count > 0 && Lines.TryDequeue(out var next); count--)
                next.Log.Printed(Environment.ProcessId, next.Line, next.Station);
        }
    }

    public override void Write(ReadOnlySpan<char> buffer)
    {
        if (ModuleScope.Current is { } scope) scope.Print(buffer);
        else console.Write(buffer);
    }

    public override void Write(char value) => Write([value]);

    public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

    public override void Write(string? value) => Write(value.AsSpan());

    public override void WriteLine(string? value) => WriteLine(value.AsSpan());

    public override void WriteLine(ReadOnlySpan<char> buffer)
    {
        if (ModuleScope.Current is { } scope) scope.Print($"{buffer}\n");
        else console.WriteLine(buffer);
    }

    public override void Flush() => console.Flush();
}
