namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Provides relay connections on the cluster port. They use the cluster's TLS, but never share a TCP connection with Akka, so that records cannot
/// delay its heartbeats.
/// </summary>
internal sealed class RelayTransport(NodeTls tls) : IRelayTransport
{
    private readonly Lock gate = new();
    private readonly TaskCompletionSource<Action<Stream>> acceptor = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile RelayMembers members = RelayMembers.None;
    private Action? changed;

    public NodeTls Tls => tls;

    public RelayMembers Members => members;

    public void Attach(Action changed, Action<Stream> accept)
    {
        lock (gate) this.changed = changed;
        acceptor.SetResult(accept);
    }

    public async Task<Stream> ConnectAsync(string member, CancellationToken cancellation)
    {
        var stream = await tls.ConnectAsync(ClusterSystem.AddressOf(member), NodeTls.RelayProtocol, cancellation).ConfigureAwait(false);
        if (stream.NegotiatedApplicationProtocol == NodeTls.RelayProtocol) return stream;
        await stream.DisposeAsync().ConfigureAwait(false);
        throw new IOException("The node at this address does not accept relay connections.");
    }

    /// <summary>Hands an inbound connection to the relay. A node is a member before its relay has started, so the connection may have to wait.</summary>
    public async Task AcceptAsync(Stream stream, CancellationToken cancellation)
    {
        try
        {
            (await acceptor.Task.WaitAsync(cancellation).ConfigureAwait(false))(stream);
        }
        catch (OperationCanceledException)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Begins a new incarnation of this node. Later updates from earlier incarnations are ignored.</summary>
    public void Begin(string self)
    {
        lock (gate) Publish(new RelayMembers(self, []));
    }

    public void Update(string self, IReadOnlyList<string> nodes)
    {
        lock (gate)
        {
            if (members.Self == self && !members.Nodes.SequenceEqual(nodes)) Publish(new RelayMembers(self, nodes));
        }
    }

    private void Publish(RelayMembers next)
    {
        members = next;
        changed?.Invoke();
    }
}
