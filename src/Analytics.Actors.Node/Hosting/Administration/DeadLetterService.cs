using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>An operator's request to replay or discard dead letters, selected by id or by a filter over the open ones.</summary>
/// <param name="Ids">The dead letters to process, or null to use the filter.</param>
/// <param name="Limit">The maximum number of dead letters that the filter selects.</param>
/// <param name="By">The user who made the request.</param>
internal sealed record DeadLetterRequest(DeadLetterState State, IReadOnlyList<DeadLetterId>? Ids, DeadLetterFilter Filter, int Limit, string By);

/// <summary>The result of a request to replay or discard dead letters.</summary>
/// <param name="Done">The dead letters that were closed by a committed checkpoint.</param>
/// <param name="Refused">The dead letters that were not closed, each with the reason.</param>
/// <param name="More">Whether the filter matched more dead letters than the limit.</param>
internal sealed record DeadLetterReceipt(IReadOnlyList<DeadLetterId> Done, IReadOnlyList<(string Letter, string Why)> Refused, bool More);

/// <summary>Forwards a dead-letter request to the node that owns the shards. Returns null if that node does not respond.</summary>
internal delegate Task<DeadLetterReceipt?> DeadLetterForward(string node, DeadLetterRequest order);

/// <summary>
/// Lists, replays and discards dead letters for operators. Queries read the store and cover all shards. A request is routed through the owning node
/// to the shard that wrote the dead letter, and is complete when the store shows the change.
/// </summary>
internal sealed class DeadLetterService : IDisposable
{
    private static readonly TimeSpan CommitLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // Requests run one at a time, because each may add a chunk to an outbox.
    private readonly SemaphoreSlim ordering = new(1);
    private readonly string nodeId;
    private readonly int shardsEver;
    private readonly CurrentSettings settings;
    private readonly ShardRouter shards;
    private readonly IDeadLetterStore store;
    private readonly TimeProvider time;
    private readonly ILogger logger;

    /// <param name="shardsEver">The highest number of shards that the store has ever had.</param>
    public DeadLetterService(
        string nodeId, int shardsEver, CurrentSettings settings, ShardRouter shards, IDeadLetterStore store, TimeProvider time, ILogger logger)
    {
        this.nodeId = nodeId;
        this.shardsEver = shardsEver;
        this.settings = settings;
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
    public string? CheckReplay(DeadLetter letter) => DeadLetterReplay.FindObstacle(letter, settings.Value.Pipeline);

    /// <param name="forward">Forwards dead letters of other nodes' shards to their owners. If null, those dead letters are rejected.</param>
    public async Task<DeadLetterReceipt> ExecuteAsync(DeadLetterRequest order, DeadLetterForward? forward, CancellationToken cancellation)
    {
        logger.DeadLettersOrdered(order.By, order.State, order.Ids is { } ids ? string.Join(", ", ids) : $"up to {order.Limit} that match {order.Filter}");
        await ordering.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var run = new Execution(this, order, forward);
            if (order.Ids is not null) await run.ByIdAsync(cancellation).ConfigureAwait(false);
            else await run.ByFilterAsync(cancellation).ConfigureAwait(false);
            return run.Receipt;
        }
        finally
        {
            ordering.Release();
        }
    }

    // The number of dead letters that are read and sent together. The next chunk follows when this one has committed and the outbox has capacity. The dead
    // letter of a handler holds a whole batch, so fewer of them are read at once.
    private int ChunkSize => settings.Value.Pipeline.Handlers.Any() ? 10 : 100;

    public void Dispose() => ordering.Dispose();

    /// <summary>The execution of one replay or discard request.</summary>
    private sealed class Execution(DeadLetterService desk, DeadLetterRequest order, DeadLetterForward? forward)
    {
        private readonly List<DeadLetterId> done = [];
        private readonly List<(string, string)> refused = [];
        private bool more;

        public DeadLetterReceipt Receipt => new(done, refused, more);

        public async Task ByIdAsync(CancellationToken cancellation)
        {
            foreach (var shard in order.Ids!.Distinct().Order().GroupBy(id => id.Shard))
            {
                if (shard.Key.Value >= desk.shardsEver)
                {
                    foreach (var id in shard) refused.Add(($"{id}", $"The shard in this id does not exist. Shards are numbered 0 to {desk.shardsEver - 1}."));
                    continue;
                }

                foreach (var some in shard.Chunk(desk.ChunkSize))
                {
                    if (await EpochAsync(shard.Key).ConfigureAwait(false) is not { } epoch)
                    {
                        await PassOnAsync(shard.Key, some, cancellation).ConfigureAwait(false);
                        continue;
                    }

                    List<StoredDeadLetter> found = [];
                    foreach (var id in some)
                    {
                        if (await desk.FindAsync(id, cancellation).ConfigureAwait(false) is { } letter) found.Add(letter);
                        else refused.Add(($"{id}", "The dead letter does not exist or has expired."));
                    }

                    await CloseAsync(shard.Key, epoch, found, cancellation).ConfigureAwait(false);
                }
            }
        }

