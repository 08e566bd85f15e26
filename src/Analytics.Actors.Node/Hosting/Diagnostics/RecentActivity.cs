using System.Text.Json.Serialization;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>The counters of one time bucket in the last hour. The store holds them as JSON.</summary>
/// <param name="StartMs">The start of the bucket. It is a multiple of <see cref="RecentActivity.StepMs"/>, so buckets align across nodes.</param>
/// <param name="Outcomes">The inputs that reached a final outcome. <paramref name="Results"/> of them produced a result.</param>
/// <param name="Errors">The call attempts that failed or timed out.</param>
/// <param name="WaitedMs">The total time from a complete input to its outcome.</param>
/// <param name="LongestMs">The longest time from a complete input to its outcome.</param>
internal readonly record struct ActivityBucket(
    [property: JsonPropertyName("time")] long StartMs, long Records, [property: JsonPropertyName("answers")] long Outcomes, long Results,
    long Errors, long DeadLetters, long WaitedMs, long LongestMs, long Uploads = 0)
{
    /// <summary>Returns these counters with one more call attempt.</summary>
    /// <param name="isFinal">False for an error that is retried.</param>
    public ActivityBucket WithCall(CallOutcomeKind outcome, bool isFinal, long waitedMs)
    {
        var counted = outcome is CallOutcomeKind.Result or CallOutcomeKind.Nothing ? this : this with { Errors = Errors + 1 };
        return !isFinal ? counted : counted with
        {
            Outcomes = Outcomes + 1,
            Results = Results + (outcome == CallOutcomeKind.Result ? 1 : 0),
            WaitedMs = WaitedMs + waitedMs,
            LongestMs = Math.Max(LongestMs, waitedMs),
        };
    }
}

/// <summary>A time series of the node's activity in the last hour, in fixed buckets. This type is thread-safe.</summary>
internal sealed class RecentActivity
{
    public const long StepMs = 15_000, KeptMs = 3_600_000;
    private const int MinuteSteps = 4;
    private const long SilenceMs = 180_000, PauseFactor = 3;

    private readonly ActivityBucket[] steps = new ActivityBucket[KeptMs / StepMs];
    private readonly Lock gate = new();
    private long sinceMs;

    public void Fetched(long nowMs, int records) => Add(nowMs, new ActivityBucket { Records = records });

    public void DeadLettered(long nowMs) => Add(nowMs, new ActivityBucket { DeadLetters = 1 });

    /// <summary>Adds counters to the current bucket.</summary>
    public void Add(long nowMs, in ActivityBucket more)
    {
        lock (gate)
        {
            ref var step = ref At(nowMs);
            step = new ActivityBucket(
                step.StartMs, step.Records + more.Records, step.Outcomes + more.Outcomes, step.Results + more.Results, step.Errors + more.Errors,
                step.DeadLetters + more.DeadLetters, step.WaitedMs + more.WaitedMs, Math.Max(step.LongestMs, more.LongestMs), step.Uploads + more.Uploads);
        }
    }

    /// <summary>Returns the buckets that have activity, oldest first.</summary>
    public IReadOnlyList<ActivityBucket> Take(long nowMs)
    {
        lock (gate) return [.. steps.Where(step => step.StartMs > nowMs - KeptMs).OrderBy(step => step.StartMs)];
    }

    /// <summary>
    /// Returns the time in ms since which no record has arrived, if this pause is much longer than the other pauses of the last hour. Returns null
    /// otherwise.
    /// </summary>
    public long? SilentSince(long nowMs)
    {
        var activeEndsMs = Take(nowMs).Where(step => step.Records > 0).Select(step => step.StartMs + StepMs).ToList();
        if (activeEndsMs.Count < 2) return null;
        var pauseMs = activeEndsMs.Zip(activeEndsMs.Skip(1), (one, next) => next - one).Max();
        return nowMs - activeEndsMs[^1] > Math.Max(SilenceMs, PauseFactor * pauseMs) ? activeEndsMs[^1] : null;
    }

    /// <summary>Returns the call outcomes per second over the last minute.</summary>
    public double OutcomesPerSecond(long nowMs)
    {
        lock (gate)
        {
            var fromMs = (Begin(nowMs) - MinuteSteps + 1) * StepMs;
            return steps.Where(step => step.StartMs >= fromMs).Sum(step => step.Outcomes) * 1_000.0 / Math.Max(1_000, nowMs - Math.Max(sinceMs, fromMs));
        }
    }

    private static long Begin(long nowMs) => nowMs / StepMs;

    // If the clock is set back, counting continues in the bucket of that time. A slot that holds a different bucket is reset.
    private ref ActivityBucket At(long nowMs)
    {
        if (sinceMs == 0) sinceMs = nowMs;
        ref var step = ref steps[Begin(nowMs) % steps.Length];
        if (step.StartMs != Begin(nowMs) * StepMs) step = new ActivityBucket { StartMs = Begin(nowMs) * StepMs };
        return ref step;
    }
}
