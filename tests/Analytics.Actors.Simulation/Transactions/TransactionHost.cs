using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Transactions;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Executes the steps of one process's <see cref="TransactionalSender"/> on the simulated brokers. A request can be lost, can arrive after
/// the process has given up on it, and can lose its response. The process can freeze or crash between any two requests.
/// </summary>
internal sealed class TransactionHost
{
    private const int RequestLimitMs = 1_000;

    private readonly Cluster cluster;
    private readonly SimulatedProcess process;
    private readonly string id;
    private readonly TransactionalSender sender;
    private readonly OrderedChannel toShards;
    private string writer = "";
    private long epoch;
    private long? wakeMs;

    // These serve planted bugs.
    private readonly HashSet<(ShardId, Epoch)> claimed = [];
    private readonly Dictionary<(TopicPartition, string), bool> seenAtTakeover = [];
    private readonly HashSet<OutboxEntry> failed = [];

    public TransactionHost(Cluster cluster, SimulatedProcess process)
    {
        this.cluster = cluster;
        this.process = process;
        id = $"sim.outputs.{process.Name}";
        sender = new TransactionalSender(id, World.Chance(0.3) ? World.Between(1, 2_000) : 1_000_000);
        toShards = new OrderedChannel(World);
        process.PostSoon(Pump);
    }

    private World World => cluster.World;

    private TransactionCoordinator Brokers => cluster.Transactions;

    public void Handle(OutputEffect effect)
    {
        if (effect is OpenOutputs open && Has(open.Writer == id ? TransactionBug.TailBesideTransaction : TransactionBug.TailBeforeFence))
        {
            foreach (var entry in open.Restored)
                seenAtTakeover[(entry.Destination, Header.OriginOf(entry)!)] = Tail(entry.Destination, 0).Contains(Header.OriginOf(entry));
        }

        if (effect is OpenOutputs opened && Has(TransactionBug.ClaimBeforeFence))
            Tell(new ClaimRequested(opened.Shard, opened.Epoch, id, -1));
        if (effect is ConfirmClaim confirmed) claimed.Add((confirmed.Shard, confirmed.Epoch));
        sender.Handle(effect);
        process.PostSoon(Pump);
    }

    public void Abandon(ShardId shard, Epoch epoch) => sender.Abandon(shard, epoch);

    private bool Has(TransactionBug bug) => cluster.Bug.Transactions == bug;

    private void Pump()
    {
        List<NodeMessage> messages = [];
        var step = sender.Next(World.NowMs, messages);
        messages.ForEach(Tell);
        if (step is not null) World.Log(() => $"{process.Name} begins {step.GetType().Name}");
        switch (step)
        {
            case InitializeProducer initialize:
                var granted = 0L;
                writer = initialize.Writer;
                Request(() => (granted = Brokers.Initialize(initialize.Writer)) > 0, isDone =>
                {
                    epoch = isDone ? granted : 0;
                    // The broker has decided the previous transaction, but has not granted the id.
                    var isStuck = granted > 0 && (!isDone || (Has(TransactionBug.ClaimWithReplacedWriter) && writer == id));
                    if (isStuck) Complete(new StepOutcome("simulated") { IsWriterStuck = true });
                    else Complete(isDone);
                });
                break;
            case FenceWriter fence:
                Request(() => Has(TransactionBug.NoFence) || Brokers.Initialize(fence.Writer) > 0, Complete);
                break;
            case ReadTails read:
                long[] ends = [];
                Request(() => (ends = [.. read.Queries.Select(query => cluster.Log.HighWatermark(query.Destination))]) is not null, isDone =>
                {
                    if (isDone) Search(read, ends, World.NowMs + RequestLimitMs);
                    else Complete(false);
                });
                break;
            case RunTransaction transaction:
                Produce(transaction, []);
                break;
            case null when sender.NextDueMs is { } dueMs && dueMs > World.NowMs && dueMs != wakeMs:
                wakeMs = dueMs;
                World.After(dueMs - World.NowMs, () => process.Post(Pump));
                break;
        }
    }

    private void Complete(bool isDone) => Complete(isDone ? StepOutcome.Success : new StepOutcome("simulated"));

    private void Complete(StepOutcome outcome)
    {
        if (World.Chance(cluster.Faults.CrashAtEffect * 5)) process.Crash();
        if (!process.IsAlive) return;
        World.Log(() => $"{process.Name} ends its step: {outcome.Error ?? "done"}");
        List<NodeMessage> messages = [];
        sender.Complete(outcome, World.NowMs, messages);
        messages.ForEach(Tell);
        Pump();
    }

    private void Tell(NodeMessage message)
    {
        if (message is ClaimRequested claim
            && (Has(TransactionBug.NoClaim) || (Has(TransactionBug.NoNewClaim) && claimed.Contains((claim.Shard, claim.Epoch)))))
        {
            process.PostSoon(() => Handle(new ConfirmClaim(claim.Shard, claim.Epoch, claim.Generation)));
            return;
        }

        if (message is ClaimRequested own && Has(TransactionBug.ClaimWithReplacedWriter)) message = own with { Writer = id };
        if (message is OutputRefused refused && cluster.Bug.SendsAfterRefused)
            sender.Handle(new ReleaseOutputs(refused.Shard, refused.Epoch, refused.Destination, refused.Sequence));
        toShards.After(World.Between(0, 15), () => process.Handle(message));
    }

