using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Shards.Waits;

/// <summary>
/// Gathers the facts with which <see cref="BatchEndRule"/> decides whether an overdue batch ends without some of its outcomes. Only the shard of a station
/// knows why its outcome is absent, so the batch asks those shards in rounds. A batch that completes before it is overdue causes no request.
/// </summary>
/// <remarks>Invariant: a batch waits as long as one shard gives it a reason. A lost message therefore only delays the batch's end.</remarks>
internal sealed class OverdueBatches(
    ShardSettings settings, ShardOutputs outputs, BatchRegister batches, OutcomeStatuses statuses, StatusExchange exchange, PartitionCursors cursors,
    long takenOverMs) : IShardTimers
{
    // The rounds of a batch without new outcomes double their length, up to this limit, and up to this fraction of the time without outcomes.
    private const long RoundMaxMs = 8_000, RoundsPerQuietTime = 8;

    private readonly OutcomeStatus silent = new(), unread = new() { Delay = OutcomeDelay.Input };

    private long lastWait = outputs.Epoch.Value << 32;

    // When a response has last extended a deadline.
    private long extendedMs;

    public long? NextDueMs => DueTimes.Earlier(batches.NextDueMs, exchange.NextDueMs);

    public void TimePassed(long nowMs)
    {
        if (batches.NextDueMs <= nowMs) FireBatchTimers(nowMs);
        if (exchange.NextDueMs <= nowMs)
            foreach (var own in exchange.Respond(nowMs)) Receive(outputs.Shard.Value, own, nowMs);
    }

    public void ClockSetBack(long byMs, long nowMs)
    {
        exchange.ClockSetBack();
        batches.LimitTimers(nowMs);
    }

    public void Receive(int from, OutcomeStatus status, long nowMs)
    {
        if (status.ExtendsDeadline) extendedMs = nowMs;
        var batch = batches.Batches.GetValueOrDefault(new BatchKey(status.Module, status.BatchId));
        if (batch?.Wait is not { } wait) return;
        var wasAsked = wait.Id == status.Wait && wait.Responses.Count > 0;
        if (!wasAsked || batch.HasAllOutcomes) return;

        wait.Responses[from] = status;
        var module = settings.Pipeline.Modules[status.Module];
        var (verdict, shard) = Judge(batch, module);
        if (verdict == WaitVerdict.End)
        {
            GiveUp(batch, module, shard, nowMs);
            return;
        }

        if (verdict == WaitVerdict.Wait) wait.Reason = (shard, wait.Responses[shard]!);
        else Ask(batch, OutstandingOf(batch).Keys, nowMs);
        batches.Schedule(batch);
    }

    private static long EndOfNextRound(Batch batch, long limitMs, long nowMs)
    {
        var isBeforeDeadline = BatchEndRule.IsBeforeDeadline(batch);
        var quietMs = isBeforeDeadline ? batch.Wait!.QuietMs : Math.Min(batch.Wait!.QuietMs, limitMs);
        var lengthMaxMs = Math.Min(RoundMaxMs, quietMs / RoundsPerQuietTime);
        var lengthMs = BatchWait.RoundMs;
        while (2 * lengthMs <= lengthMaxMs) lengthMs *= 2;
        var endMs = BatchWait.EndOfRound(lengthMs, nowMs);
        return isBeforeDeadline ? Math.Min(endMs, batch.DeadlineMs) : endMs;
    }

    private void FireBatchTimers(long nowMs)
    {
        while (batches.FindDue(nowMs) is { } batch)
        {
            var module = settings.Pipeline.Modules.GetValueOrDefault(batch.Key.Module);
            if (batch.IsOpen && module is not null) Review(batch, module, nowMs);
            else batches.FireTimer(batch, module, nowMs);
        }
    }

    // Ends the batch's current round, and starts the next one if the batch stays open.
    private void Review(Batch batch, ModuleConfiguration module, long nowMs)
    {
        var awaitsRecords = batches.MayGrow(batch, module) && statuses.HasUnreadRecords(module, nowMs);
        if (BatchEndRule.IsIdle(batch, awaitsRecords))
        {
            End(batch, module, null, "", nowMs);
            return;
        }

        batch.Wait ??= NewWait(batch, nowMs);
        var wait = batch.Wait;
        var (verdict, shard) = Judge(batch, module);
        wait.CountRound(BatchEndRule.IsStalled(batch, verdict, awaitsRecords));
        if (awaitsRecords) wait.Reason = (outputs.Shard.Value, unread);
        else if (wait.Responses.TryGetValue(shard, out var status)) wait.Reason = (shard, status ?? silent);

        var limitMs = BatchEndRule.StallLimitMs(module.Batch, MayBeCatchingUp(batch, module, nowMs));
        if (BatchEndRule.HasStalledTooLong(wait, OutstandingOf(batch).Keys, limitMs))
        {
            GiveUp(batch, module, shard, nowMs);
            return;
        }

        wait.RoundStartMs = nowMs;
        wait.DueMs = EndOfNextRound(batch, limitMs, nowMs);
        wait.Responses.Clear();
        // One reason to wait is enough, so the shard that gave the last one is asked first.
        if (!awaitsRecords) Ask(batch, verdict == WaitVerdict.Wait ? [shard] : OutstandingOf(batch).Keys, nowMs);
        batches.Schedule(batch);
    }

    private BatchWait NewWait(Batch batch, long nowMs)
    {
        lastWait++;
        return new BatchWait(lastWait, PlacesOf(batch)) { RoundStartMs = nowMs, DueMs = nowMs };
    }

    // Returns the most patient verdict among the awaited shards, and a shard that has it.
    private (WaitVerdict Verdict, int Shard) Judge(Batch batch, ModuleConfiguration module)
    {
        (WaitVerdict Verdict, int Shard) found = (WaitVerdict.End, -1);
        foreach (var shard in OutstandingOf(batch).Keys)
        {
            var status = batch.Wait!.Responses.GetValueOrDefault(shard) ?? silent;
            var verdict = BatchEndRule.VerdictOf(status, batch, module.Batch);
            if (verdict > found.Verdict || found.Shard < 0) found = (verdict, shard);
        }

        return found;
    }

    private bool MayBeCatchingUp(Batch batch, ModuleConfiguration module, long nowMs)
    {
        var predatesTakeover = batch.OpenedMs < takenOverMs;
        var wasExtendedRecently = Math.Abs(nowMs - extendedMs) < BatchEndRule.FailoverMs;
        return predatesTakeover || wasExtendedRecently || statuses.IsCatchingUp(module, nowMs - batch.OpenedMs, nowMs);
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
        var haveAllSkipped = OutstandingOf(batch).Keys.All(awaited => responses.GetValueOrDefault(awaited)?.Delay == OutcomeDelay.Skipped);
        var isHopeless = BatchEndRule.IsHopeless(batch, module.Batch, haveAllSkipped);
        var cause = BatchEndRule.CauseOf(responses.GetValueOrDefault(shard)?.Delay, module.Batch, isHopeless);
        // A batch that is retained for a straggler must also accept the other stations, whose shard may read the record after all.
        if (isHopeless) batch.GiveUp();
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
        {
            if (!member.IsAwaited) continue;
            var shard = ShardOf(member.Station);
            counts[shard] = counts.GetValueOrDefault(shard) + member.Announced - member.Reported;
        }

        batch.Wait.Outstanding = counts;
        return counts;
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
