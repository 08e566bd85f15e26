using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests an input that was the first victim of two broken instances, and therefore gets an instance of its own.</summary>
[Trait("Tier", "Component")]
public sealed class RenewableModuleTests : IDisposable
{
    private const string Single = "\"retries\": 0", Vectorized = "\"vectorized\": true";

    private readonly FakeTimeProvider time = new();
    private readonly RenewableModule module;
    private readonly CallThreads executor;
    private int instances, brokenUpTo;

    public RenewableModuleTests()
    {
        module = new RenewableModule(Create(), Create, TimeSpan.FromMinutes(1), _ => { }, time);
        executor = new CallThreads("default", 1, _ => module, time);
    }

    public void Dispose() => executor.Dispose();

    [Theory]
    [InlineData(Single)]
    [InlineData(Vectorized)]
    public async Task Only_its_success_is_inconclusive(string keys)
    {
        await MistakeForHarmfulAsync("victim");

        var shared = await CallAsync(Call("other", keys));
        var own = await CallAsync(Call("victim", keys));

        (shared.IsSuccess, shared.IsInconclusive).ShouldBe((true, false));
        (own.IsSuccess, own.IsInconclusive).ShouldBe((true, true));
    }

    [Theory]
    [InlineData(Single)]
    [InlineData(Vectorized)]
    public async Task Only_its_repeated_probe_tests_the_shared_instance(string keys)
    {
        await MistakeForHarmfulAsync("victim");
        await BreakAsync("other");
        var probe = Call("victim", keys) with { IsProbe = true };

        var first = await CallAsync(probe);
        var repeated = await CallAsync(probe with { IsHarmless = true });
        // In a backlog, a harmful input can have the same station and time.
        var namesake = await CallAsync(Call("victim", keys));

        (first.IsInconclusive, repeated.Kind, namesake.IsInconclusive).ShouldBe((true, CallOutcomeKind.Error, true));
    }

    private static ModuleCall Call(string station, string keys = Single)
    {
        var quality = new DataQuality { AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 0, AgeSeconds = [], Overwritten = [] };
        return new ModuleCall(default, PipelineFiles.Valid(SmallPipelines.OneModule(keys)).Modules["m"], new ModuleInput(station, 0, [], quality));
    }

    private VersionedModule Create()
    {
        var number = Interlocked.Increment(ref instances);
        var code = new FunctionModule("m", _ => number <= brokenUpTo ? throw new InvalidOperationException("broken") : ModuleResult.FromJson("{}"u8.ToArray()));
        return new VersionedModule(code, "1", log: null);
    }

    private async Task MistakeForHarmfulAsync(string station)
    {
        for (var renewals = 0; renewals < 2; renewals++)
        {
            await BreakAsync(station);
            time.Advance(TimeSpan.FromSeconds(2));
            module.Renew();
            // The new instance is created on another thread.
            await Waiting.UntilAsync(async () => (await CallAsync(Call("other"))).IsSuccess, () => Task.FromResult("no new instance"));
        }
    }

    private async Task BreakAsync(string firstVictim)
    {
        brokenUpTo = instances;
        (await CallAsync(Call(firstVictim))).Kind.ShouldBe(CallOutcomeKind.Error);
    }

    private Task<CallOutcome> CallAsync(ModuleCall call)
    {
        var returned = new TaskCompletionSource<CallOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        executor.Enqueue([call], (_, report) => returned.SetResult(report.Outcome!.Value));
        return returned.Task.EventuallyAsync();
    }
}
