namespace Analytics.Actors.Simulation;

/// <summary>Runs actions one at a time and in order, as a thread with a queue does. An action that is posted during another one waits for its end.</summary>
internal sealed class Mailbox(SimulatedProcess process)
{
    private readonly Queue<Action> waiting = new();
    private bool isRunning;

    /// <summary>The thread does not run, for example because the operating system has not scheduled it.</summary>
    public bool IsStalled { get; private set; }

    public bool IsIdle => !IsStalled && !isRunning && waiting.Count == 0;

    public void Post(Action action)
    {
        waiting.Enqueue(action);
        Drain();
    }

    public void Stall() => IsStalled = true;

    public void Resume()
    {
        IsStalled = false;
        Drain();
    }

    private void Drain()
    {
        if (isRunning) return;
        isRunning = true;
        while (process.IsAlive && !IsStalled && waiting.TryDequeue(out var action)) action();
        isRunning = false;
    }
}

/// <summary>Delays actions without changing their order, as a connection does.</summary>
internal sealed class OrderedChannel(World world)
{
    private long lastMs;

    public void After(long delayMs, Action action)
    {
        lastMs = Math.Max(lastMs, world.NowMs + delayMs);
        world.After(lastMs - world.NowMs, action);
    }
}
