using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Transactions;

/// <summary>
/// Decides how the outputs of a process reach Kafka exactly once. It initializes one transactional producer, fences the previous writer of
/// a shard, claims the shard, searches the partitions for entries in doubt, and sends the others. After any error of a transaction, it
/// starts again with a new producer and new claims.
/// </summary>
/// <remarks>Invariants: Only the writer that a shard's checkpoint names can commit a pending entry. A producer sends for a shard only after
/// a claim that followed its initialization. An entry is acknowledged only if its commit succeeded or its partition has it. One step runs
/// at a time, so no tail is read beside a transaction of this process. The class is not thread-safe, and its times are monotonic.</remarks>
/// <param name="firstWriter">The first transactional id of this process. No other process may ever have it.</param>
/// <param name="bytesMax">The size after which a transaction takes no further entry.</param>
internal sealed class TransactionalSender(string firstWriter, long bytesMax = 8 * 1024 * 1024)
{
    // Each transaction costs the brokers a marker per partition, so a high rate of outputs gets fewer and larger transactions.
    private const int EntriesPerPauseMs = 15, PauseMaxMs = 150;

    // A failing partition gets smaller transactions, in case that they have timed out because of their size.
    private readonly long suspectBytesMax = Math.Max(1, bytesMax / 8);

    private readonly Dictionary<(ShardId, Epoch), WrittenShard> shards = [];
    private readonly Dictionary<TopicPartition, TransactionDestination> destinations = [];
    private readonly StepRetries initializing = new(), fencing = new();

    // The channels that have entries. One that has been served moves to the end.
    private readonly List<TransactionChannel> queued = [];
    private IReadOnlySet<string> missing = new HashSet<string>();
    private long generation, committedMs = long.MinValue, pausedUntilMs;
    private bool hasProducer, isSuspectsTurn;
    private int replacedWriters;

    // The running step, with the shards that it fences, or the channels that it reads or sends.
    private SenderStep? running;
    private long startedMs, servedBytes;
    private List<WrittenShard> fenced = [];
    private List<(TransactionChannel Channel, int Count)> served = [];

    /// <summary>
    /// The repeated failure to initialize the producer, to fence a writer, or of a partition if nothing has committed since. It comes with
    /// the time at which it began.
    /// </summary>
    public (string Error, long SinceMs)? Failure
    {
        get
        {
            if (initializing.IsRepeated) return (initializing.Error!, initializing.FirstMs);
            if (fencing.IsRepeated && HasUnfenced) return (fencing.Error!, fencing.FirstMs);
            var first = Failing.Where(failing => failing.Retries.FirstMs > committedMs).MinBy(failing => failing.Retries.FirstMs);
            return first is null ? null : ($"{first.Partition}: {first.Retries.Error}", first.Retries.FirstMs);
        }
    }

    /// <summary>The partitions whose entries wait after repeated failures, each with the latest error.</summary>
    public IReadOnlyDictionary<TopicPartition, string> Blocked =>
        Failing.ToDictionary(destination => destination.Partition, destination => destination.Retries.Error!);

    /// <summary>When a step may be due after <see cref="Next"/> has returned null. Null if only a call can make one due.</summary>
    public long? NextDueMs => !hasProducer ? initializing.DueMs : DueTimes.Earlier(
        HasUnfenced ? fencing.DueMs : null,
        queued.Where(IsOpen).Min(channel => (long?)Math.Max(channel.Destination.Retries.DueMs, pausedUntilMs)));

    private IEnumerable<TransactionDestination> Failing =>
        queued.Select(channel => channel.Destination).Distinct().Where(destination => destination.Retries.IsRepeated);

    private string Writer => replacedWriters == 0 ? firstWriter : $"{firstWriter}_{replacedWriters}";

    private bool HasUnfenced => shards.Values.Any(shard => shard.Unfenced is not null);

    public void Handle(OutputEffect effect)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (effect)
        {
            case OpenOutputs open:
                // Without pending entries, the previous writer has nothing that it could commit.
                var isOwn = open.Writer == firstWriter || open.Writer.StartsWith($"{firstWriter}_", StringComparison.Ordinal);
                var needsFence = !isOwn && open is { Restored.Count: > 0, Writer.Length: > 0 };
                var opened = shards[(open.Shard, open.Epoch)] = new WrittenShard(open.Shard, open.Epoch)
                {
                    Unfenced = needsFence ? open.Writer : null,
                };
                foreach (var entry in open.Restored) Add(opened, entry).InDoubtThrough = entry.Sequence;
                return;
            case SendOutputs send when shards.TryGetValue((send.Shard, send.Epoch), out var shard):
                foreach (var entry in send.Entries) Add(shard, entry);
                return;
            case ConfirmClaim claim when shards.TryGetValue((claim.Shard, claim.Epoch), out var shard):
                shard.Claimed = claim.Generation;
                return;
            case ReleaseOutputs release when shards.TryGetValue((release.Shard, release.Epoch), out var shard):
                Release(shard.Channels[release.Destination], release.RemovedUpTo);
                return;
            // The shard was abandoned.
            case SendOutputs or ConfirmClaim or ReleaseOutputs:
                return;
            case null: unhandled = new ArgumentNullException(nameof(effect)); break;
        }

