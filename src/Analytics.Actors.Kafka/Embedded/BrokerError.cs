namespace Analytics.Actors.Kafka.Embedded;

/// <summary>Kafka protocol error codes that are useful to inject into an embedded broker. Any other code can be cast to this type.</summary>
internal enum BrokerError
{
    /// <summary>The broker closes the connection without a response.</summary>
    Transport = -195,

    /// <summary>No error. Use it to let one request succeed between failing requests.</summary>
    None = 0,
    OffsetOutOfRange = 1,
    CorruptMessage = 2,
    UnknownTopicOrPartition = 3,
    LeaderNotAvailable = 5,
    NotLeaderForPartition = 6,
    RequestTimedOut = 7,
    MessageTooLarge = 10,
    CoordinatorLoadInProgress = 14,
    CoordinatorNotAvailable = 15,
    NotCoordinator = 16,
    InvalidTopic = 17,
    NotEnoughReplicas = 19,
    NotEnoughReplicasAfterAppend = 20,
    IllegalGeneration = 22,
    UnknownMemberId = 25,
    RebalanceInProgress = 27,
    TopicAuthorizationFailed = 29,
    GroupAuthorizationFailed = 30,
    ClusterAuthorizationFailed = 31,
    InvalidTimestamp = 32,
    KafkaStorageError = 56,
    FencedInstanceId = 82,
    InvalidRecord = 87,
}
