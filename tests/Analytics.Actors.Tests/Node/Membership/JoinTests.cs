using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks that a node joins only if it reaches all members, and that no wall clock decides who is a member.</summary>
[Trait("Tier", "Gate")]
public class JoinTests
{
    [Fact]
    public async Task A_node_that_cannot_reach_one_member_stays_out_and_names_it_in_its_row()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        await two.Registrar.RefreshAsync(default);
        var starting = members.StartAsync("three", prepare: three => three.Firewall["two"] = PortState.Silent);
        var three = members["three"];

        await members.AdvanceUntilAsync(() => ProblemOf(one.Registrar.Rows).Length > 0);
        ProblemOf(one.Registrar.Rows).ShouldStartWith($"Cannot connect to two at 127.0.0.1:{two.Address.Port}: a firewall is in the way. Open this port");
        three.Log.Of("NodeWaits").ShouldHaveSingleItem();
        one.Membership.Members.Count.ShouldBe(2);

        three.Firewall.Clear();
        await starting;
        await members.AwaitShared("one", "two", "three");
        await three.Registrar.RefreshAsync(default);
        ProblemOf(three.Registrar.Rows).ShouldBe("");

        static string ProblemOf(IReadOnlyList<NodeRow> rows) => rows.FirstOrDefault(row => row.Entry.Node == "three")?.Entry.Report.Problem ?? "";
    }

    [Theory]
    [InlineData(300)]
    [InlineData(-300)]
    public async Task A_step_of_the_databases_clock_removes_no_member(int seconds)
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        await members.AdvanceAsync(TimeSpan.FromSeconds(12));
        var before = members.Events.All.Count;

        var heartbeat = new TaskCompletionSource();
        two.Store.Stall = heartbeat.Task;
        members.DatabaseClock.Shift = TimeSpan.FromSeconds(seconds);
        await members.AdvanceAsync(TimeSpan.FromSeconds(2));
        await one.AwaitBrokerCheckAsync();
        one.Registrar.Rows.ShouldAllBe(row => row.IsAlive);
        heartbeat.SetResult();
        await members.AdvanceAsync(TimeSpan.FromSeconds(12));
        await one.AwaitBrokerCheckAsync();

        members.Events.All.Count.ShouldBe(before, one.Describe());
        one.Log.Of("ClocksDiffer").ShouldHaveSingleItem().ShouldContain($"300 s {(seconds > 0 ? "behind" : "ahead of")} the database's clock");
    }

    [Fact]
    public async Task A_node_that_starts_while_all_heartbeats_look_old_forms_no_second_cluster()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        await members.AwaitShared("one");
        await one.Registrar.RefreshAsync(default);
        var heartbeat = new TaskCompletionSource();
        one.Store.Stall = heartbeat.Task;
        members.DatabaseClock.Shift = TimeSpan.FromMinutes(5);

        var starting = members.StartAsync("two");
        await members["two"].Log.WaitFor("Joining the cluster of");
        heartbeat.SetResult();
        await starting;
        await members.AwaitShared("one", "two");
        one.Log.Of("MemberRemoved").ShouldBeEmpty();
    }

    [Theory]
    [InlineData(3_600, 0)]
    [InlineData(-3_600, 10)]
    public async Task A_cluster_forms_again_after_a_power_loss_and_a_step_of_the_databases_clock(int seconds, int waitSeconds)
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        await members.AwaitShared("one");
        await one.Registrar.RefreshAsync(default);
        await one.CrashAsync();
        members.DatabaseClock.Shift = TimeSpan.FromSeconds(seconds);

        var starting = members.StartAsync("two");
        await members["two"].Probes.WaitFor(probe => probe.Node == "one");
        await members.AdvanceAsync(TimeSpan.FromSeconds(waitSeconds));
        await starting;
        await members.AwaitShared("two");
        members["two"].Log.Of("NodeWaits").ShouldBeEmpty("a dead member needs no remedy");
    }
}
