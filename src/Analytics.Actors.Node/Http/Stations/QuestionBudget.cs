namespace Analytics.Actors.Node.Http.Stations;

/// <summary>
/// Paces the answers of a node, so that they leave the processors, the database and the network to the records. Each piece of work uses up a span of
/// time, and the node pauses when that use runs ahead of the clock. One task uses the budget at a time.
/// </summary>
internal sealed class QuestionBudget(TimeProvider time)
{
    /// <summary>The cost of a round. It is high, so that frequent questions share a query to the database and a wake-up of the executors.</summary>
    public static readonly TimeSpan Round = TimeSpan.FromMilliseconds(2);

    /// <summary>The cost of reading a station from the database.</summary>
    public static readonly TimeSpan StoredStation = TimeSpan.FromMilliseconds(2);

    private const int AnswersPerSecond = 4_000, BytesPerSecond = 32 << 20;

    // The work that needs no pause after an idle time, and the debt that interrupts a round.
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(50);

    private TimeSpan credit = Burst;
    private long updatedAt = time.GetTimestamp();

    /// <summary>Whether the debt is too high to finish the round first, as after a large answer.</summary>
    public bool IsExhausted => credit < -Burst;

    public static TimeSpan CostOfAnswer(int bytes) => TimeSpan.FromSeconds((1.0 / AnswersPerSecond) + ((double)bytes / BytesPerSecond));

    public void Spend(TimeSpan cost)
    {
        var now = time.GetTimestamp();
        credit += time.GetElapsedTime(updatedAt, now);
        updatedAt = now;
        if (credit > Burst) credit = Burst;
        credit -= cost;
    }

    /// <summary>Completes when the clock has caught up with the work.</summary>
    public Task RepayAsync() => credit >= TimeSpan.Zero ? Task.CompletedTask : Task.Delay(-credit, time);
}
