using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>The outcome of an operator's command to a station, with the reason. The reason is empty on success.</summary>
internal readonly record struct StationReceipt(ShardId Shard, StationCommandOutcome Outcome, string Why);

/// <summary>Pauses, resumes and forgets stations for operators. A command goes to the station's shard if this node owns that shard.</summary>
internal sealed class StationService(NodeOptions options, ShardRouter shards, ICheckpointStore store, TimeProvider time)
{
    // A checkpoint may wait for an unavailable database. After this limit the command remains in effect, but the caller stops waiting.
    private static readonly TimeSpan CommitLimit = TimeSpan.FromSeconds(10);

    public async Task<StationReceipt> ExecuteAsync(string station, StationCommand command, string by)
    {
        var shard = options.ShardOf(station);
        var epoch = await shards.AskActiveShard(shard, active => active?.Epoch).ConfigureAwait(false);
        if (epoch is not { } owned) return new StationReceipt(shard, StationCommandOutcome.NotCarriedOut, await ElsewhereAsync(shard).ConfigureAwait(false));
        try
        {
            var outcome = await shards.SendCommandAsync(shard, owned, station, command, by).WaitAsync(CommitLimit, time).ConfigureAwait(false);
            return new StationReceipt(shard, outcome, outcome switch
            {
                StationCommandOutcome.Done => "",
                StationCommandOutcome.UnknownStation => $"Station \"{station}\" was not found. Check the id with \"analytics stations\".",
                StationCommandOutcome.NotCarriedOut => $"Shard {shard} has just moved to another node, so the command was not executed. Try again.",
                _ => $"Shard {shard} moved to another node before the command was confirmed. Check the station and repeat the command if necessary.",
            });
        }
        catch (TimeoutException)
        {
            return new StationReceipt(shard, StationCommandOutcome.Unknown,
                $"No checkpoint was committed within {CommitLimit.TotalSeconds:0} s. The command takes effect with the next checkpoint that the database "
                + "accepts. Check the station later.");
        }
    }

    private async Task<string> ElsewhereAsync(ShardId shard)
    {
        var owner = await store.OwnerAsync(shard, CancellationToken.None).ConfigureAwait(false);
        return owner.Name == options.NodeId
            ? $"Shard {shard} is still moving to this node. Try again."
            : $"Shard {shard} is owned by {(owner.Name.Length == 0 ? "no node" : owner.Name)}, not by {options.NodeId}. "
                + "Send the command to its owner with --address.";
    }
}
