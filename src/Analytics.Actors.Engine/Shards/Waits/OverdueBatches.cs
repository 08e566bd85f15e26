using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Shards.Waits;

/// <summary>
/// Decides whether an overdue batch ends without some of its outcomes. Only the shard of a station knows why its outcome is absent, so the batch asks
/// those shards in rounds. A batch that completes before it is overdue causes no request.
/// </summary>
/// <remarks>Invariant: a batch waits as long as one shard gives it a reason. A lost message therefore only delays the batch's end.</remarks>
internal sealed class OverdueBatches(
    ShardSettings settings, ShardOutputs outputs, BatchRegister batches, OutcomeStatuses statuses, StatusExchange exchange, PartitionCursors cursors,
    long takenOverMs)
{
    // The rounds of a batch without new outcomes double their length, up to this limit.
    private const long RoundMaxMs = 8_000;

    // How long an explicit deadline waits for a silent shard. During an outage or a backlog, that wait must outlast a failover.
    private const long SilenceMs = 2_000, FailoverMs = 60_000;

    private readonly OutcomeStatus silent = new(), unread = new() { Delay = OutcomeDelay.Input };

    private long lastWait = outputs.Epoch.Value << 32, extendedMs;

    /// <summary>What the status of one shard means for a batch.</summary>
    private enum Verdict { End, WaitUpToLimit, Wait }

    /// <summary>Ends the batch's current round, and starts the next one if the batch stays open.</summary>
    public void Review(Batch batch, ModuleConfiguration module, long nowMs)
    {
        var awaitsRecords = batch.WindowStartMs is not null && !batches.IsClosed(batch, module) && statuses.HasUnreadRecords(module, nowMs);
        if (batch.HasAllOutcomes && !awaitsRecords)
        {
            End(batch, module, null, "", nowMs);
            return;
        }

        var wait = batch.Wait ??= new BatchWait(++lastWait, PlacesOf(batch)) { RoundStartMs = nowMs, DueMs = nowMs };
        // The planned length of the round excludes a time in which this process was frozen.
        var passedMs = Math.Max(0, wait.DueMs - wait.RoundStartMs);
        var (verdict, shard) = Judge(batch, module);
        wait.QuietMs += passedMs;
        wait.StalledMs = verdict == Verdict.Wait || awaitsRecords || IsBeforeDeadline(batch) ? 0 : wait.StalledMs + passedMs;
        if (awaitsRecords) wait.Reason = (outputs.Shard.Value, unread);
        else if (wait.Responses.TryGetValue(shard, out var status)) wait.Reason = (shard, status ?? silent);
        var limitMs = LimitMsOf(batch, module, nowMs);
        if (wait.StalledMs >= limitMs && OutstandingOf(batch).Keys.All(wait.Responses.ContainsKey))
        {
            GiveUp(batch, module, shard, nowMs);
            return;
        }

        wait.RoundStartMs = nowMs;
        var (lengthMs, scaleMs) = (BatchWait.RoundMs, IsBeforeDeadline(batch) ? wait.QuietMs : Math.Min(wait.QuietMs, limitMs));
        while (2 * lengthMs <= Math.Min(RoundMaxMs, scaleMs / 8)) lengthMs *= 2;
        wait.DueMs = Math.Min(BatchWait.EndOfRound(lengthMs, nowMs), IsBeforeDeadline(batch) ? batch.DeadlineMs : long.MaxValue);
        wait.Responses.Clear();
        // One reason to wait is enough, so the shard that gave the last one is asked first.
        if (!awaitsRecords) Ask(batch, verdict == Verdict.Wait ? [shard] : OutstandingOf(batch).Keys, nowMs);
        batches.Schedule(batch);
    }

    public void Receive(int from, OutcomeStatus status, long nowMs)
    {
        if (status.ExtendsDeadline) extendedMs = nowMs;
        if (batches.Batches.GetValueOrDefault(new BatchKey(status.Module, status.BatchId)) is not { Wait: { } wait } batch) return;
        if (wait.Id != status.Wait || wait.Responses.Count == 0 || batch.HasAllOutcomes) return;
        wait.Responses[from] = status;
        var module = settings.Pipeline.Modules[status.Module];
        var (verdict, shard) = Judge(batch, module);
        if (verdict == Verdict.End)
        {
            GiveUp(batch, module, shard, nowMs);
            return;
        }

        if (verdict == Verdict.Wait) wait.Reason = (shard, wait.Responses[shard]!);
        else Ask(batch, OutstandingOf(batch).Keys, nowMs);
        batches.Schedule(batch);
    }

    private static bool IsBeforeDeadline(Batch batch) => batch.Wait!.RoundStartMs < batch.DeadlineMs;

    // Without a result, ending the batch would upload nothing, and would turn the results that follow into fragments.
    private static Verdict VerdictOf(OutcomeStatus status, Batch batch, BatchConfiguration configuration) => status.Delay switch
    {
        OutcomeDelay.Silent => Verdict.WaitUpToLimit,
        OutcomeDelay.Stalled when !status.ExtendsDeadline => Verdict.WaitUpToLimit,
        _ when IsBeforeDeadline(batch) => Verdict.Wait,
        _ when configuration.HasDeadline => status.ExtendsDeadline ? Verdict.Wait : Verdict.End,
        OutcomeDelay.Skipped => Verdict.End,
        OutcomeDelay.Running or OutcomeDelay.Stuck when batch.ResultBytes > 0 && status.OwnMs >= Batch.StragglerMsFor(batch.SlowestMs) => Verdict.End,
        OutcomeDelay.Stuck => Verdict.WaitUpToLimit,
        _ => Verdict.Wait,
    };

    // Returns the most patient verdict among the awaited shards, and a shard that has it.
    private (Verdict Verdict, int Shard) Judge(Batch batch, ModuleConfiguration module)
    {
        (Verdict Verdict, int Shard) found = (Verdict.End, -1);
        foreach (var shard in OutstandingOf(batch).Keys)
        {
            var verdict = VerdictOf(batch.Wait!.Responses.GetValueOrDefault(shard) ?? silent, batch, module.Batch);
            if (verdict > found.Verdict || found.Shard < 0) found = (verdict, shard);
        }

        return found;
    }

    private long LimitMsOf(Batch batch, ModuleConfiguration module, long nowMs)
    {
        if (!module.Batch.HasDeadline) return Math.Max(module.Batch.RetentionMs, SilenceMs);
        var mayBeCatchingUp = batch.OpenedMs < takenOverMs || Math.Abs(nowMs - extendedMs) < FailoverMs
            || statuses.IsCatchingUp(module, nowMs - batch.OpenedMs, nowMs);
        return mayBeCatchingUp ? FailoverMs : SilenceMs;
    }

    private void Ask(Batch batch, IEnumerable<int> shards, long nowMs)
    {
        var wait = batch.Wait!;
        foreach (var shard in shards)
        {
            if (!wait.Responses.TryAdd(shard, null)) continue;
            exchange.Ask(shard, new OutcomeStatusRequest
            {
                Module = batch.Key.Module, BatchId = batch.Key.BatchId, Wait = wait.Id, Outstanding = OutstandingOf(batch)[shard],
                AgeMs = nowMs - batch.OpenedMs, Topic = batch.Opening.IsHome ? "" : batch.Opening.Source.Topic, Places = { wait.Places },
            });
        }
    }

    private void GiveUp(Batch batch, ModuleConfiguration module, int shard, long nowMs)
    {
        var responses = batch.Wait!.Responses;
        var station = batch.Expected.First(member => member.IsAwaited && ShardOf(member.Station) == shard).Station;
        // A window with a deadline may have had late records since the requests.
        var isSkipped = !(module.Batch.HasDeadline && batch.WindowStartMs is not null)
            && OutstandingOf(batch).Keys.All(awaited => responses.GetValueOrDefault(awaited)?.Delay == OutcomeDelay.Skipped);
        var cause = responses.GetValueOrDefault(shard)?.Delay switch
        {
            OutcomeDelay.Skipped when isSkipped || !module.Batch.HasDeadline => SplitCause.SkippedRecord,
            _ when module.Batch.HasDeadline => SplitCause.Deadline,
            OutcomeDelay.Running or OutcomeDelay.Stuck => SplitCause.Straggler,
            _ => SplitCause.StalledShard,
        };
        // A batch that is retained for a straggler must also accept the other stations, whose shard may read the record after all.
        if (isSkipped) batch.GiveUp();
        End(batch, module, cause, station, nowMs);
    }

    private void End(Batch batch, ModuleConfiguration module, SplitCause? cause, string station, long nowMs)
    {
        outputs.Raise(new TimerFired(outputs.Shard, "deadline", batch.Key.BatchId));
        batches.End(batch, module, cause, nowMs, station);
    }

    private SortedList<int, int> OutstandingOf(Batch batch)
    {
        if (batch.Wait!.Outstanding is { } known) return known;
        SortedList<int, int> counts = [];
        foreach (var member in batch.Expected)
            if (member.IsAwaited && ShardOf(member.Station) is var shard) counts[shard] = counts.GetValueOrDefault(shard) + member.Announced - member.Reported;
        return batch.Wait.Outstanding = counts;
    }

    // A window does not keep the offsets of its records, but this shard has read them all.
    private RecordPlace[] PlacesOf(Batch batch) => batch.Opening switch
    {
        { IsHome: true } => [],
        { WindowStartMs: null } one => [new RecordPlace { Incarnation = one.Source.Incarnation, Partition = one.Source.Partition, Offset = one.Offset }],
        var first => [.. cursors.Positions.Values.Where(position => position.Partition.Topic == first.Source.Topic).Select(
            position => new RecordPlace { Incarnation = position.Incarnation, Partition = position.Partition.Partition, Offset = position.Next - 1 })],
    };

    private int ShardOf(string station) => Murmur2.Partition(station, settings.ShardCount);
}
