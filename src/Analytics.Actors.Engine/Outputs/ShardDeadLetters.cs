using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>
/// Numbers the dead letters of one shard and collects additions, state changes and expiry for the next checkpoint. Only the store holds all
/// dead letters. Memory holds those of the next checkpoint and the ids that this owner has closed.
/// </summary>
/// <remarks>A replay or discard command carries dead letters that were read in this owner's epoch. Those that a previous owner closed were
/// therefore read as closed, and this class remembers the rest. A dead letter is thus closed once, even if the command is repeated or
/// delayed.</remarks>
internal sealed class ShardDeadLetters(ShardId shard, ShardSettings settings)
{
    private const long SweepIntervalMs = 3_600_000;
    private const int ExpiredMax = 1_000;

    // Far longer than a command can take from its read of the store to the shard.
    private const long RememberedMs = 24 * SweepIntervalMs;

    private readonly List<DeadLetter> added = [];
    private readonly List<DeadLetterChange> changed = [];
    private readonly List<FailedCallChange> changedCalls = [];
    private readonly Dictionary<DeadLetterId, long> closedMs = [];
    private bool isSweeping;
    private long? sweptMs;

    /// <summary>The number of the last dead letter; 0 if there has been none.</summary>
    public long LastNumber { get; private set; }

    /// <summary>The number of dead letters that are too far behind the last one to be kept.</summary>
    public long Dropped => Math.Max(0, LastNumber - settings.DeadLettersMax);

    /// <summary>When the last dead letter was written, in ms.</summary>
    public long LastTimeMs { get; private set; }

    /// <summary>True if the next checkpoint has changes to write.</summary>
    public bool IsDirty => added.Count > 0 || changed.Count > 0 || changedCalls.Count > 0 || isSweeping;

    /// <summary>True if an operator waits for the next checkpoint.</summary>
    public bool IsAwaited { get; private set; }

    /// <summary>The size of the failed calls that wait for the next checkpoint.</summary>
    public long CallBytes { get; private set; }

    /// <summary>The start of the newest window that has had a failed call, or 0. The results of later windows supersede nothing.</summary>
    public long FailedWindowMs { get; set; }

    /// <summary>The number of revisions that this shard has reserved for replays.</summary>
    public long ReplayedResults { get; set; }

    internal void Restore(ShardState state)
    {
        LastNumber = state.LastDeadLetter;
        LastTimeMs = state.LastDeadLetterMs;
        FailedWindowMs = state.FailedWindowMs;
        ReplayedResults = state.ReplayedResults;
    }

    /// <summary>Adds a dead letter and returns it in its stored form.</summary>
    public DeadLetter Add(DeadLetter deadLetter)
    {
        var kept = deadLetter.ForStorage(new DeadLetterId(shard, ++LastNumber));
        LastTimeMs = deadLetter.TimeMs;
        added.Add(kept);
        if (kept.Call is not null) CallBytes += CallDetails.CostOf(kept);
        return kept;
    }

    /// <summary>Closes a dead letter. Returns false if it is already closed.</summary>
    /// <param name="output">See <see cref="CallDetails.Output"/>.</param>
    public bool Close(DeadLetter deadLetter, DeadLetterState state, string by, long nowMs, byte[]? output = null)
    {
        var id = deadLetter.Id!.Value;
        var isOwn = id.Shard == shard;
        if (isOwn && id.Number > LastNumber) return false;
        // The counter of dropped calls can inherit the id of a call whose change the store has ignored.
        if (!closedMs.TryAdd(id, nowMs) && deadLetter.Reason.Code != DeadLetter.CallsDropped) return false;
        changed.Add(new DeadLetterChange(id.Number, state, by, nowMs)
        {
            FormerShard = isOwn ? null : id.Shard, CallCount = deadLetter.Call?.Count ?? 1, Output = output,
        });
        IsAwaited = true;
        return true;
    }

    public void Change(FailedCallChange change)
    {
        if (change is CallsForgotten(var station)) added.RemoveAll(deadLetter => deadLetter.Call is not null && deadLetter.Station == station);
        IsAwaited |= change is CallFailedAgain;
        changedCalls.Add(change);
    }

    /// <summary>
    /// Makes the next checkpoint delete dead letters that are too old. This happens once an hour while dead letters may exist.
    /// </summary>
    public void TimePassed(long nowMs)
    {
        foreach (var (id, timeMs) in closedMs)
            if (nowMs - timeMs > RememberedMs) closedMs.Remove(id);
        if (nowMs - sweptMs < SweepIntervalMs) return;
        // Sweeping continues for a day after the last dead letter has expired, because each sweep deletes a limited number.
        if (LastNumber == 0 || nowMs > LastTimeMs + settings.DeadLetterTtlMs + (24 * SweepIntervalMs)) return;
        sweptMs = nowMs;
        isSweeping = true;
    }

    public IReadOnlyList<DeadLetter> TakeAdded()
    {
        CallBytes = 0;
        return Take(added);
    }

    public IReadOnlyList<DeadLetterChange> TakeChanged()
    {
        IsAwaited = false;
        return Take(changed);
    }

    public IReadOnlyList<FailedCallChange> TakeChangedCalls() => Take(changedCalls);

    /// <summary>Returns the dead letters to expire, or null if no check is needed. Call this before <see cref="TakeAdded"/>.</summary>
    public DeadLetterExpiry? TakeExpired(long nowMs)
    {
        if (!isSweeping && CallBytes == 0 && (added.Count == 0 || LastNumber <= settings.DeadLettersMax)) return null;
        var beforeMs = isSweeping ? nowMs - settings.DeadLetterTtlMs : long.MinValue;
        isSweeping = false;
        return new DeadLetterExpiry(settings.DeadLettersMax, beforeMs, ExpiredMax + added.Count, settings.FailedCallBytesMax / settings.ShardCount);
    }

    private static T[] Take<T>(List<T> items)
    {
        var taken = items.ToArray();
        items.Clear();
        return taken;
    }
}
