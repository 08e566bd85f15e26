using System.Threading.Channels;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Relay;

/// <summary>
/// Connects this node to every cluster member that can relay, and reports the compatible members to the listener. One task applies all changes of the
/// membership, so the reports arrive in order and no lock is held while the listener runs.
/// </summary>
internal sealed class RelayNetwork(RelayContext context) : IRelayNetwork, IAsyncDisposable
{
    private readonly Channel<bool> changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly CancellationTokenSource stopping = new();

    // Senders use the newest peers. Inbound connections wait until the listener knows those peers too.
    private volatile Roster current = new("", []), reported = new("", []);
    private Task running = Task.CompletedTask;

    public void Start(IRelayListener listener)
    {
        context.Transport.Attach(Refresh, stream => _ = Task.Run(() => AcceptAsync(stream)));
        Refresh();
        running = Task.Run(() => RunAsync(listener));
    }

    public void Send(string peer, RelayMessage message)
    {
        if (current.Peers.TryGetValue(peer, out var found) && found.Sender.IsCompatible) found.Sender.Send(message);
        else SendQueue.Release(message);
    }

    /// <summary>Closes all connections and releases the unsent runs. The listener is not called afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        changes.Writer.TryComplete();
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
    }

    private void Refresh() => changes.Writer.TryWrite(true);

    private async Task RunAsync(IRelayListener listener)
    {
        var last = RelayMembers.None;
        try
        {
            await foreach (var _ in changes.Reader.ReadAllAsync().ConfigureAwait(false))
            {
                var members = context.Transport.Members;
                await UpdatePeersAsync(members, listener).ConfigureAwait(false);
                List<string> compatible = [.. members.Nodes.Where(node => node == members.Self || current.Peers[node].Sender.IsCompatible)];
                if (members.Self != last.Self || !compatible.SequenceEqual(last.Nodes)) listener.PeersChanged(members.Self, compatible);
                last = new RelayMembers(members.Self, compatible);
                var previous = reported;
                reported = current;
                previous.Outdated.SetResult();
            }
        }
        finally
        {
            await UpdatePeersAsync(RelayMembers.None, listener).ConfigureAwait(false);
        }
    }

    private async Task UpdatePeersAsync(RelayMembers members, IRelayListener listener)
    {
        var before = current;
        Dictionary<string, RelayPeer> peers = [];
        foreach (var node in members.Nodes.Where(node => node != members.Self))
        {
            peers[node] = before.Self == members.Self && before.Peers.TryGetValue(node, out var kept)
                ? kept
                : new RelayPeer(context, listener, members.Self, node, Refresh);
        }

        current = new Roster(members.Self, peers);
        foreach (var gone in before.Peers.Values.Except(peers.Values)) await gone.DisposeAsync().ConfigureAwait(false);
    }

    private async Task AcceptAsync(Stream stream)
    {
        await using var closed = stream.ConfigureAwait(false);
        var frames = new FrameReader(stream);
        if (await ShakeHandsAsync(stream, frames).ConfigureAwait(false) is { } peer) await peer.ReceiveAsync(frames).ConfigureAwait(false);
    }

    /// <summary>Returns the member that has connected, or null if the connection must be closed. The connecting node logs the reason.</summary>
    private async Task<RelayPeer?> ShakeHandsAsync(Stream stream, FrameReader frames)
    {
        using var timeout = new CancellationTokenSource(context.Limits.HandshakeTimeout, context.Time);
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token, timeout.Token);
        try
        {
            var other = await RelayHello.ReadAsync(frames, closing.Token).ConfigureAwait(false);
            var peer = await FindAsync(other, closing.Token).ConfigureAwait(false);
            var own = new RelayHello(other.To, other.From, context.Compatibility());
            await own.WriteAsync(stream, closing.Token).ConfigureAwait(false);
            return own.Compatibility == other.Compatibility ? peer : null;
        }
        catch (Exception failure) when (failure is InvalidDataException || NodeTls.IsConnectionError(failure))
        {
            return null;
        }
    }

    // The other node may have learned of the new membership first.
    private async Task<RelayPeer> FindAsync(RelayHello hello, CancellationToken cancellation)
    {
        while (true)
        {
            var roster = reported;
            if (roster.Self == hello.To && roster.Peers.TryGetValue(hello.From, out var peer)) return peer;
            await roster.Outdated.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The peers of one incarnation of this node. The dictionary never changes.</summary>
    private sealed record Roster(string Self, Dictionary<string, RelayPeer> Peers)
    {
        public TaskCompletionSource Outdated { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
