using Analytics.Actors.Core.Batches;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Progress;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Shards.Outages;

/// <summary>
/// A shard's part in suspensions. It stops and restarts the calls of a module, and holds the deadlines of the batches in all shards until it has caught up
/// with the work that an outage has delayed.
/// </summary>
internal sealed class ShardSuspensions(
    ShardSettings settings, ShardOutputs outputs, CallRegister calls, ShardStations stations, BatchRegister batches, DeadlineHolds holds,
    ShardBacklog backlog, PartitionCursors cursors, ShardMessages messages)
{
    private const long ReviewMs = 1_000;

    // The shard stops catching up if it makes no progress for this long, in addition to the call timeout.
    private const long StalledMs = 35_000;

    // The calls that arrive while the shard catches up are late too. They get another round as long as each round is this much smaller.
    private const double RoundShare = 0.9;

    private readonly ModuleStandings standings = calls.Modules;

    // The modules that are suspended or catching up, and the running calls that may be the first victims of an outage.
    private readonly HashSet<string> recovering = new(StringComparer.Ordinal);
    private readonly Dictionary<CallId, string> doubted = [];
    private readonly List<FailureEvidence> evidence = [];

    // The current round consists of the pending calls with lower trigger ids.
    private long roundEnd, progressMs, sentMs;
    private int roundSize, remaining;
    private long? reviewDueMs;
    private DeadlineHold? own;
    private bool mustSend;

    public long? NextDueMs => DueTimes.Earlier(reviewDueMs, holds.DueMs);

    private bool IsBehind => !stations.IsScanned || backlog.IsNearLimit || Array.Exists(outputs.Clocks.All, static clock => clock.IsLagging)
        || settings.Pipeline.SourceTopics.Any(topic => cursors.HasBacklog(topic.Name));

    /// <summary>Continues the hold of the previous owner.</summary>
    public void Start(long nowMs)
    {
        recovering.UnionWith(holds.ModulesOf(outputs.Shard.Value).Except([DeadlineHolds.AllModules]));
        if (recovering.Count == 0) return;
        BeginRound(nowMs);
        Review(nowMs);
    }

    public void Suspend(string module, long nowMs)
    {
        standings.Suspended.Add(module);
        Delay(module, nowMs);
    }

    public void Resume(string module, bool restoresAttempts, long nowMs)
    {
        if (!standings.Suspended.Remove(module)) return;
        BeginRound(nowMs);
        var owners = calls.Pending.Where(call => call.Trigger.Module == module).OrderBy(call => call.Trigger.Id).Select(call => call.Owner).Distinct();
        foreach (var owner in owners.ToList())
        {
            owner.ModuleResumed(module, restoresAttempts, nowMs);
            if (owner is Station station) stations.Track(station);
        }
    }

    /// <summary>Holds the deadlines for a call that returns to its queue, and for the calls behind it.</summary>
    public void Deferred(CallId call, long nowMs)
    {
        if (calls.FindRunning(call) is var (_, trigger)) Delay(trigger.Module, nowMs);
    }

    public void Doubt(CallId call, bool hasEnded, long nowMs)
    {
        if (calls.FindRunning(call) is not var (owner, trigger)) return;
        if (hasEnded) owner.SetAside(trigger, nowMs);
        if (owner is not Station) return;
        doubted[call] = trigger.Module;
        if (!standings.Delayed.Contains(trigger.Module)) Review(nowMs);
    }

    /// <summary>Returns null if the pipeline does not have the module.</summary>
    public ReportHeldCalls? Report(string name, ProbeKind? probe, long nowMs)
    {
        if (Find(name) is not { } module) return null;
        var offer = probe is { } kind && !calls.IsClosed && !calls.IsHolding ? ProbeOffers.Find(calls, module, kind, nowMs) : null;
        var worked = standings.Worked;
        return new ReportHeldCalls(outputs.Shard, module, backlog.IsNearLimit, worked.Contains(name), worked.Exists(other => other != name), offer);
    }

    public void Share(FailureEvidence counted) => evidence.Add(counted);

    public void Receive(ShardMessage message, long nowMs)
    {
        if (message.StoreId != settings.StoreId) return;
        // The sender may just have been taken over.
        mustSend |= message.Asks && reviewDueMs is not null;
        if (message.Hold is { } hold) holds.Set(hold, nowMs);
    }

    public void TakeMessages(long nowMs, List<NodeEffect> effects)
    {
        foreach (var counted in evidence) SendToAll(null, counted, effects);
        evidence.Clear();
        if (!mustSend) return;
        (mustSend, sentMs) = (false, nowMs);
        SendToAll(own, null, effects);
    }

    public void TimePassed(long nowMs)
    {
        if (reviewDueMs <= nowMs) Review(nowMs);
        if (holds.Expire(nowMs)) batches.HoldsExpired();
    }

    public void ClockSetBack(long byMs)
    {
        (reviewDueMs, progressMs, sentMs) = (reviewDueMs - byMs, progressMs - byMs, sentMs - byMs);
        holds.ClockSetBack(byMs);
    }

    private void Delay(string module, long nowMs)
    {
        BeginRound(nowMs);
        if (recovering.Add(module)) Review(nowMs);
    }

    private void BeginRound(long nowMs) => (roundEnd, roundSize, remaining, progressMs) = (calls.NextTriggerId, int.MaxValue, int.MaxValue, nowMs);

    private void Review(long nowMs)
    {
        foreach (var call in doubted.Keys.Where(call => calls.FindRunning(call) is null).ToList()) doubted.Remove(call);
        var isBehind = recovering.Count > 0 && IsBehind;
        if (standings.Suspended.Count > 0 || (isBehind && calls.NextTriggerId > roundEnd)) BeginRound(nowMs);
        else if (recovering.Count > 0 && ((HasCaughtUp(nowMs) && !isBehind) || IsStalled(nowMs))) recovering.Clear();

        standings.Delayed.Clear();
        foreach (var module in recovering.Concat(doubted.Values)) AddWithDependents(module);
        own = new DeadlineHold { Shard = outputs.Shard.Value, Modules = { standings.Delayed } };
        if (isBehind && recovering.Count > 0) own.Modules.Add(DeadlineHolds.AllModules);
        mustSend |= holds.Set(own, nowMs) || nowMs - sentMs >= DeadlineHolds.RenewMs;
        reviewDueMs = own.Modules.Count == 0 ? null : nowMs + ReviewMs;
    }

    private bool HasCaughtUp(long nowMs)
    {
        var delayed = calls.Pending.Select(call => call.Trigger).Where(trigger => standings.Delayed.Contains(trigger.Module)).ToList();
        var count = delayed.Count(trigger => trigger.Id < roundEnd);
        if (count == 0)
        {
            if (delayed.Count == 0 || delayed.Count > RoundShare * roundSize) return true;
            (roundEnd, roundSize, count, progressMs) = (calls.NextTriggerId, delayed.Count, delayed.Count, nowMs);
        }

        if (count < remaining) progressMs = nowMs;
        remaining = count;
        return false;
    }

    // A call may never return, and the batches that wait for it can pause reading themselves.
    private bool IsStalled(long nowMs) => nowMs - progressMs > StalledMs + (standings.Delayed.Max(name => Find(name)?.CallTimeoutMs) ?? 0);

    private void AddWithDependents(string name)
    {
        if (!standings.Delayed.Add(name) || !settings.Pipeline.Modules.TryGetValue(name, out var module)) return;
        foreach (var reader in settings.Pipeline.Plans.ReadersOf(module.OutputTopic))
            if (!reader.IsNotAwaited(module.OutputTopic)) AddWithDependents(reader.Name);
    }

    private ModuleConfiguration? Find(string name) => settings.Pipeline.Callables.FirstOrDefault(module => module.Name == name);

    private void SendToAll(DeadlineHold? hold, FailureEvidence? counted, List<NodeEffect> effects)
    {
        for (var to = 0; to < settings.ShardCount; to++)
        {
            if (to == outputs.Shard.Value) continue;
            var message = messages.NewMessage(to);
            (message.Hold, message.Evidence) = (hold, counted);
            effects.Add(new SendMessage(message));
        }
    }
}
