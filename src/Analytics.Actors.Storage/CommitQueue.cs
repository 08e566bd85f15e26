using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>
/// Schedules the group commits of a node's shard executors. Commits that wait at the same time share one transaction, because a transaction costs
/// more than a few rows. Large commits run in parallel if the database allows that.
/// </summary>
/// <remarks>Invariants: The checkpoints of one caller are never split. A transaction holds at most one checkpoint per shard. Each caller receives
/// the outcomes of its own checkpoints, or the exception of the transaction that held them.</remarks>
/// <param name="transactionsMax">The maximum number of concurrent transactions.</param>
/// <param name="write">Writes checkpoints in one transaction, and returns their outcomes in the same order.</param>
internal sealed class CommitQueue(int transactionsMax, Func<IReadOnlyList<ShardCheckpoint>, Task<CheckpointOutcome[]>> write)
{
    /// <summary>While fewer rows are being written or waiting, commits wait for the running transaction, which will end soon.</summary>
    public const int ParallelRowsMin = 256;

    private readonly Lock gate = new();
    private readonly List<Request> waiting = [];
    private int transactions;

    // The rows of all requests that are waiting or being written.
    private long rows;

    /// <param name="cancellation">Is honoured only while the commit waits for a transaction.</param>
    public async Task<CheckpointOutcome[]> CommitAsync(IReadOnlyList<ShardCheckpoint> checkpoints, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var request = new Request(checkpoints);
        List<Request>? group;
        lock (gate)
        {
            waiting.Add(request);
            rows += request.Rows;
            group = TakeGroup();
        }

        if (group is not null) _ = WriteAsync(group);
        using var registration = cancellation.Register(() => Cancel(request, cancellation));
        return await request.Outcomes.Task.ConfigureAwait(false);
    }

    private void Cancel(Request request, CancellationToken cancellation)
    {
        lock (gate)
        {
            if (!waiting.Remove(request)) return;
            rows -= request.Rows;
        }

        request.Outcomes.SetCanceled(cancellation);
    }

    // Returns the requests for the next transaction; null if none may start now.
    private List<Request>? TakeGroup()
    {
        if (waiting.Count == 0 || transactions == transactionsMax || (transactions > 0 && rows < ParallelRowsMin)) return null;
        var shards = new HashSet<ShardId>();
        var count = waiting.Count == 1 ? 1 : waiting.TakeWhile(request => request.Checkpoints.All(checkpoint => shards.Add(checkpoint.Shard))).Count();
        var group = waiting.GetRange(0, count);
        waiting.RemoveRange(0, count);
        transactions++;
        return group;
    }

    private async Task WriteAsync(List<Request> first)
    {
        for (var group = first; group is not null;)
        {
            CheckpointOutcome[]? outcomes = null;
            Exception? failure = null;
            try
            {
                outcomes = await write(group.Count == 1 ? group[0].Checkpoints : [.. group.SelectMany(request => request.Checkpoints)]).ConfigureAwait(false);
            }
            catch (Exception thrown)
            {
                failure = thrown;
            }

            var ended = group;
            lock (gate)
            {
                transactions--;
                foreach (var request in ended) rows -= request.Rows;
                group = TakeGroup();
            }

            var at = 0;
            foreach (var request in ended)
            {
                if (outcomes is null) request.Outcomes.SetException(failure!);
                else request.Outcomes.SetResult(outcomes[at..(at += request.Checkpoints.Count)]);
            }
        }
    }

    private sealed class Request(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        public IReadOnlyList<ShardCheckpoint> Checkpoints { get; } = checkpoints;

        public int Rows { get; } = checkpoints.Sum(checkpoint => 1 + checkpoint.Entities.Count + checkpoint.OutboxAdded.Count);

        public TaskCompletionSource<CheckpointOutcome[]> Outcomes { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
