using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>The outcome of an operator's command to a station, with the reason. The reason is empty on success.</summary>
internal readonly record struct StationReceipt(ShardId Shard, StationCommandOutcome Outcome, string Why);

/// <summary>Executes the commands of operators for stations. A command goes to the station's shard if this node owns that shard.</summary>
internal sealed class StationService(NodeOptions options, ShardRouter shards, CheckpointStore store, TimeProvider time)
{
    // Each command loads its station, and the commands of a chunk share their checkpoints.
    private const int ResetChunk = 500;

    // A checkpoint may wait for an unavailable database. After this limit the command remains in effect, but the caller stops waiting.
    private static readonly TimeSpan CommitLimit = TimeSpan.FromSeconds(10);

    public async Task<StationReceipt> ExecuteAsync(string station, StationCommand command, string by, string module = "")
    {
        var shard = options.ShardOf(station);
        var epoch = await shards.AskActiveShard(shard, active => active?.Epoch).ConfigureAwait(false);
        if (epoch is not { } owned) return new StationReceipt(shard, StationCommandOutcome.NotCarriedOut, await ElsewhereAsync(shard).ConfigureAwait(false));
        try
        {
            var outcome = await shards.SendCommandAsync(shard, owned, station, command, by, module).WaitAsync(CommitLimit, time).ConfigureAwait(false);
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

    /// <summary>Deletes the private state and the timers of a module in the shards of this node.</summary>
    /// <param name="station">Null for all stations.</param>
    /// <returns>The number of stations, the shards that are done, and the reason for the first failure.</returns>
    public async Task<(int Stations, List<int> Shards, string? Problem)> ResetStateAsync(string module, string? station, string by)
    {
        var (count, done) = (0, new List<int>());
        // The store is read after the memory, so a station that is passivated in between is not missed.
        var residents = await shards.SelectAsync(shard => (shard.Id, station is not null ? [station]
            : shard.Residents.Where(one => one.HasStateOrTimer(module)).Select(one => one.Id).ToList())).ConfigureAwait(false);
        string[] suffixes = station is null ? [StationRows.WindowKey("", ModuleStateRows.RowName(module))] : [];
        foreach (var (shard, ids) in residents.Where(own => station is null || own.Id == options.ShardOf(station)))
        {
            var keys = await store.ReadKeysAsync(shard, EntityKind.Window, suffixes, CancellationToken.None).ConfigureAwait(false);
            var withTimers = station is null ? await StoredWithTimersAsync(shard, module).ConfigureAwait(false) : [];
            foreach (var chunk in ids.Union(keys.Select(StationRows.StationOf)).Union(withTimers).Chunk(ResetChunk))
            {
                var receipts = await Task.WhenAll(chunk.Select(id => ExecuteAsync(id, StationCommand.ResetState, by, module))).ConfigureAwait(false);
                count += receipts.Count(receipt => receipt.Outcome == StationCommandOutcome.Done);
                if (Array.Find(receipts, receipt => receipt.Outcome != StationCommandOutcome.Done).Why is { } why) return (count, done, why);
            }

            done.Add(shard.Value);
        }

        return (count, done, null);
    }

    private async Task<List<string>> StoredWithTimersAsync(ShardId shard, string module)
    {
        List<string> found = [];
        for (string? after = null; ;)
        {
            var rows = await store.ReadPageAsync(shard, EntityKind.Station, after, StationScan.PageSize, CancellationToken.None).ConfigureAwait(false);
            found.AddRange(rows.Where(row => StationRows.TimersOf(row).Any(timer => timer.Module == module)).Select(row => row.Key));
            if (rows.Count < StationScan.PageSize) return found;
            after = rows[^1].Key;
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
