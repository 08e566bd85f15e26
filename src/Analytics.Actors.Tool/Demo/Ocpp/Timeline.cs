namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>The event queue of the charger simulation. Actions with the same time run in the order in which they were scheduled.</summary>
internal sealed class Timeline
{
    private readonly PriorityQueue<Action, (long TimeMs, long Sequence)> actions = new();
    private long sequence;

    /// <summary>The simulated time in Unix milliseconds.</summary>
    public long NowMs { get; private set; }

    public void At(long timeMs, Action action) => actions.Enqueue(action, (timeMs, sequence++));

    public void After(long delayMs, Action action) => At(NowMs + delayMs, action);

    /// <summary>Runs the next action. Returns false if no action is due by the given time.</summary>
    public bool Step(long untilMs)
    {
        if (!actions.TryPeek(out _, out var due) || due.TimeMs > untilMs) return false;
        NowMs = due.TimeMs;
        actions.Dequeue()();
        return true;
    }

    public void Clear() => actions.Clear();
}
