namespace Analytics.Actors.Modules.Workers.Healing;

/// <summary>
/// The inputs with which the failures of a process or an instance began: the first that failed, and those that ran beside it and failed too. One of them
/// may have broken the worker. The owner's lock guards this object.
/// </summary>
internal sealed class FirstFailures(TimeProvider time)
{
    private readonly HashSet<InputId> inputs = [];
    private long firstEndedAt;
    private volatile bool hasAny;

    /// <summary>May be read without the lock.</summary>
    public bool HasAny => hasAny;

    public IReadOnlyCollection<InputId> Inputs => inputs;

    public void Failed(ScheduledCall call)
    {
        var isFirst = !hasAny;
        if (isFirst) firstEndedAt = time.GetTimestamp();
        hasAny = true;
        if (isFirst || RanBesideFirst(call)) inputs.UnionWith(InputId.AllOf(call));
    }

    public void Succeeded(ScheduledCall call)
    {
        // Such a call may have passed the place at which later calls fail.
        if (!RanBesideFirst(call)) Clear();
    }

    public void Clear()
    {
        hasAny = false;
        inputs.Clear();
    }

    private bool RanBesideFirst(ScheduledCall call) => call.BegunAt < firstEndedAt;
}
