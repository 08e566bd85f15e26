using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>The lifecycle phase of a shard on this node.</summary>
internal enum ShardPhase
{
    /// <summary>The takeover is in progress.</summary>
    TakingOver,
    /// <summary>The takeover failed or the shard was fenced. The takeover is retried after a delay.</summary>
    Waiting,
    Running,
    /// <summary>The shard was revoked. It finishes its calls and then takes its final checkpoint.</summary>
    Releasing,
}

/// <summary>A node's bookkeeping for one shard: its phase, its timers and, while it runs, the shard itself.</summary>
internal sealed class ShardSlot(ShardId id)
{
    public ShardId Id => id;
    public ShardPhase Phase { get; set; }

    /// <summary>The node's configuration version when it last requested a takeover.</summary>
    public long TakenOverFor { get; set; }

    /// <summary>True if the cluster has assigned the shard to this node.</summary>
    public bool IsAssigned { get; set; }
    public Shard? Shard { get; set; }
    public long DueMs { get; set; }

    /// <summary>The time of the shard's latest checkpoint, in ms.</summary>
    public long CheckpointMs { get; set; }

    /// <summary>The time of the checkpoint that ended the shard's last deferral, in ms.</summary>
    public long DeferredSinceMs { get; set; }

    /// <summary>The number of calls that were running when the final checkpoint was taken.</summary>
    public int CallsUnfinished { get; set; }

    /// <summary>True once the final checkpoint has been taken.</summary>
    public bool IsEnding { get; set; }

    /// <summary>True if the shard is being released for an immediate takeover with another configuration version.</summary>
    public bool IsReloading { get; set; }

    /// <summary>Why the last takeover failed. Each reason is logged once, regardless of the number of retries.</summary>
    public string? LoggedFailure { get; set; }

    /// <summary>The exception that has stopped the shard, until the shard runs again.</summary>
    public Exception? Failure { get; set; }

    /// <summary>When an exception last stopped the shard, and the pause that followed, in ms.</summary>
    public long? FailedMs { get; set; }
    public long FailurePauseMs { get; set; }

    /// <summary>The failed loads, and the time in ms at which they are retried.</summary>
    public List<ShardLoad> FailedLoads { get; } = [];
    public long? LoadRetryMs { get; set; }

    /// <summary>True if the slot has changed since the last <see cref="NodeCore.Settle"/>.</summary>
    public bool IsTouched { get; set; }

    /// <summary>The time of the slot's next timer, in ms. <see cref="Refresh"/> updates this value and the flags below.</summary>
    public long? WakeMs { get; private set; }
    public bool IsDirty { get; private set; }
    /// <inheritdoc cref="Shard.AwaitedMs"/>
    public long? AwaitedMs { get; private set; }
    public bool MayDefer { get; private set; }

    /// <inheritdoc cref="Shard.NeedsPromptCommit"/>
    public bool NeedsPromptCommit { get; private set; }

    /// <summary>When the shard last processed a backlog or a burst, in ms; or 0.</summary>
    public long LastBacklogMs { get; private set; }

    /// <summary>When the shard last processed live data outside a burst, in ms; or 0.</summary>
    public long LastLiveMs { get; private set; }

    /// <summary>True if the shard's turn is over. The next turn is due immediately, but starts only with <see cref="TimePassed"/>.</summary>
    public bool AwaitsTurn => Phase == ShardPhase.Running && Shard!.IsTurnOver;

    /// <summary>Returns true if a releasing shard has drained its calls and outputs, or has reached its time limit.</summary>
    public bool ReleaseIsDue(long nowMs) => Phase == ShardPhase.Releasing && (DueMs <= nowMs || Shard!.IsDrained);

    /// <summary>Moves the slot's times with a clock that was set back.</summary>
    public void SetBack(long backMs)
    {
        DueMs -= backMs;
        CheckpointMs -= backMs;
        DeferredSinceMs -= backMs;
        LoadRetryMs -= backMs;
        FailedMs -= backMs;
    }

    public void Refresh()
    {
        WakeMs = Phase is ShardPhase.Waiting or ShardPhase.Releasing ? DueMs : null;
        if (Phase == ShardPhase.Running && Shard is { } running) WakeMs = DueTimes.Earlier(DueTimes.Earlier(WakeMs, running.NextDueMs), LoadRetryMs);
        (IsDirty, AwaitedMs) = Shard is { } shard ? (shard.IsDirty || shard.HasAcknowledged, shard.AwaitedMs) : (false, null);
        MayDefer = IsDirty && AwaitedMs is null && Shard is { HasAcknowledged: false, MayDefer: true };
        NeedsPromptCommit = Phase == ShardPhase.Releasing || (AwaitedMs is not null && Shard!.NeedsPromptCommit);
        LastBacklogMs = LastLiveMs = 0;
        foreach (var clock in Shard?.Outputs.Clocks.All ?? [])
        {
            LastBacklogMs = Math.Max(LastBacklogMs, clock.LastBehindMs);
            LastLiveMs = Math.Max(LastLiveMs, clock.LastLiveMs);
        }
    }
}
