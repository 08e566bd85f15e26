using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node;

namespace Analytics.Actors.Tests.Modules.Workers;

[Trait("Tier", "Component")]
public class CallThreadsTests
{
    [Fact]
    public async Task Short_calls_use_no_more_threads_than_the_concurrency_limit()
    {
        const int Calls = 5_000, Capacity = 2;
        var threads = new ConcurrentDictionary<int, byte>();
        var reports = new EventLog<CallReport>();
        var module = new FunctionModule("m", _ =>
        {
            threads[Environment.CurrentManagedThreadId] = 0;
            return ModuleResult.FromJson("{}"u8.ToArray());
        });
        using var executor = new CallThreads("default", Capacity, _ => module, new FakeTimeProvider());
        for (var number = 0; number < Calls; number++) executor.Enqueue([Call(number)], (_, report) => reports.Add(report));
        await reports.WaitUntil(all => all.Count == Calls);
        threads.Count.ShouldBeInRange(1, Capacity);
    }

    public static TheoryData<string, Func<ModuleInput, ModuleResult>> Mistakes => new()
    {
        { "InvalidOperationException: no tariff", _ => throw new InvalidOperationException("no tariff") },
        { "InvalidOperationException: ", input => ModuleResult.Write(writer => writer.WriteNumber("fee", input.GetElement("absent").GetDouble())) },
        { "ArgumentException: ", _ => ModuleResult.Write(writer => writer.WriteNumber("fee", double.NaN)) },
    };

    [Theory, MemberData(nameof(Mistakes))]
    public async Task An_exception_is_reported_with_the_line_in_the_module_code(string reason, Func<ModuleInput, ModuleResult> code)
    {
        var reports = new EventLog<CallReport>();
        using var executor = new CallThreads("default", 1, _ => new FunctionModule("m", code), new FakeTimeProvider());
        executor.Enqueue([Call(0)], (_, report) => reports.Add(report));
        var reported = (await reports.WaitUntil(all => all.Count == 1))[0].Outcome!.Value.Reason;
        reported.ShouldStartWith(reason);
        reported.ShouldMatch(@" \(CallThreadsTests\.cs:\d+\)$");
    }

    private static ModuleCall Call(int number)
    {
        var quality = new DataQuality { AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 0, AgeSeconds = [], Overwritten = [] };
        return new ModuleCall(new CallId(new ShardId(0), new Epoch(1), number, 1), PipelineFiles.Valid(SmallPipelines.OneModule()).Modules["m"],
            new ModuleInput($"S{number}", 0, [], quality));
    }
}
