using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Routing;

/// <summary>
/// Tests sources keyed by station, where shard i reads only partition i. A record in the wrong partition is applied once, with the same result as in
/// an unkeyed topic.
/// </summary>
public class KeyedTests
{
    private const int Shards = 3;

    private static readonly string[] Stations = [.. Enumerable.Range(0, 12).Select(number => $"S{number}")];

    [Fact]
    public void A_record_in_its_stations_partition_is_applied_there_and_no_envelope_is_written()
    {
        var node = NewNode();
        var station = StationOf(1);
        Produce(node, 1, station, SmallPipelines.Values(7, station));
        node.Log("core.station-events", 1).ShouldBeEmpty();
        node.Events.OfType<EventApplied>().ShouldHaveSingleItem()
            .ShouldBe(new EventApplied(new ShardId(1), station, new SourcePartition("METERS", 0, 1), new EventOffset(0, 0, 0)));
        node.Events.OfType<RecordMisplaced>().ShouldBeEmpty();
        var upload = node.Upload("m");
        ((string)upload["batch_id"]!).ShouldBe("METERS:1:0");
        ((string)upload["stations"]![0]!["station_id"]!).ShouldBe(station);
        node.Core.Find(new ShardId(1))!.Positions[new TopicPartition("METERS", 1)].Next.ShouldBe(1);
    }

    [Fact]
    public void Events_for_other_shards_are_forwarded_and_applied_once_under_the_offset_of_their_partition()
    {
        var node = NewNode();
        string[] stations = [StationOf(0), StationOf(1), StationOf(2)];
        Produce(node, 0, stations[2], SmallPipelines.Values(1, stations));
        Produce(node, 0, stations[2], SmallPipelines.Values(2, stations[2]));
        node.Events.OfType<EventApplied>().Select(applied => (applied.Station, applied.Shard.Value, applied.Place.Offset)).ShouldBe(
            [(stations[0], 0, 0), (stations[1], 1, 0), (stations[2], 2, 0), (stations[2], 2, 1)], ignoreOrder: true);
        node.Events.OfType<RecordMisplaced>().Select(misplaced => misplaced.ForwardedCount).ShouldBe([2, 1]);
        node.Uploads("m").Count.ShouldBe(2);
        node.Core.Find(new ShardId(2))!.DedupOffsets.Find(new TopicPartition("core.station-events", 2), new SourcePartition("METERS", 0, 0))!.AppliedCount.ShouldBe(2);
        node.Log("parts/METERS/0", 2).Count.ShouldBe(2);

        // Every message arrives again, as it would after lost acknowledgements.
        foreach (var message in node.Messages.ToList()) node.Redeliver(message);
        node.Events.OfType<EventApplied>().Count().ShouldBe(4);
    }

    [Fact]
    public void The_backlog_of_a_full_shard_does_not_starve_the_events_that_another_shard_forwards()
    {
        var node = new CoreNode(
            Pipeline("\"batch\": \"record\"", isKeyed: true), new CoreNodeOptions { Shards = Shards, Adjust = settings => settings with { CallsInFlight = 1 } })
            .Hold("m");
        var station = StationOf(1);
        for (var number = 0; number < 20; number++) Produce(node, 1, station, SmallPipelines.Values(number, station));
        Produce(node, 0, station, SmallPipelines.Values(100, station));
        node.Advance(1_000);
        AppliedPartitions().ShouldBe([1], "a full shard that reads nothing also refuses forwarded events");

        node.Complete("m", station, CoreNode.Nothing);
        node.Advance(1_000);
        AppliedPartitions().ShouldBe([1, 1, 0]);

        Produce(node, 0, station, SmallPipelines.Values(101, station));
        node.Advance(1_000);
        AppliedPartitions().ShouldBe([1, 1, 0], "the shard exceeds its limit by only one message");

        IEnumerable<int> AppliedPartitions() => node.Events.OfType<EventApplied>().Select(applied => applied.Source.Partition);
    }

    [Theory]
    [InlineData("another", 1)]
    [InlineData(null, 0)]
    public void A_record_in_the_right_partition_with_a_wrong_key_is_applied_and_reported(string? key, int misplaced)
    {
        var node = NewNode();
        Produce(node, 2, key, SmallPipelines.Values(1, StationOf(2)));
        node.Events.OfType<EventApplied>().ShouldHaveSingleItem();
        node.Messages.ShouldAllBe(message => message.Entries.Count == 0);
        node.Events.OfType<RecordMisplaced>().Count().ShouldBe(misplaced);
    }

