using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Modules;

/// <summary>Identifies one attempt at a module call. The outcome of the attempt carries the same id.</summary>
internal readonly record struct CallId(ShardId Shard, Epoch Epoch, long Trigger, int Attempt);

/// <summary>The place of a call in a <see cref="CallQueue{T}"/>. It is the same in all shards for the calls of one record.</summary>
/// <param name="Topic">The topic of the call's batch; null if it has none.</param>
/// <param name="IsHistory">True if the record was too old to be live traffic.</param>
/// <param name="Place">Orders the records that have the same time.</param>
internal readonly record struct CallOrder(string? Topic, bool IsHistory, long TimeMs, int Place)
{
    /// <summary>The place of replayed calls, which start only while no other call of their module waits. No topic can have this name.</summary>
    public static CallOrder Replay { get; } = new("(replay)", true, 0, 0);
}

/// <summary>A module call that the host must run in the module's pool.</summary>
internal sealed record ModuleCall(CallId Id, ModuleConfiguration Module, ModuleInput Input)
{
    /// <summary>The trace contexts of the records that triggered the call, newest last.</summary>
    public IReadOnlyList<string> TraceParents { get; init; } = [];

    /// <summary>The timestamp of the record that triggered the call, or the time of its timer or batch, in ms.</summary>
    public long RecordMs { get; init; }

    /// <summary><see cref="RecordMs"/>, unless the producer's clock is ahead.</summary>
    public long PlausibleRecordMs => Math.Min(RecordMs, Input.TimeMs);

    public CallOrder Order { get; init; }

    /// <summary>True if the station's previous call succeeded, so that a failure is evidence of an outage.</summary>
    public bool HasWorked { get; init; }

    /// <summary>True if the module has worked, and the station's previous call, if any, has not failed. A failure is then final only after a check.</summary>
    public bool IsExpectedToWork { get => field || HasWorked; init; }

    /// <summary>True if the call has failed before, and that attempt did not count.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>True if the node runs no other call beside this one.</summary>
    public bool IsIsolated { get; init; }

    public bool IsReplay => Order.Topic == CallOrder.Replay.Topic;

    /// <summary>True for a copy of a call that only tests whether the module works.</summary>
    public bool IsProbe { get; init; }

    /// <summary>True for the probe of a call that has succeeded in a separate instance. The shared instance runs such a probe.</summary>
    public bool IsHarmless { get; init; }
}

/// <summary>Compares calls by reference. It hashes their ids, because the first identity hash of an object is slow.</summary>
internal sealed class SameCall : IEqualityComparer<ModuleCall>
{
    public static int HashOf(ModuleCall call) => (int)call.Id.Trigger + (call.Id.Shard.Value * 1_000_003);

    public bool Equals(ModuleCall? left, ModuleCall? right) => ReferenceEquals(left, right);

    public int GetHashCode(ModuleCall call) => HashOf(call);
}
