using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards.Outages;

/// <summary>
/// A shard's part in suspensions. It stops and restarts the calls of a module, and counts the module as delayed until the shard has caught up
/// with the work that an outage has delayed.
/// </summary>
internal sealed class ShardSuspensions(
    ShardSettings settings, ShardOutputs outputs, CallRegister calls, ShardStations stations,
    ShardBacklog backlog, PartitionCursors cursors, ShardMessages messages) : IShardTimers
{
    private const long ReviewMs = 1_000;

    // The shard stops catching up if it makes no progress for this long, in addition to the call timeout.
    private const long StalledMs = 35_000;

    // The calls that arrive while the shard catches up are late too. They get another round as long as each round is this much smaller.
    private const double RoundShare = 0.9;

    // The last outcomes of a module that has caught up may still be on their way.
    private const long GraceMs = 5_000;

    private readonly Dictionary<string, long> delayedUntilMs = new(StringComparer.Ordinal);
    private readonly ModuleStandings standings = calls.Modules;

    // The modules that are suspended or catching up, and the running calls that may be the first victims of an outage.
    private readonly HashSet<string> recovering = new(StringComparer.Ordinal);
    private readonly Dictionary<CallId, string> doubted = [];
    private readonly List<FailureEvidence> evidence = [];

    // The modules that a pause of reading has delayed. Their calls can lag long after the last record is read.
    private List<ModuleConfiguration> paused = [];

    // The current round consists of the pending calls with lower trigger ids.
    private long roundEnd, progressMs;
    private int roundSize, remaining;

    public long? NextDueMs { get; private set; }

    /// <summary>True if the delayed modules differ from those in the last checkpoint.</summary>
    public bool IsDirty { get; private set; }

    /// <summary>True if an outage has left records unread, which delays all modules.</summary>
    public bool HasUnreadRecords { get; private set; }

    private bool IsBehind => !stations.IsScanned || backlog.IsNearLimit || Array.Exists(outputs.Clocks.All, static clock => clock.IsLagging)
        || settings.Pipeline.SourceTopics.Any(topic => cursors.HasBacklog(topic.Name));

    /// <summary>Returns true if an outage delays the module's outcomes, or has just done so.</summary>
    public bool Delays(string module, long nowMs) => HasUnreadRecords || standings.Delayed.Contains(module) || nowMs < delayedUntilMs.GetValueOrDefault(module);

    public void Restore(IEnumerable<DelayedModules> stored, long nowMs)
    {
        foreach (var entry in stored.Where(entry => entry.Shard == outputs.Shard.Value))
        {
            foreach (var module in entry.Modules.Where(name => Find(name) is not null))
            {
                delayedUntilMs[module] = nowMs + GraceMs;
                if (!entry.IsEnding) recovering.Add(module);
            }
        }
    }

    public IEnumerable<DelayedModules> Save(long nowMs)
    {
        IsDirty = false;
        foreach (var (module, untilMs) in delayedUntilMs)
            if (untilMs <= nowMs) delayedUntilMs.Remove(module);
        if (standings.Delayed.Count + delayedUntilMs.Count == 0) return [];
        DelayedModules[] entries =
        [
            new() { Shard = outputs.Shard.Value, Modules = { standings.Delayed } },
            new() { Shard = outputs.Shard.Value, Modules = { delayedUntilMs.Keys.Except(standings.Delayed) }, IsEnding = true },
        ];
        return entries.Where(entry => entry.Modules.Count > 0);
    }

    /// <summary>Continues to catch up where the previous owner has stopped.</summary>
    public void Start(long nowMs)
    {
        if (recovering.Count == 0) return;
        BeginRound(nowMs);
        Review(nowMs);
    }

    public void Suspend(string module, long nowMs)
    {
        standings.Suspended.Add(module);
        Delay(module, nowMs);
    }

    public void Resume(string module, long nowMs)
    {
        if (!standings.Suspended.Remove(module)) return;
        BeginRound(nowMs);
        if (standings.Suspended.Count == 0 && HasUnreadRecords && backlog.IsNearLimit)
        {
            paused = [.. settings.Pipeline.Modules.Values.Where(other => other.Enabled)];
            Review(nowMs);
        }

        var owners = calls.Pending.Where(call => call.Trigger.Module == module).OrderBy(call => call.Trigger.Id).Select(call => call.Owner).Distinct();
        foreach (var owner in owners.ToList())
        {
            owner.ModuleResumed(module, nowMs);
            if (owner is Station station) stations.Track(station);
        }
    }

    /// <summary>Counts the module of a call that returns to its queue as delayed.</summary>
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

    public void TakeMessages(List<NodeEffect> effects)
    {
        foreach (var counted in evidence) SendToAll(counted, effects);
        evidence.Clear();
    }

    public void TimePassed(long nowMs)
    {
        if (NextDueMs <= nowMs) Review(nowMs);
    }

    public void ClockSetBack(long byMs, long nowMs)
    {
        (NextDueMs, progressMs) = (NextDueMs - byMs, progressMs - byMs);
        foreach (var module in delayedUntilMs.Keys) delayedUntilMs[module] -= byMs;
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
        if (recovering.Count == 0) paused.Clear();
        if (paused.Count > 0 && !isBehind) ReleaseCaughtUp();

        List<string> before = [.. standings.Delayed];
        foreach (var module in HasUnreadRecords ? [.. settings.Pipeline.Modules.Keys] : before) delayedUntilMs[module] = nowMs + GraceMs;
        standings.Delayed.Clear();
        foreach (var module in recovering.Concat(doubted.Values).Concat(paused.Select(one => one.Name))) AddWithDependents(module);
        HasUnreadRecords = isBehind && recovering.Count > 0;
        IsDirty |= !standings.Delayed.SetEquals(before);
        NextDueMs = standings.Delayed.Count == 0 ? null : nowMs + ReviewMs;
    }

    private void ReleaseCaughtUp()
    {
        var lagging = calls.Pending.Where(call => call.Trigger.Id < roundEnd).Select(call => call.Trigger.Module).ToHashSet(StringComparer.Ordinal);
        paused.RemoveAll(module => !settings.Pipeline.Plans.OfModule(module.Name).Steps.Any(step => lagging.Contains(step.Module.Name)));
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

    private void SendToAll(FailureEvidence counted, List<NodeEffect> effects)
    {
        for (var to = 0; to < settings.ShardCount; to++)
        {
            if (to == outputs.Shard.Value) continue;
            var message = messages.NewMessage(to);
            message.Evidence = counted;
            effects.Add(new SendMessage(message));
        }
    }
}
