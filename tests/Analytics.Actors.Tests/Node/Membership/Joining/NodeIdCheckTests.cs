using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Joining;
using Analytics.Actors.Node.Membership.Peers;
using Analytics.Actors.Tests.Node.Hosting;

namespace Analytics.Actors.Tests.Node.Membership.Joining;

/// <summary>Checks when a starting process may take a node id that has a row.</summary>
public class NodeIdCheckTests
{
    private const string Original = "10.0.0.1", Clone = "10.0.0.2";

    private readonly Registrars cluster = new();

    [Theory]
    [InlineData(Original, PortState.Closed, 0, 0)]
    // The database's clock was set back, so the heartbeat is in the future.
    [InlineData(Original, PortState.Closed, -3_600, 0)]
    [InlineData(Clone, PortState.Silent, 7, 0)]
    // A frozen process, a process on a lost machine, and a process behind a firewall that rejects connections.
    [InlineData(Original, PortState.Silent, 0, 7)]
    [InlineData(Clone, PortState.Silent, -3_600, 7)]
    [InlineData(Clone, PortState.Closed, 0, 7)]
    internal async Task A_process_waits_for_a_silent_predecessor_only_if_nothing_proves_its_end(string machine, PortState port, int ageSeconds, int waitSeconds)
    {
        await cluster.Add("node", Original).RefreshAsync(default);
        cluster.DatabaseClock.Shift = TimeSpan.FromSeconds(ageSeconds);
        var check = Check(machine, port);

        var waited = 0;
        for (; waited < 60 && await check.WhyWaitAsync(default) is not null; waited++) cluster.Time.Advance(TimeSpan.FromSeconds(1));
        waited.ShouldBe(waitSeconds);
        check.Holder.ShouldNotBeNull();
    }

    [Fact]
    public async Task A_clone_waits_through_outages_and_clock_steps_and_both_processes_name_the_conflict()
    {
        var original = cluster.Add("node", Original);
        await original.RefreshAsync(default);
        var store = new UnreliableStore(cluster.Database);
        var check = Check(Clone, PortState.Closed, store);
        await WaitAsync(check, original);
        (await check.WhyWaitAsync(default)).ShouldNotBeNull().ShouldContain($"on {Original} has the same nodeId \"node\"");
        original.RivalProblem.ShouldNotBeNull().ShouldContain($"on {Clone} has the same nodeId \"node\"");

        store.IsUnavailable = true;
        await Should.ThrowAsync<StoreUnavailableException>(() => check.WhyWaitAsync(default));
        await cluster.RunAsync(60);
        store.IsUnavailable = false;
        cluster.DatabaseClock.Shift = TimeSpan.FromHours(1);
        await WaitAsync(check, original);

        await cluster.RunAsync(10, original);
        original.RivalProblem.ShouldBeNull("the clone has stopped checking");
        await original.LeaveAsync("");
        (await check.WhyWaitAsync(default)).ShouldBeNull();
    }

    [Fact]
    public async Task The_message_of_an_earlier_clone_is_not_reported()
    {
        await cluster.Add("node").RefreshAsync(default);
        await cluster.Database.NoteRivalAsync("node", $"{Clone} 7", default);
        var restarted = cluster.Add("node");
        await cluster.RunAsync(4, restarted);
        restarted.RivalProblem.ShouldBeNull();
    }

    private NodeIdCheck Check(string machine, PortState port, UnreliableStore? store = null) =>
        new(store ?? new UnreliableStore(cluster.Database), "node", machine, (_, _) => Task.FromResult(new PortStatus(port, "")), cluster.Time);

    private async Task WaitAsync(NodeIdCheck check, ClusterRegistrar original)
    {
        for (var beat = 0; beat < 10; beat++)
        {
            (await check.WhyWaitAsync(default)).ShouldNotBeNull();
            await cluster.RunAsync(2, original);
        }
    }
}