    [Fact]
    public void An_unusable_record_is_a_dead_letter_of_the_shard_that_reads_its_partition()
    {
        var node = NewNode();
        Produce(node, 1, "S", "{ this is not JSON");
        Produce(node, 1, "S", """[{"stationId": 0, "value": 1}]""");
        node.DeadLetterReasons.ShouldBe(["not-json", "invalid-id"]);
        node.Checkpoints.Where(checkpoint => checkpoint.DeadLettersAdded.Count > 0).ShouldAllBe(checkpoint => checkpoint.Shard == new ShardId(1));
        node.Events.OfType<RecordMisplaced>().ShouldBeEmpty();
    }

    [Fact]
    public void A_forwarded_event_of_a_removed_topic_becomes_a_dead_letter_and_its_batch_completes()
    {
        var node = NewNode();
        node.Append(new TopicPartition("METERS", 0), null, Encoding.UTF8.GetBytes(SmallPipelines.Values(1, StationOf(1))), null, node.NowMs);
        while (node.Log("parts/METERS/0", 1).Count == 0) node.Step().ShouldBeTrue();
        node.Restart(PipelineFiles.Valid(SmallPipelines.Build(""" "PARAMS": { "envelope": "list" } """, """ "m": { "topics": ["PARAMS"] } """)));
        node.Advance(60_000);
        node.DeadLetterReasons.Distinct().ShouldBe(["unknown-topic"]);
        node.Events.OfType<BatchCompleted>().ShouldHaveSingleItem().Results.ShouldBe(0);
        node.Core.Running.ShouldAllBe(shard => shard.Batches.Batches.Count == 0);
    }

    [Fact]
    public void An_output_that_was_produced_twice_is_applied_once()
    {
        var node = NewNode();
        string[] stations = [StationOf(0), StationOf(1)];
        var value = Encoding.UTF8.GetBytes(SmallPipelines.Values(5, stations));
        for (var copy = 0; copy < 2; copy++)
            node.Append(new TopicPartition("METERS", 0), Encoding.UTF8.GetBytes(stations[0]), value, "0123456789ab.3.0.17", node.NowMs);
        node.Run();
        node.Events.OfType<EventApplied>().Select(applied => applied.Station).ShouldBe(stations, ignoreOrder: true);
        ((string)node.Upload("m")["batch_id"]!).ShouldBe("METERS:0123456789ab.3.0.17");
    }

