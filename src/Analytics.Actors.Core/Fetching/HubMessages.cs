using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Fetching;

/// <summary>An event that the host passes to the node's <see cref="FetchHub"/>.</summary>
internal abstract record HubMessage;

/// <summary>A partition was opened. The hub must receive this before any executor receives the same opening in <see cref="SourceOpened"/>.</summary>
internal sealed record PartitionOpened(SourceOpening Opening) : HubMessage;

/// <summary>See <see cref="SourceClosed"/>.</summary>
internal sealed record PartitionClosed(TopicPartition Partition) : HubMessage;

/// <summary>
/// An executor has emitted <see cref="ReadSource"/>, <see cref="PauseSource"/> or <see cref="StopSource"/>. Its effects must arrive in order.
/// </summary>
internal sealed record ExecutorRequested(int Executor, NodeEffect Request) : HubMessage;

/// <summary>A Kafka consumer has fetched a run. The hub owns the run and releases it.</summary>
internal sealed record RunFetched(RoutedRun Run, FetchStream Stream) : HubMessage;

/// <summary>A clock tick at or after <see cref="FetchHub.NextDueMs"/>.</summary>
internal sealed record HubTimePassed : HubMessage;

/// <summary>Post a run to an executor, without waiting. The executor releases the run; release it if the executor has ended.</summary>
internal sealed record DeliverRun(int Executor, RunArrived Arrived) : NodeEffect;
