using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Relay;

/// <summary>A message between a node that fetches a partition (the relay) and a node that subscribes to it. It may be lost, delayed or repeated.</summary>
internal abstract record RelayMessage;

/// <summary>To the relay: stream a partition from this offset. This replaces the sender's earlier subscription to the partition.</summary>
/// <param name="Id">Identifies the subscription. A subscriber's ids increase.</param>
/// <param name="Fingerprint">See <see cref="SourceOpening.Fingerprint"/>.</param>
/// <param name="Shards">The shards of the subscriber. The set applies to all of its subscriptions.</param>
internal sealed record Subscribe(long Id, TopicPartition Partition, ulong Fingerprint, long From, ShardSet Shards) : RelayMessage;

/// <summary>To the relay: end a subscription.</summary>
internal sealed record Unsubscribe(long Id) : RelayMessage;

/// <summary>To the relay: acknowledges runs, and pauses or resumes subscriptions. A complete demand is also the subscriber's heartbeat.</summary>
/// <param name="ReceivedBytes">The last <c>SentBytes</c> for which the subscriber had room.</param>
/// <param name="IsComplete">True if the lists name all subscriptions. The relay then ends the others.</param>
internal sealed record Demand(long ReceivedBytes, ShardSet Shards, IReadOnlyList<long> Active, IReadOnlyList<long> Paused, bool IsComplete) : RelayMessage;

/// <summary>To the subscriber: the relay serves the subscription.</summary>
internal sealed record SubscriptionAccepted(long Id) : RelayMessage;

/// <summary>To the subscriber: the relay refuses the subscription, or no longer serves it.</summary>
internal sealed record SubscriptionEnded(long Id) : RelayMessage;

/// <summary>To the subscriber: the next run. Whoever holds the message must release the run.</summary>
/// <param name="SentBytes">The total <see cref="RoutedRun.Weight"/> of the runs that the relay has sent to this subscriber, including this one.</param>
/// <param name="Run">The complete run on the relay. On the subscriber, it is the decoded part for <paramref name="Shards"/> and has no opening yet.</param>
internal sealed record StreamedRun(long Id, TopicPartition Partition, ulong Fingerprint, long SentBytes, ShardSet Shards, RoutedRun Run) : RelayMessage;

/// <summary>To the subscriber: the relay's heartbeat, which lists all subscriptions that it serves.</summary>
internal sealed record RelayStatus(long SentBytes, IReadOnlyList<StreamStatus> Streams) : RelayMessage;

/// <summary>The progress of one subscription on the relay.</summary>
/// <param name="SentTo">The offset up to which runs were sent.</param>
/// <param name="FetchedTo">The offset that the relay's fetch has reached. It is lower while the fetch serves another node that lags.</param>
internal readonly record struct StreamStatus(long Id, long SentTo, long FetchedTo);
