using System.Threading.Channels;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Modules.Workers;

namespace Analytics.Actors.Tests.Node.Hosting.Loop;

/// <summary>Tests that the vectorized calls of several shard executors form one group.</summary>
public sealed class CallGatheringTests : IDisposable
{
    private static readonly ModuleConfiguration Plain = PipelineFiles.Valid(SmallPipelines.OneModule()).Modules["m"];
    private static readonly ModuleConfiguration Vectorized = Plain with { MaxStations = 10 };

    private readonly GroupRecorder module = new();
    private readonly FakeTimeProvider time = new();
    private readonly ModulePool pool;
    private bool isIdle;
    private int triggers;

    public CallGatheringTests() => pool = new ModulePool(
        new Dictionary<string, IModule> { ["m"] = module }, new Dictionary<string, int> { ["default"] = 4 }, (_, _) => { }, null, time, () => isIdle);

    public void Dispose() => pool.Dispose();

    [Fact]
    public async Task Calls_wait_until_all_executors_are_idle()
    {
        for (var shard = 0; shard < 3; shard++)
        {
            Begin(shard, 3);
            pool.ShardsIdle();
        }

        pool.Load["m"].ShouldBe((0, 9));
        isIdle = true;
        pool.ShardsIdle();
        (await NextGroupAsync()).ShouldBe(9);
    }

    [Fact]
    public async Task A_full_group_starts_at_once_and_the_rest_waits_for_a_limited_time()
    {
        Begin(0, 7);
        Begin(1, 7);
        (await NextGroupAsync()).ShouldBe(10);
        time.Advance(CallGatherer.HoldMax / 2);
        Begin(2, 1);
        time.Advance(CallGatherer.HoldMax / 2);
        (await NextGroupAsync()).ShouldBe(5);
    }

    [Fact]
    public async Task The_held_calls_of_an_abandoned_shard_never_start()
    {
        Begin(0, 2);
        Begin(1, 3);
        pool.Cancel(new ShardId(0), new Epoch(1));
        time.Advance(CallGatherer.HoldMax);
        (await NextGroupAsync()).ShouldBe(3);
    }

    [Fact]
    public async Task A_call_that_is_not_vectorized_does_not_wait()
    {
        Begin(0, 1, Plain);
        (await NextGroupAsync()).ShouldBe(1);
    }

    private void Begin(int shard, int count, ModuleConfiguration? configuration = null) => pool.Begin([.. Enumerable.Range(0, count).Select(_ =>
        new ModuleCall(new CallId(new ShardId(shard), new Epoch(1), ++triggers, 1), configuration ?? Vectorized, WorkerGroupTests.Input($"S{triggers}")))]);

    private Task<int> NextGroupAsync() => module.Sizes.Reader.ReadAsync().AsTask().EventuallyAsync();

    private sealed class GroupRecorder : VectorizedModule
    {
        public override string Name => "m";

        public Channel<int> Sizes { get; } = Channel.CreateUnbounded<int>();

        public override ValueTask<StationOutcomes> CallAsync(IReadOnlyList<ModuleInput> inputs, CancellationToken cancellation)
        {
            Sizes.Writer.TryWrite(inputs.Count);
            return ValueTask.FromResult(new StationOutcomes());
        }
    }
}
