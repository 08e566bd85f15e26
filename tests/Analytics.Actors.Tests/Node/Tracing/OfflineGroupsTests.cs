using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Workers;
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

        groups.Run(Modules(() => ran.Add("first")), calls[0], CancellationToken.None);
        groups.Run(Modules(() => ran.Add("second")), calls[1], CancellationToken.None);

        ran.ShouldBe(["first", "second"]);
    }

    [Fact]
    public void A_module_that_blocks_all_threads_ends_the_run_with_an_error()
    {
        var calls = Calls(3 * CallThreads.MaxBlocked, timeoutMs: 100);
        var released = new TaskCompletionSource();
        var modules = Modules(released.Task.Wait);
        using var groups = new OfflineGroups(() => calls) { ThreadCountOf = _ => CallThreads.MaxBlocked };
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        try
        {
            Should.Throw<TimeoutException>(() => calls.ForEach(call => groups.Run(modules, call, limit.Token))).Message.ShouldStartWith("Module m blocks");
        }
        finally
        {
            released.SetResult();
        }
    }

    private static Dictionary<string, IModule> Modules(Action code) => new()
    {
        ["m"] = new FunctionModule("m", _ =>
        {
            code();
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
