using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Tests that crashes under load leave only a few calls that must run alone.</summary>
public class CrashedCallTests
{
    private const int Limit = 4;

    private static readonly string[] Stations = [.. Enumerable.Range(0, 50).Select(number => $"S{number}")];

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, Limit)]
    public void A_second_crash_counts_only_against_the_calls_that_were_being_repeated(int crashes, int isolated)
    {
        var node = WithRunningCalls();
        for (var crash = 0; crash < crashes; crash++) CrashAndStart(node);
        var completed = CompleteAll(node);
        completed.Count(call => call.Call.IsIsolated).ShouldBe(isolated);
        completed.Select(call => call.Call.Input.Station).ShouldBe(Stations, ignoreOrder: true);
        node.Upload("m")["stations"]!.AsArray().Count.ShouldBe(Stations.Length);
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void The_next_repeat_starts_when_one_ends_and_new_calls_do_not_wait_for_repeats()
    {
        var node = WithRunningCalls();
        CrashAndStart(node);
        node.WaitingCalls.Count.ShouldBe(Limit);
        node.Complete("m", node.WaitingCalls[0].Call.Input.Station, CoreNode.Result("{}"));
        node.WaitingCalls.Count.ShouldBe(Limit);
        node.Produce(Meters, Values(2, "new"));
        node.WaitingCalls.Select(call => call.Call.Input.Station).ShouldContain("new");
    }

    private static CoreNode WithRunningCalls()
    {
        var node = new CoreNode(OneModule("\"batch\": \"record\""), new CoreNodeOptions { Adjust = settings => settings with { BusyCallsOf = _ => Limit } }).Hold("m");
        node.Produce(Meters, Values(1, Stations));
        node.WaitingCalls.Count.ShouldBe(Stations.Length);
        return node;
    }

    private static void CrashAndStart(CoreNode node)
    {
        node.Crash();
        node.Start();
        node.Run();
    }

    private static List<SeenCall> CompleteAll(CoreNode node)
    {
        List<SeenCall> completed = [];
        while (node.WaitingCalls is [var call, ..])
        {
            completed.Add(call);
            node.Complete("m", call.Call.Input.Station, CoreNode.Result("{}"));
        }

        return completed;
    }
}