        throw unhandled;
    }

    /// <summary>Stops sending for a shard that was given up in this epoch. A running transaction may still commit its entries.</summary>
    public void Abandon(ShardId shard, Epoch epoch)
    {
        if (shards.Remove((shard, epoch), out var gone)) queued.RemoveAll(channel => channel.Shard == gone);
        if (!HasUnfenced) fencing.Succeeded();
    }

    /// <inheritdoc cref="OutputSender.SetMissingTopics"/>
    public void SetMissingTopics(IReadOnlySet<string> topics) => missing = topics;

    /// <summary>Starts the next step. Returns null if a step is running or none is due.</summary>
    /// <param name="messages">Receives the messages for the shards.</param>
    public SenderStep? Next(long nowMs, List<NodeMessage> messages)
    {
        if (running is not null) return null;
        startedMs = nowMs;
        running = ChooseStep(nowMs, messages);
        return running;
    }

    private SenderStep? ChooseStep(long nowMs, List<NodeMessage> messages)
    {
        if (!hasProducer) return initializing.DueMs <= nowMs ? new InitializeProducer(Writer) : null;
        foreach (var shard in shards.Values.Where(shard => shard.Unfenced is null && shard.Requested != generation))
        {
            shard.Requested = generation;
            messages.Add(new ClaimRequested(shard.Id, shard.Epoch, Writer, generation));
        }

        var ready = nowMs < pausedUntilMs ? [] : queued.FindAll(channel => IsOpen(channel) && channel.Destination.Retries.DueMs <= nowMs);
        return NextFence(nowMs) ?? NextTails(ready) ?? (SenderStep?)NextTransaction(ready);
    }

    /// <summary>Handles the outcome of the step that <see cref="Next"/> has returned.</summary>
    /// <param name="messages">Receives the messages for the shards.</param>
    public void Complete(StepOutcome outcome, long nowMs, List<NodeMessage> messages)
    {
        var step = running;
        running = null;
        switch (step)
        {
            case InitializeProducer when outcome.Error is { } error:
                initializing.Failed(error, nowMs);
                // The stuck id can commit nothing new, and the search of each partition waits for its marker.
                if (outcome.IsWriterStuck) replacedWriters++;
                break;
            case InitializeProducer:
                initializing.Succeeded();
                hasProducer = true;
                generation++;
                break;
            case FenceWriter when outcome.Error is { } error:
                fencing.Failed(error, nowMs, nowMs - startedMs);
                break;
            case FenceWriter:
                fencing.Succeeded();
                fenced.ForEach(shard => shard.Unfenced = null);
                break;
            case ReadTails read:
                ApplyTails(read, outcome, nowMs, messages);
                break;
            case RunTransaction transaction when outcome.Error is not null:
                hasProducer = false;
                ApplyFailure(transaction, outcome, nowMs, messages);
                break;
            case RunTransaction transaction:
                committedMs = nowMs;
                var isFull = servedBytes >= bytesMax;
                pausedUntilMs = isFull ? nowMs : nowMs + Math.Min(transaction.Entries.Count / EntriesPerPauseMs, PauseMaxMs);
                served.ForEach(part => part.Channel.Destination.Retries.Succeeded());
                served.ForEach(part => Acknowledge(part.Channel, part.Count, messages));
                break;
            default:
                throw new InvalidOperationException("No step is running.");
        }

        queued.RemoveAll(channel => channel.Entries.Count == 0);
    }

    private static void Acknowledge(TransactionChannel channel, int count, List<NodeMessage> messages)
    {
        OutboxEntry? last = null;
        for (var index = 0; index < count; index++) last = channel.Entries.Dequeue();
        if (last is not null) messages.Add(new OutputsSent(channel.Shard.Id, channel.Shard.Epoch, last.Destination, last.Sequence));
    }

    private void Release(TransactionChannel channel, long removedUpTo)
    {
        while (channel.Entries.TryPeek(out var entry) && entry.Sequence <= removedUpTo) channel.Entries.Dequeue();
        if (channel.Entries.Count == 0) queued.Remove(channel);
        channel.IsHeld = false;
    }

    private bool IsOpen(TransactionChannel channel) =>
        channel.Shard.Claimed == generation && !channel.IsHeld && !missing.Contains(channel.Destination.Partition.Topic);

    private TransactionChannel Add(WrittenShard shard, OutboxEntry entry)
    {
        if (!shard.Channels.TryGetValue(entry.Destination, out var channel))
        {
            destinations.TryAdd(entry.Destination, new TransactionDestination(entry.Destination));
            shard.Channels.Add(entry.Destination, channel = new TransactionChannel(shard, destinations[entry.Destination]));
        }

        if (channel.Entries.Count == 0) queued.Add(channel);
        channel.Entries.Enqueue(entry);
        return channel;
    }

    // A fence covers only the shards that were taken over before it began. The writer may initialize again and claim a later one.
    private FenceWriter? NextFence(long nowMs)
    {
        if (fencing.DueMs > nowMs || shards.Values.FirstOrDefault(shard => shard.Unfenced is not null)?.Unfenced is not { } previous)
            return null;
        fenced = [.. shards.Values.Where(shard => shard.Unfenced == previous)];
        return new FenceWriter(previous);
    }

    private ReadTails? NextTails(List<TransactionChannel> ready)
    {
        served = [.. ready.Where(channel => channel.IsInDoubt).Select(channel => (channel, 0))];
        return served.Count == 0 ? null : new ReadTails(
        [
            .. served.SelectMany(part => part.Channel.InDoubt).GroupBy(entry => entry.Destination).Select(entries => new TailQuery(
                entries.Key, entries.Min(entry => entry.TimestampMs), entries.Select(entry => Header.OriginOf(entry)!).ToHashSet())),
        ]);
    }

    private void ApplyTails(ReadTails read, StepOutcome outcome, long nowMs, List<NodeMessage> messages)
    {
        var channels = served.ToLookup(part => part.Channel.Destination.Partition, part => part.Channel);
        foreach (var (index, query) in read.Queries.Index())
        {
            var retries = destinations[query.Destination].Retries;
            if ((outcome.Error ?? outcome.Tails[index].Error) is { } error)
            {
                retries.Failed(error, nowMs, nowMs - startedMs);
                continue;
            }

            foreach (var channel in channels[query.Destination])
            {
                var found = outcome.Tails[index].Found;
                Acknowledge(channel,
                    channel.InDoubt.ToList().FindLastIndex(entry => found.Contains(Header.OriginOf(entry)!)) + 1, messages);
                channel.InDoubtThrough = -1;
            }

            // The search alone does not show that the partition accepts records again.
            if (channels[query.Destination].All(channel => channel.Entries.Count == 0)) retries.Succeeded();
        }
    }

    // A failure costs all shards a new claim, so suspect and healthy channels take turns.
    private RunTransaction? NextTransaction(List<TransactionChannel> ready)
    {
        if (ready.Count == 0) return null;
        var healthy = ready.FindAll(channel => !channel.IsSuspect);
        var suspect = isSuspectsTurn || healthy.Count == 0 ? ready.Find(channel => channel.IsSuspect) : null;
        isSuspectsTurn = suspect is null;
        if (suspect is null) return Fill(healthy, bytesMax, isAlone: false);
        return suspect.IsAlone
            ? Fill([suspect], 1, isAlone: true)
            : Fill(ready.FindAll(channel => channel.Destination == suspect.Destination && !channel.IsAlone), suspectBytesMax, false);
    }

    private RunTransaction Fill(List<TransactionChannel> channels, long bytes, bool isAlone)
    {
        List<OutboxEntry> entries = [];
        served = [];
        servedBytes = 0;
        foreach (var channel in channels)
        {
            var before = entries.Count;
            foreach (var entry in channel.Entries)
            {
                entries.Add(entry);
                servedBytes += entry.Value.Length + 1;
                if (servedBytes >= bytes) break;
            }

            served.Add((channel, entries.Count - before));
            if (servedBytes >= bytes) break;
        }

        var taken = served.Select(part => part.Channel).ToHashSet();
        queued.RemoveAll(taken.Contains);
        queued.AddRange(served.Select(part => part.Channel));
        return new RunTransaction(entries, isAlone);
    }

    private void ApplyFailure(RunTransaction transaction, StepOutcome outcome, long nowMs, List<NodeMessage> messages)
    {
        var channels = served.SelectMany(part => Enumerable.Repeat(part.Channel, part.Count));
        Dictionary<TransactionDestination, string> failed = [];
        var hasCause = outcome.Deliveries.Any(delivery => delivery.Status != SendStatus.Acknowledged);
        foreach (var (index, (channel, entry)) in channels.Zip(transaction.Entries).Index())
        {
            // If no record has failed, the commit has. Any of the partitions may be the cause.
            var (status, error) = hasCause ? outcome.Deliveries[index] : (SendStatus.Interrupted, null);
            channel.InDoubtThrough = entry.Sequence;
            if (status == SendStatus.Interrupted) failed.TryAdd(channel.Destination, error ?? outcome.Error!);
            if (status != SendStatus.Refused) continue;
            channel.AloneThrough = Math.Max(channel.AloneThrough, entry.Sequence);
            if (!transaction.IsAlone) continue;
            channel.Entries.Dequeue();
            channel.IsHeld = true;
            messages.Add(new OutputRefused(channel.Shard.Id, channel.Shard.Epoch, entry.Destination, entry.Sequence, error ?? "", outcome.IsTooLarge));
        }

        foreach (var (destination, error) in failed) destination.Retries.Failed(error, nowMs, nowMs - startedMs);
    }
}
