using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Engine.Suspensions;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine;

/// <summary>
/// Follows one record through the engine from its source to the upload, with the numbers of the steps in docs/architecture.md. The record has two stations in
/// two shards. Step through this test in a debugger to see the control flow. The test plays the role of the Node project.
/// </summary>
public sealed class PathOfARecordTests : ISupervisorHost
{
    private const int Shards = 2;
    private const string StoreId = "c0decafe0123", BatchId = "METERS:0:0";

    private static readonly TopicPartition Source = new(Meters, 0);

    // Hashes decide where a batch and a station live. The near station shares its shard with the batch, and the far station does not.
    private static readonly ShardId BatchShard = new(Murmur2.Partition(BatchId, Shards)), OtherShard = new(1 - BatchShard.Value);
    private static readonly string Near = StationIn(BatchShard), Far = StationIn(OtherShard);

    private readonly ShardSettings settings = new()
    {
        Pipeline = PipelineFiles.Valid(OneModule()), Group = CoreNode.Group, ShardCount = Shards, StoreId = StoreId,
    };
    private readonly MemoryCheckpointStore store = new(StoreId);
    private readonly List<NodeEffect> effects = [];
    private readonly List<HubEffect> hubEffects = [];
    private readonly NodeCore core;
    private readonly ModuleSupervisor supervisor;
    private long nowMs = CoreNode.StartMs;

    public PathOfARecordTests()
    {
        core = new NodeCore(new NodeSettings { Shards = settings });
        supervisor = new ModuleSupervisor("node", this);
    }

    private Batch? Batch => core.Running.Single(shard => shard.Id == BatchShard).Batches.Batches.Values.SingleOrDefault();

    [Fact]
    public async Task A_record_goes_from_its_source_to_the_upload()
    {
        // 1. The node takes both shards over. They request the records that follow their position in the source.
        var hub = await StartShardsAsync();
        var read = TakeOfHub<ReadSource>();
        read.From.ShouldBe(0);

        // 2. On the consumer thread, the run builder splits the record by station, for all shards at once. The manifest lists the stations of the batch.
        var value = Encoding.UTF8.GetBytes($$"""[{"stationId":"{{Near}}","value":7},{"stationId":"{{Far}}","value":9}]""");
        List<RoutedRun> runs = [];
        new RunBuilder(_ => settings).Read(read.Opening, read.From, [new LogRecord(Source, 0, nowMs, value, null)], 1, 1, runs);
        var run = runs.ShouldHaveSingleItem();
        run.Manifests.Count.ShouldBe(1);

        // 3. The hub delivers the run to the shards at its position.
        hub.Handle(new RunFetched(run, read.Stream), nowMs, hubEffects);
        var delivery = TakeOfHub<DeliverRun>();
        delivery.Shards.ShouldBe([BatchShard, OtherShard], ignoreOrder: true);

        // 4 to 7. Each shard buffers the record while the store loads its station. It then applies the record.
        Handle(new RunArrived(delivery.Run, delivery.Shards));
        core.Running.ShouldAllBe(shard => shard.ArrivalCount > 0);
        await LoadAsync(BatchShard, Near);
        await LoadAsync(OtherShard, Far);
        core.Running.ShouldAllBe(shard => shard.ArrivalCount == 0);

        // 8. The manifest has opened the batch in its shard.
        (Batch!.Phase, Batch.ExpectedCount, Batch.ReportedCount).ShouldBe((BatchPhase.Open, 2, 0));

        // 9 to 11. Each station has updated its window, and has captured the input of its call.
        var calls = new[] { Take<BeginCall>().Call, Take<BeginCall>().Call }.ToDictionary(call => call.Input.Station);
        await CommitPendingAsync();

        // 12 to 15. The supervisor admits a call, the module runs, and the outcome returns the same way. The near outcome reaches the batch at once.
        RunModule(calls[Near]);
        Batch.ReportedCount.ShouldBe(1);
        await CommitPendingAsync();

        // 16 and 17. The far outcome waits in its shard's outbox. It becomes a message only after the first checkpoint has committed.
        RunModule(calls[Far]);
        var first = Take<Commit>();
        OutboxOf(first).ShouldHaveSingleItem().Destination.ShouldBe(new TopicPartition("batches/METERS/0", BatchShard.Value));
        effects.OfType<SendMessage>().ShouldBeEmpty();
        await FinishAsync(first);
        var message = Take<SendMessage>().Message;
        (message.From, message.To).ShouldBe((OtherShard.Value, BatchShard.Value));
        Batch.ReportedCount.ShouldBe(1);

        // 18 to 20. Akka carries the message to the batch's shard. The batch is complete, and writes its upload to the outbox.
        Handle(new MessageArrived(message));
        Batch.ShouldBeNull();

        // 21 and 22. The upload is sent only after the second checkpoint has committed.
        var second = Take<Commit>();
        OutboxOf(second).ShouldHaveSingleItem().Destination.Topic.ShouldBe("MODULE-OUTPUT-M");
        effects.OfType<SendOutputs>().ShouldBeEmpty();
        await FinishAsync(second);
        var upload = JsonNode.Parse(Take<SendOutputs>().Entries.ShouldHaveSingleItem().Value)!;
        ((string)upload["batch_id"]!).ShouldBe(BatchId);
        upload["stations"]!.AsArray().Select(result => ((string)result!["station_id"]!, (int)result["twice"]!)).ShouldBe([(Near, 14), (Far, 18)]);
        (await store.ReadPositionsAsync(default)).Select(stored => stored.Position.Next).ShouldBe([1, 1]);
    }

