using System.Text;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Storage.Sqlite;
using TopicReader = Analytics.Actors.Integration.Support.TopicReader;

namespace Analytics.Actors.Integration;

/// <summary>Runs the sample application as a process. Users copy this sample to embed a node.</summary>
public class SampleTests
{
    private const string Readings = "METER-READINGS";
    private const string Output = "MODULE-OUTPUT-GRID_LOAD";
    private const int Partitions = 2;
    private const string NodeId = "sample";
    private const string Sample = "Analytics.Actors.Sample";
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task An_application_with_an_embedded_node_runs_its_own_module_and_stops_gracefully()
    {
        using var folder = new TestFolder();
        using var broker = StartBroker();
        using var producer = new SourceProducer(broker.BootstrapServers, Partitions);
        await using var uploads = await TopicReader.StartAsync(broker.BootstrapServers, [KeyValuePair.Create(Output, Partitions)]);
        using var sample = Start(broker, folder);
        const string Listening = "Now listening on: ";
        var line = await sample.LineAsync(line => line.Contains(Listening, StringComparison.Ordinal), Limit);
        using var http = new HttpClient { BaseAddress = new Uri(line[(line.IndexOf(Listening, StringComparison.Ordinal) + Listening.Length)..]) };
        await Wait.UntilAsync(async () => (await http.GetAsync("/health")).IsSuccessStatusCode, Limit, () => $"health of the sample, which {sample.State()}");

        await producer.SendAsync(Readings, null, """[{"stationId":"S1","powerKw":100}]""");
        await Wait.UntilAsync(async () => await http.GetStringAsync("/loads") == """{"S1":0.25}""", Limit,
            () => $"the load of the station, from the sample, which {sample.State()}");
        await Wait.UntilAsync(() => uploads.Count > 0, Limit, () => "the upload");
        Encoding.UTF8.GetString(uploads.Records[0].Value).ShouldContain("\"load\":0.25");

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

    private static AnalyticsProcess Start(EmbeddedBroker broker, TestFolder folder)
    {
        // The sample is built with the same configuration as this test, in a sibling folder.
        var built = Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory).Replace("Analytics.Actors.Integration", Sample, StringComparison.Ordinal);
        return AnalyticsProcess.Start(
            Path.GetFullPath(Path.Combine(built, "../../..")),
            [("ANALYTICS__Kafka__BootstrapServers", broker.BootstrapServers), ("ANALYTICS__Store__Path", folder.File("node.db")),
                ("ANALYTICS__NodeId", NodeId)],
            ["--urls", "http://127.0.0.1:0"], program: Path.Combine(built, $"{Sample}.dll"));
    }
}
