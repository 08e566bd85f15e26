using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Tests a node that loads a new configuration version, and shards that receive data of a version that they do not run yet.</summary>
public class ReloadTests
{
    private const long Now = CoreNode.StartMs;
    private static readonly ShardId Zero = new(0);
    private readonly MemoryCheckpointStore store = new("c0decafe0123");
    private readonly List<NodeEffect> effects = [];
    private readonly NodeCore core = new(
        new NodeSettings { Shards = Version(1), CheckpointIdleMs = 1_000, CheckpointWaitingMs = 10, ReleaseLimitMs = 5_000, RetryPauseMinMs = 200,
            RetryPauseMaxMs = 2_000, Seed = 5 });

    public ReloadTests()
    {
        store.OpenAsync(CoreNode.Group, 1, default).AsTask().GetAwaiter().GetResult();
        Handle(new ShardsAssigned([Zero]));
        TakeOver();
    }

    [Fact]
    public void A_reload_releases_the_shard_gracefully_and_retakes_it_immediately_with_its_windows()
    {
        Read(0, "METERS", rules: 1);
        core.ConfigurationVersion.ShouldBe(1);
        Handle(new ConfigurationChanged(Version(2)));
        core.Phases.ShouldBe([(Zero, ShardPhase.Releasing)]);
        core.ConfigurationVersion.ShouldBe(1, "its shard runs it still");
        Commit().Release.ShouldBeTrue();
        core.Phases.ShouldBe([(Zero, ShardPhase.TakingOver)], "without a pause");
        TakeOver();
        core.ConfigurationVersion.ShouldBe(2);
        core.Find(Zero)!.DedupOffsets.Find(new TopicPartition(Version(2).EventsTopic, 0), new SourcePartition("METERS", 0, 0))!.Highest.Offset.ShouldBe(0);
        core.Find(Zero)!.StationCount.ShouldBe(1);
        Handle(new ConfigurationChanged(Version(2)));
        Handle(new ConfigurationChanged(Version(1)));
        core.Phases.ShouldBe([(Zero, ShardPhase.Running)], "it runs that or a newer one already");
        Handle(new ConfigurationChanged(Version(2) with { PartitionCounts = new Dictionary<string, int> { ["MODULE-OUTPUT-EXTRA"] = 4 } }));
        core.Phases.ShouldBe([(Zero, ShardPhase.Releasing)], "a topic that it writes to is there by now");
    }

    [Theory]
    [InlineData("PARAMS")]
    [InlineData("METERS")]
    public void Events_routed_by_a_newer_version_wait_for_that_version_and_are_not_dropped_or_rejected(string topic)
    {
        Read(0, "METERS", rules: 1);
        Read(1, topic, rules: 3);
        Read(2, "METERS", rules: 1);
        Take<ReadConfiguration>().ShouldBe([new ReadConfiguration(3)]);
        var shard = core.Find(Zero)!;
        shard.AwaitedVersion.ShouldBe(3);
        shard.AppliedByTopic.Values.Sum().ShouldBe(1);
        Read(3, topic, rules: 3);
        Take<ReadConfiguration>().ShouldBeEmpty("it is ordered once");

        // Version 2 is not the awaited version, so the shard keeps waiting.
        Handle(new ConfigurationChanged(Version(2)));
        Commit();
        TakeOver();
        Read(1, topic, rules: 3);
        core.Find(Zero)!.AwaitedVersion.ShouldBe(3);
        Handle(new ConfigurationChanged(Version(3)));
        Commit();
        TakeOver();
        Read(1, topic, rules: 3);
        Read(2, "METERS", rules: 1);
        shard = core.Find(Zero)!;
        shard.AwaitedVersion.ShouldBeNull();
        shard.AppliedByTopic.Values.Sum().ShouldBe(2);
        Handle(new TimePassed(), Now + 5_000);
        Commit().DeadLettersAdded.ShouldBeEmpty();
    }

