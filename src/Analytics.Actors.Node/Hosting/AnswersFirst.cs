namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// Whether the shards' loop leaves records where they are until calls have come back. Of a record that waits in Kafka nothing has to be
/// written with each checkpoint, and its batches have no deadline yet. Where calls take long records go on all the same: windows stay fresh.
/// </summary>
internal sealed class AnswersFirst
{
    /// <summary>Calls owed beyond which answers have the next turns for themselves.</summary>
    private const int OwedMost = 1_000;

    /// <summary>How long at most, after each turn with records.</summary>
    private const long HeldMs = 250;

    // A turn that leaves so many more calls owed is a burst; it is over when few are, and after so long at the latest.
    private const int BurstCalls = 500, FewCalls = 64;
    private const long BurstMs = 25;

    private static readonly TimeSpan Within = TimeSpan.FromMilliseconds(25), InBurstWithin = TimeSpan.FromMilliseconds(2);

    // When the last turn with records ended; null: answers have been waited for in vain since.
    private long? recordsMs;
    private int owed;

    /// <summary>
    /// Records have just made many calls, and their answers come quickly. The next checkpoint waits for them too: it would write each call with its input,
    /// and the one after it would delete them.
    /// </summary>
    public bool IsInBurst { get; private set; }

    /// <summary>Bytes of records that the next turn takes.</summary>
    public long DataBytes { get; private set; } = Mailbox<object>.DataBytesPerTake;

    /// <summary>How long the next turn waits for answers alone; null: it takes records too. Where none comes, records go on, and many at once.</summary>
    /// <param name="untilDue">When the loop has something else to do.</param>
    public TimeSpan? WaitFor(TimeSpan untilDue, long nowMs) =>
        IsInBurst ? InBurstWithin : owed > OwedMost && nowMs - recordsMs is >= 0 and < HeldMs ? (untilDue < Within ? untilDue : Within) : null;

    /// <param name="nowOwed">Calls that are owed after it.</param>
    public void TurnEnded(bool isForAnswers, bool isEmpty, int nowOwed, long nowMs)
    {
        if (!isForAnswers) (recordsMs, DataBytes, IsInBurst) = (nowMs, Mailbox<object>.DataBytesPerTake, nowOwed - owed >= BurstCalls);
        else if (IsInBurst) IsInBurst = !isEmpty && nowOwed > FewCalls && nowMs - recordsMs is >= 0 and < BurstMs;
        else if (isEmpty) (recordsMs, DataBytes) = (null, 4 * Mailbox<object>.DataBytesPerTake);
        owed = nowOwed;
    }
}
