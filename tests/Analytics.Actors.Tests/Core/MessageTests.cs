using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Tests.CoreRules.SmallPipelines;

namespace Analytics.Actors.Tests.CoreRules;

/// <summary>Tests how messages between shards leave the outbox, and which sources a shard may keep reading in the meantime.</summary>
public sealed class MessageTests
{
    private const long Now = 1_000_000;
    private static readonly TopicPartition Lane = new("batches/METERS/0", 2), Other = new("batches/METERS/1", 2);

    private readonly MessageSender sender = new();

    [Fact]
    public void Entries_go_in_their_order_and_name_what_has_to_be_there_before_them()
    {
        foreach (var sequence in (long[])[3, 5, 9]) sender.Add(Entry(Lane, sequence));
        sender.Add(Entry(Other, 7));
        Take(Now).ShouldBe([(Lane.Topic, 3, 0), (Lane.Topic, 5, 4), (Lane.Topic, 9, 6), (Other.Topic, 7, 0)]);
        Take(Now + 100).ShouldBeEmpty();
    }

    [Fact]
    public void What_nobody_acknowledges_goes_again_after_growing_pauses()
    {
        sender.Add(Entry(Lane, 1));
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

        pauses.ShouldBe([500, 1_000, 2_000, 2_000, 2_000], "it was away for long, and asks when it is there");
        var before = sender.DueMs!.Value - 1;
        sender.Resend(new ShardId(1));
        Take(before).ShouldBeEmpty();
        sender.Resend(new ShardId(2));
        Take(before).Count.ShouldBe(1);
        sender.Acknowledge(Lane, 1);
        Take(before + 1_000_000).ShouldBeEmpty();
        sender.DueMs.ShouldBeNull();
    }

    [Fact]
    public void What_follows_a_lost_one_does_not_keep_it_from_going_again()
    {
        sender.Add(Entry(Lane, 1));
        Take(Now).Count.ShouldBe(1);
        for (var sequence = 2; sequence <= 5; sequence++)
        {
            sender.Add(Entry(Lane, sequence));
            Take(Now + (sequence - 1) * 100).Select(told => told.Sequence).ShouldBe([sequence]);
        }

        Take(Now + 500).Select(told => told.Sequence).ShouldBe([1, 2, 3, 4, 5]);
    }

    [Fact]
    public void A_lane_that_has_been_heard_leaves_the_others_their_time()
    {
        foreach (var (lane, sequence) in new[] { (Lane, 1), (Lane, 2), (Other, 3) }) sender.Add(Entry(lane, sequence));
        Take(Now).Count.ShouldBe(3);
        sender.Acknowledge(Lane, 1);
        sender.Acknowledge(Lane, 2);
        Take(Now + 100).ShouldBeEmpty();
        sender.DueMs.ShouldBe(Now + 500);
        Take(Now + 500).ShouldBe([(Other.Topic, 3, 0)]);
    }

    [Fact]
    public void Of_a_lane_so_much_is_under_way_at_a_time_and_a_larger_entry_goes_alone()
    {
        sender.Add(Entry(Lane, 1, 100_000));
        for (var sequence = 2; sequence <= 5; sequence++) sender.Add(Entry(Lane, sequence, 30_000));
        Take(Now).Select(told => told.Sequence).ShouldBe([1]);
        sender.Acknowledge(Lane, 1);
        Take(Now).Select(told => told.Sequence).ShouldBe([2, 3]);
        sender.Acknowledge(Lane, 2);
        Take(Now).ShouldBe([(Lane.Topic, 4, 4)]);
    }

    [Fact]
    public void A_clock_that_is_set_back_does_not_keep_anything_from_going_again()
    {
        sender.Add(Entry(Lane, 1));
        Take(Now).Count.ShouldBe(1);
        Take(Now - 3_600_000).Count.ShouldBe(1);
    }

    [Fact]
    public void Where_another_shard_takes_nothing_the_source_of_it_waits_and_the_others_go_on()
    {
        // A batch of several stations may belong to the other shard, and all messages are dropped here.
        var node = new CoreNode(OneModule("\"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }"),
            new CoreNodeOptions { Shards = 2, Adjust = settings => settings with { OutboxBytesMax = 4_000 } });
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

    private List<(string Lane, long Sequence, long After)> Take(long nowMs)
    {
        List<(ShardId To, Told Told)> told = [];
        sender.Take(nowMs, told);
        told.ShouldAllBe(entry => entry.To == new ShardId(2));
        return [.. told.Select(entry => (entry.Told.Lane, entry.Told.Sequence, entry.Told.After))];
    }

    private static OutboxEntry Entry(TopicPartition lane, long sequence, int bytes = 10) => new(lane, sequence, null, new byte[bytes], [], Now);
}
