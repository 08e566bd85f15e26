using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Engine.Outputs;

/// <summary>Tests which outbox entries are sent next. Many entries can be in flight, but none may arrive after a missing entry.</summary>
public class OutputSenderTests
{
    private static readonly TopicPartition First = new("FIRST", 0);
    private static readonly TopicPartition Second = new("SECOND", 3);
    private static readonly Epoch Epoch = new(1);

    private readonly OutputSender sender = new(1_000);
    private readonly List<OutputSend> sends = [];
    private long nowMs = 5_000;

    [Fact]
    public void The_first_entry_to_a_destination_goes_alone_and_then_many_at_a_time()
    {
        Enqueue(0, First, 0, 3);
        Enqueue(0, Second, 0, 1);
        Taken().ShouldBe(["FIRST[0] 0.0 Pipelined", "SECOND[3] 0.0 Pipelined"]);
        End(First, 0);
        Taken().ShouldBe(["FIRST[0] 0.1 Pipelined", "FIRST[0] 0.2 Pipelined"]);
        Enqueue(0, First, 3, 1);
        Taken().ShouldBe(["FIRST[0] 0.3 Pipelined"], "nothing waits for what is under way");
    }

    [Fact]
    public void Shards_that_write_to_the_same_partition_wait_for_the_first_entry_of_any()
    {
        Enqueue(0, First, 0, 1);
        Enqueue(1, First, 7, 2);
        Taken().ShouldBe(["FIRST[0] 0.0 Pipelined"]);
        End(First, 0);
        Taken().ShouldBe(["FIRST[0] 1.7 Pipelined", "FIRST[0] 1.8 Pipelined"]);
    }

    [Fact]
    public void Entries_for_a_missing_topic_wait_while_other_entries_are_sent()
    {
        Enqueue(0, First, 0, 1);
        Taken().Count.ShouldBe(1);
        sender.SetMissingTopics(new HashSet<string> { First.Topic }, nowMs, sends);
        End(First, 0, SendStatus.Refused);
        sender.ProducerReplaced(nowMs, sends);
        Enqueue(0, First, 1, 1);
        Enqueue(1, First, 0, 1);
        Enqueue(0, Second, 0, 1);
        Taken().ShouldBe(["SECOND[3] 0.0 Pipelined"]);
        sender.SetMissingTopics(new HashSet<string>(), nowMs, sends);
        Taken().ShouldBe(["FIRST[0] 0.0 Alone", "FIRST[0] 1.0 Pipelined"], "from the first that has not arrived");
        End(First, 0);
        End(First, 0, SendStatus.Acknowledged, 1);
        Taken().ShouldBe(["FIRST[0] 0.1 Pipelined"]);
    }

    [Fact]
    public void After_a_long_idle_time_the_first_entry_is_sent_alone_again()
    {
        Open(First);
        nowMs += 999;
        Enqueue(0, First, 1, 2);
        Taken().Count.ShouldBe(2);
        End(First, 1);
        End(First, 2);
        nowMs += 1_000;
        Enqueue(0, First, 3, 2);
        Taken().ShouldBe(["FIRST[0] 0.3 Pipelined"]);
        sender.HasStalled(nowMs).ShouldBeFalse("it is the first of a new beginning");
        End(First, 3);
        Taken().ShouldBe(["FIRST[0] 0.4 Pipelined"]);
        nowMs += 1_000;
        sender.HasStalled(nowMs).ShouldBeTrue("its broker may have forgotten the producer by the time that it hears of this one");
    }

    [Fact]
    public void After_a_refused_batch_all_shards_resend_and_only_the_affected_shard_sends_one_at_a_time()
    {
        Open(First);
        Enqueue(0, First, 1, 4);
        Enqueue(1, First, 0, 1);
        Taken().Count.ShouldBe(5);
        End(First, 1, SendStatus.Refused);
        End(First, 2, SendStatus.Refused);
        Enqueue(0, First, 5, 1);
        Taken().ShouldBeEmpty("what is under way ends first");
        End(First, 3, SendStatus.Interrupted);
        End(First, 4, SendStatus.Interrupted);
        End(First, 0, SendStatus.Interrupted, 1);
        Taken().ShouldBe(["FIRST[0] 0.1 Alone"], "the others wait for the next producer");
        sender.ProducerReplaced(nowMs, sends);
        Taken().ShouldBe(["FIRST[0] 1.0 Pipelined"]);
        End(First, 1).ShouldBe(SendVerdict.Delivered);
        Taken().ShouldBe(["FIRST[0] 0.2 Alone"]);
        End(First, 2, SendStatus.Refused).ShouldBe(SendVerdict.Undeliverable);
        End(First, 0, SendStatus.Acknowledged, 1);
        Taken().ShouldBeEmpty("those behind it wait for the checkpoint with its dead letter");
        sender.Released(new ShardId(0), Epoch, First, removedUpTo: 2, nowMs, sends);
        Taken().ShouldBe(["FIRST[0] 0.3 Pipelined", "FIRST[0] 0.4 Pipelined", "FIRST[0] 0.5 Pipelined"]);
    }

