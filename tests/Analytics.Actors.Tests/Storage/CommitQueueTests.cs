using System.Threading.Channels;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage;
using static Analytics.Actors.Engine.Checkpoints.CheckpointOutcome;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Tests how the commits of several shard executors are merged into transactions.</summary>
public class CommitQueueTests
{
    private readonly Channel<Transaction> begun = Channel.CreateUnbounded<Transaction>();

    [Fact]
    public async Task Commits_that_wait_share_a_transaction_and_each_gets_its_own_outcomes()
    {
        var queue = Queue(1);
        var (first, second, third) = (Commit(queue, 0), Commit(queue, 1, 2), Commit(queue, 3));
        (await NextAsync(0)).SetResult([Committed]);
        (await NextAsync(1, 2, 3)).SetResult([Fenced, Outdated, Committed]);
        (await first).ShouldBe([Committed]);
        (await second).ShouldBe([Fenced, Outdated]);
        (await third).ShouldBe([Committed]);
    }

    [Fact]
    public async Task A_failure_reaches_only_the_commits_of_its_transaction()
    {
        var queue = Queue(1);
        var (first, second, third) = (Commit(queue, 0), Commit(queue, 1), Commit(queue, 2));
        (await NextAsync(0)).SetException(new StoreUnavailableException("down"));
        var shared = await NextAsync(1, 2);
        var later = Commit(queue, 0);
        shared.SetException(new CommitOutcomeUnknownException("lost"));
        (await NextAsync(0)).SetResult([Committed]);
        await Should.ThrowAsync<StoreUnavailableException>(first);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(second);
        await Should.ThrowAsync<CommitOutcomeUnknownException>(third);
        (await later).ShouldBe([Committed]);
    }

    [Fact]
    public async Task Two_checkpoints_of_one_shard_never_share_a_transaction()
    {
        var queue = Queue(1);
        var all = Task.WhenAll(Commit(queue, 0), Commit(queue, 1), Commit(queue, 2, 1), Commit(queue, 3));
        (await NextAsync(0)).SetResult([Committed]);
        (await NextAsync(1)).SetResult([Committed]);
        (await NextAsync(2, 1, 3)).SetResult([Committed, Fenced, Committed]);
        await all;
    }

    [Fact]
    public async Task Only_large_commits_run_in_parallel_and_only_up_to_the_limit()
    {
        var queue = Queue(2);
        List<Task> all = [Commit(queue, 0), Commit(queue, 1)];
        var first = await NextAsync(0);
        begun.Reader.Count.ShouldBe(0);
        all.Add(queue.CommitAsync([Checkpoint(2, CommitQueue.ParallelRowsMin)], default));
        var second = await NextAsync(1, 2);
        all.Add(queue.CommitAsync([Checkpoint(3, CommitQueue.ParallelRowsMin)], default));
        begun.Reader.Count.ShouldBe(0);
        second.SetResult([Committed, Committed]);
        (await NextAsync(3)).SetResult([Committed]);
        first.SetResult([Committed]);
        await Task.WhenAll(all);
    }

    [Fact]
    public async Task Cancellation_ends_a_waiting_commit_but_not_a_running_one()
    {
        using var cancellation = new CancellationTokenSource();
        var queue = Queue(1);
        var (running, waiting) = (queue.CommitAsync([Checkpoint(0)], cancellation.Token), queue.CommitAsync([Checkpoint(1)], cancellation.Token));
        var other = Commit(queue, 2);
        await cancellation.CancelAsync();
        (await NextAsync(0)).SetResult([Committed]);
        (await NextAsync(2)).SetResult([Committed]);
        await Should.ThrowAsync<OperationCanceledException>(waiting);
        await Task.WhenAll(running, other);
    }

    private CommitQueue Queue(int transactionsMax) => new(transactionsMax, checkpoints =>
    {
        var transaction = new Transaction([.. checkpoints.Select(checkpoint => checkpoint.Shard.Value)], new());
        begun.Writer.TryWrite(transaction);
        return transaction.End.Task;
    });

    private async Task<TaskCompletionSource<CheckpointOutcome[]>> NextAsync(params int[] shards)
    {
        var transaction = await begun.Reader.ReadAsync().AsTask().EventuallyAsync();
        transaction.Shards.ShouldBe(shards);
        return transaction.End;
    }

    private static Task<CheckpointOutcome[]> Commit(CommitQueue queue, params int[] shards) =>
        queue.CommitAsync([.. shards.Select(shard => Checkpoint(shard))], default);

    private static ShardCheckpoint Checkpoint(int shard, int rows = 0) => new()
    {
        Shard = new ShardId(shard), Epoch = new Epoch(1), Number = 1, ShardState = [], Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
        Entities = [.. Enumerable.Range(0, rows).Select(row => new EntityState(EntityKind.Station, $"{row}", []))],
    };

    private sealed record Transaction(int[] Shards, TaskCompletionSource<CheckpointOutcome[]> End);
}
