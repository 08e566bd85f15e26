using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Manual;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Runs the job of the tutorial "Share a grid limit" on a backlog, and compares its commands with those of <c>analytics trace</c>.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class GridTutorialTests(SharedKafka kafka)
{
    // While this file exists, the sites are slow, so that the backlog lasts until the kill.
    private const string Throttle = """


        def throttled_site(site_id, data, call):
            import pathlib, time
            if pathlib.Path(__file__).with_name("slow").exists():
                time.sleep(0.2)
            site(site_id, data, call)
        """;

    [RealKafkaFact]
    public async Task Three_nodes_send_the_commands_of_trace_through_a_backlog_and_a_kill()
    {
        var files = ManualPage.Parse(ManualPage.Read("docs/grid-tutorial.md")).OfType<FileStep>().ToDictionary(file => file.Path, file => file.Content);
        var pipeline = JsonNode.Parse(files["pipeline.json"], documentOptions: new() { CommentHandling = JsonCommentHandling.Skip })!;
        pipeline["modules"]!["site"]!["code"] = "python:grid:throttled_site";
        await using var backlog = await BacklogCluster.CreateAsync(kafka.Server, pipeline, $"store.url={await SharedPostgreSql.CreateDatabaseAsync()}");
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(backlog.Modules).FullName, "grid.py"), files["modules/grid.py"] + Throttle);
        var records = Records();
        var cluster = backlog.Cluster;
        var traced = await BacklogTrace.RunAsync(cluster.Pipeline, records);
        traced.Count.ShouldBeGreaterThan(records.Count);
        traced.ShouldContain(command => command.Number("limitKw") == 0);

        backlog.Send(records);
        var slow = Path.Combine(backlog.Modules, "slow");
        await File.WriteAllTextAsync(slow, "");
        Cluster.ClusterNode[] nodes = [cluster.StartNode("node-1"), cluster.StartNode("node-2"), cluster.StartNode("node-3")];
        await cluster.SettledAsync(BacklogCluster.Limit, nodes);
        await Wait.UntilAsync(
            async () => backlog.Results().Count > 0 && (await nodes[1].MetricAsync("data_analysis_module_items_total")).Sum() > 0,
            BacklogCluster.Limit, () => $"there are commands, and node-2 has sent items; {cluster.State()}");
        await nodes[1].EndAsync(Signal.Kill);
        backlog.Results().Count.ShouldBeLessThan(traced.Count);
        File.Delete(slow);

        await backlog.VerifyAsync(new TraceComparison(traced, new HashSet<string>()).Faults);
    }

    // 24 chargers at 6 sites and 2 transformers. Some readings share their time, some chargers fall silent, and some move to another site.
    private static List<BacklogRecord> Records()
    {
        var random = new Random(140);
        var time = BacklogRecord.End.AddHours(-1);
        List<BacklogRecord> records = [];
        for (var count = 0; count < 600; count++)
        {
            time = time.AddSeconds(random.Next(3));
            if (count % 100 < 2) records.Add(Record("GRID", $"T{count % 2}", new { stationId = $"T{count % 2}", gridKw = random.Next(100, 300) }));
            var charger = random.Next(24);
            var site = (charger < 3 && count > 300 ? charger + 2 : charger) % 6;
            var reading = new { stationId = $"C{charger}", site = $"S{site}", transformer = $"T{site % 2}", demandKw = random.Next(1, 60) };
            records.Add(Record("METERS", reading.stationId, reading));
        }
        // For equal timestamps, a node takes the topics in the order of their declarations, and then the partitions.
        return [.. records.OrderBy(record => (record.TimestampMs, record.Topic == "GRID", record.Partition))];

        BacklogRecord Record(string topic, string key, object value) => BacklogRecord.Keyed(topic, time, key, JsonSerializer.Serialize(value));
    }
}