    /// <param name="execute">Runs on the broker, at most once. Returns false if the broker refuses the request.</param>
    /// <param name="respond">Runs in the process, with false after a refusal or a timeout.</param>
    private void Request(Func<bool> execute, Action<bool> respond)
    {
        var faults = cluster.Faults;
        var link = cluster.Network.ToLog(process.Node);
        var hasResponse = false;
        World.After(RequestLimitMs, () => Respond(false));
        if (!link.To || cluster.Log.IsDown || World.Chance(faults.SendLost / 4)) return;
        World.After(World.Chance(faults.SendLate) ? World.Between(50, 2 * RequestLimitMs) : World.Between(1, 4), () =>
        {
            var isDone = execute();
            if (link.From && !World.Chance(faults.SendResponseLost / 4)) World.After(World.Between(0, 2), () => Respond(isDone));
        });

        void Respond(bool isDone)
        {
            if (hasResponse) return;
            hasResponse = true;
            process.Post(() => respond(isDone));
        }
    }

    private void Search(ReadTails read, long[] ends, long limitMs)
    {
        var isWhole = read.Queries.Zip(ends, (query, end) => cluster.Log.End(query.Destination) >= end).ToList();
        if (Has(TransactionBug.StopAtEndOfPartition) || Has(TransactionBug.UncommittedTail)) isWhole = isWhole.ConvertAll(_ => true);
        if (isWhole.Contains(false) && World.NowMs < limitMs)
        {
            World.After(50, () => process.Post(() => Search(read, ends, limitMs)));
            return;
        }

        Complete(StepOutcome.Success with
        {
            Tails = [.. read.Queries.Zip(isWhole, (query, whole) => new TailResult(Found(query), whole ? null : "an open transaction"))],
        });
    }

    private HashSet<string> Found(TailQuery query)
    {
        var tail = Tail(query.Destination, query.SinceMs);
        if (Has(TransactionBug.UncommittedTail))
            tail.UnionWith(Brokers.Uncommitted.Where(record => record.Partition == query.Destination).Select(record => record.Origin));
        return [.. query.Origins.Where(origin => cluster.Bug.Transactions switch
        {
            TransactionBug.NoTail => false,
            TransactionBug.ErrorIsAbort when failed.Any(entry => Header.OriginOf(entry) == origin) => false,
            TransactionBug.IgnoreStore => tail.Any(other => other?.Split('.', 2)[1] == origin.Split('.', 2)[1]),
            _ => seenAtTakeover.Remove((query.Destination, origin), out var wasSeen) ? wasSeen : tail.Contains(origin),
        })];
    }

    // Like Kafka's time index, the search begins at the first record that is not older.
    private HashSet<string?> Tail(TopicPartition partition, long sinceMs) =>
    [
        .. cluster.Log.AllRecords(partition).Take((int)cluster.Log.End(partition)).SkipWhile(record => record.TimestampMs < sinceMs)
            .Select(record => record.Origin),
    ];

    private void Produce(RunTransaction transaction, List<(SendStatus Status, string? Error)> deliveries)
    {
        if (deliveries.Count == transaction.Entries.Count)
        {
            Commit(transaction, deliveries);
            return;
        }

        // One request carries a few records.
        var batch = transaction.Entries.Skip(deliveries.Count).Take((int)World.Between(1, 8)).ToList();
        var isRefused = batch.Count(cluster.Network.IsRefused) > 0;
        var isSkipped = isRefused && Has(TransactionBug.CommitPastRefusal);
        var (name, own) = (writer, epoch);
        var clockMs = process.ClockMs;
        Request(() => isSkipped || (!isRefused && batch.TrueForAll(entry => Brokers.Produce(name, own, entry, TimestampOf(entry)))), isDone =>
        {
            var status = isDone ? SendStatus.Acknowledged : isRefused ? SendStatus.Refused : SendStatus.Interrupted;
            deliveries.AddRange(batch.Select(_ => (status, (string?)"simulated")));
            if (isDone && Has(TransactionBug.AcknowledgeOnDelivery)) batch.ForEach(Acknowledge);
            if (isDone) Produce(transaction, deliveries);
            else Fail(transaction,
                [.. deliveries, .. transaction.Entries.Skip(deliveries.Count).Select(_ => (SendStatus.Interrupted, (string?)null))]);
        });

        long TimestampOf(OutboxEntry entry) =>
            transaction.TimestampOf(entry, clockMs) - (Has(TransactionBug.EarlyTimestamp) ? 1_000 : 0);
    }

    private void Acknowledge(OutboxEntry entry)
    {
        _ = Origin.TryParse(Header.OriginOf(entry), out var origin);
        if (process.Executors.Find(origin.Shard) is { } shard)
            Tell(new OutputsSent(shard.Id, shard.Epoch, entry.Destination, entry.Sequence));
    }

    private void Commit(RunTransaction transaction, List<(SendStatus Status, string? Error)> deliveries)
    {
        var (name, own) = (writer, epoch);
        Request(() =>
        {
            if (World.Chance(cluster.Faults.SendTwice)) World.After(World.Between(1, 300), () => Brokers.Commit(name, own));
            return Brokers.Commit(name, own);
        }, isDone =>
        {
            if (isDone || Has(TransactionBug.ErrorIsCommit)) Complete(true);
            else Fail(transaction, deliveries);
        });
    }

    private void Fail(RunTransaction transaction, List<(SendStatus Status, string? Error)> deliveries)
    {
        if (Has(TransactionBug.ErrorIsAbort)) failed.UnionWith(transaction.Entries);
        Complete(new StepOutcome("simulated") { Deliveries = deliveries, IsTooLarge = transaction.Entries.Any(cluster.Network.IsTooLarge) });
    }
}
