using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Assigns the events of a process's shards to the checkpoints that make them durable, for the checkers.</summary>
internal sealed class CheckpointEvents
{
    private readonly Dictionary<(ShardId Shard, Epoch Epoch), List<ShardEvent>> uncommitted = [];
    private readonly Dictionary<(ShardId Shard, Epoch Epoch, long Number), List<ShardEvent>> committing = [];

    public IReadOnlyList<ShardEvent> Of(ShardCheckpoint checkpoint) =>
        committing.TryGetValue((checkpoint.Shard, checkpoint.Epoch, checkpoint.Number), out var events) ? events : [];

    public void Add(ShardEvent happened, Epoch epoch)
    {
        if (!uncommitted.TryGetValue((happened.Shard, epoch), out var list)) uncommitted.Add((happened.Shard, epoch), list = []);
        list.Add(happened);
    }

    /// <summary>An executor has requested the commit of this checkpoint.</summary>
    /// <param name="shard">The shard as it now runs, if it does.</param>
    public void Requested(ShardCheckpoint checkpoint, Shard? shard)
    {
        var key = (checkpoint.Shard, checkpoint.Epoch, checkpoint.Number);
        // The work of an outdated shard since its last checkpoint is discarded, and the next owner repeats it.
        if (shard is { IsOutdated: true })
        {
            uncommitted.Remove((checkpoint.Shard, checkpoint.Epoch));
            committing[key] = [];
            return;
        }

        // A failed checkpoint is retried unchanged, so the events since the first attempt belong to the next checkpoint.
        if (committing.ContainsKey(key)) return;
        uncommitted.Remove((checkpoint.Shard, checkpoint.Epoch), out var list);
        committing.Add(key, list ?? []);
    }
}
