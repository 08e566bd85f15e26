using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Transactions;

/// <summary>One blocking operation on Kafka that <see cref="TransactionalSender"/> asks its host to execute.</summary>
internal closed record SenderStep;

/// <summary>
/// Dispose of the previous producer, create a new one, and call InitTransactions. This ends an open transaction of the previous producer.
/// </summary>
internal sealed record InitializeProducer(string Writer) : SenderStep;

/// <summary>Call InitTransactions with another process's transactional id, on a temporary producer.</summary>
internal sealed record FenceWriter(string Writer) : SenderStep;

/// <summary>Search the committed records of partitions, up to the end offsets that include the open transactions.</summary>
internal sealed record ReadTails(IReadOnlyList<TailQuery> Queries) : SenderStep;

/// <param name="SinceMs">No record with one of the origins was produced with an earlier timestamp.</param>
/// <param name="Origins">The values of the header aa-origin to search for.</param>
internal sealed record TailQuery(TopicPartition Destination, long SinceMs, IReadOnlySet<string> Origins);

/// <summary>
/// Produce the entries in this order, and commit if all were acknowledged. Never abort a transaction and continue with its producer: after
/// its id has expired, a fenced producer could then commit again.
/// </summary>
/// <param name="IsAlone">True for one entry that the broker has rejected together with others.</param>
internal sealed record RunTransaction(IReadOnlyList<OutboxEntry> Entries, bool IsAlone) : SenderStep
{
    /// <summary>An entry may have been rejected for its age. No timestamp is below the entry's, because a tail begins there.</summary>
    public long TimestampOf(OutboxEntry entry, long clockMs) => IsAlone ? Math.Max(clockMs, entry.TimestampMs) : entry.TimestampMs;
}

/// <summary>The outcome of a <see cref="SenderStep"/>.</summary>
/// <param name="Error">The cause and the remedy, or null if the step succeeded. A transaction with an error may have committed.</param>
internal sealed record StepOutcome(string? Error)
{
    public static readonly StepOutcome Success = new(Error: null);

    /// <summary>
    /// For <see cref="InitializeProducer"/>, true if the previous transaction is decided, but a partition does not accept its marker.
    /// </summary>
    public bool IsWriterStuck { get; init; }

    /// <summary>For <see cref="ReadTails"/> without an error, the result of each query.</summary>
    public IReadOnlyList<TailResult> Tails { get; init; } = [];

    /// <summary>For <see cref="RunTransaction"/> with an error, the delivery report of each entry. Empty if none was produced.</summary>
    public IReadOnlyList<(SendStatus Status, string? Error)> Deliveries { get; init; } = [];

    /// <summary>True if the broker has rejected an entry for its size.</summary>
    public bool IsTooLarge { get; init; }
}

/// <param name="Found">The origins of the query that the partition has.</param>
/// <param name="Error">Null if the partition was read to its end.</param>
internal sealed record TailResult(IReadOnlySet<string> Found, string? Error);
