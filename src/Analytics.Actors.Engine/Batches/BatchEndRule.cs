using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Batches;

/// <summary>What the status of one shard means for an overdue batch, from the least to the most patient.</summary>
internal enum WaitVerdict { End, WaitUpToLimit, Wait }

/// <summary>The rule that ends a batch. It only decides. The classes in the diagram gather the facts and carry the decisions out.</summary>
/// <remarks><code>
///   shard of a station                            shard of the batch
///
///   call ends
///     OutcomeLinger: commit ------ outcome -----> BatchRegister:  IsComplete? ------------------------ yes --> end
///                                                                    | no, and OverdueMsOf has passed
///                                                                    v
///                                       +-------> OverdueBatches: IsIdle? ---------------------------- yes --> end
///                                       |                            | no: start a round (BatchWait)
///   OutcomeStatuses: why is  &lt;----------|------ request -------------+
///     the outcome absent? --------------|------ status -----------> VerdictOf each awaited shard
///   (StatusExchange carries both)       |                            |  End, for all shards ------------------> end (CauseOf)
///                                       |                            |  WaitUpToLimit: HasStalledTooLong? ----> end (CauseOf)
///                                       +------ next round ----------+  otherwise
/// </code>
/// A window that awaits records of a backlog sends no request. Two batches need no rule: that of a removed module ends at its next timer, and one whose
/// manifest never arrives ends with the outcomes that it has.</remarks>
internal static class BatchEndRule
{
    /// <summary>No shorter call is a straggler.</summary>
    public const long StragglerMinMs = 5_000;

    /// <summary>How long an explicit deadline waits for a silent shard during an outage or a backlog. It must outlast a failover.</summary>
    public const long FailoverMs = 60_000;

    // How long an explicit deadline waits for a silent shard otherwise.
    private const long SilenceMs = 2_000;

    /// <summary>Returns the own time from which a call is a straggler.</summary>
    public static long StragglerMsFor(long slowestMs) => Math.Max(StragglerMinMs, 2 * slowestMs);

    /// <summary>Returns true if all stations have reported, or the share that the module's completeAt requires.</summary>
    /// <param name="mayGrow">True for an event-time window that the watermark has not closed.</param>
    public static bool IsComplete(Batch batch, BatchConfiguration configuration, bool mayGrow)
    {
        if (!batch.IsOpen || mayGrow) return false;
        if (batch.Members.Unsettled == 0) return true;
        // The epsilon makes 0.55 of 100 equal 55, although the floating-point product is slightly larger.
        return configuration.CompleteAt is { } share && batch.ReportedCount >= Math.Ceiling(share * batch.ExpectedCount - 1e-9);
    }

    /// <summary>Returns when an open batch starts to ask. Backpressure and diagnostics need the reason for a wait long before a distant deadline.</summary>
    public static long OverdueMsOf(Batch batch) => batch.IsWindow ? batch.DeadlineMs : Math.Min(batch.DeadlineMs, batch.OpenedMs + StragglerMinMs);

    /// <summary>Returns true if an overdue batch has nothing left to wait for, as a window whose source has fallen silent.</summary>
    /// <param name="awaitsRecords">True if a backlog may still add stations to the window.</param>
    public static bool IsIdle(Batch batch, bool awaitsRecords) => batch.HasAllOutcomes && !awaitsRecords;

    /// <summary>Returns true if the current round of an overdue batch began before its deadline.</summary>
    public static bool IsBeforeDeadline(Batch batch) => batch.Wait!.RoundStartMs < batch.DeadlineMs;

    public static WaitVerdict VerdictOf(OutcomeStatus status, Batch batch, BatchConfiguration configuration) => status.Delay switch
    {
        OutcomeDelay.Silent => WaitVerdict.WaitUpToLimit,
        OutcomeDelay.Stalled when !status.ExtendsDeadline => WaitVerdict.WaitUpToLimit,
        _ when IsBeforeDeadline(batch) => WaitVerdict.Wait,
        _ when configuration.HasDeadline => status.ExtendsDeadline ? WaitVerdict.Wait : WaitVerdict.End,
        OutcomeDelay.Skipped => WaitVerdict.End,
        OutcomeDelay.Running or OutcomeDelay.Stuck when IsStraggler(status, batch) => WaitVerdict.End,
        OutcomeDelay.Stuck => WaitVerdict.WaitUpToLimit,
        _ => WaitVerdict.Wait,
    };

    /// <summary>Returns true if a round counts towards <see cref="StallLimitMs"/>.</summary>
    /// <param name="verdict">The most patient verdict of the awaited shards, because one reason to wait is enough.</param>
    public static bool IsStalled(Batch batch, WaitVerdict verdict, bool awaitsRecords)
    {
        var hasReason = verdict == WaitVerdict.Wait || awaitsRecords;
        return !hasReason && !IsBeforeDeadline(batch);
    }

    /// <param name="awaited">The shards from which the batch lacks outcomes.</param>
    public static bool HasStalledTooLong(BatchWait wait, IEnumerable<int> awaited, long limitMs)
    {
        if (wait.StalledMs < limitMs) return false;
        // A shard that was not asked in this round may have a reason.
        return awaited.All(wait.Responses.ContainsKey);
    }

    /// <summary>Returns how long the verdict <see cref="WaitVerdict.WaitUpToLimit"/> may last.</summary>
    /// <param name="mayBeCatchingUp">True if a takeover, an outage or a backlog may explain the silence.</param>
    public static long StallLimitMs(BatchConfiguration configuration, bool mayBeCatchingUp) => configuration.HasDeadline switch
    {
        false => Math.Max(configuration.RetentionMs, SilenceMs),
        true when mayBeCatchingUp => FailoverMs,
        true => SilenceMs,
    };

    /// <summary>Returns true if the absent outcomes can never arrive, so that the batch need not be retained for them.</summary>
    /// <param name="haveAllSkipped">True if every awaited shard has skipped the batch's records.</param>
    public static bool IsHopeless(Batch batch, BatchConfiguration configuration, bool haveAllSkipped)
    {
        var mayHaveLateRecords = batch.IsWindow && configuration.HasDeadline;
        return haveAllSkipped && !mayHaveLateRecords;
    }

    /// <summary>Returns why a batch ends without some of its outcomes.</summary>
    /// <param name="delay">The response of the shard that decides; null if it is silent.</param>
    public static SplitCause CauseOf(OutcomeDelay? delay, BatchConfiguration configuration, bool isHopeless) => delay switch
    {
        OutcomeDelay.Skipped when isHopeless => SplitCause.SkippedRecord,
        _ when configuration.HasDeadline => SplitCause.Deadline,
        OutcomeDelay.Skipped => SplitCause.SkippedRecord,
        OutcomeDelay.Running or OutcomeDelay.Stuck => SplitCause.Straggler,
        _ => SplitCause.StalledShard,
    };

    // Without a result, ending the batch would upload nothing, and would turn the results that follow into fragments.
    private static bool IsStraggler(OutcomeStatus status, Batch batch) => batch.ResultBytes > 0 && status.OwnMs >= StragglerMsFor(batch.SlowestMs);
}
