using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>A broker and a database for nodes with the views availability and attempts. Frames get the record timestamps that a test gives them.</summary>
internal sealed class ChargerCluster : IAsyncDisposable
{
    public const string Topic = "frames";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("fleet-");
    private readonly List<LiveNode> nodes = [];
    private readonly List<(DateTimeOffset Time, string Charger, string Frame)> frames = [];
    private readonly EmbeddedBroker broker;
    private readonly PartitionProducer producer;
    private int calls;

    /// <param name="sites">The entries of a lookup from chargers to sites, or null if each charger is a station.</param>
    /// <param name="fleet">The section <c>fleet</c>, or null.</param>
    /// <param name="pipeline">Replaces the pipeline that the other arguments describe.</param>
    public ChargerCluster(string offlineAfter = "12h", string? sites = null, string? fleet = null, PipelineConfiguration? pipeline = null)
    {
        Pipeline = pipeline ?? PipelineOf(offlineAfter, sites, fleet);
        broker = LiveNode.StartBroker(Pipeline);
        producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
    }

    public PipelineConfiguration Pipeline { get; }

    public IReadOnlyList<LiveNode> Nodes => nodes;

    /// <summary>The time that the ages of frames refer to, in whole seconds.</summary>
    public DateTimeOffset Now { get; } = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds());

    public static PipelineConfiguration PipelineOf(string offlineAfter = "12h", string? sites = null, string? fleet = null)
    {
        var station = sites is null ? "" : """, "station": { "lookup": "sites", "by": "charger" }""";
        var tables = fleet is null ? "" : $"\"fleet\": {fleet},";
        var lookups = sites is null ? "" : $$""" "lookups": { "sites": { "entries": {{sites}} } },""";
        return PipelineFiles.Valid($$"""
            { "timeZone": "Europe/Berlin", {{lookups}} {{tables}}
              "topics": {
                "UP": { "source": "frames", "ocpp": "availability", "offlineAfter": "{{offlineAfter}}", "start": "earliest" {{station}} },
                "TRIES": { "source": "frames", "ocpp": "attempts", "start": "earliest" {{station}} } },
              "modules": {} }
            """);
    }

    public long MsAgo(double hours) => Now.AddHours(-hours).ToUnixTimeMilliseconds();

    public NodeOptions Options(string name = "node-1") => LiveNode.Options(broker.BootstrapServers, folder.FullName) with
    {
        NodeId = name, Checkpoint = new CheckpointOptions { IdleMs = 100 },
    };

    public async Task<LiveNode> StartAsync(NodeOptions? options = null)
    {
        var node = new LiveNode(options ?? Options(), Pipeline);
        nodes.Add(node);
        await node.StartAsync();
        await node.WaitReadyAsync();
        return node;
    }

    public void Status(double hoursAgo, string charger, int gun, string status, string errorCode = "NoError") => Call(
        hoursAgo, charger, "StatusNotification",
        new JsonObject { ["connectorId"] = gun, ["status"] = status, ["errorCode"] = errorCode, ["timestamp"] = Now.AddHours(-hoursAgo).ToString("O") });

    /// <summary>Adds an attempt of three minutes in which no transaction starts.</summary>
    public void FailedAttempt(double hoursAgo, string charger, int gun)
    {
        Status(hoursAgo, charger, gun, "Preparing");
        Status(hoursAgo - 0.05, charger, gun, "Available");
    }

    public void Add(DateTimeOffset time, string charger, string frame) => frames.Add((time, charger, frame));

    public void Heartbeat(double hoursAgo, string charger) => Call(hoursAgo, charger, "Heartbeat", []);

    /// <summary>Sends the frames that were added, in time order.</summary>
    public async Task SendAsync()
    {
        var sending = frames.OrderBy(frame => frame.Time).Select(async frame => await producer.SendAsync(
            new TopicPartition(Topic, 0), Encoding.UTF8.GetBytes(frame.Frame), Encoding.UTF8.GetBytes(frame.Charger),
            timestampMs: frame.Time.ToUnixTimeMilliseconds())).ToList();
        frames.Clear();
        (await Task.WhenAll(sending)).ShouldAllBe(outcome => outcome.Result == SendResult.Sent);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in nodes) await node.DisposeAsync();
        producer.Dispose();
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    private void Call(double hoursAgo, string charger, string action, JsonObject payload) =>
        frames.Add((Now.AddHours(-hoursAgo), charger, new JsonArray(2, $"m{++calls}", action, payload).ToJsonString()));
}

/// <summary>A node with five chargers that have been observed for 100 hours. It passivates them after a second.</summary>
public sealed class FleetFixture : IAsyncLifetime
{
    internal const string Markup = "<img src=x onerror=alert(1)>";

    internal ChargerCluster Cluster { get; } = new();

    internal LiveNode Node { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        foreach (var charger in new[] { "good", "faulted", "flaky", "quiet", Markup })
        {
            Cluster.Status(100, charger, 1, "Available");
            for (var hours = 99; hours >= 0; hours--)
                if (charger != "quiet" || hours is >= 40 or <= 20) Cluster.Heartbeat(hours, charger);
        }

        Cluster.Status(100, "faulted", 2, "Available");
        Cluster.Status(72, "faulted", 2, "Unavailable");
        Cluster.Status(50, "faulted", 2, "Faulted", "GroundFailure");
        Cluster.Status(2, Markup, 1, "Faulted", "<script>alert(2)</script>");
        foreach (var hours in new[] { 60, 30, 10 }) Cluster.FailedAttempt(hours, "flaky", 1);
        Cluster.FailedAttempt(5, "quiet", 1);
        Cluster.Status(0, "good", 1, "Reserved");
        await Cluster.SendAsync();

        var options = Cluster.Options();
        Node = await Cluster.StartAsync(options with { Limits = options.Limits with { PassivateAfterSeconds = 1 } });
        await Node.WaitUntilAsync("all frames are in the checkpoints", async () => (await Node.ReadAsync("/api/v1/fleet"))["fleet"] is { } fleet
            && ((int)fleet["guns"]!["occupied"]!, (int)fleet["guns"]!["faulted"]!, (int)fleet["guns"]!["available"]!) == (1, 2, 3)
            && (int)fleet["failed_attempts"]! == 4);
        // A past silence is unknown until the node has compared its positions with the end offsets.
        await Node.WaitUntilAsync("the past silence counts as an outage", async () =>
            (await Node.ReadAsync("/api/v1/fleet?prefix=quiet&uptime_below=1"))["stations"]!.AsArray().Count == 1);
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}
