using Analytics.Actors.Core.Relay;

namespace Analytics.Actors.Node.Relay;

/// <summary>Carries relay messages between the nodes of a cluster. Delivery is best effort.</summary>
internal interface IRelayNetwork
{
    /// <summary>Starts reporting to the listener.</summary>
    void Start(IRelayListener listener);

    /// <summary>
    /// Queues a message and connects if necessary. This never blocks and never calls the listener, because the caller holds a lock. The network
    /// releases the run of a <see cref="StreamedRun"/>.
    /// </summary>
    void Send(string peer, RelayMessage message);
}

/// <summary>Receives the events of an <see cref="IRelayNetwork"/>, on any thread. The methods do not block.</summary>
internal interface IRelayListener
{
    /// <param name="self">The name of this node in <paramref name="peers"/>.</param>
    /// <param name="peers">The nodes that can relay for each other, including this one, in the same order on every node.</param>
    void PeersChanged(string self, IReadOnlyList<string> peers);

    /// <summary>Messages from or to this node may have been lost.</summary>
    void Disconnected(string peer);

    /// <summary>The messages of one connection arrive in order. The listener releases the run of a <see cref="StreamedRun"/>.</summary>
    void Received(string peer, RelayMessage message);
}
