using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine;

/// <summary>
/// Follows one record through Core from its source to the upload, as docs/architecture.md describes. Each step is a message or an effect, and the file
/// with that name is the next one to read. Step through this test in a debugger to see the control flow. The test plays the role of the Node project.
/// </summary>
public class PathOfARecordTests
{
    private const long Now = CoreNode.StartMs;
    private static readonly TopicPartition Source = new(Meters, 0);
    private static readonly ShardId Zero = new(0);

    private readonly ShardSettings settings = new()
    {
        Pipeline = PipelineFiles.Valid(OneModule()), Group = CoreNode.Group, ShardCount = 1, StoreId = "c0decafe0123",
    };
    private readonly MemoryCheckpointStore store = new("c0decafe0123");
    private readonly List<NodeEffect> effects = [];
    private readonly NodeCore core;
    private long nowMs = Now;

    public PathOfARecordTests()
    {
        core = new NodeCore(new NodeSettings { Shards = settings });
        store.OpenAsync(CoreNode.Group, 1, default).AsTask().GetAwaiter().GetResult();
    }

    [Fact]
    public async Task A_record_goes_from_its_source_to_the_upload()
    {
        // The node is assigned a shard, and the shard requests the records that follow its position in the source.
        Handle(new ShardsAssigned([Zero]));
        Take<TakeOver>();
        Handle(new ShardTakenOver(await store.TakeOverAsync(Zero, "node", default)));
        var opening = new SourceOpening(Source, 0, 0, 0, null, new SourceRules(Source, 0, [new RulesFrom(0, 0)]));
        var hub = new FetchHub(FetchLimits.Default);
        hub.Handle(new PartitionOpened(opening), nowMs, effects);
        Handle(new SourceOpened(opening));
        hub.Handle(new ReadersReported(0, Take<ReportReaders>().Reports), nowMs, effects);
        var read = Take<ReadSource>();
        read.From.ShouldBe(0);

        // On the consumer thread, the run builder routes the record to its stations, for all shards at once.
        List<RoutedRun> runs = [];
        new RunBuilder(_ => settings).Read(read.Opening, read.From,
            [new LogRecord(Source, 0, Now, """[{"stationId":"S1","value":7}]"""u8.ToArray(), null)], 1, 1, runs);
        var run = runs.ShouldHaveSingleItem();
        run.Manifests.Count.ShouldBe(0, "a batch of one station opens with it");

        // The hub delivers the run to the executors whose shards are at its position.
        hub.Handle(new RunFetched(run, read.Stream), nowMs, effects);
        var delivery = Take<DeliverRun>();

        // On the shard thread, the node core passes the run to the shard, which must load the station first.
        Handle(new RunArrived(delivery.Run, delivery.Shards));
        var load = Take<LoadStations>();
        load.Stations.ShouldBe(["S1"]);

        // The station updates its topic window, and the module is called with the station's input.
        Handle(await store.LoadAsync(load, default));
        var call = Take<BeginCall>().Call;
        ((int)JsonNode.Parse(call.Input.ToJson())!["value"]!).ShouldBe(7);

        // The module returns its result. The batch is complete, and its upload is in the outbox. Nothing is sent yet.
        Handle(new CallReturned(call.Id, CoreNode.Result("""{"twice":14}"""), true));
        effects.OfType<SendOutputs>().ShouldBeEmpty();

        // One checkpoint stores the position with the window. The checkpoint that holds the upload must commit before the upload is sent.
        List<ShardCheckpoint> checkpoints = [];
        while (!effects.OfType<SendOutputs>().Any())
        {
            checkpoints.AddRange(Take<Commit>().Checkpoints);
            Handle(new CommitFinished(await store.CommitAsync(checkpoints[^1..], default)));
        }

        checkpoints.SelectMany(checkpoint => checkpoint.Positions).Last().Next.ShouldBe(1);
        checkpoints[^1].OutboxAdded.ShouldHaveSingleItem();
        var upload = Take<SendOutputs>().Entries.ShouldHaveSingleItem();
        upload.Destination.Topic.ShouldBe("MODULE-OUTPUT-M");
        var value = JsonNode.Parse(Encoding.UTF8.GetString(upload.Value))!;
        ((string)value["batch_id"]!, (int)value["stations"]![0]!["twice"]!).ShouldBe(("METERS:0:0", 14));
    }

    private void Handle(NodeMessage message)
    {
        core.Handle(message, nowMs, effects);
        core.Settle(nowMs, effects);
    }

    // Returns the next effect of this type for the host, and advances the clock if the effect waits for a timer.
    private T Take<T>() where T : NodeEffect
    {
        if (!effects.OfType<T>().Any())
        {
            nowMs += 10_000;
            Handle(new TimePassed());
        }

        var taken = effects.OfType<T>().First();
        effects.Remove(taken);
        return taken;
    }
}
