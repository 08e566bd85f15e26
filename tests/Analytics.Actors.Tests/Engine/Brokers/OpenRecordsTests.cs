using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Simulation;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Engine.Brokers;

/// <summary>Tests how a switch of brokers finds the records of open batches.</summary>
public sealed class OpenRecordsTests
{
    [Theory]
    [InlineData("T:0:14", true)]
    // An earlier switch has renamed this batch.
    [InlineData("T:0:1000000000002.1", true)]
    [InlineData("T:S1:7", false)]
    public async Task An_outcome_in_flight_keeps_its_record_open(string batchId, bool isOfRecord)
    {
        var outcome = new BatchOutcome { BatchId = batchId, Topic = "T", Incarnation = 1, Offset = 14, RecordMs = 5_000 };
        var channel = new TopicPartition(MessageChannel.Of(MessageChannel.Batches, new TopicPartition("T", 0)), 0);
        var entry = new OutboxEntry(channel, 1, null, new BatchEnvelope { Outcomes = { outcome } }.ToByteArray(), [], 0);
        await using var store = new MemoryCheckpointStore("c0decafe0123");
        await store.OpenAsync("group", 1, default);

        var records = await store.ReshardAsync(Read, default);

        records.ShouldBe(isOfRecord ? [new OpenRecord(14, 5_000)] : []);

        IReadOnlyList<OpenRecord> Read(IShardRows rows)
        {
            var open = new OpenRecords();
            open.AddShard(rows, new ShardId(0), [entry]);
            return open.In(new SourcePartition("T", 1, 0));
        }
    }
}
