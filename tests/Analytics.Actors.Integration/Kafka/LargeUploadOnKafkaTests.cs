using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Uploads several megabytes per batch to topics with Kafka's default limit of 1 MB.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class LargeUploadOnKafkaTests(SharedKafka kafka)
{
    private const string Pipeline = """
        {
          "topics": { "FEED": { "envelope": "list", "fields": ["n"], "start": "earliest" } },
          "modules": {
            "evaluation_model": { "topics": ["FEED"], "code": "python:large:f", "batch": { "deadline": "10min" } },
            "station_guidance": { "topics": ["FEED"], "code": "python:large:f", "batch": { "deadline": "10min", "handler": "python:large:handler" } }
          }
        }
        """;

    private const string Code = """
        import base64, os
        def f(station_id, data): return {"energyKwh": data["n"], "chart": base64.b64encode(os.urandom(1_500_000 if data["n"] == 7 else 60_000)).decode()}
        def handler(batch_id, results): return {"all": results}
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [RealKafkaFact]
    public Task A_node_divides_an_upload_and_replays_a_payload() => RunAsync("handler-failed");

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public Task A_compressing_node_does_the_same_with_exactly_once_output() =>
        RunAsync("payload-refused", "kafka.exactlyOnce=true", "kafka.producer.compression.type=lz4");

    private async Task RunAsync(string reason, params string[] settings)
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, Pipeline, false, settings);
        var modules = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(cluster.Pipeline)!, "modules"));
        await File.WriteAllTextAsync(Path.Combine(modules.FullName, "large.py"), Code);
        foreach (var topic in (string[])[Cluster.Evaluation, Cluster.Guidance]) await admin.ConfigureAsync(topic, "max.message.bytes", "1048588");
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        List<JsonElement> Read(string topic) =>
            [.. cluster.Reader.Records.Where(record => record.Topic == topic).DistinctBy(record => record.Origin).Select(record => JsonElement.Parse(record.Value))];

        await records.WaitUploadedAsync((await records.SendOneAsync(0, stations: 30)).Numbers.Except([7]));
        await Wait.UntilAsync(() => Read(Cluster.Evaluation).Exists(upload => $"{upload.GetProperty("failed")}" == """["station-7"]"""), Limit, cluster.State);
        Read(Cluster.Evaluation).Where(upload => upload.GetProperty("station_count").GetInt32() > 0).Select(upload => upload.GetProperty("revision").GetInt32())
            .ShouldBe([1, 2, 3]);
        await Wait.UntilAsync(() => Read(Cluster.DeadLetters).Count == 2, Limit, cluster.State);
        var ids = Read(Cluster.DeadLetters).ToDictionary(one => $"{one.GetProperty("reason")}", one => one.GetProperty("id"));
        ids.Keys.ShouldBe(["upload-too-large", reason], ignoreOrder: true);

        await admin.ConfigureAsync(Cluster.Guidance, "max.message.bytes", "8000000");
        await node.PostAsync("api/v1/dead-letters/replay", $$"""{"ids": ["{{ids[reason]}}"], "by": "the test"}""");
        await cluster.UploadedAsync(1, Limit);
        Read(Cluster.Guidance).ShouldHaveSingleItem().GetProperty("all").GetArrayLength().ShouldBe(30);
        await node.StopAsync();
    }
}
