using System.Buffers;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Node.Relay;
using Analytics.Actors.Tests.CoreRules;
using Analytics.Actors.Tests.Http;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Pipeline;

namespace Analytics.Actors.Tests.Relay;

/// <summary>Builds relay messages with real runs.</summary>
internal static class RelaySamples
{
    public static readonly TopicPartition Source = new(SmallPipelines.Meters, 3);
    public static readonly ShardSet AllShards = new([0, 1, 2, 3]);

    public static readonly ShardSettings Settings = new()
    {
        Pipeline = PipelineFiles.Valid(SmallPipelines.OneModule()), Group = "g", ShardCount = 4, StoreId = "c0decafe0123",
    };

    /// <summary>Returns a run of one record, and the chunk that is released with the run.</summary>
    public static (StreamedRun Message, RecordChunk Chunk) Run(long id, string value, ShardSet? shards = null)
    {
        var bytes = Encoding.UTF8.GetBytes(value);
        var chunk = RecordChunk.Rent(bytes.Length, 1);
        var opening = new SourceOpening(Source, 0, 0, 0, null, new SourceRules(Source, 0, [new RulesFrom(0, 0)]));
        List<RoutedRun> runs = [];
        new RunBuilder(_ => Settings).Read(opening, id, [new LogRecord(Source, id, 1_000, chunk.Add(bytes), Chunk: chunk)], id + 1, id + 1, runs);
        return (new StreamedRun(id, Source, 9, 100, shards ?? AllShards, runs.Single()), chunk);
    }

    /// <summary>Returns a record of one station with slightly more than the given size.</summary>
    public static string Padded(int bytes) => $$"""[{"stationId":"S1","value":1,"padding":"{{new string('x', bytes)}}"}]""";

    public static byte[] Encode(RelayMessage message)
    {
        var output = new ArrayBufferWriter<byte>();
        RelayCodec.Write(message, output);
        return output.WrittenSpan.ToArray();
    }
}

/// <summary>An event that a relay network has reported. A received message is kept in its encoded form, because its run is released at once.</summary>
internal sealed record RelayEvent(string Kind, string Peer, byte[]? Message = null, IReadOnlyList<string>? Peers = null);

/// <summary>A started relay network that records what it reports.</summary>
internal sealed class RelayEndpoint : IRelayListener, IAsyncDisposable
{
    // Timeouts that a busy machine does not reach, and pauses that do not slow a test down.
    public static readonly RelayLimits TestLimits = RelayLimits.For(RelaySamples.Settings.RecordBytesMax) with
    {
        HandshakeTimeout = Waiting.Timeout, WriteTimeout = Waiting.Timeout, BackoffMin = TimeSpan.FromMilliseconds(5),
        BackoffMax = TimeSpan.FromMilliseconds(50), MismatchPause = TimeSpan.FromMilliseconds(20),
    };

    private readonly Meter meter = new("relay-tests");
    private readonly IRelayTransport transport;

    public RelayEndpoint(IRelayTransport transport, RelayLimits? limits = null, string compatibility = "same")
    {
        (this.transport, Compatibility, Metrics) = (transport, compatibility, new RelayMetrics(meter));
        Network = new RelayNetwork(new RelayContext(transport, () => Compatibility, limits ?? TestLimits, Metrics, Log, TimeProvider.System));
        Network.Start(this);
    }

    public string Name => transport.Members.Self;
    public string Compatibility { get; set; }
    public RelayNetwork Network { get; }
    public RelayMetrics Metrics { get; }
    public LogLines Log { get; } = new();
    public EventLog<RelayEvent> Events { get; } = new();

    public IReadOnlyList<byte[]> Messages => [.. Events.All.Select(seen => seen.Message).OfType<byte[]>()];

    /// <summary>Waits until the latest report names exactly these nodes.</summary>
    public Task AwaitPeersAsync(params string[] nodes) =>
        Events.WaitUntil(all => all.LastOrDefault(seen => seen.Kind == "peers")?.Peers!.SequenceEqual(nodes.Order(StringComparer.Ordinal)) == true);

