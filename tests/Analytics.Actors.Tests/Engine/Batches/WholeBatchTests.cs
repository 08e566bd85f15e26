using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests when a batch waits for absent outcomes. A held call counts as queued until the test reports that it runs.</summary>
public class WholeBatchTests
{
    private const string Chain = """ "m": { "topics": ["METERS"], "batch": BATCH }, "after": { "dependsOn": ["m"] } """;

    // The first record's batch is in the shard of Near.
    private static readonly ShardId FarShard = new(1 - Murmur2.Partition("METERS:0:0", 2));
    private static readonly string Far = StationIn(FarShard.Value), Near = StationIn(1 - FarShard.Value);

    [Theory]
    [InlineData("\"record\"")]
    [InlineData("""{ "kind": "window", "length": "1min" }""")]
    public void A_batch_and_its_dependent_wait_for_a_queued_call_across_a_long_downtime(string batch)
    {
        var node = Start(With(Chain.Replace("BATCH", batch, StringComparison.Ordinal)));
        node.Produce(Meters, Values(1, Near, Far));
        node.Advance(1_000_000);
        node.Crash();
        node.Advance(3_600_000);
        node.Start();
        node.Advance(20_000);
        node.Complete("m", Far, Result("{}"));
        node.Advance(0);
        Sizes(node).ShouldBe([2]);
        Sizes(node, "after").ShouldBe([2]);
    }

