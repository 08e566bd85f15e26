using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Http;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Tests that <c>start: latest</c> skips no record that is produced after a node has become ready, however late its partition opens.</summary>
[Trait("Tier", "Gate")]
public sealed class LatePartitionTests : IDisposable
{
    private const int Unavailable = 2;

    private static readonly PipelineConfiguration Pipeline = PipelineFiles.Valid(Declaring(Meters));

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("late-");
    private readonly ConcurrentQueue<int> values = new();
    private readonly EmbeddedBroker broker = EmbeddedBroker.Start(brokers: 2);
    private readonly PartitionProducer producer;

    public LatePartitionTests()
    {
        // The second broker leads partition 1 of the first topic.
        foreach (var topic in (string[])[Meters, Params, "MODULE-OUTPUT-M", $"{LiveNode.Group}.dead-letters", $"{LiveNode.Group}.replays"])
            broker.CreateTopic(topic, LiveNode.Partitions);
        producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
    }

    public void Dispose()
    {
        producer.Dispose();
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_running_node_reads_all_records_of_a_partition_whose_broker_returns()
    {
        await SendAsync(Meters, 1, -1, TimeSpan.FromHours(1));
        broker.Down(Unavailable);
        await using var node = await StartAsync("node-1");
        await SendAsync(Meters, 0, 0);
        await node.WaitAppliedAsync(Meters, 1);

        var sending = Task.WhenAll(Enumerable.Range(1, 30).Select(value => SendAsync(Meters, 1, value)));
        broker.Up(Unavailable);
        await sending;
        await ShouldSeeAsync(node, [.. Enumerable.Range(0, 31)]);
    }

    [Theory]
    [InlineData("milliseconds", "The records before offset 1 have earlier timestamps and are skipped", new[] { 2, 3 })]
    [InlineData("seconds", "The records before offset 1 have earlier timestamps and are skipped", new[] { 2, 3 })]
    [InlineData("missing", "older records may be consumed too", new[] { 1, 2, 3 })]
    public async Task Another_node_reads_the_records_of_a_partition_that_the_first_node_never_opened(string unit, string warning, int[] expected)
    {
        await SendAsync(Meters, 1, 1, TimeSpan.FromHours(1), unit);
        broker.Down(Unavailable);
        await (await StartAsync("node-1")).DisposeAsync();
        broker.Up(Unavailable);
        await SendAsync(Meters, 1, 2, unit: unit);
        await SendAsync(Meters, 1, 3, unit: unit);

        await using var node = await StartAsync("node-2");
        await ShouldSeeAsync(node, expected);
        node.Log.All.ShouldContain(line => line.Contains(warning, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Topics_start_when_they_are_declared_even_if_no_node_consumes_yet()
    {
        // These timestamps are all in the past, so only the recorded end offsets can separate the records.
        var age = TimeSpan.FromHours(1);
        await SendAsync(Meters, 0, -1, age);
        await using (var api = await StartAsync("api", new NodeRoles(Shard: false, Api: true)))
        {
            await SendAsync(Meters, 0, 1, age);
            await SendAsync(Params, 0, -2, age);
            var applied = await api.Host.Running!.Admin.Configurations.ApplyAsync(Declaring(Meters, Params, Orders), null, "test", "", default);
            applied.Version.ShouldBe(2);
        }

        await SendAsync(Params, 0, 2, age);
        broker.CreateTopic(Orders, LiveNode.Partitions);
        await SendAsync(Orders, 0, 3, age);
        await using var node = await StartAsync("node-1");
        await ShouldSeeAsync(node, [1, 2, 3]);
    }

    private static string Declaring(params string[] topics) => Build(
        string.Join(',', topics.Select(topic => $$""" "{{topic}}": { "envelope": "list", "warm": "0s", "fields": [{ "from": "value", "as": "{{topic}}" }] } """)),
        $$""" "m": { "topics": [{{string.Join(',', topics.Select(topic => $"\"{topic}\""))}}], "requires": "any", "coalesce": "every" } """);

    private async Task<LiveNode> StartAsync(string id, NodeRoles? roles = null)
    {
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { NodeId = id, Roles = roles ?? NodeRoles.All };
        var node = new LiveNode(options, Pipeline, new TestModule("m", (input, _) =>
        {
            values.Enqueue(int.Parse(input.Station[1..], CultureInfo.InvariantCulture));
            return ModuleResult.Write(writer => writer.WriteNumber("x", 1));
        }));
        await node.StartAsync();
        await node.WaitReadyAsync();
        return node;
    }

    private async Task ShouldSeeAsync(LiveNode node, int[] expected)
    {
        await node.WaitUntilAsync("the module was called for every record", () => Task.FromResult(!expected.Except(values).Any()));
        // A record that should have been skipped precedes these records in its partition, so it would be counted by now.
        (await node.ReadAsync("/api/v1/counters"))["parts_applied"]!.AsObject()
            .Where(topic => topic.Key is Meters or Params or Orders).Sum(topic => (long)topic.Value!).ShouldBe(expected.Length);
    }

    private async Task SendAsync(string topic, int partition, int value, TimeSpan age = default, string unit = "milliseconds")
    {
        var timestamp = TimestampUnits.Of(unit, (DateTimeOffset.UtcNow - age).ToUnixTimeMilliseconds());
        var bytes = Encoding.UTF8.GetBytes(Values(value, $"S{value}"));
        (await producer.SendAsync(new TopicPartition(topic, partition), bytes, timestampMs: timestamp)).Result.ShouldBe(SendResult.Sent);
    }
}
