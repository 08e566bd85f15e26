using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>An operator's request to replay or discard dead letters, selected by id or by a filter over the open ones.</summary>
/// <param name="Ids">The dead letters to process, or null to use the filter.</param>
/// <param name="Limit">The maximum number of dead letters that the filter selects. Null means 1,000 records, and all failed calls.</param>
/// <param name="By">The user who made the request.</param>
internal sealed record DeadLetterRequest(DeadLetterState State, IReadOnlyList<DeadLetterId>? Ids, DeadLetterFilter Filter, int? Limit, string By)
{
    /// <summary>True if replayed results may be passed to batch handlers.</summary>
    public bool WithHandler { get; init; }
}

/// <summary>The result of a request to replay or discard dead letters.</summary>
/// <param name="Done">The dead letters that were closed by a committed checkpoint.</param>
/// <param name="Refused">The dead letters that were not closed, each with the reason.</param>
/// <param name="More">Whether the filter matched more dead letters than the limit.</param>
internal sealed record DeadLetterReceipt(IReadOnlyList<DeadLetterId> Done, IReadOnlyList<(string Id, string Why)> Refused, bool More)
{
    public static readonly DeadLetterReceipt Empty = new([], [], false);

    /// <summary>The refused calls beyond those that <see cref="Refused"/> lists.</summary>
    public int Unlisted { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <summary>Forwards a dead-letter request to the node that owns the shards. Returns null if that node does not respond.</summary>
internal delegate Task<DeadLetterReceipt?> DeadLetterForward(string node, DeadLetterRequest request);

/// <summary>
/// Lists, replays and discards dead letters for operators. Queries read the store and cover all shards. A request is routed through the owning node
/// to the shard that wrote the dead letter, and is complete when the store shows the change. <see cref="FailedCallService"/> closes the calls.
/// </summary>
internal sealed class DeadLetterService : IDisposable
{
    private const int DefaultLimit = 1_000;

    private static readonly TimeSpan CommitLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // Requests run one at a time, because each may add a chunk to an outbox.
    private readonly SemaphoreSlim requestLock = new(1);
    private readonly string nodeId;
    private readonly int shardsEver;
    private readonly CurrentSettings settings;
    private readonly TopicLimits limits;
    private readonly ShardRouter shards;
    private readonly IDeadLetterStore store;
    private readonly TimeProvider time;
    private readonly ILogger logger;

    /// <param name="shardsEver">The highest number of shards that the store has ever had.</param>
    public DeadLetterService(
        string nodeId, int shardsEver, CurrentSettings settings, TopicLimits limits, ShardRouter shards, IDeadLetterStore store, TimeProvider time,
        ILogger logger)
    {
        this.nodeId = nodeId;
        this.shardsEver = shardsEver;
        this.settings = settings;
        this.limits = limits;
        this.shards = shards;
        this.store = store;
        this.time = time;
        this.logger = logger;
    }

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ListAsync(DeadLetterFilter filter, DeadLetterId? after, int limit, CancellationToken cancellation) =>
        store.ListDeadLettersAsync(filter, after, limit, cancellation);

    /// <summary>Returns the dead letter, or null if it does not exist or has expired.</summary>
    public async ValueTask<StoredDeadLetter?> FindAsync(DeadLetterId id, CancellationToken cancellation) =>
        id.Shard.Value < shardsEver ? await store.FindDeadLetterAsync(id, cancellation).ConfigureAwait(false) : null;

    /// <summary>Returns the reason why a dead letter cannot be replayed, or null if it can.</summary>
    public string? CheckReplay(DeadLetter deadLetter) => DeadLetterReplay.FindObstacle(deadLetter, settings.Value.Pipeline);

    /// <param name="forward">Forwards dead letters of other nodes' shards to their owners. If null, those dead letters are rejected.</param>
    public async Task<DeadLetterReceipt> ExecuteAsync(DeadLetterRequest request, DeadLetterForward? forward, CancellationToken cancellation)
    {
        logger.DeadLetterChangeRequested(request.By, request.State, request.Ids is { } ids ? string.Join(", ", ids)
            : $"{(request.Limit is { } most ? $"up to {most}" : "those")} that match {request.Filter}");
        await requestLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var run = new Execution(this, request, forward);
            if (request.Ids is not null) await run.ByIdAsync(cancellation).ConfigureAwait(false);
            else await run.ByFilterAsync(cancellation).ConfigureAwait(false);
            return run.Receipt;
        }
        finally
        {
            requestLock.Release();
        }
    }

    // The number of dead letters that are read and sent together. The next chunk follows when this one has committed and the outbox has capacity. The dead
    // letter of a handler holds a whole batch, so fewer of them are read at once.
    private int ChunkSize => settings.Value.Pipeline.Handlers.Any() ? 10 : 100;

    public static string DescribeClosed(StoredDeadLetter closed) => $"The dead letter was already {closed.State.ToString().ToLowerInvariant()} at "
        + $"{DateTimeOffset.FromUnixTimeMilliseconds(closed.ChangedMs):u} by {closed.ChangedBy}.";

    public void Dispose() => requestLock.Dispose();

    /// <summary>The execution of one replay or discard request.</summary>
    private sealed class Execution(DeadLetterService service, DeadLetterRequest request, DeadLetterForward? forward)
    {
        private readonly List<DeadLetterId> done = [];
        private readonly List<(string, string)> refused = [];
        private readonly long startedMs = service.time.GetUtcNow().ToUnixTimeMilliseconds();
        private bool more, hasLimits;

        public DeadLetterReceipt Receipt => new(done, refused, more);

        public async Task ByIdAsync(CancellationToken cancellation)
        {
            var stored = await service.store.FindDeadLettersAsync(request.Ids!, withPayloads: false, cancellation).ConfigureAwait(false);
            var calls = stored.Where(one => one.DeadLetter.Call is not null).Select(one => one.Id);
            foreach (var shard in request.Ids!.Except(calls).Order().GroupBy(id => id.Shard))
            {
                if (shard.Key.Value >= service.shardsEver)
                {
                    foreach (var id in shard)
                        refused.Add(($"{id}", $"The shard in this id does not exist. Shards are numbered 0 to {service.shardsEver - 1}."));
                    continue;
                }

                foreach (var chunk in shard.Chunk(service.ChunkSize))
                {
                    if (await EpochAsync(shard.Key).ConfigureAwait(false) is not { } epoch)
                    {
                        await ForwardAsync(shard.Key, chunk, cancellation).ConfigureAwait(false);
                        continue;
                    }

                    List<StoredDeadLetter> found = [];
                    foreach (var id in chunk)
                    {
                        if (await service.FindAsync(id, cancellation).ConfigureAwait(false) is { } deadLetter) found.Add(deadLetter);
                        else refused.Add(($"{id}", "The dead letter does not exist or has expired."));
                    }

                    await CloseAsync(shard.Key, epoch, found, cancellation).ConfigureAwait(false);
                }
            }
        }

        public async Task ByFilterAsync(CancellationToken cancellation)
        {
            // Discarding a list would also discard the items of other stations.
            var filter = request.Filter with { State = DeadLetterState.Open, OmitsCalls = true, SearchesLists = request.State == DeadLetterState.Replayed };
            for (var number = 0; number < service.shardsEver; number++)
            {
                var shard = new ShardId(number);
                var above = 0L;
                while (true)
                {
                    // Read the epoch first, so that the rows that are read next match the state of that epoch's owner.
                    var epoch = await EpochAsync(shard).ConfigureAwait(false);
                    var left = (request.Limit ?? DefaultLimit) - done.Count;
                    var size = left > 0 ? Math.Min(left, service.ChunkSize) : service.ChunkSize;
                    var found = await service.store.ReadDeadLettersAsync(shard, filter, above, size, cancellation)
                        .ConfigureAwait(false);
                    if (found.Count == 0) break;
                    above = found[^1].Id.Number;
                    // Skip dead letters that this request's own replays created. Otherwise it would replay them repeatedly up to the limit.
                    var closed = done.ToHashSet();
                    var deadLetters = found.Where(deadLetter => deadLetter.DeadLetter.ReplayOf is not { } before || !closed.Contains(before)).ToList();
                    // The brokers reject a replayed payload later, so its new dead letter does not name the earlier one.
                    if (done.Count > 0)
                        deadLetters.RemoveAll(one => one.DeadLetter is { Reason.Code: DeadLetter.PayloadRefused } kept && kept.TimeMs >= startedMs);
                    if (deadLetters.Count == 0) continue;
                    if (left <= 0)
                    {
                        more = true;
                        return;
                    }

                    if (epoch is null)
                    {
                        if (await ForwardAsync(shard, deadLetters.Select(deadLetter => deadLetter.Id).ToList(), cancellation).ConfigureAwait(false)) continue;
                        break;
                    }

                    if (!await CloseAsync(shard, epoch.Value, deadLetters, cancellation).ConfigureAwait(false)) break;
                }
            }
        }

        private ShardId CloserOf(ShardId writer) => service.settings.Value.DeadLetterOwnerOf(writer);

        /// <summary>
        /// Closes the dead letters. Returns false if the shard did not confirm in time, because the shard's later dead letters must not overtake these.
        /// </summary>
        private async Task<bool> CloseAsync(ShardId shard, Epoch epoch, IReadOnlyList<StoredDeadLetter> found, CancellationToken cancellation)
        {
            List<DeadLetter> deadLetters = [];
            foreach (var deadLetter in found)
            {
                var why = deadLetter.State != DeadLetterState.Open ? DescribeClosed(deadLetter)
                    : request.State == DeadLetterState.Replayed && service.CheckReplay(deadLetter.DeadLetter) is { } reason
                    ? $"The dead letter cannot be replayed: {reason}"
                    : null;
                if (why is null) deadLetters.Add(deadLetter.DeadLetter);
                else refused.Add(($"{deadLetter.Id}", why));
            }

            // A list becomes thousands of records, so each one waits for capacity in the outbox.
            for (var first = 0; first < deadLetters.Count;)
            {
                var list = deadLetters.FindIndex(first, deadLetter => deadLetter.Form == RejectedForm.Items);
                var end = list < 0 ? deadLetters.Count : list + 1;
                if (first > 0) await EpochAsync(shard).ConfigureAwait(false);
                if (!await SendAsync(shard, epoch, deadLetters[first..end], cancellation).ConfigureAwait(false))
                {
                    RefuseUnconfirmed(deadLetters[first..]);
                    return false;
                }

                first = end;
            }

            return true;
        }

        private void RefuseUnconfirmed(List<DeadLetter> deadLetters)
        {
            foreach (var deadLetter in deadLetters)
                refused.Add(($"{deadLetter.Id}",
                    $"The shard did not confirm the request within {CommitLimit.TotalSeconds:0} s. Retry if the dead letter is still open."));
        }

        private async Task<bool> SendAsync(ShardId shard, Epoch epoch, List<DeadLetter> deadLetters, CancellationToken cancellation)
        {
            // The operator may just have raised the size limit that these outputs exceeded.
            if (!hasLimits && request.State == DeadLetterState.Replayed && deadLetters.Exists(deadLetter => deadLetter.Form == RejectedForm.Internal))
            {
                hasLimits = true;
                await service.limits.RefreshAsync().WaitAsync(cancellation).ConfigureAwait(false);
            }

            service.shards.Post(new DeadLettersRequested(CloserOf(shard), epoch, deadLetters, request.State, request.By));
            // One checkpoint closes all of them, so polling one is sufficient.
            var begun = service.time.GetTimestamp();
            while (await service.store.FindDeadLetterAsync(deadLetters[^1].Id!.Value, cancellation).ConfigureAwait(false) is { State: DeadLetterState.Open })
            {
                if (service.time.GetElapsedTime(begun) > CommitLimit) return false;
                await Task.Delay(PollInterval, service.time, cancellation).ConfigureAwait(false);
            }

            foreach (var deadLetter in deadLetters)
            {
                var id = deadLetter.Id!.Value;
                if ((await service.store.FindDeadLetterAsync(id, cancellation).ConfigureAwait(false))?.State == request.State) done.Add(id);
                else refused.Add(($"{id}", "Another request closed the dead letter in the meantime, or it expired. Check its state."));
            }

            return true;
        }

        /// <summary>Waits until the shard has capacity and returns its epoch. Returns null if this node does not run the shard or the wait times out.</summary>
        private async Task<Epoch?> EpochAsync(ShardId writer)
        {
            var shard = CloserOf(writer);
            var begun = service.time.GetTimestamp();
            while (true)
            {
                var found = await service.shards.AskActiveShard(shard, active => active is null ? ((Epoch, bool)?)null : (active.Epoch, active.IsFull))
                    .ConfigureAwait(false);
                if (found is not { } running) return null;
                if (!running.Item2) return running.Item1;
                if (service.time.GetElapsedTime(begun) > CommitLimit) return null;
                await Task.Delay(PollInterval, service.time, CancellationToken.None).ConfigureAwait(false);
            }
        }

        /// <summary>
        /// Forwards dead letters of a shard that this node does not run to the shard's owner. Returns false if they are rejected instead.
        /// </summary>
        private async Task<bool> ForwardAsync(ShardId writer, IReadOnlyList<DeadLetterId> ids, CancellationToken cancellation)
        {
            var shard = CloserOf(writer);
            var owner = (await service.store.OwnerAsync(shard, cancellation).ConfigureAwait(false)).Name;
            var own = service.nodeId;
            var why = owner == own ? $"Shard {shard} is still moving to this node, or is under backpressure. Try again."
                : owner.Length == 0 ? $"Shard {shard} has no owner. Try again after a node has taken it over."
                : $"Shard {shard} is owned by {owner}, not by {own}.";
            if (forward is not null && owner != own && owner.Length > 0)
            {
                if (await forward(owner, request with { Ids = ids, Filter = new DeadLetterFilter(State: DeadLetterState.Open) })
                    .ConfigureAwait(false) is { } receipt)
                {
                    done.AddRange(receipt.Done);
                    refused.AddRange(receipt.Refused);
                    return true;
                }

                why = $"Shard {shard} is owned by {owner}, which is not responding. Retry if the dead letter is still open.";
            }

            foreach (var id in ids) refused.Add(($"{id}", why));
            return false;
        }
    }
}
