using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Tests how messages between shards leave the outbox, and which sources a shard may keep reading in the meantime.</summary>
public sealed class MessageTests
{
    private const long Now = 1_000_000;
    private static readonly TopicPartition Channel = new("batches/METERS/0", 2), Other = new("batches/METERS/1", 2);

    private readonly MessageSender sender = new();

    [Fact]
    public void Entries_are_sent_in_order_and_refer_to_their_predecessor()
    {
        foreach (var sequence in (long[])[3, 5, 9]) sender.Add(Entry(Channel, sequence));
        sender.Add(Entry(Other, 7));
        Take(Now).ShouldBe([(Channel.Topic, 3, 0), (Channel.Topic, 5, 4), (Channel.Topic, 9, 6), (Other.Topic, 7, 0)]);
        Take(Now + 100).ShouldBeEmpty();
    }

    [Fact]
    public void Unacknowledged_entries_are_resent_with_growing_backoff()
    {
        sender.Add(Entry(Channel, 1));
        Take(Now).Count.ShouldBe(1);
        List<long> pauses = [];
        for (var last = Now; pauses.Count < 5;)
        {
            var due = sender.DueMs!.Value;
            Take(due - 1).ShouldBeEmpty();
            Take(due).Count.ShouldBe(1);
            pauses.Add(due - last);
            last = due;
        }

        pauses.ShouldBe([500, 1_000, 2_000, 2_000, 2_000], "The pause between attempts must double up to its limit.");
        var before = sender.DueMs!.Value - 1;
        sender.Resend(new ShardId(1));
        Take(before).ShouldBeEmpty();
        sender.Resend(new ShardId(2));
        Take(before).Count.ShouldBe(1);
        sender.Acknowledge(Channel, 1);
        Take(before + 1_000_000).ShouldBeEmpty();
        sender.DueMs.ShouldBeNull();
    }

    [Fact]
    public void Later_entries_do_not_delay_the_resend_of_a_lost_entry()
    {
        sender.Add(Entry(Channel, 1));
        Take(Now).Count.ShouldBe(1);
        for (var sequence = 2; sequence <= 5; sequence++)
        {
            sender.Add(Entry(Channel, sequence));
            Take(Now + (sequence - 1) * 100).Select(entry => entry.Sequence).ShouldBe([sequence]);
        }

        Take(Now + 500).Select(entry => entry.Sequence).ShouldBe([1, 2, 3, 4, 5]);
    }

    [Fact]
    public void Acknowledging_one_channel_does_not_change_the_resend_time_of_another()
    {
        foreach (var (channel, sequence) in new[] { (Channel, 1), (Channel, 2), (Other, 3) }) sender.Add(Entry(channel, sequence));
        Take(Now).Count.ShouldBe(3);
        sender.Acknowledge(Channel, 1);
        sender.Acknowledge(Channel, 2);
        Take(Now + 100).ShouldBeEmpty();
        sender.DueMs.ShouldBe(Now + 500);
        Take(Now + 500).ShouldBe([(Other.Topic, 3, 0)]);
    }

    [Fact]
    public void A_channel_limits_its_bytes_in_flight_and_sends_a_larger_entry_alone()
    {
        sender.Add(Entry(Channel, 1, 400_000));
        for (var sequence = 2; sequence <= 5; sequence++) sender.Add(Entry(Channel, sequence, 120_000));
        Take(Now).Select(entry => entry.Sequence).ShouldBe([1]);
        sender.Acknowledge(Channel, 1);
        Take(Now).Select(entry => entry.Sequence).ShouldBe([2, 3]);
        sender.Acknowledge(Channel, 2);
        Take(Now).ShouldBe([(Channel.Topic, 4, 4)]);
    }

    [Fact]
    public void A_clock_that_is_set_back_does_not_prevent_a_resend()
    {
        sender.Add(Entry(Channel, 1));
        Take(Now).Count.ShouldBe(1);
        Take(Now - 3_600_000).Count.ShouldBe(1);
    }

    [Fact]
    public void An_unresponsive_shard_pauses_only_the_source_partition_that_sends_to_it()
    {
        // A batch of several stations may belong to the other shard, and all messages are dropped here.
        var node = new CoreNode(OneModule("\"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }"),
            new CoreNodeOptions { Shards = 2, Adjust = settings => settings with { OutboxBytesMax = 3_000 } });
        node.LosesMessages = true;
        string[] stations = [.. Enumerable.Range(0, 8).Select(number => $"S{number}")];
        for (var number = 0; number < 100; number++) node.Write(Meters, Values(number, stations), partition: 0);
        node.Run();
        var slowest = node.Core.Running.Min(shard => shard.PositionOf(new TopicPartition(Meters, 0)));
        slowest.ShouldNotBeNull().ShouldBeLessThan(60);
        node.Write(Meters, Values(1, "S1"), partition: 1);
        node.Advance(10_000);
        node.Core.Running.ShouldAllBe(shard => shard.PositionOf(new TopicPartition(Meters, 1)) == 1);

        node.LosesMessages = false;
        node.Advance(60_000);
        node.Core.Running.ShouldAllBe(shard => shard.PositionOf(new TopicPartition(Meters, 0)) == 100);
        node.Uploads("m").Count.ShouldBe(101);
    }

    private List<(string Channel, long Sequence, long After)> Take(long nowMs)
    {
        List<(ShardId To, MessageEntry Entry)> entries = [];
        sender.Take(nowMs, entries);
        entries.ShouldAllBe(entry => entry.To == new ShardId(2));
        return [.. entries.Select(entry => (entry.Entry.Channel, entry.Entry.Sequence, entry.Entry.After))];
    }

    private static OutboxEntry Entry(TopicPartition channel, long sequence, int bytes = 10) => new(channel, sequence, null, new byte[bytes], [], Now);
}