    [Theory]
    [InlineData(1, 0, 5_000)]
    [InlineData(8_000, 0, 16_000)]
    [InlineData(80, 7_500, 16_000)]
    public void A_straggler_takes_five_seconds_and_twice_the_slowest_call_or_group(long shareMs, long groupMs, long limitMs)
    {
        var node = Start(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, Near, Far));
        Runs(node, Near, groupMs);
        node.Complete("m", Near, Result("{}") with { DurationMs = shareMs });
        node.Restart();
        Runs(node, Far, limitMs - 1);
        Sizes(node).ShouldBeEmpty();
        Runs(node, Far, limitMs);
        Sizes(node).ShouldBe([1]);
        node.Events.OfType<BatchTimedOut>().Select(ended => (ended.Cause, ended.Station)).ShouldBe([(SplitCause.Straggler, Far)]);
    }

    [Fact]
    public void No_call_is_a_straggler_before_the_batch_has_a_result()
    {
        var node = Start(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, Near, Far));
        Runs(node, Near, 9_000);
        Runs(node, Far, 9_000);
        node.Complete("m", Near, Result("{}") with { DurationMs = 9_000 });
        node.Advance(3_000);
        node.Complete("m", Far, Result("{}"));
        Sizes(node).ShouldBe([2]);
    }

    [Fact]
    public void Later_records_and_dependents_do_not_wait_for_a_straggler()
    {
        var node = Start(With(Chain.Replace("BATCH", "\"record\"", StringComparison.Ordinal)));
        for (var value = 0; value < 3; value++) node.Produce(Meters, Values(value, Near, Far));
        Runs(node, Far, 6_000);
        Sizes(node).ShouldBe([1, 1, 1]);
        Sizes(node, "after").ShouldBe([1, 1, 1]);
    }

    [Fact]
    public void A_fast_dependent_waits_for_a_dependency_that_is_slow_for_all_stations()
    {
        var node = Start(With(Chain.Replace("BATCH", "\"none\"", StringComparison.Ordinal))).Hold("m").Hold("after");
        node.Produce(Meters, Values(1, Near, Far));
        node.Complete("m", Near, Result("{}") with { DurationMs = 9_000 });
        node.Module("after", _ => Result("{}")).Restart();
        Runs(node, Far, 9_000);
        node.Complete("m", Far, Result("{}"));
        Sizes(node, "after").ShouldBe([2]);
    }

    [Fact]
    public void Retry_delays_count_as_the_time_of_a_call()
    {
        var node = Start(OneModule("\"retryDelay\": \"1min\""));
        node.Produce(Meters, Values(1, Near, Far));
        node.Advance(4_000);
        node.Complete("m", Far, Error("busy"));
        node.Advance(4_900);
        Sizes(node).ShouldBeEmpty();
        node.Advance(1_000);
        Sizes(node).ShouldBe([1]);
    }

    [Fact]
    public void A_call_behind_code_that_hangs_is_a_straggler()
    {
        var node = Start(OneModule());
        node.Produce(Meters, Values(1, Near, Far));
        node.Complete("m", Far, TimedOut, releases: false);
        node.Produce(Meters, Values(2, Near, Far));
        node.Advance(5_000);
        Sizes(node).ShouldBe([1, 1]);
    }

    [Fact]
    public void An_explicit_deadline_also_waits_for_a_straggler()
    {
        var node = Start(OneModule(""" "batch": { "deadline": "1min" }"""));
        node.Produce(Meters, Values(1, Near, Far));
        Runs(node, Far, 20_000);
        node.Advance(StartMs + 59_999 - node.NowMs);
        Sizes(node).ShouldBeEmpty();
        node.Advance(1);
        node.Events.OfType<BatchTimedOut>().ShouldHaveSingleItem().Cause.ShouldBe(SplitCause.Deadline);
    }

    [Theory]
    [InlineData(""" "retention": "2min" """, 120_000, 20_000)]
    [InlineData(""" "deadline": "5s" """, 5_000, 2_000)]
    public void The_wait_for_a_shard_without_an_owner_is_limited(string option, long waitMs, long toleranceMs)
    {
        var node = Start(OneModule($$""" "batch": { {{option}} }"""));
        node.Produce(Meters, Values(1, Near, Far));
        node.Send(new ShardsLost([FarShard]));
        node.Advance(waitMs);
        Sizes(node).ShouldBeEmpty();
        node.Advance(toleranceMs);
        Sizes(node).ShouldBe([1]);
        node.Module("m", _ => Result("{}")).Send(new ShardsAssigned([FarShard]));
        Sizes(node).ShouldBe([1, 1]);
    }

    [Fact]
    public void A_deadline_waits_for_a_lagging_shard_as_long_as_that_shard_makes_progress()
    {
        var node = Start(OneModule(""" "batch": { "deadline": "5s" }"""), settings => settings with { CallsInFlight = 3 });
        var count = Enumerable.Range(20, 20).First(offset => Murmur2.Partition($"METERS:0:{offset}", 2) != FarShard.Value);
        for (var value = 0; value < count; value++) node.Produce(Meters, Values(value, Far));
        node.Produce(Meters, Values(count, Near, Far));
        for (var step = 0; step < 8; step++)
        {
            node.Advance(4_000);
            node.Complete("m", Far, Nothing);
        }

        Sizes(node).ShouldBeEmpty();
        node.Advance(20_000);
        Sizes(node).ShouldBe([1]);
    }

    [Theory]
    [InlineData("\"record\"")]
    [InlineData("""{ "kind": "window", "length": "1min" }""")]
    public void A_batch_is_complete_without_a_shard_that_has_skipped_its_record(string batch)
    {
        var node = Start(OneModule($"\"batch\": {batch}")).Module("m", _ => Result("{}"));
        var skipping = batch == "\"record\"" ? FarShard : new ShardId(1 - EventWindow.ShardOf(Meters, "m", 2));
        node.Send(new ShardsLost([skipping]));
        node.Produce(Meters, Values(1, Near, Far));
        var partition = new TopicPartition(Meters, 0);
        node.Send(new SourceOpened(new SourceOpening(partition, 1, 1, 0, null, new SourceRules(partition, 1, [new RulesFrom(0, 0)]))));
        node.Send(new ShardsAssigned([skipping]));
        node.Advance(6_000);
        node.Events.OfType<BatchTimedOut>().ShouldHaveSingleItem().Cause.ShouldBe(SplitCause.SkippedRecord);
        node.Logs("MODULE-OUTPUT-M").ShouldHaveSingleItem().Headers.ShouldContain(KeyValuePair.Create(Header.Complete, "true"));
    }

    [Fact]
    public void Open_batches_pause_reading_until_their_outcomes_arrive()
    {
        var node = Start(OneModule(), settings => settings with { OpenBatchBytesMax = 30_000 }).Module("m", _ => Result("{}"));
        node.Send(new ShardsLost([FarShard]));
        for (var value = 0; value < 100; value++) node.Produce(Meters, Values(value, Near, Far), partition: value % 2);
        node.Advance(60_000);
        node.Core.Running.Single().Batches.Batches.Count.ShouldBeInRange(8, 10);
        node.Send(new ShardsAssigned([FarShard]));
        node.Advance(120_000);
        Sizes(node).ShouldBe(Enumerable.Repeat(2, 100));
    }

    [Theory]
    [InlineData("\"record\"")]
    [InlineData("""{ "deadline": "10min" }""")]
    public void Batches_that_need_further_records_do_not_pause_reading(string batch)
    {
        var pipeline = With($$""" "m": { "topics": ["METERS", "PARAMS"], "onIncomplete": { "call": "5min" }, "batch": {{batch}} } """);
        var node = Start(pipeline, settings => settings with { OpenBatchBytesMax = 30_000 });
        for (var value = 0; value < 40; value++) node.Produce(Meters, Values(value, Near, Far));
        node.Advance(30_000);
        node.Events.OfType<BatchOpened>().Count().ShouldBe(40);
    }

    [Theory]
    [InlineData("""{ "deadline": "5s" }""")]
    [InlineData("""{ "deadline": "5s", "kind": "window", "length": "1s" }""")]
    public void Further_outcomes_and_late_records_do_not_postpone_a_deadline_for_a_silent_shard(string batch)
    {
        var silent = batch.Contains("window", StringComparison.Ordinal) ? 1 - EventWindow.ShardOf(Meters, "m", 2) : FarShard.Value;
        var stations = Enumerable.Range(0, 40).Select(number => $"S{number}").ToArray();
        var node = Start(OneModule($"\"batch\": {batch}")).Hold("m");
        node.Send(new ShardsLost([new ShardId(silent)]));
        node.Produce(Meters, Values(1, stations), timestampMs: StartMs - 2_000);
        node.Produce(Meters, Values(2, "newer"));
        for (var second = 0; second < 8; second++)
        {
            node.Complete("m", node.WaitingCalls[0].Station, Result("{}"));
            node.Produce(Meters, Values(3, $"late{second}"), timestampMs: StartMs - 2_000);
            node.Advance(1_000);
        }

        Sizes(node).ShouldNotBeEmpty();
    }

    private static CoreNode Start(string pipeline, Func<ShardSettings, ShardSettings>? adjust = null) =>
        new CoreNode(pipeline, new CoreNodeOptions { Shards = 2, QueuesHeldCalls = true, Adjust = adjust ?? (settings => settings) })
            .Module("m", call => call.Station == Far ? null : Result("{}"));

    private static void Runs(CoreNode node, string station, long elapsedMs)
    {
        node.Send(new CallRunning(node.WaitingCalls.First(call => call.Station == station).Call.Id, elapsedMs));
        node.Advance(10_000);
    }

    private static List<int> Sizes(CoreNode node, string module = "m") => [.. node.Uploads(module).Select(upload => (int)upload["station_count"]!)];

    private static string StationIn(int shard) => Enumerable.Range(0, 99).Select(number => $"S{number}").First(id => Murmur2.Partition(id, 2) == shard);
}
