using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Nodes;

/// <summary>A node's bookkeeping for one shard: its phase, its timers and, while it runs, the shard itself.</summary>
internal sealed class ShardSlot(ShardId id)
{
    public ShardId Id => id;
    public ShardPhase Phase { get; set; }

    /// <summary>The version of the configuration that the node ran when it last ordered a takeover.</summary>
    public long TakenOverFor { get; set; }

    /// <summary>The cluster has placed the shard on this node.</summary>
    public bool IsAssigned { get; set; }
    public Shard? Shard { get; set; }
    public long DueMs { get; set; }

    /// <summary>When its last checkpoint was taken, ms.</summary>
    public long CheckpointMs { get; set; }

    /// <summary>Calls that ran when the last checkpoint was taken.</summary>
    public int CallsUnfinished { get; set; }

    /// <summary>Its last checkpoint has been taken.</summary>
    public bool IsEnding { get; set; }

    /// <summary>Released to be taken over at once, with another version of the configuration.</summary>
    public bool IsReloading { get; set; }

    /// <summary>Why the last takeover failed. Each reason is logged once, regardless of the number of retries.</summary>
    public string? LoggedFailure { get; set; }

    /// <summary>The failed loads, and the time in ms at which they are retried.</summary>
    public List<ShardLoad> FailedLoads { get; } = [];
    public long? LoadRetryMs { get; set; }

    /// <summary>Something of it has changed since the last settling.</summary>
    public bool IsTouched { get; set; }

    /// <summary>As of the last <see cref="Refresh"/>: when it wants to hear of time, and whether it has something to write.</summary>
    public long? WakeMs { get; private set; }
    public bool IsDirty { get; private set; }
    public bool IsUrgent { get; private set; }

    /// <summary>A shard is given up when nothing of it runs or waits to leave, or when its time is up.</summary>
    public bool ReleaseIsDue(long nowMs) => Phase == ShardPhase.Releasing && (DueMs <= nowMs || Shard!.IsDrained);

    public void Refresh()
    {
        WakeMs = Phase is ShardPhase.Waiting or ShardPhase.Releasing ? DueMs : null;
        if (Phase == ShardPhase.Running && Shard is { } running) WakeMs = DueTimes.Earlier(DueTimes.Earlier(WakeMs, running.NextDueMs), LoadRetryMs);
        (IsDirty, IsUrgent) = Shard is { } shard ? (shard.IsDirty || shard.HasAcknowledged, shard.IsUrgent) : (false, false);
    }
}
