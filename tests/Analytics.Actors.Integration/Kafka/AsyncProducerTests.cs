using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests a batch handler that sends with aiokafka, whose <c>send</c> only fills a buffer.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Suite.Trait, Suite.Versions)]
public sealed class AsyncProducerTests(SharedKafka kafka)
{
    private const int Rounds = 4;

    private const string Pipeline = """
        {
          "topics": { "FEED": { "envelope": "list", "fields": ["n"], "start": "earliest" } },
          "modules": {
            "evaluation_model": { "topics": ["FEED"], "code": "python:model:f", "batch": { "deadline": "10min", "handler": "python:sender:handler" } }
          }
        }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    /// <param name="lingerMs">How long the producer keeps a record. The first value needs no cleanup function.</param>
    [RealKafkaTheory]
    [InlineData(200, "")]
    [InlineData(3_000, "async def unload(): await producer.stop()")]
    public async Task Reloads_and_a_stop_lose_no_buffered_record(int lingerMs, string cleanup)
    {
        await using var cluster = await Cluster.StartOnAsync(
            kafka.Server, Pipeline, false, $"code.pythons={JsonSerializer.Serialize(new[] { OtherVersions.Python("3.10") })}");
        var modules = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(cluster.Pipeline)!, "modules")).FullName;
        await File.WriteAllTextAsync($"{modules}/model.py", "def f(station_id, data): return {'n': data['n']}");
        await File.WriteAllTextAsync($"{modules}/sender.py", $$"""
            from aiokafka import AIOKafkaProducer
            async def load(settings):
                global producer
                producer = AIOKafkaProducer(bootstrap_servers="{{cluster.Bootstrap}}", linger_ms={{lingerMs}})
                await producer.start()
            {{cleanup}}
            async def handler(batch_id, results):
                # The producer sends its first record at once, and then lingers.
                await producer.send_and_wait("{{Cluster.Guidance}}", b"first", partition=0)
                await producer.send("{{Cluster.Guidance}}", batch_id.encode(), partition=0)
                return {"handled": batch_id}
            """);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");

        for (var round = 1; round <= Rounds; round++)
        {
            await records.SendOneAsync(0, stations: 2);
            await Wait.UntilAsync(() => Count(Cluster.Evaluation) == round, Limit, cluster.State);
            if (round < Rounds) await node.PostAsync("api/v1/modules/reload", """{"module": "evaluation_model", "by": "the test"}""");
        }

        await node.StopAsync();
        await Wait.UntilAsync(() => Count(Cluster.Guidance) == 2 * Rounds, Limit, cluster.State);

        int Count(string topic) => cluster.Reader.Records.Count(record => record.Topic == topic);
    }
}
