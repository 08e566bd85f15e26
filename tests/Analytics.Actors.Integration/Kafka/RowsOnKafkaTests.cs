using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Confluent.Kafka;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests a table that goes in as change events, and its results that go out as rows, on a node and a broker that compacts them.</summary>
[Trait(Tier.Trait, Tier.Gate)]
public sealed class RowsOnKafkaTests
{
    private const string Output = Cluster.Evaluation, Module = "evaluation_model", Filler = "filler";

    private const string Pipeline = """
        {
          "timeZone": "UTC",
          "topics": { "FEED": { "unwrap": "debezium", "start": "earliest", "window": 9, "fields": [{ "from": "kw", "type": "number" }] } },
          "modules": {
            "evaluation_model": {
              "topics": ["FEED"], "code": "python:total:total", "history": "1d", "uploadFormat": "rows",
              "columns": { "kw": "number", "count": "integer", "all": "json", "note": "text", "ok": "boolean", "at": "time" }
            }
          }
        }
        """;

    private const string Code = """
        def total(station_id, module_input):
            kw = module_input["kw"]
            return {"kw": sum(kw), "count": len(kw), "all": kw, "note": 'a "b" é', "ok": True}
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [RealKafkaFact]
    public async Task Rows_suit_Kafka_Connect_and_our_readers_and_compaction_keeps_the_newest_of_each_station()
    {
        await using var kafka = await KafkaServer.StartAsync(settings: ["log.cleaner.backoff.ms=200"]);
        await using var cluster = await Cluster.StartOnAsync(kafka, Pipeline);
        using var admin = new KafkaAdmin(kafka.Bootstrap);
        using var producer = new SourceProducer(kafka.Bootstrap, Cluster.Partitions);
        var modules = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(cluster.Pipeline)!, "modules"));
        await File.WriteAllTextAsync(Path.Combine(modules.FullName, "total.py"), Code);
        var node = cluster.StartNode("node-1");
        await cluster.StartedAsync(node);

        var rowCount = 0;
        await PutAsync("c", id: 1, "S1", kw: 1);
        await PutAsync("c", id: 2, "S1", kw: 2);
        await PutAsync("c", id: 3, "S2", kw: 4);
        await PutAsync("c", id: 4, "S3", kw: 8);
        await PutAsync("u", id: 2, "S1", kw: 16);
        await RunAsync("station", "S3", "forget", "--yes");
        await Wait.UntilAsync(() => cluster.Reader.CountOf(Output) == rowCount + 1, Limit, cluster.State);

        var written = await ReadAllAsync(kafka.Bootstrap, admin);
        await ConnectRows.CheckAsync([.. written.Select(record => record.Value).OfType<string>()]);
        (await RunAsync("results", Module, "--station", "S2")).ShouldContain("kw");
        JsonArray history = [];
        await Wait.UntilAsync(
            async () => (history = JsonNode.Parse(await RunAsync("history", "S1", "--json"))!["results"]!.AsArray()).Count == 3, Limit, cluster.State);
        history.Select(entry => (double)entry!["result"]!["kw"]!).Order().ShouldBe([1, 3, 17]);
        await CheckTypedReaderAsync();

        await node.StopAsync();
        await CompactAsync(kafka.Bootstrap, admin);
        await Wait.UntilAsync(async () => (written = await ReadAllAsync(kafka.Bootstrap, admin)).Count == 3, Limit, () => $"3 rows, not {written.Count}");
        written.Select(record => $"{record.Key}={(record.Value is null ? "deleted" : JsonNode.Parse(record.Value)!["payload"]!["kw"])}").Order()
            .ShouldBe(["S1=17.0", "S2=4.0", "S3=deleted"]);

        async Task PutAsync(string operation, int id, string station, int kw)
        {
            var change = $$$"""{"op":"{{{operation}}}","after":{"id":{{{id}}},"station_id":"{{{station}}}","kw":{{{kw}}}}}""";
            await producer.SendAsync(Cluster.Feed, $$"""{"id":{{id}}}""", change);
            rowCount++;
            await Wait.UntilAsync(() => cluster.Reader.CountOf(Output) == rowCount, Limit, cluster.State);
        }

        async Task<string> RunAsync(params string[] command)
        {
            string[] target = command[0] == "results" ? ["--bootstrap", kafka.Bootstrap, "--pipeline", cluster.Pipeline]
                : ["--address", (await node.ApiAsync())!.Authority];
            using var process = AnalyticsProcess.Start(modules.FullName, [.. command, .. target]);
            (await process.ExitAsync(Limit)).ShouldBe(0, process.State());
            return process.Output;
        }

        async Task CheckTypedReaderAsync()
        {
            using var folder = new TestFolder();
            using var timeout = new CancellationTokenSource(Waiting.Timeout);
            await using var application = await EmbeddedApplication.StartAsync(
                $"kafka.bootstrapServers={kafka.Bootstrap}", $"store.path={folder.File("node.db")}", $"pipeline={cluster.Pipeline}", "group=reader");
            var results = await application.Client.ReadUploadsAsync<Total>(Module, "rows", timeout.Token).Take(rowCount)
                .Select(upload => upload.Stations.Single()).ToListAsync();
            results.Select(found => $"{found.StationId} {string.Join('+', found.Result.All)} {found.Result.Note[0]}").Order()
                .ShouldBe(["S1 1 a", "S1 1+16 a", "S1 1+2 a", "S2 4 a", "S3 8 a"], ignoreOrder: true);
        }
    }

    // The cleaner skips the newest segment. A record that is much later than the rows starts another one.
    private static async Task CompactAsync(string bootstrap, KafkaAdmin admin)
    {
        await admin.ConfigureAsync(Output, "min.cleanable.dirty.ratio", "0");
        await admin.ConfigureAsync(Output, "segment.ms", "1000");
        await admin.ConfigureAsync(Output, "cleanup.policy", "compact");
        using var producer = new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = bootstrap }).SetLogHandler((_, _) => { }).Build();
        var later = new Message<string, string> { Key = Filler, Value = "{}", Timestamp = new Timestamp(DateTime.UtcNow.AddMinutes(1)) };
        for (var partition = 0; partition < Cluster.Partitions; partition++) await producer.ProduceAsync(new TopicPartition(Output, partition), later);
    }

    private static async Task<List<Message<string, string?>>> ReadAllAsync(string bootstrap, KafkaAdmin admin)
    {
        var options = new ConsumerConfig { BootstrapServers = bootstrap, GroupId = "rows-test", EnablePartitionEof = true, EnableAutoCommit = false };
        using var consumer = new ConsumerBuilder<string, string?>(options).SetLogHandler((_, _) => { }).Build();
        List<Message<string, string?>> records = [];
        for (var partition = 0; partition < Cluster.Partitions; partition++)
        {
            consumer.Assign(new TopicPartitionOffset(Output, partition, (await admin.RangeAsync(Output, partition)).First));
            while (consumer.Consume(Limit).ShouldNotBeNull() is { IsPartitionEOF: false } record) records.Add(record.Message);
        }

        return records.FindAll(record => record.Key != Filler);
    }

    private sealed record Total(double Kw, double[] All, string Note);
}
