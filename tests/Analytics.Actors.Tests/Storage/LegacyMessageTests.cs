using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Upgrade;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Engine;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// Tests that the upgrade delivers every record of the first release's internal topics exactly once, whether the record is unread in a topic or unsent
/// in an outbox.
/// </summary>
public sealed class LegacyMessageTests : IAsyncLifetime
{
    private const string StoreId = "c0decafe0123";
    private const int Shards = 2;

    private static readonly string Station = Enumerable.Range(0, 100).Select(number => $"S{number}").First(name => Murmur2.Partition(name, Shards) == 1);
    private readonly MemoryCheckpointStore store = new(StoreId);

    public async Task InitializeAsync() => await store.OpenAsync(CoreNode.Group, Shards, default);

    public async Task DisposeAsync() => await store.DisposeAsync();

    [Fact]
    public async Task Outcomes_that_alternate_between_source_partitions_complete_their_batches()
    {
        IMessage[] manifests = [Manifest(0, 0), Manifest(1, 0), Manifest(0, 1), Manifest(1, 1)];
        await UpgradeAsync([.. manifests, Outcome(0, 0, 0), Outcome(1, 0, 1), Outcome(0, 1, 2), Outcome(1, 1, 3)]);

        BatchIds(Start()).ShouldBe(["METERS:0:0", "METERS:1:0", "METERS:0:1", "METERS:1:1"], ignoreOrder: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Unsent_messages_do_not_overtake_unread_ones(bool crashes)
    {
        await LeaveUnsentAsync(Event(1), Manifest(1, 1), Outcome(1, 1, 1));
        IMessage[] unread = [Event(0), Manifest(1, 0), Outcome(1, 0, 0)];
        await UpgradeAsync(unread, crashes);
        if (crashes) await UpgradeAsync([]);

        var node = Start();

        node.Calls.Count.ShouldBe(2);
        BatchIds(node).ShouldBe(["METERS:1:0", "METERS:1:1"]);
        node.DeadLetters.ShouldBeEmpty();
        node.Core.Running.Sum(shard => shard.MissingRecords).ShouldBe(0);
        node.TakeOverAll().SelectMany(shard => shard.Outbox).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_sender_keeps_its_messages_if_another_node_has_taken_over_the_receiver()
    {
        await LeaveUnsentAsync(Event(0));
        var shards = await TakeOverAsync();
        await store.TakeOverAsync(shards[1].Id, "other", default);

        (await UnsentMessages.MoveAsync(store, CoreNode.Group, shards, default)).ShouldBeFalse();

        shards[0].TakeCheckpoint(isLast: false).OutboxRemoved.ShouldBeEmpty();
    }

    [Fact]
    public async Task More_early_outcomes_than_the_limit_do_not_block_the_shard()
    {
        var early = Outcome(0, 0, 0);
        for (var offset = 1; offset < 10_000; offset++) early.Outcomes.Add(Outcome(0, offset, 0).Outcomes);
        await UpgradeAsync([early, Outcome(0, 10_000, 1), Manifest(1, 0), Outcome(1, 0, 2)]);

        BatchIds(Start()).ShouldBe(["METERS:1:0"]);
    }

    private static EventsEnvelope Event(long offset)
    {
        var record = new RecordEvents { Topic = Meters, Partition = 2, Offset = offset, PreviousOffset = offset - 1, TimestampMs = CoreNode.StartMs };
        record.Events.Add(new RecordEvent { Station = Station, Items = { ByteString.CopyFromUtf8("""{"value":1}""") } });
        return new EventsEnvelope { Records = { record } };
    }

    private static BatchEnvelope Manifest(int partition, long offset)
    {
        var manifest = new Manifest
        {
            Topic = Meters, Partition = partition, Offset = offset, PreviousOffset = offset - 1, BatchId = $"{Meters}:{partition}:{offset}",
            Modules = { "m" }, Stations = { "A" },
        };
        return new BatchEnvelope { Manifests = { manifest } };
    }

    private static BatchEnvelope Outcome(int partition, long offset, long sequence)
    {
        var outcome = new BatchOutcome
        {
            Topic = Meters, Partition = partition, Offset = offset, BatchId = $"{Meters}:{partition}:{offset}", Module = "m", Station = "A",
            Outcome = Analytics.Actors.Core.Protocol.Outcome.Result, Result = ByteString.CopyFromUtf8("""{"x":1}"""),
        };
        return new BatchEnvelope { Outcomes = { outcome }, Origin = new Origin(StoreId, new ShardId(0), 1, sequence).ToString() };
    }

    private static IEnumerable<string> BatchIds(CoreNode node) => node.Uploads("m").Select(upload => (string?)upload["batch_id"]).OfType<string>();

    // Stores the messages in the outbox of shard 0, addressed to shard 1.
    private async Task LeaveUnsentAsync(params IMessage[] messages)
    {
        var sender = new LegacyShard(await store.TakeOverAsync(new ShardId(0), "release", default));
        var entries = messages.Select((message, sequence) =>
        {
            var topic = message is EventsEnvelope ? ShardSettings.EventsTopicOf(CoreNode.Group) : ShardSettings.BatchTopicOf(CoreNode.Group);
            return new OutboxEntry(new TopicPartition(topic, 1), sequence, null, message.ToByteArray(), [], CoreNode.StartMs);
        });
        await CommitAsync(sender.TakeCheckpoint(isLast: false) with { OutboxAdded = [.. entries] });
    }

    // Migrates the records that shard 1 has not read, and then the unsent ones. A crash comes before the senders' last checkpoint.
    private async Task UpgradeAsync(IMessage[] unread, bool crashes = false)
    {
        var shards = await TakeOverAsync();
        foreach (var message in unread) shards[1].Enqueue(message is EventsEnvelope, message.ToByteArray(), CoreNode.StartMs);
        shards[1].Advance(new PartitionPosition(new TopicPartition(Meters, 0), 0, -1, 0));
        (await UnsentMessages.MoveAsync(store, CoreNode.Group, shards, default)).ShouldBeTrue();
        if (crashes) return;
        foreach (var shard in shards.Where(shard => shard.NeedsCheckpoint)) await CommitAsync(shard.TakeCheckpoint(isLast: true));
    }

    private async Task<List<LegacyShard>> TakeOverAsync()
    {
        List<LegacyShard> shards = [];
        for (var number = 0; number < Shards; number++) shards.Add(new LegacyShard(await store.TakeOverAsync(new ShardId(number), "upgrade", default)));
        return shards;
    }

    private async Task CommitAsync(ShardCheckpoint checkpoint) => (await store.CommitAsync([checkpoint], default)).ShouldBe([CheckpointOutcome.Committed]);

    private CoreNode Start()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = Shards, OpenStore = () => store });
        node.Advance(5_000);
        return node;
    }
}
