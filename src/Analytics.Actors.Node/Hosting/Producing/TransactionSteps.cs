using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Transactions;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Transactions;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>Executes the steps of a <see cref="TransactionalSender"/> on Kafka. Each step blocks for a limited time.</summary>
internal sealed class TransactionSteps(string group, OutputProducers producers, TailReader tails, OutputRecords records, TimeProvider time)
    : IDisposable
{
    private static readonly TimeSpan InitializationLimitMax = TimeSpan.FromSeconds(16), FirstFenceLimit = TimeSpan.FromMilliseconds(150);

    private readonly HashSet<string> readable = [];
    private PartitionProducer? producer;

    // Each attempt has a new client, so a slow link succeeds only with a longer limit.
    private TimeSpan initializationLimit = TimeSpan.FromSeconds(4);

    /// <summary>The first transactional id of this process.</summary>
    public string Writer { get; } = $"{group}.outputs.{Guid.NewGuid():N}";

    public OutputRecords Records => records;

    /// <summary>Never throws, because outputs must be held and reported whatever has failed.</summary>
    public StepOutcome Execute(SenderStep step, CancellationToken cancellation)
    {
        try
        {
            return step switch
            {
                InitializeProducer initialize => Initialize(initialize.Writer),
                FenceWriter fence => Fence(fence.Writer),
                ReadTails read => Read(read, cancellation),
                RunTransaction transaction => CheckReadable(transaction) ?? Run(transaction),
            };
        }
        catch (Exception failure)
        {
            return new StepOutcome($"The Kafka client has failed: {failure.Message}");
        }
    }

    public void Dispose()
    {
        producer?.Dispose();
        producer = null;
    }

    private StepOutcome Initialize(string writer)
    {
        Dispose();
        producer = producers.CreateTransactional(writer);
        var begun = time.GetTimestamp();
        if (producer.InitTransactions(writer, initializationLimit) is { } error)
        {
            var isStuck = error.EndsWith(TransactionErrors.Stuck, StringComparison.Ordinal);
            if (!isStuck) initializationLimit = TimeSpan.FromTicks(Math.Min(2 * initializationLimit.Ticks, InitializationLimitMax.Ticks));
            return new StepOutcome($"Cannot start Kafka transactions: {error}") { IsWriterStuck = isStuck };
        }

        initializationLimit = TimeSpan.FromSeconds(Math.Clamp(2 * time.GetElapsedTime(begun).TotalSeconds, 4, InitializationLimitMax.TotalSeconds));
        producers.FetchLeaders(producer);
        // A starting node has no shards yet, so the check delays no output.
        if (readable.Count == 0) FindUnreadable([]);
        return StepOutcome.Success;
    }

    private StepOutcome Fence(string previous)
    {
        // The broker asks for a retry while it aborts the open transaction. librdkafka would wait 500 ms, and a new producer is faster.
        if (Attempt(FirstFenceLimit) is not null && Attempt(initializationLimit) is { } error)
            return new StepOutcome($"Cannot fence {previous}, which wrote the outputs of a shard before this node: {error}");
        CrashPoint.Reached(CrashPoint.TransactionAfterFence);
        return StepOutcome.Success;

        string? Attempt(TimeSpan limit)
        {
            using var fencing = producers.CreateTransactional(previous);
            return fencing.InitTransactions(previous, limit);
        }
    }

    private StepOutcome Read(ReadTails read, CancellationToken cancellation)
    {
        CrashPoint.Reached(CrashPoint.TransactionAfterClaim);
        var found = tails.Read(read.Queries, cancellation);
        CrashPoint.Reached(CrashPoint.TransactionAfterTail);
        return StepOutcome.Success with { Tails = found };
    }

    // Without this check, a missing Read ACL would show only in a recovery, perhaps weeks later.
    private StepOutcome? CheckReadable(RunTransaction transaction)
    {
        if (transaction.Entries.All(entry => readable.Contains(entry.Destination.Topic))) return null;
        var denied = FindUnreadable(transaction.Entries.Select(entry => entry.Destination.Topic));
        List<(SendStatus Status, string? Error)> deliveries =
        [
            .. transaction.Entries.Select(entry => denied.GetValueOrDefault(entry.Destination.Topic))
                .Select(error => (error is null ? SendStatus.NotAttempted : SendStatus.Interrupted, error)),
        ];
        return deliveries.Find(delivery => delivery.Error is not null).Error is { } first
            ? new StepOutcome(first) { Deliveries = deliveries } : null;
    }

    private Dictionary<string, string> FindUnreadable(IEnumerable<string> further)
    {
        HashSet<string> topics = [.. producers.Topics, .. further];
        var denied = topics.Count == 0 ? [] : tails.Unreadable(topics);
        readable.UnionWith(topics.Except(denied.Keys));
        return denied;
    }

    private StepOutcome Run(RunTransaction transaction)
    {
        var begun = time.GetTimestamp();
        var limit = producers.TransactionTimeout;
        if (producer!.BeginTransaction() is { } refusal) return new StepOutcome(refusal);
        var clockMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var reports = new SendOutcome?[transaction.Entries.Count];
        Action<int, SendOutcome> take = (index, outcome) => reports[index] = outcome;
        foreach (var (index, entry) in transaction.Entries.Index())
            records.Produce(producer, entry, transaction.TimestampOf(entry, clockMs), index, take);

        // The client would commit the other records of a transaction even after it has rejected one itself.
        var isComplete = producer.Flush(limit * 0.8) && Array.TrueForAll(reports, outcome => outcome?.Result == SendResult.Sent);
        var error = isComplete ? producer.CommitTransaction(limit - time.GetElapsedTime(begun))
            : producer.TransactionError() ?? $"The broker has not acknowledged the records within {limit.TotalSeconds * 0.8:0} s.";
        if (error is null)
        {
            CrashPoint.Reached(CrashPoint.TransactionAfterCommit);
            return StepOutcome.Success;
        }

        // Afterwards, every record has its report.
        Dispose();
        var outcomes = Array.ConvertAll(reports, outcome => outcome!.Value);
        var oversized = Array.Find(outcomes, outcome => outcome.IsTooLarge);
        producers.OnFailed(oversized);
        return new StepOutcome(error) { Deliveries = Array.ConvertAll(outcomes, DeliveryOf), IsTooLarge = oversized.IsTooLarge };
    }

    private static (SendStatus, string?) DeliveryOf(SendOutcome outcome) => outcome.Result switch
    {
        SendResult.Sent => (SendStatus.Acknowledged, null),
        SendResult.Impossible => (SendStatus.Refused, outcome.Error),
        SendResult.Retriable => (SendStatus.Interrupted, outcome.Error),
        // The report says only that the producer has stopped.
        _ => (SendStatus.Interrupted, null),
    };
}
