using System.Net;
using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Integration;

/// <summary>Runs the sample application as a process. Users copy this sample to embed a node.</summary>
public class SampleTests
{
    private const string Readings = SampleApplication.Readings;
    private const string Output = SampleApplication.Output;
    private const int Partitions = 2;
    private const string NodeId = "sample";
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task An_application_with_an_embedded_node_runs_its_module_its_route_and_its_actor()
    {
        using var folder = new TestFolder();
        using var broker = StartBroker();
        using var producer = new SourceProducer(broker.BootstrapServers, Partitions);
        using var sample = Start(broker, folder);
        using var http = await SampleApplication.ConnectAsync(sample);

        await producer.SendAsync(Readings, null, """[{"stationId":"S1","powerKw":500}]""");
        await sample.LineAsync(line => line.Contains("Station S1 uses 125% of its grid connection.", StringComparison.Ordinal), Limit);
        var station = JsonNode.Parse(await http.GetStringAsync("/stations/S1"))!;
        station["states"]!["grid_load"]!["Kw"]!.GetValue<double>().ShouldBe(500);
        station["outcomes"]!["grid_load"]!["result"]!["load"]!.GetValue<double>().ShouldBe(1.25);
        (await http.GetAsync("/stations/S2")).StatusCode.ShouldBe(HttpStatusCode.NotFound);

        sample.Send(Signal.Terminate);
        (await sample.ExitAsync(Limit)).ShouldBe(0, sample.State());
        sample.Output.ShouldContain("NodeStopped");
    }

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task An_application_exits_with_a_failure_when_its_node_cannot_continue()
    {
        using var folder = new TestFolder();
        using var broker = StartBroker();
        using var sample = Start(broker, folder);
        await sample.LineAsync(line => line.Contains("Application started", StringComparison.Ordinal), Limit);
        await using (var store = new SqliteCheckpointStore(folder.File("node.db")))
        {
            await store.OpenAsync("analytics", 16, CancellationToken.None);
            // Only a node with a heartbeat row can be fenced.
            await Wait.UntilAsync(async () => (await store.ReadNodesAsync(CancellationToken.None)).Count > 0, Limit, sample.State);
            await store.FenceNodeAsync(NodeId, "a test", CancellationToken.None);
        }

        (await sample.ExitAsync(Limit)).ShouldBe(1, sample.State());
        sample.Output.ShouldContain("The node stopped because of a failure: ");
    }

    private static EmbeddedBroker StartBroker() => EmbeddedBroker.Start(
        topics: new Dictionary<string, int> { [Readings] = Partitions, [Output] = Partitions, ["analytics.dead-letters"] = Partitions,
            ["analytics.replays"] = Partitions });

    private static AnalyticsProcess Start(EmbeddedBroker broker, TestFolder folder) =>
        SampleApplication.Start(folder, $"kafka.bootstrapServers={broker.BootstrapServers}", $"store.path={folder.File("node.db")}", $"nodeId={NodeId}");
}
