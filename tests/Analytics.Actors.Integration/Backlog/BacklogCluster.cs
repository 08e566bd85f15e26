using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>A cluster whose nodes read every topic from its beginning in small fetches, and a consumer of all its results.</summary>
internal sealed class BacklogCluster(Cluster cluster, TopicReader reader) : IAsyncDisposable
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(240);

    // Timers can still produce results in an idle cluster. Only a failing test waits for this timeout.
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(20);
    private static readonly string[] WorkFields = ["lag", "waiting_records", "running_calls", "batches", "outbox"];

    private readonly List<UploadedResult> results = [];
    private readonly HashSet<(string Topic, string? Origin)> origins = [];

    public Cluster Cluster => cluster;

    public string Modules => Path.Combine(Path.GetDirectoryName(cluster.Pipeline)!, "modules");

    /// <summary>Creates the topics for <see cref="BacklogCases"/>. Starts no node.</summary>
    public static async Task<BacklogCluster> CreateForCasesAsync(KafkaServer kafka, params string[] settings)
    {
        var created = await CreateAsync(kafka, JsonNode.Parse(BacklogCases.Pipeline)!, settings);
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(created.Modules).FullName, "cases.py"), BacklogCases.Code);
        return created;
    }

    /// <summary>Creates the topics of a pipeline. Starts no node.</summary>
    public static async Task<BacklogCluster> CreateAsync(KafkaServer kafka, JsonNode pipeline, params string[] settings)
    {
        var topics = pipeline["topics"]!.AsObject().Where(topic => topic.Value!["from"] is null).ToList();
        foreach (var (_, topic) in topics) topic!["start"] = "earliest";
        var cluster = await Cluster.StartOnAsync(
            kafka, pipeline.ToJsonString(), readsFeed: false, [$"kafka.consumer.max.partition.fetch.bytes={2 * BacklogProducer.BatchBytes}", .. settings]);
        try
        {
            using var admin = new KafkaAdmin(kafka.Bootstrap);
            var outputs = pipeline["modules"]!.AsObject().Select(module => $"MODULE-OUTPUT-{module.Key.ToUpperInvariant()}").ToList();
            await Task.WhenAll(topics.Select(topic => admin.CreateAsync((string?)topic.Value!["source"] ?? topic.Key, BacklogRecord.Partitions)));
            await Task.WhenAll(outputs.Except(admin.Topics().Keys).Select(topic => admin.CreateAsync(topic, 1)));
            // Any broker may answer the next request, and the reader would ignore a topic that this broker does not list yet.
            await admin.AwaitBrokersAsync();
            var options = new KafkaClientOptions { BootstrapServers = kafka.Bootstrap };
            return new BacklogCluster(cluster, await TopicReader.StartAsync(options, admin.Topics().Where(topic => outputs.Contains(topic.Key))));
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public void Send(IEnumerable<BacklogRecord> records)
    {
        using var producer = new BacklogProducer(cluster.Bootstrap);
        producer.Send(records);
    }

    /// <summary>Returns the results so far. Uploads are deduplicated by origin.</summary>
    public IReadOnlyList<UploadedResult> Results()
    {
        foreach (var record in reader.Records.Where(record => origins.Add((record.Topic, record.Origin))))
            results.AddRange(UploadedResult.Parse(JsonElement.Parse(record.Value)));
        return results;
    }

    /// <summary>Waits until the nodes have finished the backlog. Fails if there is a dead letter, or if the results have a fault.</summary>
    public async Task VerifyAsync(Func<IReadOnlyList<UploadedResult>, IEnumerable<string>> findFaults)
    {
        var idle = Stopwatch.StartNew();
        List<JsonElement> busy = [];
        await Wait.UntilAsync(
            async () =>
            {
                var shards = (await Task.WhenAll(cluster.Nodes.Where(node => !node.Process.HasExited).Select(ShardsAsync))).SelectMany(own => own).ToList();
                busy = shards.FindAll(shard => WorkFields.Any(field => shard.GetProperty(field).GetRawText() != "0"));
                if (shards.Count == Cluster.Shards && busy.Count == 0) return idle.Elapsed > IdleLimit || Faults().Length == 0;
                idle.Restart();
                return false;
            },
            Limit, () => $"the backlog is processed\n{Faults()}\nbusy shards:\n{string.Join('\n', busy)}\n{cluster.State()}");
        if (Faults() is { Length: > 0 } faults) Assert.Fail(faults);

        string Faults() => string.Join('\n', findFaults(Results()).Concat(DeadLetterFaults()));
    }

    /// <summary>Returns the shards of a node as its API describes them, or an empty list if the node does not respond.</summary>
    public static async Task<List<JsonElement>> ShardsAsync(Cluster.ClusterNode node) =>
        await node.GetAsync("api/v1/shards?scope=node") is { ValueKind: JsonValueKind.Array } shards
            ? [.. shards.EnumerateArray().Where(shard => shard.GetProperty("phase").ValueEquals("running"))]
            : [];

    public async ValueTask DisposeAsync()
    {
        await reader.DisposeAsync();
        await cluster.DisposeAsync();
    }

    private IEnumerable<string> DeadLetterFaults()
    {
        var deadLetters = cluster.Reader.Records.Where(record => record.Topic == Cluster.DeadLetters).DistinctBy(record => record.Origin).ToList();
        if (deadLetters.Count > 0) yield return $"{deadLetters.Count} dead letters, such as {Encoding.UTF8.GetString(deadLetters[0].Value)}";
    }
}