    [Theory]
    [InlineData("\"batch\": \"record\"")]
    [InlineData("\"batch\": { \"kind\": \"window\", \"length\": \"10s\" }")]
    public void A_keyed_topic_gives_the_same_result_as_an_unkeyed_topic(string batch)
    {
        var (keyed, routed) = (NewNode(batch: batch), NewNode(batch: batch, isKeyed: false));
        foreach (var node in new[] { keyed, routed })
        {
            Feed(node, 40);
            node.Advance(60_000);
        }

        Outcome(keyed).ShouldBe(Outcome(routed));
        routed.Logs("core.station-events").ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_crash_after_any_step_changes_nothing()
    {
        var whole = NewNode();
        Feed(whole, 8);
        whole.Advance(60_000);
        var steps = whole.Steps;
        var expected = Outcome(whole);
        for (var step = 1; step < steps; step += 3)
        {
            var node = NewNode(crashAt: [step, step + 7]);
            Feed(node, 8);
            node.Advance(60_000);
            Outcome(node).ShouldBe(expected, $"after step {step}");
            node.Events.OfType<RecordMissing>().ShouldBeEmpty();
        }
    }

    [Fact]
    public void A_full_shard_is_not_ready_for_a_partition_once_a_run_of_it_waits()
    {
        var settings = Settings(isKeyed: true) with { CallsInFlight = 1 };
        var core = new NodeCore(new NodeSettings { Shards = settings });
        List<NodeEffect> effects = [];
        var shard = Start(core, settings, effects, out var sources);
        core.Settle(0, effects);
        effects.OfType<ReportReaders>().Single().Reports.Cast<ReaderStarted>().Select(read => read.Opening.Partition)
            .ShouldBe([new TopicPartition("METERS", 0)]);
        effects.Clear();
        // The call starts after the station is loaded.
        core.Handle(sources.Read(Record(0, SmallPipelines.Values(1, StationOf(0)))), 0, effects);
        core.Settle(0, effects);
        foreach (var load in effects.OfType<LoadStations>().ToList()) core.Handle(new StationsLoaded(load, []), 0, effects);
        core.Settle(0, effects);
        shard.IsFull.ShouldBeTrue();
        core.Handle(sources.Read(Record(1, SmallPipelines.Values(2, StationOf(0)))), 0, effects);
        core.Settle(0, effects);
        shard.PositionOf(new TopicPartition("METERS", 0)).ShouldBe(1);
        effects.OfType<ReportReaders>().Single().Reports.ShouldBe([new ReadinessChanged(shard.Id, new TopicPartition("METERS", 0), IsReady: false)]);
    }

    [Fact]
    public void The_position_skips_empty_offsets_after_buffered_records_and_keeps_the_digest_of_the_last_record()
    {
        var settings = Settings(isKeyed: true);
        var core = new NodeCore(new NodeSettings { Shards = settings });
        List<NodeEffect> effects = [];
        var shard = Start(core, settings, effects, out var sources);
        var meters = new TopicPartition("METERS", 0);
        var record = Record(0, SmallPipelines.Values(1, StationOf(0)));
        core.Handle(sources.Read(meters, 0, 2, record), 0, effects);
        shard.PositionOf(meters).ShouldBe(0, "its station has to be loaded first");
        core.Settle(0, effects);
        foreach (var load in effects.OfType<LoadStations>().ToList()) core.Handle(new StationsLoaded(load, []), 0, effects);
        shard.Positions[meters].ShouldBe(new PartitionPosition(meters, 2, record.TimestampMs, Checksum.Of(record.Value.Span)));

        core.Handle(sources.Read(meters, 1, 2), 0, effects);
        core.Handle(sources.Read(meters, 2, 5), 0, effects);
        shard.TimePassed(10_000);
        shard.Positions[meters].ShouldBe(new PartitionPosition(meters, 5, record.TimestampMs, Checksum.Of(record.Value.Span)));
        shard.TakeCheckpoint(release: false, 0).Positions.Single(position => position.Partition == meters).Next.ShouldBe(5);
    }

    [Fact]
    public void Events_that_wait_for_a_checkpoint_count_toward_the_outbox_limit()
    {
        var settings = Settings(isKeyed: true) with { OutboxBytesMax = 1_000 };
        var core = new NodeCore(new NodeSettings { Shards = settings });
        List<NodeEffect> effects = [];
        var shard = Start(core, settings, effects, out var sources);
        core.Handle(sources.Read([.. Enumerable.Range(0, 20).Select(offset => Record(offset, SmallPipelines.Values(offset, StationOf(1), StationOf(2))))]),
            0, effects);
        shard.Fullness.ShouldBeGreaterThanOrEqualTo(0.8);
        shard.PositionOf(new TopicPartition("METERS", 0)).ShouldNotBeNull().ShouldBeLessThan(20);
        shard.AwaitedMs.ShouldBe(0);
        shard.Outputs.Outbox.Bytes.ShouldBe(0);
        shard.TakeCheckpoint(release: false, 0).OutboxAdded.Select(entry => entry.Destination.Topic).Distinct()
            .ShouldBe(["parts/METERS/0", "batches/METERS/0"]);
    }

    [Fact]
    public void Forwarded_events_and_manifests_carry_their_configuration_version()
    {
        var settings = Settings(isKeyed: true) with { ConfigurationVersion = 3 };
        var core = new NodeCore(new NodeSettings { Shards = settings });
        var shard = Start(core, settings, [], out var sources);
        core.Handle(sources.Read(Record(0, SmallPipelines.Values(1, StationOf(0), StationOf(1)))), 0, []);
        shard.AwaitedVersion.ShouldBeNull();
        shard.StationsLoaded([StationOf(0)], [], 0);
        var entries = shard.TakeCheckpoint(release: false, 0).OutboxAdded;
        entries.Where(entry => entry.Destination.Topic == "parts/METERS/0").SelectMany(entry => EventsEnvelope.Parser.ParseFrom(entry.Value).Records)
            .ShouldHaveSingleItem().Rules.ShouldBe(3);
        entries.Where(entry => entry.Destination.Topic == "batches/METERS/0").SelectMany(entry => BatchEnvelope.Parser.ParseFrom(entry.Value).Manifests)
            .ShouldAllBe(manifest => manifest.Rules == 3);
    }

    [Fact]
    public async Task A_takeover_that_was_requested_for_an_older_version_is_repeated()
    {
        var settings = Settings(isKeyed: true) with { ConfigurationVersion = 1 };
        var core = new NodeCore(new NodeSettings { Shards = settings });
        var store = new MemoryCheckpointStore("c0decafe0123");
        await store.OpenAsync(CoreNode.Group, settings.ShardCount, default);
        List<NodeEffect> effects = [];
        core.Handle(new ShardsAssigned([new ShardId(0)]), 0, effects);
        core.Handle(new ConfigurationChanged(settings with { ConfigurationVersion = 2 }), 0, effects);
        effects.Clear();
        var recovered = await store.TakeOverAsync(new ShardId(0), "node", default);
        core.Handle(new ShardTakenOver(recovered), 0, effects);
        effects.ShouldBe([new TakeOver(new ShardId(0))]);
        core.Running.ShouldBeEmpty();
        core.Handle(new ShardTakenOver(recovered), 0, effects);
        core.Running.ShouldHaveSingleItem();
    }

    private static ShardSettings Settings(bool isKeyed) =>
        new() { Pipeline = Pipeline("\"batch\": \"record\"", isKeyed), Group = CoreNode.Group, ShardCount = Shards, StoreId = "c0decafe0123" };

    private static Shard Start(NodeCore core, ShardSettings settings, List<NodeEffect> effects, out SourceFeed sources)
    {
        var store = new MemoryCheckpointStore("c0decafe0123");
        store.OpenAsync(CoreNode.Group, settings.ShardCount, default).AsTask().GetAwaiter().GetResult();
        core.Handle(new ShardsAssigned([new ShardId(0)]), 0, effects);
        var recovered = store.TakeOverAsync(new ShardId(0), "node", default).AsTask().GetAwaiter().GetResult();
        core.Handle(new ShardTakenOver(recovered), 0, effects);
        sources = new SourceFeed(settings);
        core.Handle(sources.Open(new TopicPartition("METERS", 0)), 0, effects);
        return core.Find(new ShardId(0))!;
    }

    private static LogRecord Record(long offset, string value) => new(new TopicPartition("METERS", 0), offset, 0, Encoding.UTF8.GetBytes(value));

    private static CoreNode NewNode(string batch = "\"batch\": \"record\"", bool isKeyed = true, int[]? crashAt = null) => new CoreNode(
        Pipeline(batch, isKeyed),
        new CoreNodeOptions { Shards = Shards, CrashAtSteps = (crashAt ?? []).ToHashSet() })
        .Module("m", seen => CoreNode.Result($$"""{"saw":{{seen.Input["value"]}}}"""));

    private static PipelineConfiguration Pipeline(string batch, bool isKeyed) =>
        PipelineFiles.Valid(SmallPipelines.OneModule(batch, isKeyed ? "\"keyed\": \"station\"" : "\"keyed\": false"));

    // Most records are in the right partition. Every third names stations of several shards, and every seventh has an item without a station.
    private static void Feed(CoreNode node, int records)
    {
        for (var number = 0; number < records; number++)
        {
            var station = Stations[number % Stations.Length];
            var value = number % 3 == 0
                ? SmallPipelines.Values(number, station, Stations[(number + 5) % Stations.Length], Stations[(number + 7) % Stations.Length])
                : number % 7 == 0 ? $$"""[{"value":1},{"stationId":"{{station}}","value":{{number}}}]"""
                : SmallPipelines.Values(number, station);
            Produce(node, Murmur2.Partition(station, Shards), station, value);
            node.Advance(1_000);
        }
    }

    private static void Produce(CoreNode node, int partition, string? key, string value)
    {
        node.Append(new TopicPartition("METERS", partition), key is null ? null : Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value), null, node.NowMs);
        node.Run();
    }

