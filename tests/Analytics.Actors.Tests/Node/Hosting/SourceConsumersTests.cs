using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>
/// Tests source partitions that pause because of backpressure, an unknown schema, a move to another consumer or a restart of reading. In every case,
/// the partition is read to its end without a gap, from the offset of the last command.
/// </summary>
[Trait("Tier", "Component")]
public sealed class SourceConsumersTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>, IAsyncLifetime
{
    private FakeSchemaRegistry registry = null!;

    public async Task InitializeAsync() => registry = await FakeSchemaRegistry.StartAsync();

    public async Task DisposeAsync() => await registry.DisposeAsync();

    [Fact]
    public async Task A_reopened_partition_is_read_although_its_old_reader_waits_for_a_schema()
    {
        var partition = new TopicPartition(fixture.NewTopic(1), 0);
        // The records arrive together but do not fit into one buffer, so the second run goes to the same reader as the first.
        var half = new byte[600_000];
        half.AsSpan().Fill((byte)' ');
        await SendAsync(partition, 2, half, FakeSchemaRegistry.Prefixed(7, half));
        await using var reader = new Reader(fixture.Options, registry, [(partition, 2)], (reader, place) =>
        {
            if (place.Commands++ == 0) reader.Reread(place, 0);
        });
        await reader.ReadToEndAsync();
        registry.RequestCount.ShouldBe(2, "one request with the subject and one without");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Tier", "Gate")]
    public async Task Every_partition_is_read_to_its_end_under_random_commands_while_schemas_are_fetched(int seed)
    {
        const int Partitions = 6, CommandsMax = 12;
        var random = TestSeed.Random(seed);
        var topic = fixture.NewTopic(Partitions);
        List<(TopicPartition Partition, int Count)> logs = [];
        var schema = 0;
        for (var number = 0; number < Partitions; number++)
        {
            // One partition has enough records to move to the backlog consumer and back.
            var (count, batchSize) = number == 0 ? (12_000, 1_000) : (60, 5);
            logs.Add((new TopicPartition(topic, number), count));
            await SendAsync(logs[^1].Partition, batchSize, [.. Enumerable.Range(0, count).Select(_ =>
                random.Next(count) < 8 ? FakeSchemaRegistry.Prefixed(++schema, "1"u8) : "2"u8.ToArray())]);
        }

        for (; schema > 0; schema--) registry.Schemas[schema] = new { schema = "{}", schemaType = "JSON" };
        // The registry returns some schemas only after retries.
        var asked = new ConcurrentDictionary<int, int>();
        registry.IsUnavailable = schema => schema % 30 == 0 && asked.AddOrUpdate(schema, 1, (_, before) => before + 1) <= 2;
        await using var reader = new Reader(fixture.Options, registry, logs, (reader, place) =>
        {
            if (place.Commands >= CommandsMax || random.Next(2) == 0) return;
            place.Commands++;
            switch (random.Next(5))
            {
                case 0: reader.Reread(place, random.NextInt64(place.Next + 1)); break;
                case 1: reader.ReadFrom(place, random.NextInt64(place.Next + 1)); break;
                case 2: reader.StopAndReadLater(place, random.NextInt64(place.Next + 1)); break;
                default: reader.PauseForAWhile(place); break;
            }
        });
        await reader.ReadToEndAsync();
    }

    // Sends the records in batches of the given size. A consumer receives each batch whole.
    private async Task SendAsync(TopicPartition partition, int batchSize, params byte[][] values)
    {
        using var producer = new PartitionProducer(fixture.Options with
        {
            Producer = new Dictionary<string, string> { ["linger.ms"] = "600000", ["batch.num.messages"] = $"{batchSize}", ["batch.size"] = "10000000" },
        });
        var all = values.Select(value => producer.SendAsync(partition, value)).ToList();
        producer.Flush(Waiting.Timeout).ShouldBeTrue();
        foreach (var sent in await Task.WhenAll(all)) sent.Result.ShouldBe(SendResult.Sent);
    }

    /// <summary>The read position of a partition, as seen by the node that requests the reads.</summary>
    private sealed class PartitionProgress(TopicPartition partition, long end)
    {
        public TopicPartition Partition => partition;
        public long End => end;
        public SourceOpening Opening { get; set; } = null!;

        /// <summary>The offset below which all records have arrived.</summary>
        public long Next { get; set; }

        /// <summary>The number of commands issued so far.</summary>
        public int Commands { get; set; }

        /// <summary>The number of commands still to be issued.</summary>
        public int Pending { get; set; }
    }

    /// <summary>Issues read commands from any thread and receives the records, as the shard loop does.</summary>
    private sealed class Reader : IAsyncDisposable
    {
        private readonly Lock gate = new();
        private readonly Dictionary<TopicPartition, PartitionProgress> places;
        private readonly Action<Reader, PartitionProgress> taken;
        private readonly SourceConsumers consumers;
        private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private long runs;

        /// <param name="taken">Is called after each run, and may issue commands.</param>
        public Reader(KafkaClientOptions options, FakeSchemaRegistry registry, List<(TopicPartition Partition, int Count)> logs, Action<Reader, PartitionProgress> taken)
        {
            this.taken = taken;
            places = logs.ToDictionary(log => log.Partition, log => new PartitionProgress(log.Partition, log.Count));
            var pipeline = PipelineFiles.Valid(SmallPipelines.Build($$""" "{{logs[0].Partition.Topic}}": { "envelope": "list", "fields": ["value"] } """, ""));
            var settings = new ShardSettings { Pipeline = pipeline, Group = "g", ShardCount = 4, StoreId = "c0decafe0123" };
            consumers = new SourceConsumers(options with { SchemaRegistry = registry.Options }, "g", _ => settings, Take,
                lost => ended.TrySetException(new InvalidOperationException($"{lost} is said to be lost")), _ => true,
                new NodeObserver(NullLogger.Instance, pipeline, TimeProvider.System), new AclErrors(), null,
                new SchemaDecoder(new SchemaRegistry(registry.Options), null, _ => { }, TimeProvider.System));
            lock (gate)
            {
                foreach (var place in places.Values) Reread(place, 0);
            }
        }

        /// <summary>Waits until every partition has been read to its end after its last command.</summary>
        public async Task ReadToEndAsync()
        {
            for (long before = -1, now; before < (now = Volatile.Read(ref runs)); before = now)
            {
                try
                {
                    await ended.Task.EventuallyAsync();
                    return;
                }
                catch (ConditionNotMetException)
                {
                    // Keep waiting if runs have arrived meanwhile, because the machine is only slow.
                }
            }

            lock (gate)
            {
                throw new ConditionNotMetException("Not read on: " + string.Join(", ",
                    places.Values.Where(place => place.Next < place.End).Select(place => $"{place.Partition} at {place.Next} of {place.End}")));
            }
        }

        /// <summary>Restarts reading as for a reopened partition, which discards the records read before.</summary>
        public void Reread(PartitionProgress place, long from)
        {
            place.Opening = new SourceOpening(place.Partition, 0, 0, 0, null, new SourceRules(place.Partition, 0, [new RulesFrom(0, 0)]))
            {
                // With a single reader, the consumer does not split the records.
                Reader = new ShardId(0),
            };
            place.Next = from;
            consumers.Read(new ReadSource(place.Opening, FetchStream.Front, from));
        }

        /// <summary>Moves the read position, as happens when the node is assigned a shard that is further behind.</summary>
        public void ReadFrom(PartitionProgress place, long from) => consumers.Read(new ReadSource(place.Opening, FetchStream.Front, from));

        public void PauseForAWhile(PartitionProgress place)
        {
            consumers.Pause(new PauseSource(place.Partition, FetchStream.Front, true));
            Later(place, () => consumers.Pause(new PauseSource(place.Partition, FetchStream.Front, false)));
        }

        public void StopAndReadLater(PartitionProgress place, long from)
        {
            consumers.Stop(new StopSource(place.Partition, FetchStream.Front));
            Later(place, () => Reread(place, from));
        }

        public ValueTask DisposeAsync() => consumers.DisposeAsync();

        private void Later(PartitionProgress place, Action command)
        {
            place.Pending++;
            _ = Task.Run(() =>
            {
                lock (gate)
                {
                    place.Pending--;
                    command();
                    EndIfAllIsRead();
                }
            });
        }

        private void Take(RunFetched arrived)
        {
            var run = arrived.Run;
            lock (gate)
            {
                runs++;
                var place = places[run.Partition];
                if (ReferenceEquals(run.Opening, place.Opening))
                {
                    if (run.From > place.Next) ended.TrySetException(new InvalidOperationException($"{place.Partition}: {place.Next} to {run.From} never came"));
                    place.Next = Math.Max(place.Next, run.To);
                    taken(this, place);
                }

                run.Release();
                EndIfAllIsRead();
            }
        }

        private void EndIfAllIsRead()
        {
            if (places.Values.All(place => place.Next == place.End && place.Pending == 0)) ended.TrySetResult();
        }
    }
}
