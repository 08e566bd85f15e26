using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Pipeline;
using static Analytics.Actors.Tests.CoreRules.SmallPipelines;

namespace Analytics.Actors.Tests.CoreRules;

/// <summary>
/// A record on its way from its source to the upload, as src/ARCHITECTURE.md has it, through Core: each step is a message or an effect, and the file of
/// that name is the next to open. Whoever wants to see what follows from what steps through it here. The test itself stands where Node does.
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
        // The node has a shard, and the shard asks for what follows its position in the source.
        Handle(new ShardsAssigned([Zero]));
        Take<TakeOver>();
        Handle(new ShardTakenOver(await store.TakeOverAsync(Zero, "node", default)));
        Handle(new SourceOpened(new SourceOpening(Source, 0, 0, 0, null, new SourceRules(Source, 0, [new RulesFrom(0, 0)]))));
        var order = Take<ReadSource>();
        order.From.ShouldBe(0);

        // RunBuilder, on the consumer's thread: what the record says to whom, for all shards at once.
        List<RoutedRun> runs = [];
        new RunBuilder(_ => settings).Read(order.Opening, order.From,
            [new LogRecord(Source, 0, Now, """[{"stationId":"S1","value":7}]"""u8.ToArray(), null)], 1, 1, runs);
        var run = runs.ShouldHaveSingleItem();
        run.Manifests.Count.ShouldBe(0, "a batch of one station opens with it");

        // NodeCore, on the shards' thread, gives it to the Shard, which needs its Station.
        Handle(new RunArrived(run, order.Stream));
        var load = Take<LoadStations>();
        load.Stations.ShouldBe(["S1"]);

        // The Station changes its TopicWindow, and the module is called with its Inputs.
        Handle(await store.LoadAsync(load, default));
        var call = Take<BeginCall>().Call;
        ((int)JsonNode.Parse(call.Input.ToJson())!["value"]!).ShouldBe(7);

        // The module has answered: the BatchRegister has all that it waits for, and its upload is in the Outbox. Nothing leaves yet.
        Handle(new CallReturned(call.Id, CoreNode.Result("""{"twice":14}"""), true));
        effects.OfType<SendOutputs>().ShouldBeEmpty();

        // NodeCommits: the position is in a checkpoint with the window, and the upload in one that has to commit before it leaves.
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

    // What the host is told to do next; where it is a matter of time, that comes.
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
