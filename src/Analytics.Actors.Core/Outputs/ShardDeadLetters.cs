using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;

namespace Analytics.Actors.Core.Outputs;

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

    private readonly List<DeadLetter> added = [];
    private readonly List<DeadLetterChange> changed = [];
    private readonly HashSet<DeadLetterId> closed = [];
    private bool isSweeping;
    private long? sweptMs;

    /// <summary>The number of the last dead letter; 0 if there has been none.</summary>
    public long LastNumber { get; private set; }

    /// <summary>When the last dead letter was written, in ms.</summary>
    public long LastTimeMs { get; private set; }

    /// <summary>True if the next checkpoint has changes to write.</summary>
    public bool IsDirty => added.Count > 0 || changed.Count > 0 || isSweeping;

    /// <summary>The number up to which, inclusively, dead letters have expired.</summary>
    private long Floor => LastNumber - settings.DeadLettersMax;

    internal void Restore(long lastNumber, long lastTimeMs)
    {
        LastNumber = lastNumber;
        LastTimeMs = lastTimeMs;
    }

    /// <summary>Adds a dead letter and returns it in its stored form.</summary>
    public DeadLetter Add(DeadLetter deadLetter)
    {
        var kept = deadLetter.ForStorage(new DeadLetterId(shard, ++LastNumber));
        LastTimeMs = deadLetter.TimeMs;
        added.Add(kept);
        return kept;
    }

    /// <summary>Closes a dead letter. Returns false if it is already closed or has expired.</summary>
    /// <param name="id">A dead letter of this shard, or of a shard that resharding has removed.</param>
    public bool Close(DeadLetterId id, DeadLetterState state, string by, long nowMs)
    {
        var isOwn = id.Shard == shard;
        if ((isOwn && (id.Number <= Floor || id.Number > LastNumber)) || !closed.Add(id)) return false;
        changed.Add(new DeadLetterChange(id.Number, state, by, nowMs) { FormerShard = isOwn ? null : id.Shard });
        return true;
    }

    /// <summary>
    /// Makes the next checkpoint delete dead letters that are too old. This happens once an hour while dead letters may exist.
    /// </summary>
    public void TimePassed(long nowMs)
    {
        if (nowMs - sweptMs < SweepIntervalMs) return;
        // Sweeping continues for a day after the last dead letter has expired, because each sweep deletes a limited number.
        if (LastNumber == 0 || nowMs > LastTimeMs + settings.DeadLetterTtlMs + (24 * SweepIntervalMs)) return;
        sweptMs = nowMs;
        isSweeping = true;
        closed.RemoveWhere(id => id.Shard == shard && id.Number <= Floor);
    }

    public IReadOnlyList<DeadLetter> TakeAdded()
    {
        if (added.Count == 0) return [];
        DeadLetter[] taken = [.. added];
        added.Clear();
        return taken;
    }

    public IReadOnlyList<DeadLetterChange> TakeChanged()
    {
        if (changed.Count == 0) return [];
        DeadLetterChange[] taken = [.. changed];
        changed.Clear();
        return taken;
    }

    /// <summary>Returns the dead letters to expire, or null if no check is needed. Call this before <see cref="TakeAdded"/>.</summary>
    public DeadLetterExpiry? TakeExpired(long nowMs)
    {
        if (!isSweeping && (added.Count == 0 || Floor < 1)) return null;
        var beforeMs = isSweeping ? nowMs - settings.DeadLetterTtlMs : long.MinValue;
        isSweeping = false;
        return new DeadLetterExpiry(Math.Max(0, Floor) + 1, beforeMs, ExpiredMax + added.Count);
    }
}
