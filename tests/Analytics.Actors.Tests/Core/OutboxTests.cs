using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using static Analytics.Actors.Tests.CoreRules.SmallPipelines;

namespace Analytics.Actors.Tests.CoreRules;

/// <summary>Checks that a shard's outputs are sent after their checkpoint, in order, and again after recovery.</summary>
public class OutboxTests
{
    private static readonly TopicPartition First = new("FIRST", 0);
    private static readonly TopicPartition Second = new("SECOND", 3);

    [Fact]
    public void Nothing_leaves_before_its_checkpoint_has_committed()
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
    public void They_are_handed_out_once_and_in_order()
    {
        var outbox = new Outbox();
        OutboxEntry[] entries = [Add(outbox, First), Add(outbox, First), Add(outbox, Second), Add(outbox, First)];
        entries.Select(entry => entry.Sequence).ShouldBe([0, 1, 0, 2]);
        outbox.Committed(outbox.TakeAdded(), []);
        Sendable(outbox).ShouldBe(entries);
        Sendable(outbox).ShouldBeEmpty();
    }

    [Fact]
    public void What_is_refused_takes_what_was_before_it_along_and_holds_what_is_behind_it_until_a_checkpoint_has_taken_it_out()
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
        outbox.TakeReleased().ShouldBe([First]);
        outbox.TakeReleased().ShouldBeEmpty();
        outbox.Count.ShouldBe(1);
    }

    [Fact]
    public void Acknowledgements_are_a_prefix_and_late_echoes_change_nothing()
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
    public void What_was_read_at_takeover_is_sent_again_in_order_before_anything_new()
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
    public void Sequences_go_on_after_everything_was_acknowledged_and_the_node_restarted()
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
    public void What_was_sent_but_not_acknowledged_is_sent_again_with_its_origin()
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
    public void Answers_are_packed_below_the_limit_of_an_envelope()
    {
        var node = new CoreNode(OneModule(),
            new CoreNodeOptions { Shards = 2, CheckpointIntervalMs = 1_000, Adjust = settings => settings with { EnvelopeBytesMax = 1_000 } });
        node.Produce(Meters, Values(1, Enumerable.Range(0, 100).Select(number => $"S{number}").ToArray()));
        node.Advance(1_000);
        ((int)node.Upload("m")["station_count"]!).ShouldBe(100);
        var answers = node.Logs("batches/METERS/0").ToList();
        answers.Count.ShouldBeGreaterThan(3);
        answers.ShouldAllBe(entry => entry.Value.Length < 1_000 + 50);
    }

    [Fact]
    public void Destination_partitions_are_those_of_the_key()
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