        public async Task ByFilterAsync(CancellationToken cancellation)
        {
            var filter = order.Filter with { State = DeadLetterState.Open };
            for (var number = 0; number < desk.shardsEver; number++)
            {
                var shard = new ShardId(number);
                var above = 0L;
                while (true)
                {
                    // Read the epoch first, so that the rows that are read next match the state of that epoch's owner.
                    var epoch = await EpochAsync(shard).ConfigureAwait(false);
                    var left = order.Limit - done.Count;
                    var size = left > 0 ? Math.Min(left, desk.ChunkSize) : desk.ChunkSize;
                    var found = await desk.store.ReadDeadLettersAsync(shard, filter, above, size, cancellation)
                        .ConfigureAwait(false);
                    if (found.Count == 0) break;
                    above = found[^1].Id.Number;
                    // Skip dead letters that this request's own replays created. Otherwise it would replay them repeatedly up to the limit.
                    var closed = done.ToHashSet();
                    var letters = found.Where(letter => letter.Letter.ReplayOf is not { } before || !closed.Contains(before)).ToList();
                    if (letters.Count == 0) continue;
                    if (left <= 0)
                    {
                        more = true;
                        return;
                    }

                    if (epoch is null)
                    {
                        if (await PassOnAsync(shard, letters.Select(letter => letter.Id).ToList(), cancellation).ConfigureAwait(false)) continue;
                        break;
                    }

                    if (!await CloseAsync(shard, epoch.Value, letters, cancellation).ConfigureAwait(false)) break;
                }
            }
        }

        private ShardId CloserOf(ShardId writer) => desk.settings.Value.DeadLetterOwnerOf(writer);

        /// <summary>
        /// Closes the dead letters. Returns false if the shard did not confirm in time, because the shard's later dead letters must not overtake these.
        /// </summary>
        private async Task<bool> CloseAsync(ShardId shard, Epoch epoch, IReadOnlyList<StoredDeadLetter> found, CancellationToken cancellation)
        {
            List<DeadLetter> letters = [];
            foreach (var letter in found)
            {
                var why = letter.State != DeadLetterState.Open
                    ? $"The dead letter was already {letter.State.ToString().ToLowerInvariant()} at "
                        + $"{DateTimeOffset.FromUnixTimeMilliseconds(letter.ChangedMs):u} by {letter.ChangedBy}."
                    : order.State == DeadLetterState.Replayed && desk.CheckReplay(letter.Letter) is { } reason ? $"The dead letter cannot be replayed: {reason}"
                    : null;
                if (why is null) letters.Add(letter.Letter);
                else refused.Add(($"{letter.Id}", why));
            }

            if (letters.Count == 0) return true;
            desk.shards.Post(new DeadLettersRequested(CloserOf(shard), epoch, letters, order.State, order.By));
            // One checkpoint closes all of them, so polling one is sufficient.
            var begun = desk.time.GetTimestamp();
            while (await desk.store.FindDeadLetterAsync(letters[^1].Id!.Value, cancellation).ConfigureAwait(false) is { State: DeadLetterState.Open })
            {
                if (desk.time.GetElapsedTime(begun) > CommitLimit)
                {
                    foreach (var letter in letters)
                        refused.Add(($"{letter.Id}",
                            $"The shard did not confirm the request within {CommitLimit.TotalSeconds:0} s. Retry if the dead letter is still open."));
                    return false;
                }

                await Task.Delay(PollInterval, desk.time, cancellation).ConfigureAwait(false);
            }

            foreach (var letter in letters)
            {
                var id = letter.Id!.Value;
                if ((await desk.store.FindDeadLetterAsync(id, cancellation).ConfigureAwait(false))?.State == order.State) done.Add(id);
                else refused.Add(($"{id}", "Another request closed the dead letter in the meantime, or it expired. Check its state."));
            }

            return true;
        }

        /// <summary>Waits until the shard has capacity and returns its epoch. Returns null if this node does not run the shard or the wait times out.</summary>
        private async Task<Epoch?> EpochAsync(ShardId writer)
        {
            var shard = CloserOf(writer);
            var begun = desk.time.GetTimestamp();
            while (true)
            {
                var found = await desk.shards.AskActiveShard(shard, active => active is null ? ((Epoch, bool)?)null : (active.Epoch, active.IsFull))
                    .ConfigureAwait(false);
                if (found is not { } running) return null;
                if (!running.Item2) return running.Item1;
                if (desk.time.GetElapsedTime(begun) > CommitLimit) return null;
                await Task.Delay(PollInterval, desk.time, CancellationToken.None).ConfigureAwait(false);
            }
        }

        /// <summary>
        /// Forwards dead letters of a shard that this node does not run to the shard's owner. Returns false if they are rejected instead.
        /// </summary>
        private async Task<bool> PassOnAsync(ShardId writer, IReadOnlyList<DeadLetterId> ids, CancellationToken cancellation)
        {
            var shard = CloserOf(writer);
            var owner = (await desk.store.OwnerAsync(shard, cancellation).ConfigureAwait(false)).Name;
            var own = desk.nodeId;
            var why = owner == own ? $"Shard {shard} is still moving to this node, or is under backpressure. Try again."
                : owner.Length == 0 ? $"Shard {shard} has no owner. Try again after a node has taken it over."
                : $"Shard {shard} is owned by {owner}, not by {own}.";
            if (forward is not null && owner != own && owner.Length > 0)
            {
                if (await forward(owner, order with { Ids = ids, Filter = new DeadLetterFilter(State: DeadLetterState.Open) })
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
