using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Microsoft.Extensions.Logging.Abstractions;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Tests the sending of shard outputs with a real producer.</summary>
[Trait("Tier", "Component")]
public class OutputChannelsTests
{
    [Fact]
    public async Task A_rejected_batch_is_resent_one_by_one_and_a_rejected_output_is_reported_and_blocks_its_partition()
    {
        using var setup = new Setup(new Dictionary<string, int> { ["t"] = 2 });
        var (broker, kafka, observer, reports, channels) = setup;
        channels.Prepare();
        var (shard, epoch, refused, other) = (new ShardId(3), new Epoch(2), new TopicPartition("t", 0), new TopicPartition("t", 1));
        OutboxEntry Entry(TopicPartition destination, long sequence, string value) =>
            new(destination, sequence, Encoding.UTF8.GetBytes("key"), Encoding.UTF8.GetBytes(value),
                [new(Header.Origin, $"c0decafe0123.3.{destination.Partition}.{sequence}")], 1_234);
        channels.Send(new SendOutputs(shard, epoch, [Entry(refused, 4, "first")]));
        await reports.WaitFor(report => report is OutputsSent { UpToSequence: 4 });

        // The broker rejects the output first in its batch and then alone.
        broker.PushErrors(KafkaApi.Produce, BrokerError.InvalidRecord, BrokerError.InvalidRecord);
        channels.Send(new SendOutputs(shard, epoch, [Entry(refused, 5, "not for this topic"), Entry(refused, 6, "next")]));
        var refusal = (OutputRefused)await reports.WaitFor(report => report is OutputRefused);
        (refusal.Destination, refusal.Sequence).ShouldBe((refused, 5));
        refusal.Reason.ShouldContain("InvalidRecord");
        // Later outputs for this partition wait, but other partitions continue.
        channels.Send(new SendOutputs(shard, epoch, [Entry(other, 0, "elsewhere")]));
        await reports.WaitFor(report => report is OutputsSent sent && sent.Destination == other);
        channels.Execute(new ReleaseOutputs(shard, epoch, refused, RemovedUpTo: 5));
        await reports.WaitFor(report => report is OutputsSent { UpToSequence: 6 });

        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(kafka, "reader", sink);
        _ = consumer.Assign(refused, 0);
        await sink.WaitForOffset(refused, 1);
        sink.Records.All.Select(record => $"{record.Offset} {record.Origin} '{Encoding.UTF8.GetString(record.Value)}'")
            .ShouldBe(["0 c0decafe0123.3.0.4 'first'", "1 c0decafe0123.3.0.6 'next'"]);
        observer.Problems.Take(
            10).Newest.ShouldContain(problem => problem.Text.Contains("t[0] rejected output 5 of shard 3 (18 bytes)", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_missing_ACL_is_reported_and_retried_and_blocks_only_its_own_destination()
    {
        using var setup = new Setup(new Dictionary<string, int> { ["t"] = 1, ["u"] = 1 });
        var (broker, kafka, observer, reports, channels) = setup;
        channels.Prepare();
        var (forbidden, other) = (new TopicPartition("t", 0), new TopicPartition("u", 0));
        OutboxEntry Entry(TopicPartition destination, long sequence) => new(destination, sequence, null, [1], [], 1_234);

        broker.PushErrors(KafkaApi.Produce, [.. Enumerable.Repeat(BrokerError.TopicAuthorizationFailed, 4)]);
        channels.Send(new SendOutputs(new ShardId(0), new Epoch(1), [Entry(forbidden, 0), Entry(forbidden, 1)]));
        await reports.WaitFor(report => report is OutputsSent sent && sent.Destination == forbidden && sent.UpToSequence == 1);
        channels.Send(new SendOutputs(new ShardId(0), new Epoch(1), [Entry(other, 0)]));
        await reports.WaitFor(report => report is OutputsSent sent && sent.Destination == other);

        reports.All.ShouldAllBe(report => report is OutputsSent);
        observer.Problems.Take(10).Newest.ShouldContain(problem => problem.Text.Contains("TopicAuthorizationFailed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_entry_with_a_rejected_timestamp_is_resent_unchanged_with_the_current_time()
    {
        using var setup = new Setup(new Dictionary<string, int> { ["t"] = 1 });
        var (broker, kafka, observer, reports, channels) = setup;
        channels.Prepare();
        var destination = new TopicPartition("t", 0);
        var begunMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        broker.PushErrors(KafkaApi.Produce, BrokerError.InvalidTimestamp);
        channels.Send(new SendOutputs(new ShardId(3), new Epoch(2), [new(destination, 5, null, "a result"u8.ToArray(), [], 1_234)]));
        await reports.WaitFor(report => report is OutputsSent { UpToSequence: 5 });

        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(kafka, "reader", sink);
        _ = consumer.Assign(destination, 0);
        await sink.WaitForOffset(destination, 0);
        var record = sink.Records.All.ShouldHaveSingleItem();
        Encoding.UTF8.GetString(record.Value).ShouldBe("a result");
        record.TimestampMs.ShouldBeGreaterThanOrEqualTo(begunMs);
    }

    [Fact]
    public async Task If_the_idempotent_producer_is_forbidden_outputs_are_sent_one_at_a_time_in_order()
    {
        using var setup = new Setup(new Dictionary<string, int> { ["t"] = 1 });
        var (broker, kafka, observer, reports, channels) = setup;
        broker.PushErrors(KafkaApi.InitProducerId, [.. Enumerable.Repeat(BrokerError.ClusterAuthorizationFailed, 10)]);
        channels.Prepare();
        var destination = new TopicPartition("t", 0);
        channels.Send(new SendOutputs(new ShardId(3), new Epoch(2),
            [.. Enumerable.Range(0, 20).Select(sequence => new OutboxEntry(destination, sequence, null, [(byte)sequence], [], 1_234))]));
        await reports.WaitFor(report => report is OutputsSent { UpToSequence: 19 });

        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(kafka, "reader", sink);
        _ = consumer.Assign(destination, 0);
        await sink.WaitForOffset(destination, 19);
        sink.Records.All.Select(record => (int)record.Value[0]).ShouldBe(Enumerable.Range(0, 20));
        string.Join("; ", observer.Problems.Take(10).Newest.Select(problem => problem.Text)).ShouldContain("IdempotentWrite");
    }

    [Fact]
    public async Task Creating_the_producer_is_retried_after_a_failure()
    {
        var made = 0;
        using var setup = new Setup(new Dictionary<string, int> { ["t"] = 1 }, () => ++made == 2 ? throw new InvalidOperationException("no such certificate") : []);
        var (broker, kafka, observer, reports, channels) = setup;
        channels.Prepare();
        OutboxEntry Entry(long sequence) => new(new TopicPartition("t", 0), sequence, null, [1], [], 1_234);

        broker.PushErrors(KafkaApi.Produce, BrokerError.InvalidRecord);
        channels.Send(new SendOutputs(new ShardId(0), new Epoch(1), [Entry(0), Entry(1)]));
        await reports.WaitFor(report => report is OutputsSent { UpToSequence: 1 });
        observer.Problems.Take(10).Newest.ShouldContain(problem => problem.Text.Contains("no such certificate", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Creating_the_producer_for_single_outputs_is_retried_after_a_failure()
    {
        using var setup = new Setup(new Dictionary<string, int> { ["t"] = 1 });
        var (broker, _, _, reports, channels) = setup;
        channels.Prepare();
        setup.ProducerOptions["no.such.option"] = "1";

        broker.PushErrors(KafkaApi.Produce, BrokerError.InvalidRecord);
        channels.Send(new SendOutputs(new ShardId(0), new Epoch(1), [new(new TopicPartition("t", 0), 0, null, [1], [], 1_234)]));
        SpinWait.SpinUntil(() => channels.Waiting.Values.Any(reason => reason.Contains("no.such.option", StringComparison.Ordinal)), Waiting.Timeout)
            .ShouldBeTrue("the reason is shown");
        setup.ProducerOptions.Clear();
        await reports.WaitFor(report => report is OutputsSent { UpToSequence: 0 });
    }

    /// <summary>Output channels connected to a broker that has the given topics.</summary>
    private sealed class Setup : IDisposable
    {
        private readonly EmbeddedBroker broker;
        private readonly KafkaClientOptions kafka;
        private readonly NodeObserver observer = new(NullLogger.Instance, PipelineFiles.Valid(SmallPipelines.OneModule()), TimeProvider.System);
        private readonly EventLog<NodeMessage> reports = new();
        private readonly OutputChannels channels;

        /// <param name="listTopics">Is called for the topic list whenever a producer is created.</param>
        public Setup(IReadOnlyDictionary<string, int> topics, Func<IReadOnlyCollection<string>>? listTopics = null)
        {
            broker = EmbeddedBroker.Start(topics: topics);
            kafka = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers) with { Producer = ProducerOptions };
            channels = new OutputChannels(new OutputProducers(kafka, listTopics ?? (() => [.. topics.Keys])), observer, message =>
            {
                reports.Add(message);
                return true;
            }, TimeProvider.System);
        }

        /// <summary>The options for producers that are created later.</summary>
        public ConcurrentDictionary<string, string> ProducerOptions { get; } = [];

        public void Deconstruct(
            out EmbeddedBroker broker, out KafkaClientOptions kafka, out NodeObserver observer, out EventLog<NodeMessage> reports,
                out OutputChannels channels) =>
            (broker, kafka, observer, reports, channels) = (this.broker, this.kafka, this.observer, this.reports, this.channels);

        public void Dispose()
        {
            channels.Dispose();
            observer.Dispose();
            broker.Dispose();
        }
    }
}
