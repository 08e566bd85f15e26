using System.Collections.Concurrent;

namespace Analytics.Actors.Kafka.Connections;

/// <summary>
/// Watches the connections of the Kafka clients that do a node's work. It finds the faults that <see cref="BrokerSockets"/> cannot, because the peer still
/// acknowledges packets: a proxy whose broker is gone, a frozen broker, or a path that drops only large packets.
/// </summary>
/// <param name="expectedDelay">The part of a wait that does not count as silence. See <see cref="KafkaClientOptions.ExpectedDelay"/>.</param>
internal sealed class ConnectionWatch(TimeProvider time, TimeSpan expectedDelay = default)
{
    /// <summary>A silent connection is reported after this time.</summary>
    public static readonly TimeSpan ReportedAfter = TimeSpan.FromSeconds(10);

    /// <summary>A silent connection is ended after this time, if other connections get responses. A quota delays a response by about half as long.</summary>
    public static readonly TimeSpan EndedAfter = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan ResponsiveFor = TimeSpan.FromSeconds(6);

    private readonly ConcurrentDictionary<IntPtr, TrackedClient> clients = [];
    private volatile IReadOnlyList<ConnectionProgress> connections = [];

    /// <summary>The longest time for which a fetch has waited although its broker responds to other requests. Zero if there is no such fetch.</summary>
    public TimeSpan FetchStalledFor
    {
        get
        {
            var all = connections;
            var responsive = all.Where(IsResponsive).Select(connection => connection.State.Peer).ToHashSet();
            var fetching = all.Where(connection => clients.GetValueOrDefault(connection.Socket.Client) is { Fetches: true });
            return fetching.Where(connection => responsive.Contains(connection.State.Peer)).Select(SilenceOf).DefaultIfEmpty().Max();
        }
    }

    /// <summary>Describes the silent connections, with one sentence for each broker.</summary>
    public IReadOnlyList<string> Problems =>
    [
        .. connections.Where(connection => SilenceOf(connection) >= ReportedAfter).GroupBy(connection => connection.State.Peer).Select(broker =>
            $"The Kafka broker at {broker.Key} has not responded to this node for {(expectedDelay + broker.Max(SilenceOf)).TotalSeconds:0} s "
            + $"(clients: {string.Join(", ", broker.Select(connection => connection.Role).Distinct().Order(StringComparer.Ordinal))}). "
            + "Check the broker, and the firewalls and the MTU of the path to it."),
    ];

    /// <summary>Watches a client until the result is disposed, which must happen before the client is destroyed.</summary>
    /// <param name="client">The result of <see cref="BrokerSockets.IdOf"/>.</param>
    /// <param name="fetches">True for a consumer of records.</param>
    public IDisposable Track(IntPtr client, string role, bool fetches = false) => clients[client] = new TrackedClient(this, client, role, fetches);

    /// <summary>Samples all connections, and ends the dead ones. Call this every few seconds. Calls must not overlap.</summary>
    public void Review()
    {
        foreach (var dead in Review(BrokerSockets.Read(clients.ContainsKey))) BrokerSockets.End(dead);
    }

    /// <summary>Records the samples, and returns the connections that must end.</summary>
    internal List<BrokerSocket> Review(IEnumerable<(BrokerSocket Socket, TcpState State)> samples)
    {
        var now = time.GetTimestamp();
        var before = connections;
        connections = [.. samples.Select(sample => EarlierOf(before, sample.Socket, sample.State).Next(sample.State, now))];
        var isAnyResponsive = connections.Any(IsResponsive);
        return [.. connections.Where(connection => !connection.State.IsConnecting && IsDead(connection, isAnyResponsive)).Select(dead => dead.Socket)];
    }

    private bool IsDead(ConnectionProgress connection, bool isAnyResponsive)
    {
        // The kernel starts its timeout again when a request follows unanswered keepalive probes.
        var isPeerGone = connection.State.UnacknowledgedFor >= BrokerSockets.DeadAfter;
        // If no broker responds, a new connection would not help, and a slow broker must get the time that it needs.
        var isLeftOut = isAnyResponsive && SilenceOf(connection) >= EndedAfter;
        return isPeerGone || isLeftOut;
    }

    private ConnectionProgress EarlierOf(IReadOnlyList<ConnectionProgress> before, BrokerSocket socket, TcpState state)
    {
        if (before.FirstOrDefault(connection => connection.Socket == socket) is { } same) return same;
        // Each attempt to connect has a new socket.
        var attempt = before.FirstOrDefault(other => other.State.IsConnecting && (other.Socket.Client, other.State.Peer) == (socket.Client, state.Peer));
        var role = clients.GetValueOrDefault(socket.Client)?.Role ?? "";
        return new ConnectionProgress(socket, role, new TcpState(state.Peer, 0, 0) { IsConnecting = true }, attempt?.SilentSince);
    }

    private bool IsResponsive(ConnectionProgress connection) => connection.RespondedAt is { } at && time.GetElapsedTime(at) <= ResponsiveFor;

    private TimeSpan SilenceOf(ConnectionProgress connection)
    {
        var waited = connection.SilentSince is { } since ? time.GetElapsedTime(since) : TimeSpan.Zero;
        return waited > expectedDelay ? waited - expectedDelay : TimeSpan.Zero;
    }

    private sealed record TrackedClient(ConnectionWatch Watch, IntPtr Client, string Role, bool Fetches) : IDisposable
    {
        public void Dispose() => Watch.clients.TryRemove(KeyValuePair.Create(Client, this));
    }
}