    [Fact]
    public void A_batch_of_a_module_that_exists_only_in_a_newer_version_waits_for_that_version()
    {
        var envelope = new BatchEnvelope { Manifests =
            { new Manifest { Topic = "METERS", PreviousOffset = -1, BatchId = "METERS:0:0", Modules = { "extra" }, Stations = { "S0" }, Rules = 2 } } };
        Receive(MessageChannel.Batches, 0, envelope);
        core.Find(Zero)!.Batches.Batches.ShouldBeEmpty();
        Handle(new ConfigurationChanged(Version(2)));
        Commit();
        TakeOver();
        Receive(MessageChannel.Batches, 0, envelope);
        core.Find(Zero)!.Batches.Batches.Count.ShouldBe(1);
    }

    [Fact]
    public void A_shard_is_released_even_if_its_next_owner_must_keep_writing_attempts_ahead()
    {
        // The shard is lost without a release, and the new owner has not scanned its stations yet.
        Read(0, "METERS", rules: 1);
        Handle(new TimePassed(), Now + 5_000);
        Commit();
        Handle(new ShardsLost([Zero]));
        effects.Clear();
        Handle(new ShardsAssigned([Zero]));
        TakeOver();
        core.Find(Zero)!.IsScanned.ShouldBeFalse();
        effects.Clear();
        Handle(new ShardsRevoked([Zero]));
        Commit().Release.ShouldBeFalse("the next owner has to be careful too");
        Take<ReleaseShard>().ShouldBe([new ReleaseShard(Zero, true)]);
        core.Phases.ShouldBeEmpty();
    }

    private static ShardSettings Version(long number) => new()
    {
        Pipeline = PipelineFiles.Valid($$"""
            {
              "topics": {
                "METERS": { "envelope": "object", "mode": "append", "window": 1, "shape": "fields", "fields": ["a"] }
                {{(number > 2 ? """, "PARAMS": { "envelope": "object", "mode": "append", "window": 1, "shape": "fields", "fields": ["b"] }""" : "")}}
              },
              "modules": { {{(number > 1 ? """ "extra": { "topics": ["METERS"] } """ : "")}} }
            }
            """),
        ConfigurationVersion = number,
        Group = "test",
        ShardCount = 1,
        StoreId = "c0decafe0123",
    };

    private void Handle(NodeMessage message, long nowMs = Now)
    {
        core.Handle(message, nowMs, effects);
        core.Settle(nowMs, effects);
    }

    private void TakeOver()
    {
        Take<TakeOver>().ShouldHaveSingleItem();
        Handle(new ShardTakenOver(store.TakeOverAsync(Zero, "me", default).AsTask().GetAwaiter().GetResult()));
    }

    // Delivers a station event that another shard has routed with this configuration version.
    private void Read(long offset, string topic, long rules)
    {
        var parts = new RecordEvents { Topic = topic, Offset = offset, TimestampMs = Now, PreviousOffset = offset - 1, Rules = rules };
        parts.Events.Add(new RecordEvent { Station = "S0", Items = { ByteString.CopyFromUtf8("{\"a\":1,\"b\":2}") } });
        Receive(MessageChannel.Events, offset, new EventsEnvelope { Records = { parts } });
        foreach (var load in Take<ShardLoad>()) Handle(store.LoadAsync(load, default).AsTask().GetAwaiter().GetResult());
    }

    private void Receive(string kind, long offset, IMessage envelope)
    {
        var entry = new MessageEntry { Channel = kind + "METERS/1", Sequence = offset + 1, Value = envelope.ToByteString() };
        Handle(new MessageArrived(new ShardMessage { StoreId = "c0decafe0123", From = 1, To = 0, Entries = { entry } }));
    }

    private ShardCheckpoint Commit()
    {
        // Completes any commit in progress first, and returns the last checkpoint.
        ShardCheckpoint? last = null;
        while (Take<Commit>().SingleOrDefault() is { } commit)
        {
            last = commit.Checkpoints.Single();
            Handle(new CommitFinished(store.CommitAsync(commit.Checkpoints, default).AsTask().GetAwaiter().GetResult()));
        }

        return last.ShouldNotBeNull();
    }

    private List<T> Take<T>() where T : NodeEffect
    {
        var found = effects.OfType<T>().ToList();
        effects.RemoveAll(effect => effect is T);
        return found;
    }
}
