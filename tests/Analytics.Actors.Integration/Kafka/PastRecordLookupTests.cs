using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Lookups;
using Analytics.Actors.Tests;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Topics;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests how nodes and offline commands find history on a real broker: with other timestamp units, in compacted topics and in new partitions.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class PastRecordLookupTests(SharedKafka kafka)
{
    private const long HourMs = 3_600_000;
    private const string Record = """{"stationId":"S1"}""";
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly string topic = $"lookup-{Guid.NewGuid():n}";
    private readonly long nowMs = DateTimeOffset.UtcNow.ToUnixTimeSeconds() * 1_000;

    private KafkaClientOptions Options => new() { BootstrapServers = kafka.Server.Bootstrap };

    // Older brokers do not know message.timestamp.after.max.ms.
    [RealKafkaFact(since: "3.6")]
    public async Task A_lookup_by_time_finds_the_offset_in_every_unit_or_reports_a_lower_offset_as_inexact()
    {
        // Each log has one record per second, and the lookup asks for the record at offset 300.
        (int Count, Func<int, string> Unit, long Offset, bool IsExact)[] logs =
        [
            (1_000, _ => "milliseconds", 300, true),
            (1_000, _ => "seconds", 300, true),
            (1_000, _ => "microseconds", 300, true),
            (1_000, _ => "nanoseconds", 300, true),
            (200, _ => "seconds", 200, true),
            (1_000, offset => offset % 2 == 0 ? "seconds" : "milliseconds", 300, true),
            (1_000, offset => offset == 5 ? "microseconds" : "milliseconds", 300, true),
            (1_000, offset => offset < 700 ? "seconds" : "milliseconds", 300, true),
            (1_000, offset => offset < 700 ? "milliseconds" : "seconds", 300, true),
            (1_000, offset => offset < 250 ? "milliseconds" : "missing", 250, false),
            (12_000, offset => offset < 11_000 ? "seconds" : "milliseconds", 0, false),
            (12_000, _ => "missing", 0, false),
        ];
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(topic, logs.Length, ("retention.ms", "-1"), ("message.timestamp.after.max.ms", $"{long.MaxValue}"));
        using var producer = new PartitionProducer(Options);
        using var lookup = new PositionLookup(Options, "lookup", timeout: Limit);
        var startMs = nowMs - 10 * HourMs;
        foreach (var (number, log) in logs.Index())
        {
            var partition = new TopicPartition(topic, number);
            for (var offset = 0; offset < log.Count; offset++)
                producer.Send(partition, null, "{}"u8.ToArray(), [], TimestampUnits.Of(log.Unit(offset), startMs + offset * 1_000L), _ => { });
            producer.Flush(Limit).ShouldBeTrue();
            (await admin.RangeAsync(topic, number)).End.ShouldBe(log.Count);

            (await lookup.FindTimeAsync(partition, startMs + 300_000)).ShouldBe(new TimeOffset(log.Offset, log.IsExact), $"log {number}");
        }
    }

    [RealKafkaTheory]
    [InlineData("delete", 0, false)]
    [InlineData("compact", 0, true)]
    [InlineData("compact,delete", 14, true)]
    [InlineData("compact", 16, false)]
    public async Task Offline_commands_warn_if_compaction_can_reach_the_history_that_they_need(string policy, int lagHours, bool warns)
    {
        await CreateAsync(("cleanup.policy", policy), ("min.compaction.lag.ms", $"{lagHours * HourMs}"));

        var warnings = await ReadPastRecordsAsync(Options);
        if (warns) warnings.ShouldContain($"Warning: Topic {topic} is compacted (cleanup.policy={policy})");
        else warnings.ShouldBeEmpty();
    }

    [RealKafkaFact]
    public async Task Offline_commands_warn_and_continue_without_the_permission_to_describe_configs()
    {
        await CreateAsync(("cleanup.policy", "compact"));
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.GrantAsync("node", ResourceType.Topic, topic, AclOperation.Read);
        var user = new KafkaClientOptions
        {
            BootstrapServers = kafka.Server.UsersBootstrap,
            Common = new Dictionary<string, string>
            {
                ["security.protocol"] = "SASL_PLAINTEXT", ["sasl.mechanism"] = "PLAIN", ["sasl.username"] = "node", ["sasl.password"] = "node",
            },
        };
        using (var lookup = new PositionLookup(user, "lookup", timeout: Limit))
            await Wait.UntilAsync(async () => (await lookup.PartitionCountsAsync()).ContainsKey(topic), Limit, () => "the ACL is in effect");

        (await ReadPastRecordsAsync(user)).ShouldContain($"Cannot check whether topic {topic} is compacted: this user lacks the ACL DescribeConfigs");
    }

    [RealKafkaFact]
    public async Task A_node_reads_warm_history_in_seconds_warns_of_compaction_and_reads_a_partition_that_was_added_while_it_was_down()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(topic, 1, ("cleanup.policy", "compact"));
        using var producer = new SourceProducer(kafka.Server.Bootstrap, 1);
        foreach (var hours in new[] { 9, 4, 1 }) await producer.SendAsync(topic, $"{hours}", Record, (nowMs - hours * HourMs) / 1_000);
        using var folder = new TestFolder();
        var options = TestNode.Options(kafka.Server.Bootstrap, folder.File("node.db")) with { Group = topic };
        var pipeline = Pipeline(""" "window": 9, "warm": "5h" """);

        await using (var node = await TestNode.StartAsync(options, pipeline))
        {
            await AppliedAsync(node, 2);
            node.Log.Lines.ShouldContain(line => line.Contains($"The warm history may be incomplete. Topic {topic} is compacted", StringComparison.Ordinal));
        }

        await admin.GrowAsync(topic, 2);
        using var added = new PartitionProducer(Options);
        added.Send(new TopicPartition(topic, 1), "key"u8.ToArray(), Encoding.UTF8.GetBytes(Record), [], nowMs - 9 * HourMs, _ => { });
        added.Flush(Limit).ShouldBeTrue();
        await using var restarted = await TestNode.StartAsync(options, pipeline);
        await AppliedAsync(restarted, 3);
    }

    private Task AppliedAsync(TestNode node, long count) =>
        Wait.UntilAsync(async () => (await node.AppliedAsync()).GetValueOrDefault(topic) == count, Limit, () => $"{count} records are applied");

    private PipelineConfiguration Pipeline(string options) => ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
        { "topics": { "{{topic}}": { {{options}} } }, "modules": { "m": { "topics": ["{{topic}}"], "output": "{{topic}}-output" } } }
        """), "pipeline.json").Configuration!;

    private async Task CreateAsync(params (string Name, string Value)[] settings)
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(topic, 1, settings);
        using var producer = new SourceProducer(kafka.Server.Bootstrap, 1);
        await producer.SendAsync(topic, "S1", Record, nowMs - HourMs);
    }

    // The range starts 10 hours ago, and the window needs 5 more hours.
    private async Task<string> ReadPastRecordsAsync(KafkaClientOptions options)
    {
        var pipeline = Pipeline(""" "window": 9, "ttl": "5h" """);
        using var error = new StringWriter();
        var history = await new KafkaRecordSource(new KafkaTarget(options, pipeline, "lookup", null), nowMs, error)
            .OpenAsync(pipeline, nowMs - 10 * HourMs, null, new HashSet<string>(), default);
        history.Lines.First().Offset.ShouldBe(0);
        return error.ToString();
    }
}
