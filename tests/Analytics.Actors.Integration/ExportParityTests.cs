using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration;

/// <summary>Checks that <c>export</c> writes the inputs that a live node builds from the same random records.</summary>
/// <remarks>Two things depend on the wall clock. The order between partitions is controlled by sending each record after the previous one has been
/// processed. The values of <c>age_seconds</c> are excluded, and its topics are compared.</remarks>
[Trait(Tier.Trait, Tier.Gate)]
public class ExportParityTests
{
    private const int Records = 150, Stations = 4;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(180);

    private const string Pipeline = """
        {
          "timeZone": "+10:00",
          "topics": {
            "load": {
              "envelope": "list", "time": "time", "mode": "merge", "window": 12, "period": "1h", "align": "period", "fill": "zero",
              "shape": { "kind": "grid", "times": "time", "rowSeries": ["kw"], "keys": "guns.no", "keysName": "gun", "series": ["guns.amps"] }
            },
            "site": { "envelope": "list", "mode": "merge", "shape": "fields", "fields": ["size", "name"], "absent": "omit" },
            "price": { "scope": "global", "shape": "fields", "fields": ["price"], "triggers": false }
          },
          "modules": {
            "total": { "code": "python:total:add", "topics": ["load"] },
            "model": { "topics": ["load", "site", "price"], "dependsOn": ["total"], "requires": ["load"], "onIncomplete": "wait" }
          }
        }
        """;

    private const string Dependency = """
        def add(station_id, module_input):
            total = sum(module_input.get("kw", []))
            return None if int(total) % 4 == 0 else {"total": total}
        """;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Exported_inputs_equal_those_of_a_live_node(int stream)
    {
        using var folder = new TestFolder();
        var modules = Directory.CreateDirectory(folder.File("modules")).FullName;
        await File.WriteAllTextAsync(Path.Combine(modules, "total.py"), Dependency);
        await File.WriteAllTextAsync(folder.File("pipeline.json"), Pipeline);
        var (live, records) = await RunNodeAsync(folder, modules, TestSeed.Random(stream));
        await File.WriteAllLinesAsync(folder.File("records.jsonl"), records);

        using var export = AnalyticsProcess.Start(
            folder.Path, "export", "--module", "model", "--pipeline", "pipeline.json", "--records", "records.jsonl", "--out", "inputs.jsonl");
        (await export.ExitAsync(Limit)).ShouldBe(0, export.Errors);

        var exported = ByStation(File.ReadLines(folder.File("inputs.jsonl")).Select(line => JsonNode.Parse(line)!["input"]!));
        exported.Count.ShouldBeGreaterThan(Records / 2);
        exported.ShouldContain(input => input.Contains("\"missing_topics\":[\"MODULE", StringComparison.Ordinal));
        exported.ShouldContain(input => input.Contains("\"missing_topics\":[]", StringComparison.Ordinal));
        var expected = ByStation(live);
        // Single inputs are compared first, because the message for two long lists is cut before their difference.
        foreach (var (input, liveInput) in exported.Zip(expected)) input.ShouldBe(liveInput);
        exported.Count.ShouldBe(expected.Count);
    }

    private static async Task<(List<JsonNode> Inputs, List<string> Records)> RunNodeAsync(TestFolder folder, string modules, Random random)
    {
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Pipeline), "pipeline.json");
        var pipeline = reading.Configuration.ShouldNotBeNull(string.Join('\n', reading.Problems));
        using var broker = TestNode.StartBroker(pipeline);
        using var producer = new SourceProducer(broker.BootstrapServers, TestNode.Partitions);
        var model = new RecordingModule();
        var options = TestNode.Options(broker.BootstrapServers, folder.File("node.db")) with { Code = new CodeOptions { Folders = [modules] } };
        await using var node = await TestNode.StartAsync(options, pipeline, new Dictionary<string, IModule> { [model.Name] = model });
        List<string> records = [];
        foreach (var (topic, value) in Generate(random))
        {
            var timestamp = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            var sent = await producer.SendAsync(topic, null, value, timestamp);
            records.Add($$"""{"topic":"{{topic}}","partition":{{sent.Partition}},"offset":{{sent.Offset}},"timestamp":{{timestamp}},"value":{{value}}}""");
            await Wait.UntilAsync(
                async () => (await node.Host.Running!.Shards.SelectAsync(shard =>
                    shard.Calls.PendingCount == 0 && shard.PositionOf(new TopicPartition(topic, sent.Partition)) > sent.Offset)).All(isDone => isDone),
                Limit, () => $"record {records.Count} is processed");
            // The export would order records with equal timestamps by their topics, and not as they were sent.
            await Wait.UntilAsync(() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() > timestamp, Limit, () => "the clock has advanced");
        }

        return ([.. model.Inputs.Select(json => JsonNode.Parse(json)!)], records);
    }

    // The rows advance by about an hour per four records. Some are late, some correct an hour, some repeat a record, and some have an invalid id.
    private static IEnumerable<(string Topic, string Value)> Generate(Random random)
    {
        List<(string, string)> earlier = [];
        for (var index = 0; index < Records; index++)
        {
            var hour = index / 4;
            earlier.Add(random.Next(10) switch
            {
                0 => ("price", $$"""{"price":{{Number()}}}"""),
                1 => ("site", $$"""[{"stationId":"{{Station()}}",{{(random.Next(2) == 0 ? $"\"size\":{Number()}" : $"\"name\":\"n{index}\"")}}}]"""),
                2 when index > 0 => earlier[random.Next(index)],
                _ => ("load", $"[{string.Join(',', Enumerable.Range(0, random.Next(1, 4)).Select(_ => Row(hour)))}]"),
            });
            yield return earlier[^1];
        }

        string Station() => random.Next(20) == 0 ? "0" : $"s{random.Next(Stations)}";

        string Number() => Math.Round(random.NextDouble() * 100, random.Next(15)).ToString(CultureInfo.InvariantCulture);

        string Row(int hour)
        {
            var time = new DateTime(2024, 3, 1).AddHours(hour - (random.Next(4) == 0 ? random.Next(16) : 0));
            var gun = $$"""{"no":"g{{random.Next(2)}}","amps":{{Number()}}}""";
            return string.Create(CultureInfo.InvariantCulture,
                $$"""{"stationId":"{{Station()}}","time":"{{time:yyyy-MM-dd HH:mm:ss}}","kw":{{Number()}},"guns":[{{gun}}]}""");
        }
    }

    private static List<string> ByStation(IEnumerable<JsonNode> inputs) =>
    [
        .. inputs.OrderBy(input => (string?)input["stationId"], StringComparer.Ordinal).Select(input =>
        {
            var quality = input["_data_quality"]!;
            quality["age_seconds"] = string.Join(',', quality["age_seconds"]!.AsObject().Select(age => age.Key));
            return input.ToJsonString();
        }),
    ];

    private sealed class RecordingModule : SynchronousModule
    {
        public ConcurrentQueue<byte[]> Inputs { get; } = new();

        public override string Name => "model";

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
        {
            Inputs.Enqueue(input.ToJson());
            return ModuleResult.Nothing;
        }
    }
}
