using System.Collections;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Checks that an exception while processing one record becomes a dead letter or a failed call, and changes no state.</summary>
public class RecordFenceTests
{
    private const string Module = """ "m": { "topics": ["T"] } """;

    [Fact]
    public void A_damaged_LZ4_frame_becomes_a_dead_letter()
    {
        var node = new CoreNode(SmallPipelines.Build(""" "T": {} """, Module));
        node.Append(new TopicPartition("T", 0), null, Convert.FromBase64String("BCJNGGBAggIAAAD//wAAAAA="), null, node.NowMs);
        node.Produce("T", """{"stationId":"A","v":1}""");
        node.DeadLetterReasons.ShouldBe(["wrapped"]);
        node.Calls.ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData(""" "window": 3, "fields": [{ "from": "v", "min": 0 }] """)]
    [InlineData(""" "mode": "replace", "window": 3, "fields": [{ "from": "v", "min": 0 }] """)]
    [InlineData(""" "mode": "merge", "fields": [{ "from": "v", "min": 0 }] """)]
    [InlineData(""" "mode": "device", "device": "d", "shape": { "kind": "devices", "member": "all" }, "fields": [{ "from": "v", "min": 0 }] """)]
    [InlineData(""" "period": "1s", "window": 9, "shape": { "kind": "grid", "times": "at", "rowSeries": [{ "from": "v", "min": 0 }] } """)]
    public void An_exception_in_a_window_rejects_the_items_and_leaves_the_window_unchanged(string topic)
    {
        var node = new CoreNode(WithTrap(topic, value => value == 666));
        node.Produce("T", """[{"stationId":"A","d":"x","v":1}]""");
        var before = node.Shard.Stations["A"].Windows.All["T"].Save();
        node.Advance(1_000);

        var offset = node.Produce("T", """[{"stationId":"A","d":"x","v":2},{"stationId":"A","d":"y","v":666},{"stationId":"B","d":"x","v":3}]""");

        node.Shard.Stations["A"].Windows.All["T"].Save().ShouldBe(before);
        node.DeadLetters.Select(deadLetter => ((string)deadLetter["reason"]!, (long)deadLetter["offset"]!, (int)deadLetter["index"]!))
            .ShouldBe([("internal-error", offset, 0), ("internal-error", offset, 1)]);
        ((string)node.DeadLetters[0]["detail"]!).ShouldContain("InvalidOperationException: trap");
        node.Uploads("m")[^1]["missing"]!.ToJsonString().ShouldBe("""["A"]""");
        node.Produce("T", """[{"stationId":"A","d":"x","v":4}]""");
        node.Calls.Select(call => call.Station).ShouldBe(["A", "B", "A"]);
    }

    [Fact]
    public void An_exception_in_shaping_fails_the_call_and_names_the_record()
    {
        var reads = 0;
        var node = new CoreNode(WithTrap(""" "fields": [{ "from": "v", "min": 0 }] """, value => value == 666 && ++reads > 1));
        node.Produce("T", """[{"stationId":"A","v":666},{"stationId":"B","v":1}]""");
        node.Produce("T", """[{"stationId":"A","v":2}]""");

        node.Uploads("m")[0]["failed"]!.ToJsonString().ShouldBe("""["A"]""");
        var detail = (string)node.DeadLetters.ShouldHaveSingleItem()["detail"]!;
        detail.ShouldContain("topic T, partition 0, offset 0: InvalidOperationException: trap");
        node.Calls.Select(call => call.Station).ShouldBe(["B", "A"]);
    }

    [Fact]
    public void An_exception_in_splitting_becomes_one_dead_letter_in_all_shards()
    {
        var layers = new TrapList<Wrapping>([Wrapping.Gzip], _ => false);
        var node = new CoreNode(WithLayers(layers), new CoreNodeOptions { Shards = 4 });
        layers.Failure = new FormatException("trap");
        node.Produce("T", SmallPipelines.Values(1, "A", "B", "C"));
        layers.Failure = null;
        node.Produce("T", SmallPipelines.Values(2, "A", "B", "C"));

        node.DeadLetterReasons.ShouldBe(["internal-error"]);
        node.Calls.Count.ShouldBe(3);
    }

    [Fact]
    public void A_failure_that_other_nodes_may_not_have_names_the_record_and_the_record_can_be_skipped()
    {
        var layers = new TrapList<Wrapping>([Wrapping.Gzip], _ => false);
        var skipped = SkippedRecords.None;
        var options = new CoreNodeOptions { Shards = 4, Adjust = settings => settings with { Skipped = skipped } };
        var node = new CoreNode(WithLayers(layers), options);
        layers.Failure = new InsufficientMemoryException();

        Should.Throw<RecordFailedException>(() => node.Produce("T", SmallPipelines.Values(1, "A", "B"))).Record
            .ShouldBe(new RecordAddress(new TopicPartition("T", 0), 0));

        skipped = new SkippedRecords([SkippedRecord.FromRule(new SkippedRecord(new SourcePartition("T", 0, 0), 0, new ShardId(2), "an operator").ToRule())]);
        node.Restart();
        node.DeadLetterReasons.ShouldBe(["skipped"]);
        node.Calls.ShouldBeEmpty();
    }

    [Fact]
    public void A_grid_refuses_more_guns_than_its_limit()
    {
        var node = new CoreNode(SmallPipelines.Build(
            """ "T": { "period": "1h", "window": 10000, "shape": { "kind": "grid", "keys": "g", "keysName": "g", "times": "at", "series": ["p"] } } """, Module));
        var guns = string.Join(',', Enumerable.Range(1, 1_001));
        node.Produce("T", $$"""{"stationId":"A","g":[{{guns}}],"p":[{{guns}}]}""");
        node.DeadLetterReasons.ShouldBe(["too-many-keys"]);
    }

    private static PipelineConfiguration WithLayers(TrapList<Wrapping> layers) => Changed(""" "fields": ["value"] """, topic => topic with { Unwrap = layers });

    // The number rules of each field throw for the chosen values.
    private static PipelineConfiguration WithTrap(string options, Func<double, bool> throws)
    {
        FieldSelection[] Trapped(IEnumerable<FieldSelection> fields) =>
            [.. fields.Select(field => field with { Numbers = field.Numbers! with { None = new TrapList<double>([], throws) } })];
        return Changed(options, topic => topic with
        {
            Fields = Trapped(topic.Fields),
            Grid = topic.Grid is { } grid ? grid with { RowSeries = Trapped(grid.RowSeries) } : null,
        });
    }

    private static PipelineConfiguration Changed(string options, Func<TopicConfiguration, TopicConfiguration> change)
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build($$""" "T": { "envelope": "list", {{options}} } """, Module));
        return pipeline with { Topics = pipeline.Topics.ToDictionary(topic => topic.Key, topic => topic.Key == "T" ? change(topic.Value) : topic.Value) };
    }

    private sealed class TrapList<T>(List<T> items, Func<T, bool> throws) : System.Collections.ObjectModel.ReadOnlyCollection<T>(items), ICollection<T>
    {
        public Exception? Failure { get; set; }

        bool ICollection<T>.Contains(T item) => throws(item) ? throw new InvalidOperationException("trap") : Items.Contains(item);

        IEnumerator<T> IEnumerable<T>.GetEnumerator() => Failure is null ? Items.GetEnumerator() : throw Failure;

        IEnumerator IEnumerable.GetEnumerator() => Items.GetEnumerator();
    }
}
