using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Batches;

/// <summary>The shards whose outcomes are late because of an outage, including this one, and the batches that wait for them past their deadline.</summary>
internal sealed class DeadlineHolds(ShardId own, int shardCount)
{
    /// <summary>The interval at which a shard repeats its hold.</summary>
    public const long RenewMs = 2_000;

    public const string AllModules = "*";

    // A hold must outlast the failover of its shard.
    private const long LeaseMs = 60_000;

    // The last outcomes may still be on their way. The end may also come from a previous owner, and the next renewals then correct it.
    private const long GraceMs = 5_000;

    // A shard without pending calls would otherwise open batches without a limit.
    private const double WaitingMax = 10_000;

    private readonly Dictionary<(int Shard, string Module), (long UntilMs, bool IsEnding)> holds = [];

    /// <summary>The batches whose timers are stopped.</summary>
    public HashSet<Batch> Waiting { get; } = [];

    /// <summary>The utilization of the limit on <see cref="Waiting"/>.</summary>
    public double Fullness => Waiting.Count / WaitingMax;

    /// <summary>True if the holds differ from those in the last checkpoint.</summary>
    public bool IsDirty { get; private set; }

    /// <summary>When the next hold expires.</summary>
    public long? DueMs { get; private set; }

    public IEnumerable<string> ModulesOf(int shard) => holds.Where(hold => hold.Key.Shard == shard && !hold.Value.IsEnding).Select(hold => hold.Key.Module);

    public bool Covers(Batch batch)
    {
        if (holds.Count == 0) return false;
        // The records that this shard has not read may add stations to a window.
        if (batch is { WindowStartMs: not null, IsOpen: true } && holds.ContainsKey((own.Value, AllModules))) return true;
        foreach (var member in batch.Expected)
        {
            if (!member.IsAwaited) continue;
            var shard = Murmur2.Partition(member.Station, shardCount);
            if (holds.ContainsKey((shard, batch.Key.Module)) || holds.ContainsKey((shard, AllModules))) return true;
        }

        return false;
    }

    /// <summary>Renews the listed modules of a shard, and ends its others. Returns true if the list has changed.</summary>
    public bool Set(DeadlineHold hold, long nowMs)
    {
        var before = ModulesOf(hold.Shard).ToHashSet(StringComparer.Ordinal);
        foreach (var module in before) Add(hold.Shard, module, isEnding: true, nowMs);
        foreach (var module in hold.Modules) Add(hold.Shard, module, isEnding: false, nowMs);
        UpdateDue();
        var hasChanged = !before.SetEquals(hold.Modules);
        IsDirty |= hasChanged;
        return hasChanged;
    }

    /// <summary>Returns true if a hold has expired.</summary>
    public bool Expire(long nowMs)
    {
        if (!(DueMs <= nowMs)) return false;
        foreach (var (key, _) in holds.Where(hold => hold.Value.UntilMs <= nowMs).ToList()) holds.Remove(key);
        UpdateDue();
        return IsDirty = true;
    }

    public void ClockSetBack(long byMs)
    {
        foreach (var (key, hold) in holds.ToList()) holds[key] = hold with { UntilMs = hold.UntilMs - byMs };
        UpdateDue();
    }

    public void Restore(IEnumerable<DeadlineHold> stored, long nowMs)
    {
        foreach (var hold in stored)
            foreach (var module in hold.Modules) Add(hold.Shard, module, hold.IsEnding, nowMs);
        UpdateDue();
    }

    public IEnumerable<DeadlineHold> Save()
    {
        IsDirty = false;
        return holds.Count == 0 ? [] : holds.GroupBy(hold => (hold.Key.Shard, hold.Value.IsEnding), hold => hold.Key.Module,
            (key, modules) => new DeadlineHold { Shard = key.Shard, IsEnding = key.IsEnding, Modules = { modules } });
    }

    private void Add(int shard, string module, bool isEnding, long nowMs) => holds[(shard, module)] = (nowMs + (isEnding ? GraceMs : LeaseMs), isEnding);

    private void UpdateDue() => DueMs = holds.Values.Min(hold => (long?)hold.UntilMs);
}
