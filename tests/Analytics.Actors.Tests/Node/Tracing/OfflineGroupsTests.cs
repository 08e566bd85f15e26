using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;

namespace Analytics.Actors.Tests.Node.Tracing;

/// <summary>Tests the concurrent calls of a C# module in the offline commands.</summary>
[Trait("Tier", "Component")]
public sealed class OfflineGroupsTests
{
    [Fact]
    public void A_pool_of_one_thread_starts_a_call_only_when_its_outcome_is_needed()
    {
        var calls = Calls(2, timeoutMs: 60_000);
        using var groups = new OfflineGroups(() => calls) { ThreadCountOf = _ => 1 };
        List<string> ran = [];

        groups.Run(Modules(_ => ran.Add("first")), calls[0], CancellationToken.None);
        groups.Run(Modules(_ => ran.Add("second")), calls[1], CancellationToken.None);

        ran.ShouldBe(["first", "second"]);
    }

    [Fact]
    public void The_calls_behind_a_pool_of_hanging_threads_have_their_results()
    {
        var calls = Calls(CallThreads.MaxBlocked + 2, timeoutMs: 2_000);
        var released = new TaskCompletionSource();
        var modules = Modules(input =>
        {
            if (calls.FindIndex(call => call.Input == input) < CallThreads.MaxBlocked) released.Task.Wait();
        });
        using var groups = new OfflineGroups(() => calls) { ThreadCountOf = _ => CallThreads.MaxBlocked };
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        try
        {
            var kinds = calls.ConvertAll(call => groups.Run(modules, call, limit.Token).Kind);

            kinds.ShouldBe([.. Enumerable.Repeat(CallOutcomeKind.Timeout, CallThreads.MaxBlocked), CallOutcomeKind.Result, CallOutcomeKind.Result]);
        }
        finally
        {
            released.SetResult();
        }
    }

    private static Dictionary<string, IModule> Modules(Action<ModuleInput> code) => new()
    {
        ["m"] = new FunctionModule("m", input =>
        {
            code(input);
            return ModuleResult.FromJson("{}"u8.ToArray());
        }),
    };

    private static List<ModuleCall> Calls(int count, long timeoutMs)
    {
        var module = PipelineFiles.Valid(SmallPipelines.OneModule()).Modules["m"] with { CallTimeoutMs = timeoutMs };
        var quality = new DataQuality { AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 0, AgeSeconds = [], Overwritten = [] };
        return [.. Enumerable.Range(0, count).Select(number => new ModuleCall(default, module, new ModuleInput($"S{number}", 0, [], quality)))];
    }
}
