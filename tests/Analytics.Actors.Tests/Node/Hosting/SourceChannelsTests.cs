using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Tests how a node's consumers divide partitions among threads, and how many bytes they fetch under backpressure.</summary>
[Trait("Tier", "Component")]
public sealed class SourceChannelsTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    private const int Batches = 120, RecordsPerBatch = 100, RecordBytes = 400, Count = Batches * RecordsPerBatch;

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(2, true)]
    [Trait("Tier", "Gate")]
    public async Task A_backlog_under_backpressure_is_fetched_once_and_divided_evenly(int channels, bool isBehind)
    {
        var stream = isBehind ? FetchStream.Behind : FetchStream.Front;
        var partitions = FetchCounter.Fill(fixture, 6, Batches, RecordsPerBatch, RecordBytes);
        var (counter, finished) = (new FetchCounter(fixture), new EventLog<string>());
        var positions = new ConcurrentDictionary<TopicPartition, long>();
        // The move to the paced consumer discards what the client has fetched since the last poll. With the default queue, that amount
        // depends on the scheduling of the poll thread. A queue of one batch limits it to two responses.
        var options = counter.Options with
        {
            Consumer = new Dictionary<string, string>(counter.Options.Consumer) { ["queued.min.messages"] = $"{RecordsPerBatch}" },
        };
        SourceConsumers consumers = null!;
        await using var disposed = consumers = Create(options, partitions[0].Topic, counter.Log, channels, out var observer, run =>
        {
            var partition = run.Partition;
            run.From.ShouldBe(positions.GetValueOrDefault(partition));
            positions[partition] = run.To;
            if (run.To == Count) finished.Add(Thread.CurrentThread.Name!);
            consumers.Pause(new PauseSource(partition, stream, true));
            _ = Task.Run(() => consumers.Pause(new PauseSource(partition, stream, false)));
        });
        foreach (var partition in partitions) consumers.Read(From(partition, stream));
        consumers.TakenOver();

        await await Task.WhenAny(consumers.Completion, finished.WaitUntil(all => all.Count == partitions.Count));
        // Each record has 9 bytes of framing.
        (counter.Bytes / (partitions.Count * Count * (RecordBytes + 9.0))).ShouldBeInRange(0.99, 1.05);
        observer.Metrics.FetchedBytes.ShouldBeInRange(partitions.Count * Count * RecordBytes, counter.Bytes);
        if (channels > 1)
            finished.All.CountBy(thread => thread[^1]).Select(channel => channel.Value).ShouldBe(Enumerable.Repeat(partitions.Count / channels, channels));
    }

    [Fact]
    public async Task A_blocked_backlog_does_not_delay_fresh_records()
    {
        var blocked = FetchCounter.Fill(fixture, 4, Batches, RecordsPerBatch, RecordBytes);
        var fresh = new TopicPartition(fixture.NewTopic(1), 0);
        var runs = new EventLog<(TopicPartition Partition, long To)>();
        SourceConsumers consumers = null!;
        await using var disposed = consumers = Create(fixture.Options with { ConsumerQueueKilobytesMax = 64 }, fresh.Topic, null, 1, out _, run =>
        {
            if (run.Partition != fresh) consumers.Pause(new PauseSource(run.Partition, FetchStream.Front, true));
            runs.Add((run.Partition, run.To));
        });
        foreach (var partition in blocked.Append(fresh)) consumers.Read(From(partition, FetchStream.Front));
        consumers.TakenOver();
        await runs.WaitUntil(all => all.Count == blocked.Count);

        using var producer = new PartitionProducer(fixture.Options);
        await producer.SendNumbersAsync(fresh, 0, 3);
        await runs.WaitFor(run => run == (fresh, 3));
        runs.All.Count(run => run.Partition != fresh).ShouldBe(blocked.Count);
    }

    [Fact]
    public void Each_topic_is_spread_evenly_and_a_stopped_partition_frees_its_place()
    {
        var channels = new PartitionChannels(3);
        string[] topics = ["a", "b", "a", "b", "a", "b", "c", "d", "e"];
        topics.Select(topic => channels.Add(topic, FetchStream.Front)).ToList().ShouldBe([0, 1, 2, 0, 1, 2, 0, 1, 2]);
        channels.Remove("a", FetchStream.Front, 1);
        channels.Add("a", FetchStream.Front).ShouldBe(1);
        ((int[])[1, 2, 4, 8, 64]).Select(SourceConsumers.ChannelsFor).ShouldBe([1, 1, 2, 4, 8]);
    }

    // The records of a partition with one reader stay unparsed.
    private static ReadSource From(TopicPartition partition, FetchStream stream) =>
        new(new SourceOpening(partition, 0, 0, 0, null, new SourceRules(partition, 0, [new RulesFrom(0, 0)])) { Reader = new ShardId(0) }, stream, 0);

    private static SourceConsumers Create(
        KafkaClientOptions options, string topic, ClientLog? log, int channels, out NodeObserver observer, Action<RoutedRun> take)
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build($$""" "{{topic}}": { "envelope": "list", "fields": ["value"] } """, ""));
        var settings = new ShardSettings { Pipeline = pipeline, Group = "g", ShardCount = 4, StoreId = "c0decafe0123" };
        observer = new NodeObserver(NullLogger.Instance, pipeline, TimeProvider.System);
        return new SourceConsumers(options, "g", _ => settings, arrived =>
        {
            take(arrived.Run);
            arrived.Run.Release();
        }, lost => throw new InvalidOperationException($"{lost} was reported as lost."), _ => true, observer, new AclErrors(), log, channels: channels);
    }
}