    [Fact]
    public void An_interrupted_single_send_is_retried_before_the_next_entry()
    {
        Open(First);
        Enqueue(0, First, 1, 2);
        Taken();
        End(First, 1, SendStatus.Refused);
        End(First, 2, SendStatus.Interrupted);
        Taken().ShouldBe(["FIRST[0] 0.1 Alone"]);
        for (var time = 0; time < 3; time++)
        {
            End(First, 1, SendStatus.Interrupted).ShouldBe(SendVerdict.Nothing);
            Taken().ShouldBe(["FIRST[0] 0.1 Alone"]);
        }
    }

    [Fact]
    public void Switching_to_single_sends_also_applies_to_entries_that_waited_for_another_shard()
    {
        Enqueue(0, First, 0, 1);
        Enqueue(1, First, 7, 2);
        Taken().ShouldBe(["FIRST[0] 0.0 Pipelined"]);
        sender.SendAlone(nowMs, sends);
        End(First, 0, SendStatus.Interrupted);
        Taken().ShouldBe(["FIRST[0] 1.7 Alone", "FIRST[0] 0.0 Alone"]);
    }

    /// <summary>An entry that waits in a closed producer must not be overtaken by a later entry in the next producer.</summary>
    [Fact]
    public void The_next_producer_sends_nothing_while_an_earlier_entry_is_in_flight_in_the_previous_one()
    {
        Open(First);
        Enqueue(0, First, 1, 1);
        Enqueue(1, First, 0, 1);
        Taken().Count.ShouldBe(2);
        End(First, 0, SendStatus.Interrupted, 1);
        sender.ProducerReplaced(nowMs, sends);
        Taken().ShouldBe(["FIRST[0] 1.0 Pipelined"]);
        End(First, 0, SendStatus.Acknowledged, 1);
        Enqueue(0, First, 2, 1);
        Taken().ShouldBeEmpty();
        End(First, 1, SendStatus.Interrupted);
        Taken().ShouldBe(["FIRST[0] 0.1 Pipelined", "FIRST[0] 0.2 Pipelined"]);
    }

    [Fact]
    public void An_abandoned_shard_sends_no_more_entries()
    {
        Enqueue(0, First, 0, 2);
        Taken().Count.ShouldBe(1);
        sender.Abandon(new ShardId(0), Epoch);
        End(First, 0).ShouldBe(SendVerdict.Nothing);
        Taken().ShouldBeEmpty();
        Enqueue(1, First, 0, 2);
        Taken().Count.ShouldBe(2, "the partition's broker knows the producer all the same");
    }

    private readonly List<OutputSend> inFlight = [];

    private void Open(TopicPartition destination)
    {
        Enqueue(0, destination, 0, 1);
        Taken().Count.ShouldBe(1);
        End(destination, 0);
        Taken().ShouldBeEmpty();
    }

    private void Enqueue(int shard, TopicPartition destination, long from, int count) =>
        sender.Enqueue(new ShardId(shard), Epoch, [.. Enumerable.Range(0, count).Select(index => new OutboxEntry(destination, from + index, null, [1], [], 0))],
            nowMs, sends);

    private List<string> Taken()
    {
        var taken = sends.ConvertAll(send => $"{send.Entry.Destination} {send.Shard}.{send.Entry.Sequence} {send.Mode}");
        inFlight.AddRange(sends);
        sends.Clear();
        return taken;
    }

    private SendVerdict End(TopicPartition destination, long sequence, SendStatus end = SendStatus.Acknowledged, int shard = 0)
    {
        var send = inFlight.Single(send => send.Entry.Destination == destination && send.Entry.Sequence == sequence && send.Shard.Value == shard);
        inFlight.Remove(send);
        return sender.Complete(send, end, nowMs, sends);
    }
}
