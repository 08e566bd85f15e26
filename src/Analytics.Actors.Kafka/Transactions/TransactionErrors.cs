using Confluent.Kafka;

namespace Analytics.Actors.Kafka.Transactions;

/// <summary>Adds the remedies to the errors of transactions.</summary>
internal static class TransactionErrors
{
    public const string Stuck =
        "The previous transaction cannot end while one of its partitions is offline or below min.insync.replicas. Restore its replicas.";

    private const string Disable = "or set kafka.exactlyOnce to false";

    /// <summary>Returns the cause and the remedy for an error of InitTransactions.</summary>
    public static string OfInitialization(Error error, string id) => $"{error.Reason.TrimEnd('.')}. " + error.Code switch
    {
        ErrorCode.TransactionalIdAuthorizationFailed =>
            $"Grant the Write ACL on the transactional ids with the prefix {id[..(id.LastIndexOf('.') + 1)]}, {Disable}.",
        ErrorCode.ConcurrentTransactions => Stuck,
        ErrorCode.InvalidTransactionTimeout =>
            "Raise transaction.max.timeout.ms on the brokers, or lower transaction.timeout.ms in kafka.producer.",
        ErrorCode.Local_UnsupportedFeature or ErrorCode.UnsupportedVersion => $"Use brokers that support transactions, {Disable}.",
        _ => "Check that the brokers support transactions and that the topic __transaction_state is available. "
            + "It needs as many brokers as transaction.state.log.replication.factor says.",
    };

    /// <summary>Returns the cause of a failed transaction, with the remedy if there is one.</summary>
    public static string OfTransaction(Error error) => error.Code == ErrorCode.TopicAuthorizationFailed
        ? $"{error.Reason.TrimEnd('.')}. Grant the Write ACL on the topic."
        : error.Reason;
}
