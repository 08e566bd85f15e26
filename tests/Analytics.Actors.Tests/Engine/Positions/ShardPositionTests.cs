using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Positions;

/// <summary>Tests how a shard handles a partition log that is not the log that it read before.</summary>
public class ShardPositionTests
{
    private const long Now = CoreNode.StartMs;
    private static readonly ShardId Zero = new(0);
    private readonly ShardSettings settings;
    private readonly MemoryCheckpointStore store = new("c0decafe0123");
    private readonly NodeCore core;
    private readonly List<NodeEffect> effects = [];
    private readonly TopicPartition meters;
    private readonly SourceFeed sources;

    public ShardPositionTests()
    {
        settings = new ShardSettings { Pipeline = PipelineFiles.Valid(
            SmallPipelines.OneModule("\"batch\": \"none\"", "\"keyed\": \"station\", \"start\": \"earliest\"")), Group = CoreNode.Group, ShardCount = 2,
            StoreId = "c0decafe0123" };
        core = new NodeCore(new NodeSettings { Shards = settings, Seed = 5 });
        meters = new TopicPartition(SmallPipelines.Meters, 0);
        sources = new SourceFeed(settings);
        store.OpenAsync(CoreNode.Group, 2, default).AsTask().GetAwaiter().GetResult();
        Handle(new ShardsAssigned([Zero]));
        Handle(sources.Open(meters));
    }

    [Fact]
    public void The_record_before_a_shards_position_is_remembered_by_its_checkpoint()
    {
        Start(TakeOver());
        Read(0);
        CommitAll();
        TakeOver().Positions.Single(position => position.Partition == meters).Digest.ShouldBe(RecordDigest.Of(Now, [1]));
    }

    [Fact]
    public void A_shard_seeks_to_the_start_of_a_new_incarnation_and_keeps_it_across_checkpoints()
    {
        Start(TakeOver());
        Read(0);
        Read(1);
        CommitAll();
        Handle(sources.Open(meters, begin: 1, incarnation: 1));
        Take<ReportReaders>().SelectMany(effect => effect.Reports).OfType<ReaderStarted>().Last().From.ShouldBe(1);
        CommitAll();

        var after = TakeOver();
        after.Positions.Single(position => position.Partition == meters).ShouldBe(new PartitionPosition(meters, 1, -1, 0, 1));
        Handle(new ShardsLost([Zero]));
        Handle(new ShardsAssigned([Zero]));
        Start(after);
        Read(1);
        core.Find(Zero)!.Positions[meters].ShouldBe(new PartitionPosition(meters, 2, Now, RecordDigest.Of(Now, [1]).Checksum, 1));
    }

    private RecoveredShard TakeOver() => store.TakeOverAsync(Zero, "node", default).AsTask().GetAwaiter().GetResult();

    private IReadOnlyList<CheckpointOutcome> Store(IReadOnlyList<ShardCheckpoint> checkpoints) =>
        store.CommitAsync(checkpoints, default).AsTask().GetAwaiter().GetResult();

    private void Start(RecoveredShard recovered) => Handle(new ShardTakenOver(recovered));

    private void Read(long offset) => Handle(sources.Read(new LogRecord(meters, offset, Now, new byte[] { 1 })));

    private void CommitAll()
    {
        while (true)
        {
            core.Settle(Now + 60_000, effects);
            var commits = Take<Commit>().ToList();
            effects.Clear();
            if (commits.Count == 0) return;
            foreach (var commit in commits) Handle(new CommitFinished(Store(commit.Checkpoints)));
        }
    }

    private void Handle(NodeMessage message)
    {
        core.Handle(message, Now, effects);
        core.Settle(Now, effects);
    }

    private IEnumerable<T> Take<T>() => effects.OfType<T>();
}
