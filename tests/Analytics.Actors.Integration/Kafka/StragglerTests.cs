using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests that the worker pool of a node process tells a running call from a queued one.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class StragglerTests(SharedKafka kafka)
{
    private const string Pipeline = """
        {
          "topics": { "FEED": { "envelope": "list", "fields": ["n"], "start": "earliest" } },
          "modules": { "evaluation_model": { "topics": ["FEED"], "code": "python:slow:f", "callTimeout": "10min" } }
        }
        """;

    [RealKafkaFact]
    public async Task A_batch_waits_for_its_queue_but_not_for_a_straggler_and_the_health_report_names_the_cause()
    {
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, Pipeline, false, "pools.default=2");
        var modules = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(cluster.Pipeline)!, "modules")).FullName;
        var released = Path.Combine(modules, "released");
        await File.WriteAllTextAsync(Path.Combine(modules, "slow.py"), $$"""
            import os, time
            def f(station_id, data):
                time.sleep(0.3)
                while data["n"] == 1 and not os.path.exists({{JsonSerializer.Serialize(released)}}): time.sleep(0.05)
                return {"energyKwh": data["n"]}
            """);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        await cluster.SettledAsync(TimeSpan.FromSeconds(120), node);

        var (numbers, _) = await records.SendOneAsync(0, stations: 40);
        await records.WaitUploadedAsync(numbers.Skip(1));
        (await node.GetAsync("health"))!.Value.GetProperty("notes").ToString().ShouldContain("Station station-1 was a straggler");
        await File.WriteAllTextAsync(released, "");
        await records.WaitUploadedAsync(numbers);
        cluster.Reader.Records.Where(record => record.Topic == Cluster.Evaluation).DistinctBy(record => record.Origin).Count().ShouldBe(2);
        await node.StopAsync();
    }
}
