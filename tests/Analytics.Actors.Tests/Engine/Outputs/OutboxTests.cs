using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Outputs;

/// <summary>Checks that a shard's outputs are sent after their checkpoint, in order, and again after recovery.</summary>
public class OutboxTests
{
    private static readonly TopicPartition First = new("FIRST", 0);
    private static readonly TopicPartition Second = new("SECOND", 3);

    [Fact]
    public void No_entry_is_sent_before_its_checkpoint_has_committed()
    {
        var outbox = new Outbox();
        var entry = Add(outbox, First);
        Sendable(outbox).ShouldBeEmpty();
        outbox.IsWaiting.ShouldBeTrue();
        outbox.TakeAdded().ShouldBe([entry]);
        Sendable(outbox).ShouldBeEmpty("it is written, but not committed");
        outbox.Committed([entry], []);
        Sendable(outbox).ShouldBe([entry]);
    }

    [Fact]
    public void Entries_are_handed_out_once_and_in_order()
    {
        var outbox = new Outbox();
        OutboxEntry[] entries = [Add(outbox, First), Add(outbox, First), Add(outbox, Second), Add(outbox, First)];
        entries.Select(entry => entry.Sequence).ShouldBe([0, 1, 0, 2]);
        outbox.Committed(outbox.TakeAdded(), []);
        Sendable(outbox).ShouldBe(entries);
        Sendable(outbox).ShouldBeEmpty();
    }

    [Fact]
    public void A_refused_entry_acknowledges_earlier_entries_and_holds_later_ones_until_a_checkpoint_removes_it()
    {
        var outbox = new Outbox();
        OutboxEntry[] entries = [Add(outbox, First), Add(outbox, First), Add(outbox, First)];
        outbox.Committed(outbox.TakeAdded(), []);
        outbox.Refused(First, 1).ShouldBe(entries[1]);
        outbox.Refused(First, 1).ShouldBeNull("it was told twice");
        outbox.IsWaiting.ShouldBeTrue();
        outbox.TakeReleased().ShouldBeEmpty();
        outbox.TakeRemoved().ShouldBe([new OutboxAcknowledgement(First, 1)]);
        var held = outbox.TakeHeld();
        outbox.IsWaiting.ShouldBeFalse();
        outbox.TakeReleased().ShouldBeEmpty();
        outbox.Committed([], held);
        outbox.TakeReleased().ShouldBe([new(First, 1)]);
        outbox.TakeReleased().ShouldBeEmpty();
        outbox.Count.ShouldBe(1);
    }

    [Fact]
    public void Acknowledgements_are_cumulative_and_stale_ones_change_nothing()
    {
        var outbox = new Outbox();
        OutboxEntry[] entries = [Add(outbox, First), Add(outbox, First), Add(outbox, Second), Add(outbox, First)];
        outbox.Committed(outbox.TakeAdded(), []);
        outbox.Acknowledged(First, 1);
        outbox.Acknowledged(First, 0);
        outbox.Acknowledged(Second, 0);
        outbox.Acknowledged(new TopicPartition("THIRD", 0), 7);
        outbox.TakeRemoved().ShouldBe([new OutboxAcknowledgement(First, 1), new OutboxAcknowledgement(Second, 0)]);
        outbox.TakeRemoved().ShouldBeEmpty();
        outbox.Count.ShouldBe(1);
        outbox.Bytes.ShouldBe(entries[3].Value.Length);
    }

    [Fact]
    public void Recovered_entries_are_resent_in_order_before_new_entries()
    {
        var outbox = new Outbox();
        outbox.Restore(First, 7);
        outbox.Restore(Entry(First, 5));
        outbox.Restore(Entry(First, 6));
        var added = Add(outbox, First);
        added.Sequence.ShouldBe(7);
        Sendable(outbox).Select(entry => entry.Sequence).ShouldBe([5, 6]);
        outbox.Committed(outbox.TakeAdded(), []);
        Sendable(outbox).Single().Sequence.ShouldBe(7);
    }

