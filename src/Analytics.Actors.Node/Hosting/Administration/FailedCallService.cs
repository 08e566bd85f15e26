using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>Lists, replays and discards the dead letters of module calls. The node of <see cref="ReplayUploads.Owner"/> runs one request at a time.</summary>
/// <param name="pool">Null if the node runs no shards.</param>
/// <param name="changed">Runs after each request.</param>
internal sealed class FailedCallService(
    NodeOptions options, ShardRouter shards, SupervisedPool? pool, IDeadLetterStore store, Action changed, TimeProvider time) : IDisposable
{
    // A deployment, which often precedes a replay, releases the shard and takes it over again.
    private static readonly TimeSpan OwnerLimit = TimeSpan.FromSeconds(30), PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim requestLock = new(1);
    private readonly CancellationTokenSource stopping = new();

    public ValueTask<IReadOnlyList<CallGroupRow>> GroupAsync(DeadLetterFilter filter, int limit, CancellationToken cancellation) =>
        store.GroupFailedCallsAsync(filter, byError: true, limit, cancellation);

    /// <summary>Reads the dead letters of the dependencies of these calls.</summary>
    public static async Task<Dictionary<DeadLetterId, StoredDeadLetter>> CausesAsync(
        IDeadLetterStore store, IEnumerable<StoredDeadLetter> calls, bool withPayloads, CancellationToken cancellation) =>
        calls.SelectMany(stored => stored.DeadLetter.Call!.Causes).Distinct().ToList() is [_, ..] ids
            ? (await store.FindDeadLettersAsync(ids, withPayloads, cancellation).ConfigureAwait(false)).ToDictionary(stored => stored.Id) : [];

    public async Task<KeptCall> OpenAsync(StoredDeadLetter stored, PipelineConfiguration pipeline, CancellationToken cancellation) =>
        new(stored.DeadLetter, await CausesAsync(store, [stored], withPayloads: true, cancellation).ConfigureAwait(false), pipeline);

    /// <summary>Handles the calls that a request selects, and ignores its other dead letters.</summary>
    /// <param name="forward">Null if another node has forwarded the request.</param>
    /// <param name="cancellation">Stops the request. The calls whose results have not been committed stay open.</param>
    public async Task<DeadLetterReceipt> ExecuteAsync(DeadLetterRequest request, DeadLetterForward? forward, CancellationToken cancellation)
    {
        if (request.Filter.Reason is not (null or DeadLetter.CallFailed or DeadLetter.CallSkipped or DeadLetter.CallsDropped)) return DeadLetterReceipt.Empty;
        // A call that is closed can still have open dependents.
        var selected = request.Ids is { } ids
            ? (await store.FindDeadLettersAsync(ids, false, cancellation).ConfigureAwait(false)).Select(stored => stored.DeadLetter)
            : (await store.GroupFailedCallsAsync(request.Filter with { State = null }, false, int.MaxValue, cancellation).ConfigureAwait(false))
                .Select(group => group.Example);
        if (selected.FirstOrDefault(deadLetter => deadLetter.Call is not null) is not DeadLetter first) return DeadLetterReceipt.Empty;

        for (var begun = time.GetTimestamp(); time.GetElapsedTime(begun) < OwnerLimit;)
        {
            if (await TryRunAsync(request, cancellation).ConfigureAwait(false) is { } receipt) return receipt;
            var owner = (await store.OwnerAsync(ReplayUploads.Owner, cancellation).ConfigureAwait(false)).Name;
            if (owner.Length > 0 && owner != options.NodeId)
            {
                if (forward is null) break;
                // A replayed call may have terminated that node, so the request is never repeated automatically.
                return await forward(owner, request).ConfigureAwait(false) ?? Refusal($"Node {owner}, which runs the replays, is not responding.");
            }

            await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false);
        }

        return Refusal($"Shard {ReplayUploads.Owner}, which runs the replays, is moving to another node.");

        DeadLetterReceipt Refusal(string why) => new([], [($"{first.Id}", $"{why} {FailedCallRun.RepeatAdvice}")], More: false);
    }

    /// <summary>Stops the running request, which still uses the lock and the token.</summary>
    public void Dispose() => stopping.Cancel();

    // Returns null if this node does not run the shard.
    private async Task<DeadLetterReceipt?> TryRunAsync(DeadLetterRequest request, CancellationToken cancellation)
    {
        await requestLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var owned = await shards.AskActiveShard(ReplayUploads.Owner, shard => shard is null ? null : new ReplayShard(shard, shards, time))
                .ConfigureAwait(false);
            if (owned is null) return null;
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, stopping.Token);
            return await new FailedCallRun(request, owned, new ReplayCalls(pool!, options, time), store, time).RunAsync(stop.Token).ConfigureAwait(false);
        }
        finally
        {
            changed();
            requestLock.Release();
        }
    }
}
