using System.Buffers;
using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Relay;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Simulates the connections between the fetch hubs, and the list of peers that each hub receives. Messages pass through the production codecs. They
/// can be lost, delayed, repeated and reordered, and a connection can break with or without notice.
/// </summary>
internal sealed class RelayNetwork(Cluster cluster)
{
    private readonly Dictionary<(int From, int To), Connection> connections = [];
    private readonly ArrayBufferWriter<byte> buffer = new();

    private World World => cluster.World;

    private IEnumerable<SimulatedProcess> Members => cluster.Alive.Where(process => process.Hub.CanRelay && !process.IsExpelled);

    /// <summary>Describes each partition that a node with shards fetches itself, although it can reach the relay of that partition.</summary>
    public IEnumerable<string> MissingStreams =>
        from process in Members
        where process.Executors.Running.Any()
        let peers = new RelayPeers(process.Hub.Name, [.. Members.Select(member => member.Hub.Name).Order(StringComparer.Ordinal)])
        from partition in cluster.Sources.Except(process.Hub.Streamed)
        from relay in Members
        where process.Hub.OpeningOf(partition) is { } opening && peers.RelayOf(opening) == relay.Hub.Name
            && World.NowMs >= Math.Max(Between(process.Node, relay.Node).BlockedUntilMs, Between(relay.Node, process.Node).BlockedUntilMs)
        select $"{process.Name} does not stream {partition} from {relay.Name}";

    /// <summary>Each hub receives the new list of peers, but not all at the same time.</summary>
    public void MembersChanged()
    {
        foreach (var process in cluster.Alive.Where(process => process.Hub.CanRelay))
            World.After(World.Between(1, World.Chance(cluster.Faults.PeersLate) ? 4_000 : 30), () => SendPeers(process, _ => true));
    }

    /// <summary>A process has a new name. Its hub learns the name before the process uses it.</summary>
    public void Rejoined(SimulatedProcess process)
    {
        if (process.Hub.CanRelay) SendPeers(process, _ => true);
        MembersChanged();
    }

    /// <summary>Gives one hub an incomplete list of peers for some time, so that it disagrees with the others about who fetches.</summary>
    public void Misinform(SimulatedProcess process, long forMs)
    {
        if (!process.Hub.CanRelay) return;
        SendPeers(process, peer => peer == process || World.Chance(0.5));
        World.After(forMs, () => SendPeers(process, _ => true));
    }

    /// <summary>The connections of a crashed process are reset, unless its machine has disappeared with it.</summary>
    public void Crashed(SimulatedProcess crashed)
    {
        if (!World.Chance(cluster.Faults.CrashUnnoticed))
        {
            foreach (var process in Members) Disconnect(process, crashed.Hub.Name);
        }

        MembersChanged();
    }

    /// <summary>Resets the connection between two processes. Messages in flight are lost, and both sides are notified.</summary>
    public void Break(SimulatedProcess one, SimulatedProcess other)
    {
        World.Note($"the relay connection between {one.Name} and {other.Name} breaks");
        foreach (var (from, to) in new[] { (one, other), (other, one) })
        {
            Between(from.Node, to.Node).Resets++;
            if (from.Hub.CanRelay) Disconnect(from, to.Hub.Name);
        }
    }

    /// <summary>Discards all messages in one direction without notice, as a firewall does. The end of the fault phase does not lift this.</summary>
    public void Block(int from, int to, long forMs)
    {
        World.Note($"relay messages from node {from} to node {to} are discarded for {forMs} ms");
        var connection = Between(from, to);
        connection.BlockedUntilMs = Math.Max(connection.BlockedUntilMs, World.NowMs + forMs);
    }

    public void Send(SimulatedProcess from, string peer, RelayMessage message)
    {
        World.Log(() => $"{from.Name} to {peer}: {Describe(message)}");
        buffer.ResetWrittenCount();
        RelayCodec.Write(message, buffer);
        if (message is StreamedRun streamed)
        {
            cluster.Checkers.Streams.Sent(from, peer, streamed);
            if (!cluster.Bug.KeepsSentRuns) streamed.Run.Release();
        }

        var faults = cluster.Faults;
        if (cluster.Alive.FirstOrDefault(process => process.Hub.Name == peer) is not { } to)
        {
            if (!World.Chance(faults.CrashUnnoticed)) Disconnect(from, peer);
            return;
        }

        var connection = Between(from.Node, to.Node);
        if (World.NowMs < connection.BlockedUntilMs || World.Chance(faults.StreamLost)) return;
        var (bytes, sender, resets) = (buffer.WrittenSpan.ToArray(), from.Hub.Name, connection.Resets);
        void Arrive()
        {
            if (connection.Resets == resets && to.Hub.Name == peer) to.Post(() => Receive(to, sender, bytes));
        }

        if (World.Chance(faults.StreamOvertaken)) World.After(World.Between(5, World.Chance(0.2) ? 8_000 : 600), Arrive);
        else connection.Order.After(World.Between(1, World.Chance(faults.StreamSlow) ? 1_500 : 5), Arrive);
        if (World.Chance(faults.StreamTwice)) World.After(World.Between(1, 3_000), Arrive);
    }

    private void Receive(SimulatedProcess to, string sender, byte[] bytes)
    {
        var chunk = RecordChunk.Rent(bytes.Length, 1);
        var message = RelayCodec.Read(chunk.Add(bytes), cluster.Bug.ReleasesFramesEarly ? null : chunk);
        if (cluster.Bug.ReleasesFramesEarly) chunk.Release();
        if (message is StreamedRun) cluster.Checkers.Buffers.Rented(to, chunk);
        to.Hub.Handle(new PeerMessageArrived(sender, message));
    }

    private void Disconnect(SimulatedProcess process, string peer) => World.After(World.Between(1, 20), () => process.Hub.Handle(new PeerDisconnected(peer)));

    private void SendPeers(SimulatedProcess process, Func<SimulatedProcess, bool> isKnown) => process.Post(() =>
    {
        List<string> peers = process.IsExpelled ? [] : [.. Members.Where(isKnown).Select(member => member.Hub.Name).Order(StringComparer.Ordinal)];
        World.Log(() => $"{process.Name} has the peers {string.Join(", ", peers)}");
        process.Hub.Handle(new PeersChanged(process.Hub.Name, peers));
    });

    private Connection Between(int from, int to)
    {
        if (!connections.TryGetValue((from, to), out var connection)) connections.Add((from, to), connection = new Connection(new OrderedChannel(World)));
        return connection;
    }

    private static string Describe(RelayMessage message) => message switch
    {
        StreamedRun run => $"run {run.Run.From} to {run.Run.To} of {run.Partition} for shards {run.Shards}, subscription {run.Id}, {run.SentBytes} bytes sent",
        Subscribe request => $"subscription {request.Id} to {request.Partition} from {request.From} for shards {request.Shards}",
        Demand demand => $"{demand.ReceivedBytes} bytes received, shards {demand.Shards}, active {string.Join(',', demand.Active)}, "
            + $"paused {string.Join(',', demand.Paused)}{(demand.IsComplete ? ", complete" : "")}",
        RelayStatus status => $"status {string.Join(", ", status.Streams.Select(stream => $"{stream.Id}: {stream.SentTo} of {stream.FetchedTo}"))}",
        _ => message.ToString(),
    };

    /// <summary>One direction of the connection between two nodes.</summary>
    private sealed record Connection(OrderedChannel Order)
    {
        public int Resets { get; set; }
        public long BlockedUntilMs { get; set; }
    }
}
