using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Relay;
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
/// An executor has emitted <see cref="ReadSource"/>, <see cref="PauseSource"/>, <see cref="StopSource"/>, <see cref="AnnounceShard"/> or
/// <see cref="AbandonShard"/>. The effects of one executor must arrive in order.
/// </summary>
internal sealed record ExecutorRequested(int Executor, NodeEffect Request) : HubMessage;

/// <summary>A Kafka consumer has fetched a run. The hub owns the run and releases it.</summary>
internal sealed record RunFetched(RoutedRun Run, FetchStream Stream) : HubMessage;

/// <summary>The nodes that can relay for each other, including this one, in the same order on every node.</summary>
/// <param name="Self">The name of this node.</param>
internal sealed record PeersChanged(string Self, IReadOnlyList<string> Peers) : HubMessage;

/// <summary>A connection to a node was lost, or could not be established.</summary>
internal sealed record PeerDisconnected(string Peer) : HubMessage;

/// <summary>A message from another node has arrived.</summary>
internal sealed record PeerMessageArrived(string Peer, RelayMessage Message) : HubMessage;

/// <summary>The brokers have reported the log end offsets of <see cref="FetchHub.Streamed"/>. The host asks them every few seconds.</summary>
internal sealed record StreamEndsSeen(IReadOnlyDictionary<TopicPartition, long> Ends) : HubMessage;

/// <summary>An executor's mailbox is full, or all mailboxes have room again. A congested hub does not acknowledge streamed runs.</summary>
internal sealed record CongestionChanged(bool IsCongested) : HubMessage;

/// <summary>A clock tick at or after <see cref="FetchHub.NextDueMs"/>.</summary>
internal sealed record HubTimePassed : HubMessage;

/// <summary>Post a run to an executor, without waiting. The executor releases the run; release it if the executor has ended.</summary>
internal sealed record DeliverRun(int Executor, RunArrived Arrived) : NodeEffect;