    public Task AwaitMessagesAsync(int count) => Events.WaitUntil(all => all.Count(seen => seen.Kind == "message") >= count);

    public Task AwaitDisconnectedAsync(string peer) => Events.WaitFor(seen => seen.Kind == "disconnected" && seen.Peer == peer);

    /// <summary>Sends a message until it arrives, as the hub does after a reconnect.</summary>
    public Task ReachAsync(RelayEndpoint other)
    {
        var before = other.Messages.Count;
        return Waiting.UntilAsync(
            () =>
            {
                Network.Send(other.Name, new Unsubscribe(1));
                return Task.FromResult(other.Messages.Count > before);
            },
            () => Task.FromResult(string.Join('\n', Log.All)));
    }

    void IRelayListener.PeersChanged(string self, IReadOnlyList<string> peers) => Events.Add(new RelayEvent("peers", self, Peers: peers));

    void IRelayListener.Disconnected(string peer) => Events.Add(new RelayEvent("disconnected", peer));

    void IRelayListener.Received(string peer, RelayMessage message)
    {
        var bytes = RelaySamples.Encode(message);
        SendQueue.Release(message);
        Events.Add(new RelayEvent("message", peer, bytes));
    }

    public async ValueTask DisposeAsync()
    {
        await Network.DisposeAsync();
        meter.Dispose();
    }
}

/// <summary>A relay transport on loopback TCP without TLS, whose membership the test sets.</summary>
internal sealed class LoopbackTransport : IRelayTransport, IDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private Action? changed;

    public LoopbackTransport(string label)
    {
        listener.Start();
        Members = new RelayMembers($"{label}@{((IPEndPoint)listener.LocalEndpoint).Port}", []);
    }

    public RelayMembers Members { get; private set; }

    public string Name => Members.Self;

    /// <summary>The connections that other nodes have opened.</summary>
    public EventLog<Stream> Accepted { get; } = new();

    public static void Join(params LoopbackTransport[] all)
    {
        foreach (var transport in all) transport.See(all);
    }

    public void See(params LoopbackTransport[] all)
    {
        Members = Members with { Nodes = [.. all.Select(transport => transport.Name).Order(StringComparer.Ordinal)] };
        changed?.Invoke();
    }

    public void Attach(Action changed, Action<Stream> accept)
    {
        this.changed = changed;
        _ = AcceptAsync(accept);
    }

    public async Task<Stream> ConnectAsync(string member, CancellationToken cancellation)
    {
        var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, int.Parse(member.Split('@')[1], CultureInfo.InvariantCulture), cancellation);
        return client.GetStream();
    }

    public void Dispose()
    {
        listener.Dispose();
        foreach (var stream in Accepted.All) stream.Dispose();
    }

    private async Task AcceptAsync(Action<Stream> accept)
    {
        try
        {
            while (true)
            {
                var stream = new NetworkStream(await listener.AcceptSocketAsync(), ownsSocket: true);
                Accepted.Add(stream);
                accept(stream);
            }
        }
        catch (Exception ended) when (NodeTls.IsConnectionError(ended))
        {
            // The test has ended.
        }
    }
}

/// <summary>Helpers for tests that take the place of a node on a connection.</summary>
internal static class RelayStreams
{
    /// <summary>Waits until the other side has closed the connection, and returns the number of bytes that it has sent before.</summary>
    public static async Task<long> EndOfAsync(Stream stream)
    {
        var total = 0L;
        try
        {
            while (await stream.ReadAsync(new byte[4096]).AsTask().WaitAsync(Waiting.Timeout) is var count and > 0) total += count;
        }
        catch (IOException)
        {
            // A reset closes the connection too.
        }

        return total;
    }

    public static Task AwaitReleasedAsync(IReadOnlyCollection<RecordChunk> chunks) => Waiting.UntilAsync(
        () => Task.FromResult(chunks.All(chunk => chunk.Held == 0)), () => Task.FromResult($"{chunks.Count(chunk => chunk.Held > 0)} runs are not released"));
}
