using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Tests;
using Npgsql;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Soak;

/// <summary>
/// Runs three nodes with changing stations, deployments, failing calls and questions, and requires that their resources level off.
/// ANALYTICS_SOAK_MINUTES sets the duration.
/// </summary>
[Trait(Suite.Trait, Suite.Timing)]
public sealed class SoakTests(SharedKafka kafka, ITestOutputHelper output) : IClassFixture<SharedKafka>
{
    // The last third of the run may exceed the second third by this share. In the first third, the runtime compiles code and the stores fill.
    private const double GrowthMax = 0.05;

    // The records between a deployment and the next reading.
    private const int RoundRecords = 75;
    private const int ReadingsMin = 9;

    // The defaults would reach their limits only after days.
    private static readonly string[] Limits = ["limits.passivateAfterSeconds=20", "deadLetters.keptPerShard=50", "deadLetters.bytesPerModule=500000"];

    [RealKafkaFact]
    public async Task The_resources_of_three_nodes_level_off()
    {
        var duration = TimeSpan.FromMinutes(TestOptions.Number("ANALYTICS_SOAK_MINUTES", 12));
        var database = await SharedPostgreSql.CreateDatabaseAsync();
        using var temporary = new TestFolder();
        using var project = await SoakProject.CreateAsync();
        await using var cluster = await Cluster.StartOnAsync(
            kafka.Server, SoakProject.EmptyPipeline, readsFeed: false, [$"store.url={database}", "code.deploy=true", .. Limits]);
        cluster.ToleratesPauses = true;
        cluster.VariablesOf = node => [("TMPDIR", Directory.CreateDirectory(temporary.File(node)).FullName)];
        await cluster.SettledAsync(Waiting.Timeout, cluster.StartNode("node-1"), cluster.StartNode("node-2"), cluster.StartNode("node-3"));
        await project.DeployAsync(cluster.Nodes[0], version: 0);
        await using var application = await EmbeddedApplication.StartAsync(
            $"group={Cluster.Group}", $"shards={Cluster.Shards}", $"pipeline={cluster.Pipeline}", $"store.url={database}",
            $"kafka.bootstrapServers={cluster.Bootstrap}");
        using var traffic = new SoakTraffic(cluster, application.Client);
        var resources = new ResourceReader(cluster, temporary.Path, database);

        var log = new TestLog("resources");
        List<Usage[]> readings = [];
        using var ending = new CancellationTokenSource();
        var time = Stopwatch.StartNew();
        var sending = traffic.RunAsync(ending.Token);
        try
        {
            for (var round = 1; time.Elapsed < duration || readings.Count < ReadingsMin; round++)
            {
                var node = cluster.Nodes[round % cluster.Nodes.Count];
                await project.DeployAsync(node, round);
                await traffic.ForgetSilentStationsAsync(node);
                var due = traffic.Records + RoundRecords;
                await Wait.UntilAsync(() => cluster.Reader.CountOf(Cluster.Guidance) >= due, Waiting.Timeout, cluster.State);
                readings.Add(await resources.ReadAsync());
                log.Write($"minute {time.Elapsed.TotalMinutes:0.0}: {Describe(readings[^1])}");
                await ExpireDeletionEventsAsync(database);
            }
        }
        finally
        {
            await ending.CancelAsync();
            await sending;
        }

        await Wait.UntilAsync(() => BatchesOf(cluster) == traffic.Records, Waiting.Timeout, cluster.State);
        traffic.Deleted.ShouldBePositive();
        traffic.Answers.ShouldBeGreaterThan(traffic.Records);
        (await cluster.Nodes[0].GetAsync("api/v1/dead-letters?module=evaluation_model"))!.Value.GetArrayLength().ShouldBePositive();
        // The latest deletions can still be in the change log.
        (await LowestStoredStationAsync(database)).ShouldBeGreaterThan(traffic.Forgotten / 2, "A forgotten station still has a row.");
        RequireLevel(readings);
    }

    private static async Task<int> LowestStoredStationAsync(string database)
    {
        await using var source = NpgsqlDataSource.Create(database);
        await using var command = source.CreateCommand("SELECT min(substring(encode(key, 'escape') FROM '^S([0-9]+)')::integer) FROM entity");
        return (int)(await command.ExecuteScalarAsync())!;
    }

    // The result history keeps one event of a forgotten station for seven days, and no setting shortens that time. The nodes' sweep deletes a backdated event.
    private static async Task ExpireDeletionEventsAsync(string database)
    {
        await using var source = NpgsqlDataSource.Create(database);
        await using var command = source.CreateCommand("UPDATE history_journal SET tags = $1 WHERE manifest = 'forgotten.v1'");
        command.Parameters.Add(new NpgsqlParameter { Value = $"{EventTags.From(EventTags.Forgotten, timeMs: 0)};" });
        await command.ExecuteNonQueryAsync();
    }

    private static int BatchesOf(Cluster cluster) =>
        cluster.Reader.Records.Where(record => record.Topic == Cluster.Guidance).DistinctBy(record => $"{JsonNode.Parse(record.Value)!["batch_id"]}").Count();

    private static string Describe(IEnumerable<Usage> usages) =>
        string.Join(", ", usages.Select(usage => string.Create(CultureInfo.InvariantCulture, $"{usage.Name} {usage.Value:0.#}")));

    // Deployments and uncollected garbage raise single readings, but only a leak raises the lowest one.
    private static Usage[] LowestOf(List<Usage[]> readings) =>
        [.. readings.SelectMany(usages => usages).GroupBy(usage => usage.Name).Select(all => all.MinBy(usage => usage.Value)!)];

    private void RequireLevel(List<Usage[]> readings)
    {
        var third = readings.Count / 3;
        var earlier = LowestOf(readings[^(2 * third)..^third]);
        var later = LowestOf(readings[^third..]);
        output.WriteLine($"second third: {Describe(earlier)}");
        output.WriteLine($"last third: {Describe(later)}");
        var growing = later.Where((usage, index) => usage.Value > (earlier[index].Value * (1 + GrowthMax)) + usage.Noise);
        Describe(growing).ShouldBeEmpty("These resources keep growing.");
    }
}
