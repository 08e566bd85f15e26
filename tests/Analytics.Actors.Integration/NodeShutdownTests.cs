using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration;

/// <summary>Tests how a node process exits when a command from another process makes it leave or declares it down.</summary>
[Trait(Tier.Trait, Tier.Gate)]
public class NodeShutdownTests
{
    private static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task A_node_exits_with_0_on_leave_and_with_1_when_declared_down_and_names_the_operator()
    {
        await using var processes = await NodeProcesses.StartAsync();
        using var folder = new TestFolder();
        using (var leave = AnalyticsProcess.Start(folder.Path, "cluster", "leave", "itp-1", "--by", "ann", "--address", processes.Address))
        {
            (await leave.ExitAsync(EndLimit)).ShouldBe(0, leave.State());
        }

        (await processes.Node.ExitAsync(EndLimit)).ShouldBe(0, processes.Node.State());
        processes.Node.Output.ShouldContain("is leaving the cluster at the request of ann");
        processes.Node.Output.ShouldNotContain("Not finished at shutdown");

        await processes.StartNodeAsync();
        using (var down = AnalyticsProcess.Start(folder.Path, "cluster", "down", "itp-1", "--yes", "--by", "bob", "--address", processes.Address))
        {
            (await down.ExitAsync(EndLimit)).ShouldBe(0, down.State());
            down.Output.ShouldContain("Fenced shards: 0, 1, 2, 3, 4, 5, 6, 7");
        }

        (await processes.Node.ExitAsync(EndLimit)).ShouldBe(1, processes.Node.State());
        processes.Node.Errors.ShouldMatch("Node \"itp-1\" was declared down by bob at ....-..-.. ..:..:..Z");
    }
}
