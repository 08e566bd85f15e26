using Analytics.Actors.Core.Shards;

namespace Analytics.Actors.Core.Relay;

/// <summary>Send a message to another node, without waiting. Release the run of a <see cref="StreamedRun"/> once it is encoded or dropped.</summary>
internal sealed record SendToPeer(string Peer, RelayMessage Message) : NodeEffect;

/// <summary>Notifies the host that this node fetches a partition from Kafka although another node should relay it.</summary>
internal sealed record StreamFellBack(TopicPartition Partition, string Peer, FallbackReason Reason) : NodeEffect;

/// <summary>Why a node has stopped using a stream.</summary>
internal enum FallbackReason
{
    /// <summary>The relay refused or ended the subscription, usually because this node is behind.</summary>
    Ended,

    /// <summary>The connection was lost.</summary>
    Disconnected,

    /// <summary>The relay did not answer, or its heartbeats stopped.</summary>
    Silent,

    /// <summary>A run is missing from the stream, or does not fit the subscription.</summary>
    Gap,

    /// <summary>The log has new records, but the relay's fetch does not advance, or its backlog keeps growing.</summary>
    Stalled,
}