    [Fact]
    public void Sequences_continue_after_everything_was_acknowledged_and_the_node_restarted()
    {
        var node = new CoreNode(OneModule());
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Produce(Meters, Values(2, "S1", "S2"));
        node.Restart();
        node.Produce(Meters, Values(3, "S1", "S2"));
        Sequences(node, "MODULE-OUTPUT-M").ShouldBe([0, 1, 2]);
    }

    [Fact]
    public void An_upload_is_in_the_store_before_it_is_in_the_log()
    {
        var node = new CoreNode(OneModule());
        node.Write(Meters, Values(1, "S1"));
        while (!node.Checkpoints.Any(checkpoint => checkpoint.OutboxAdded.Any(entry => entry.Destination.Topic == "MODULE-OUTPUT-M")))
        {
            node.Logs("MODULE-OUTPUT-M").ShouldBeEmpty();
            node.Step().ShouldBeTrue();
        }

        // The process crashes before it learns of the commit. The next process sends the stored entry.
        node.Logs("MODULE-OUTPUT-M").ShouldBeEmpty();
        node.Restart();
        node.Logs("MODULE-OUTPUT-M").Count().ShouldBe(1);
        node.Calls.Count.ShouldBe(1);
    }

    [Fact]
    public void An_unacknowledged_entry_is_resent_with_the_same_origin()
    {
        var node = new CoreNode(OneModule());
        node.Write(Meters, Values(1, "S1"));
        while (!node.Logs("MODULE-OUTPUT-M").Any()) node.Step().ShouldBeTrue();
        node.Restart();
        node.Logs("MODULE-OUTPUT-M").Count().ShouldBe(2);
        node.Logs("MODULE-OUTPUT-M").Select(entry => entry.Origin).Distinct().Count().ShouldBe(1);
        node.Logs("MODULE-OUTPUT-M").First().Value.ShouldBe(node.Logs("MODULE-OUTPUT-M").Last().Value);
        node.Uploads("m").Count.ShouldBe(1);
    }

    [Fact]
    public void Outcomes_are_packed_into_envelopes_below_the_size_limit()
    {
        var node = new CoreNode(OneModule(),
            new CoreNodeOptions { Shards = 2, CheckpointIdleMs = 1_000, Adjust = settings => settings with { EnvelopeBytesMax = 1_000 } });
        node.Produce(Meters, Values(1, Enumerable.Range(0, 400).Select(number => $"S{number}").ToArray()));
        node.Advance(1_000);
        ((int)node.Upload("m")["station_count"]!).ShouldBe(400);
        var envelopes = node.Logs("batches/METERS/0").ToList();
        envelopes.Count.ShouldBeGreaterThan(3);
        envelopes.ShouldAllBe(entry => entry.Value.Length < 1_000 + 50);
    }

    [Fact]
    public void The_key_determines_the_destination_partition()
    {
        var node = new CoreNode(OneModule("\"batch\": \"none\""),
            new CoreNodeOptions { PartitionCounts = new Dictionary<string, int> { ["MODULE-OUTPUT-M"] = 4 } });
        var stations = Enumerable.Range(0, 20).Select(number => $"S{number}").ToArray();
        node.Produce(Meters, Values(1, stations));
        for (var partition = 0; partition < 4; partition++)
        {
            node.Log("MODULE-OUTPUT-M", partition).Select(entry => System.Text.Encoding.UTF8.GetString(entry.Key!))
                .ShouldBe(stations.Where(station => Analytics.Actors.Core.Records.Binary.Murmur2.Partition(station, 4) == partition));
        }
    }

    private static IEnumerable<long> Sequences(CoreNode node, string topic) =>
        node.Logs(topic).Where(entry => entry.Origin is not null).Select(entry => Origin.TryParse(entry.Origin, out var origin) ? origin.Sequence : -1)
        .Distinct();

    private static OutboxEntry Add(Outbox outbox, TopicPartition destination)
    {
        var entry = Entry(destination, outbox.NextSequence(destination));
        outbox.Add(entry);
        return entry;
    }

    private static OutboxEntry Entry(TopicPartition destination, long sequence) => new(destination, sequence, null, [1, 2, 3], [], 0);

    private static List<OutboxEntry> Sendable(Outbox outbox)
    {
        List<OutboxEntry> sendable = [];
        outbox.TakeSendable(sendable);
        return sendable;
    }
}
