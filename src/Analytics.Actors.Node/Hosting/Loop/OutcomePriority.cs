namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// Decides when the shard loop processes module call outcomes before it takes more records. A record that stays in Kafka adds nothing to
/// checkpoints, and its batches have no deadline yet. If calls are slow, the loop still takes records, so that windows stay current.
/// </summary>
/// <param name="executors">The number of shard executors of the node. Each of them sees only its share of the calls that a record
/// triggers.</param>
internal sealed class OutcomePriority(int executors = 1)
{
    /// <summary>Above this number of pending calls, the next loop iterations process only outcomes.</summary>
    private const int MaxPending = 1_000;

    /// <summary>The maximum time that records are held back after an iteration that took records.</summary>
    private const long MaxHoldMs = 250;

    // An iteration that adds this many pending calls on a node starts a burst. The burst ends when few calls remain or when its time limit
    // expires.
    private const int BurstCalls = 500, FewCalls = 64;
    private const long BurstMs = 25;

    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(25), BurstWait = TimeSpan.FromMilliseconds(2);

    private readonly int burstCalls = Math.Max(BurstCalls / executors, 2), fewCalls = FewCalls / executors;

    // The end time of the last iteration that took records. Null if a wait for outcomes has returned nothing since then.
    private long? recordsMs;
    private int pending;

    // True while no call of the last burst has returned. The outcomes of a vectorized call arrive late, but then all at once.
    private bool isAwaitingFirstOutcome;

    /// <summary>
    /// Whether records have just triggered many calls whose outcomes are arriving quickly. The next checkpoint waits for these outcomes.
    /// Otherwise it would write every call with its input, and the following checkpoint would delete them again.
    /// </summary>
    public bool IsInBurst { get; private set; }

    /// <summary>The number of record bytes that the next iteration takes.</summary>
    public long DataBytes { get; private set; } = Mailbox<object>.DataBytesPerTake;

    /// <summary>
    /// Returns how long the next iteration waits for outcomes only, or null if it also takes records. If no outcome arrives, the loop
    /// resumes taking records, in larger portions.
    /// </summary>
    /// <param name="untilDue">The time until the loop's next timer is due.</param>
    public TimeSpan? WaitFor(TimeSpan untilDue, long nowMs) =>
        IsInBurst ? BurstWait : pending > MaxPending && nowMs - recordsMs is >= 0 and < MaxHoldMs
            ? (untilDue < MaxWait ? untilDue : MaxWait) : null;

    /// <param name="pendingNow">The number of pending calls after the iteration.</param>
    public void TurnEnded(bool isOutcomesOnly, bool isEmpty, int pendingNow, long nowMs)
    {
        var starts = !isOutcomesOnly && pendingNow - pending >= burstCalls;
        var resumes = isAwaitingFirstOutcome && !IsInBurst && pendingNow < pending && pendingNow > fewCalls;
        isAwaitingFirstOutcome = starts || (isAwaitingFirstOutcome && pendingNow >= pending);
        if (!isOutcomesOnly || resumes)
        {
            recordsMs = nowMs;
            DataBytes = Mailbox<object>.DataBytesPerTake;
            IsInBurst = starts || resumes;
        }
        else if (IsInBurst)
        {
            IsInBurst = !isEmpty && pendingNow > fewCalls && nowMs - recordsMs is >= 0 and < BurstMs;
        }
        else if (isEmpty)
        {
            recordsMs = null;
            DataBytes = 4 * Mailbox<object>.DataBytesPerTake;
        }

        pending = pendingNow;
    }
}
