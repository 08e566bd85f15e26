using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Storage;

/// <summary>The part of the conformance suite in which several shard executors of one node use the store at the same time.</summary>
public abstract partial class CheckpointStoreConformance
{
    [Theory]
    [InlineData(1)]
    [InlineData(300)]
    public async Task Executors_commit_and_load_concurrently_and_a_fence_affects_only_its_shard(int rows)
    {
        const int Rounds = 12, FencedFrom = 6;
        var other = await OpenAsync();
        var shards = Enumerable.Range(0, ShardCount).Select(shard => new ShardId(shard)).ToList();
        using var start = new Barrier(ShardCount);
        await Task.WhenAll(shards.Select(shard => OnAThread(start, async () =>
        {
            var epoch = (await Store.TakeOverAsync(shard, "node-1", default)).Epoch.Value;
            for (var number = 1; number <= Rounds; number++)
            {
                var isFenced = shard == One && number >= FencedFrom;
                if (isFenced && number == FencedFrom) await other.TakeOverAsync(shard, "node-2", default);
                var checkpoint = Full(shard, epoch, number, "x") with
                {
                    Entities = [.. Enumerable.Range(0, rows).Select(row => Station($"S{row}", $"{shard}.{number}"))],
                };
                (await Commit(checkpoint)).ShouldBe([isFenced ? CheckpointOutcome.Fenced : CheckpointOutcome.Committed]);
                (await Read(shard, EntityKind.Station, "S0")).ShouldBe([$"Station S0={shard}.{(isFenced ? FencedFrom - 1 : number)}"]);
            }

            return true;
        })));

        foreach (var shard in shards)
        {
            var (recovered, last) = (await TakeOver(shard), shard == One ? FencedFrom - 1 : Rounds);
            (recovered.CheckpointNumber, recovered.Outbox.Count, recovered.Entities.Count).ShouldBe((last, last, rows));
        }
    }
}