    void ISupervisorHost.Post(NodeMessage message) => Handle(message);

    // The supervisor needs the other members only for a module that fails.
    void ISupervisorHost.Run(ModuleCall call) => throw new NotSupportedException();
    void ISupervisorHost.Withdraw(string module) => throw new NotSupportedException();
    void ISupervisorHost.Cancel(IReadOnlySet<ModuleCall> calls) => throw new NotSupportedException();
    void ISupervisorHost.Renew(string module) => throw new NotSupportedException();
    void ISupervisorHost.WakeAt(long dueMs) => throw new NotSupportedException();
    void ISupervisorHost.Report(SupervisorEvent happened) => throw new NotSupportedException();

    private static string StationIn(ShardId shard) =>
        Enumerable.Range(1, 100).Select(number => $"S{number}").First(station => Murmur2.Partition(station, Shards) == shard.Value);

    private static IEnumerable<OutboxEntry> OutboxOf(Commit commit) => commit.Checkpoints.SelectMany(checkpoint => checkpoint.OutboxAdded);

    private async Task<FetchHub> StartShardsAsync()
    {
        await store.OpenAsync(CoreNode.Group, Shards, default);
        Handle(new ShardsAssigned([BatchShard, OtherShard]));
        foreach (var takeOver in TakeAll<TakeOver>()) Handle(new ShardTakenOver(await store.TakeOverAsync(takeOver.Shard, "node", default)));
        // After a takeover, each shard asks the others to repeat their messages.
        foreach (var greeting in TakeAll<SendMessage>()) Handle(new MessageArrived(greeting.Message));
        var opening = new SourceOpening(Source, 0, 0, 0, null, new SourceRules(Source, 0, [new RulesFrom(0, 0)]));
        var hub = new FetchHub(FetchLimits.Default);
        hub.Handle(new PartitionOpened(opening), nowMs, hubEffects);
        Handle(new SourceOpened(opening));
        foreach (var report in TakeAll<ReportReaders>()) hub.Handle(new ReadersReported(0, report.Reports), nowMs, hubEffects);
        return hub;
    }

    private async Task LoadAsync(ShardId shard, string station)
    {
        var load = effects.OfType<LoadStations>().Single(load => load.Shard == shard);
        load.Stations.ShouldBe([station]);
        Handle(await store.LoadAsync(load, default));
    }

    // SupervisedPool and ModulePool do this on a node.
    private void RunModule(ModuleCall call)
    {
        supervisor["m"].Admit(call).ShouldBeTrue();
        var value = (int)JsonNode.Parse(call.Input.ToJson())!["value"]!;
        supervisor["m"].Returned(call, CoreNode.Result($$"""{"twice":{{2 * value}}}"""), releases: true, nowMs);
    }

    // Shards also take checkpoints for which nothing waits, such as those with only a position and a window.
    private async Task CommitPendingAsync()
    {
        while (effects.OfType<Commit>().Any()) await FinishAsync(Take<Commit>());
    }

    private async Task FinishAsync(Commit commit) => Handle(new CommitFinished(await store.CommitAsync(commit.Checkpoints, default)));

    private void Handle(NodeMessage message)
    {
        core.Handle(message, nowMs, effects);
        core.Settle(nowMs, effects);
    }

    private T TakeOfHub<T>() where T : HubEffect
    {
        var taken = hubEffects.OfType<T>().First();
        hubEffects.Remove(taken);
        return taken;
    }

    private List<T> TakeAll<T>() where T : NodeEffect
    {
        var taken = effects.OfType<T>().ToList();
        effects.RemoveAll(effect => effect is T);
        return taken;
    }

    // Returns the next effect of this type for the host, and advances the clock if the effect waits for a timer.
    private T Take<T>() where T : NodeEffect
    {
        if (!effects.OfType<T>().Any())
        {
            nowMs += 1_000;
            Handle(new TimePassed());
        }

        var taken = effects.OfType<T>().First();
        effects.Remove(taken);
        return taken;
    }
}
