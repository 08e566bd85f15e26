using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Http;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Tests a topic's <c>warm</c> duration and the warm header with complete nodes.</summary>
[Trait("Tier", "Component")]
public sealed class WarmStartTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("warm-");
    private readonly ConcurrentQueue<string> inputs = new();
    private readonly DateTimeOffset now = DateTimeOffset.UtcNow;

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_restart_keeps_the_boundary_so_history_is_never_called_and_later_records_are()
    {
        var pipeline = Pipeline("latest");
        using var broker = LiveNode.StartBroker(pipeline);
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        await SendAsync(producer, 1, TimeSpan.FromDays(9));
        await SendAsync(producer, 2, TimeSpan.FromDays(6));
        // New stations must be loaded from the store, so the first node is stopped long before it has read this history.
        await Task.WhenAll(Enumerable.Range(0, 400).Select(
            record => SendAsync(producer, 0, TimeSpan.FromDays(5), stations: [.. Enumerable.Range(0, 100).Select(station => $"X{record}-{station}")])));
        await SendAsync(producer, 3, TimeSpan.FromDays(1));
        await using (var first = NewNode(broker, pipeline))
        {
            await first.StartAsync();
            (await first.Log.WaitFor("Warming: ")).ShouldContain("from offset 1 up to 403");
        }

        inputs.ShouldBeEmpty();
        // This record is in the other partition, so only the wait for the history puts it after the value 3.
        await SendAsync(producer, 4, TimeSpan.Zero, partition: 1);
        await using var node = NewNode(broker, pipeline);
        await node.StartAsync();
        await using var platform = new Platform(broker, pipeline);
        await platform.ReadAsync("MODULE-OUTPUT-M", 1);
        await platform.SendAsync(Meters, Values(5, "S1"), headers: new RecordHeader(Header.Warm, [.. "true"u8]));
        await platform.SendAsync(Meters, Values(99, "S1"), headers: new RecordHeader(Header.Recomputed, [.. "true"u8]));
        await platform.SendAsync(Meters, Values(6, "S1"));
        (await platform.ReadAsync("MODULE-OUTPUT-M", 2)).Select(upload => (string)upload["batch_id"]!)
            .ShouldBe(["METERS:1:0", "METERS:0:405"], ignoreOrder: true);
        inputs.ShouldBe(["[2,3,4]", "[2,3,4,5,6]"]);
        await node.WaitUntilAsync("no history remains",
            async () => (await node.ReadAsync("/api/v1/sources")).AsArray().All(source => (long?)source!["warm"] == 0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_history_is_measured_back_from_a_timestamp_or_from_the_offset_of_a_group(bool isGroup)
    {
        var pipeline = Pipeline(isGroup ? "group:old" : $"timestamp:{now.AddDays(-10.5):yyyy-MM-dd'T'HH:mm:ss}Z");
        using var broker = LiveNode.StartBroker(pipeline);
        var options = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers);
        using var producer = new PartitionProducer(options);
        foreach (var days in new[] { 20, 16, 11, 10, 1 }) await SendAsync(producer, days, TimeSpan.FromDays(days));
        using (var admin = new TopicAdmin(options, timeout: Waiting.Timeout))
            await admin.SetCommittedAsync("old", [new PartitionOffset(new TopicPartition(Meters, 0), 3)]);
        await using var node = NewNode(broker, pipeline);
        await node.StartAsync();
        await using var platform = new Platform(broker, pipeline);
        await platform.ReadAsync("MODULE-OUTPUT-M", 2);
        inputs.ShouldBe(["[16,11,10]", "[16,11,10,1]"]);
        node.Log.Of("WarmingFinished").ShouldNotBeEmpty();
    }

    [Theory]
    [Trait("Tier", "Gate")]
    [InlineData("seconds", "[2,3,9]")]
    [InlineData("microseconds", "[2,3,9]")]
    [InlineData("missing", "[1,2,3,9]")]
    public async Task History_is_found_with_other_timestamp_units_and_read_with_a_warning_without_timestamps(string unit, string expected)
    {
        var pipeline = Pipeline("latest");
        using var broker = LiveNode.StartBroker(pipeline);
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        foreach (var (value, days) in new[] { (1, 9), (2, 6), (3, 1) })
        {
            var timestamp = TimestampUnits.Of(unit, now.AddDays(-days).ToUnixTimeMilliseconds());
            await producer.SendAsync(new TopicPartition(Meters, 0), Encoding.UTF8.GetBytes(Values(value, "S1")), timestampMs: timestamp);
        }

        await using var node = NewNode(broker, pipeline);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, pipeline);
        await platform.SendAsync(Meters, Values(9, "S1"));
        await platform.ReadAsync("MODULE-OUTPUT-M", 1);
        inputs.ShouldBe([expected]);
        node.Log.All.Any(line => line.Contains("are missing or have mixed units", StringComparison.Ordinal)).ShouldBe(unit == "missing");
    }

    [Fact]
    public async Task The_first_of_two_nodes_that_open_a_partition_decides_its_boundary()
    {
        await using var store = new SqliteCheckpointStore(Path.Combine(folder.FullName, "race.db"));
        await store.OpenAsync("g", 1, default);
        var row = new PartitionRow(new TopicPartition(Meters, 0), 1, 0);
        var (first, second) = ((row with { Next = 10 }).WithWarmRecords(2), (row with { Next = 12 }).WithWarmRecords(2));
        await store.UpdateSourcesAsync([first], default);
        second.MayReplace(first).ShouldBeFalse();
        (await store.UpdateSourcesAsync([second], default)).ShouldHaveSingleItem().WarmUntil.ShouldBe(10);
        var reset = first with { Incarnation = 1, Next = 5, GapFrom = -1, GapTo = 5, GapReason = "set by an operator" };
        (await store.UpdateSourcesAsync([reset], default)).ShouldHaveSingleItem().WarmUntil.ShouldBe(-1);
    }

    private static PipelineConfiguration Pipeline(string start) => PipelineFiles.Valid(OneModule(
        """ "coalesce": "every" """, $""" "mode": "append", "window": 9, "start": "{start}", "warm": "7d" """));

    private LiveNode NewNode(EmbeddedBroker broker, PipelineConfiguration pipeline) => new(broker, folder.FullName, pipeline, new TestModule("m", (input, _) =>
    {
        inputs.Enqueue(Encoding.UTF8.GetString(input.GetJson("value").Span));
        return ModuleResult.Write(writer => writer.WriteNumber("x", 1));
    }));

    private async Task SendAsync(PartitionProducer producer, int value, TimeSpan age, int partition = 0, string[]? stations = null)
    {
        var bytes = Encoding.UTF8.GetBytes(Values(value, stations ?? ["S1"]));
        var outcome = await producer.SendAsync(new TopicPartition(Meters, partition), bytes, null, timestampMs: (now - age).ToUnixTimeMilliseconds());
        outcome.Result.ShouldBe(SendResult.Sent);
    }
}
