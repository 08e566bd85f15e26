using System.Runtime.InteropServices;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>
/// Handles SIGTERM and Ctrl-C. The first signal requests a graceful stop, which may take time. The second signal ends the process
/// immediately.
/// </summary>
internal sealed class StopSignals : IDisposable
{
    private const long RepeatMs = 1_000;

    private static int interactiveChildren;

    private readonly CancellationTokenSource stop = new();
    private readonly PosixSignalRegistration terminate;
    private readonly PosixSignalRegistration interrupt;
    private readonly bool ignoresInterrupts;
    private long interruptedAtMs = long.MinValue;

    /// <param name="ignoresInterrupts">True for a process that its parent starts and stops. Ctrl-C reaches all processes of a terminal at
    /// once, and such a process leaves the shutdown to its parent.</param>
    public StopSignals(bool ignoresInterrupts = false)
    {
        this.ignoresInterrupts = ignoresInterrupts;
        terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
    }

    public CancellationToken Stop => stop.Token;

    /// <summary>
    /// Ignores Ctrl-C until the result is disposed, because an interactive child process handles it. The child may be unable to, so a
    /// second Ctrl-C within a second still stops the command.
    /// </summary>
    public static IDisposable LeaveInterruptsToChild() => new InteractiveChild();

    public void Dispose()
    {
        terminate.Dispose();
        interrupt.Dispose();
        stop.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        if (context.Signal == PosixSignal.SIGINT && (ignoresInterrupts || IsLeftToChild()))
        {
            context.Cancel = true;
            return;
        }

        if (stop.IsCancellationRequested) return;
        context.Cancel = true;
        // Cancel on another thread, because callbacks may block and the signal thread must stay free for the second signal.
        _ = stop.CancelAsync();
    }

    private bool IsLeftToChild()
    {
        var nowMs = Environment.TickCount64;
        return Volatile.Read(ref interactiveChildren) > 0 && Interlocked.Exchange(ref interruptedAtMs, nowMs) < nowMs - RepeatMs;
    }

    private sealed class InteractiveChild : IDisposable
    {
        public InteractiveChild() => Interlocked.Increment(ref interactiveChildren);

        public void Dispose() => Interlocked.Decrement(ref interactiveChildren);
    }
}