    private static string StationOf(int shard) => Stations.First(station => Murmur2.Partition(station, Shards) == shard);

    // Describes everything that a user can see: uploads, dead letters, windows, and the checksums of the applied events.
    private static string Outcome(CoreNode node)
    {
        var uploads = node.Uploads("m").Select(upload =>
        {
            var stations = upload["stations"]!.AsArray().Select(station => station!.ToJsonString()).Order(StringComparer.Ordinal);
            return $"{upload["batch_id"]} {upload["revision"]} {string.Join(" ", stations)}";
        }).Order(StringComparer.Ordinal).ToList();
        var deadLetters = node.DeadLetters.Select(deadLetter => $"{deadLetter["reason"]} {deadLetter["offset"]} {deadLetter["partition"]}")
            .Order(StringComparer.Ordinal).ToList();
        var shards = node.TakeOverAll();
        var windows = shards.SelectMany(shard => shard.Entities).Where(entity => entity.Kind == EntityKind.Window)
            .Select(entity => $"{entity.Key} {Convert.ToBase64String(entity.State!)}").Order(StringComparer.Ordinal);
        var checksums = shards.SelectMany(shard =>
            shard.DedupOffsets.Where(dedup => dedup.Log.Topic != "core.batch-results" && dedup.Source.StartsWith('p') && dedup.AppliedCount > 0)
            .Select(dedup => $"{shard.Shard} {dedup.Source} {dedup.AppliedCount} {dedup.AppliedHash}")).Order(StringComparer.Ordinal);
        return string.Join("\n", [.. uploads, .. deadLetters, .. windows, .. checksums]);
    }
}
