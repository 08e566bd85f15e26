using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Modules.Workers;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Node;

/// <summary>Regression tests for defects of the library that this system replaces that concern the node around the core.</summary>
[Trait("Tier", "Component")]
public class NodeDefects
{
    [Fact]
    public async Task An_incompatible_store_is_refused_at_startup()
    {
        await using var node = new DefectTestNode(OneModule(), new Dictionary<string, int> { [Meters] = 1 }, new Dictionary<string, IModule>(), shards: 4);
        await node.Store.OpenAsync(DefectTestNode.Group, 8, default);
        var failure = await Should.ThrowAsync<StoreRefusedException>(() => node.Host.StartAsync(default));
        failure.Message.ShouldContain("8");
        failure.Message.ShouldContain("4");
    }

    [Fact]
    public async Task A_loop_that_fails_is_reported()
    {
        await using var node = new DefectTestNode(OneModule(), new Dictionary<string, int> { [Meters] = 1 }, new Dictionary<string, IModule>());
        await node.Host.StartAsync(default);
        node.Host.Failure.IsCompleted.ShouldBeFalse();
        // A message without its list fails outside of all shards.
        node.Host.Running!.Shards.Post(new ShardsRevoked(null!));
        await Should.ThrowAsync<NullReferenceException>(() => node.Host.Running!.Executors.Completion.EventuallyAsync());
        await Should.ThrowAsync<NullReferenceException>(() => node.Host.Failure.EventuallyAsync());
        node.Host.Context.Observer.Failure.ShouldNotBeNull();
        (await node.Host.IsReadyAsync()).ShouldBeFalse();
    }

    [Fact]
    public async Task A_module_that_blocks_stops_its_own_station_only()
    {
        using var gate = new ManualResetEventSlim();
        var messages = new EventLog<NodeMessage>();
        var blocked = new EventLog<string>();
        var clock = new PausedClock();
        var threads = new ConcurrentDictionary<int, byte>();
        var module = new FunctionModule("m", input =>
        {
            threads[Environment.CurrentManagedThreadId] = 0;
            // This code ignores cancellation.
            if (input.Station is "S0" or "S1")
            {
                blocked.Add(input.Station);
                gate.Wait();
            }

            return ModuleResult.FromJson("{}"u8.ToArray());
        });
        using var pool = new ModulePool(new Dictionary<string, IModule> { ["m"] = module }, new Dictionary<string, int> { ["default"] = 1 },
            PoolMessages.To(message => messages.Add(message)), time: clock);
        var configuration = PipelineFiles.Valid(OneModule("\"callTimeout\": \"2s\"")).Modules["m"];
        for (var station = 0; station < 40; station++) pool.Begin([Call(configuration, station)]);
        foreach (var station in (string[])["S0", "S1"])
        {
            await blocked.WaitFor(name => name == station);
            clock.Advance(CallThreads.StallAfter);
        }

        var others = await messages.WaitUntil(all => all.OfType<CallReturned>().Count(returned => returned.Outcome.Kind == CallOutcomeKind.Result) == 38);
        others.OfType<CallReturned>().Where(returned => returned.Outcome.Kind == CallOutcomeKind.Result).ShouldAllBe(returned => returned.Call.Trigger >= 2);
        threads.ShouldNotContainKey(Environment.CurrentManagedThreadId);

        // The blocked calls time out with an error, and keep their slots until their code returns.
        clock.Advance(TimeSpan.FromSeconds(2));
        await messages.WaitUntil(all =>
            all.OfType<CallReturned>().Count(returned => returned is { Outcome.Kind: CallOutcomeKind.Timeout, Releases: false }) == 2);
        pool.Stuck.Select(stuck => stuck.Station).Order().ShouldBe(["S0", "S1"]);
        pool.RunningCount.ShouldBe(2);
        gate.Set();
        await messages.WaitUntil(all => all.OfType<CallReleased>().Select(released => released.Call.Trigger).Order().SequenceEqual([0L, 1L]));
        pool.Stuck.ShouldBeEmpty();
    }

    private static ModuleCall Call(Analytics.Actors.Core.Pipeline.ModuleConfiguration module, int station) => new(
        new CallId(new ShardId(0), new Epoch(1), station, 1), module,
        new ModuleInput($"S{station}", 0, [],
            new DataQuality { AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 0, AgeSeconds = [], Overwritten = [] }));
}
