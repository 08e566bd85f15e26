using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks which evidence removes a member. No failure detector fires in these tests, and the clock stands still unless a test advances it.</summary>
[Trait("Tier", "Gate")]
public class FastFailoverTests
{
    // Akka's adapter for dropping messages also hides the end of a connection.
    private const string WithoutDetectors = """
        akka.remote.nodes.applied-adapters = []
        akka.cluster.failure-detector { implementation-class = "Akka.Remote.DeadlineFailureDetector, Akka.Remote", acceptable-heartbeat-pause = 1 h }
        akka.remote.watch-failure-detector { implementation-class = "Akka.Remote.DeadlineFailureDetector, Akka.Remote", acceptable-heartbeat-pause = 1 h }
        """;

    private static readonly string[] Three = ["one", "two", "three"];

    [Theory]
    [InlineData("one")]
    [InlineData("three")]
    public async Task The_shards_of_a_killed_process_move_without_a_timeout(string killed)
    {
        await using var members = await StartAsync(Three);
        await members[killed].KillAsync();

        string[] others = [.. Three.Where(node => node != killed)];
        await members.AwaitShared(others);
        others.SelectMany(node => members[node].Log.Of("MemberEnded")).ShouldContain(line => line.Contains($"Node {killed} ") && line.Contains("has closed"));
        others.SelectMany(node => members[node].Log.Of("MemberRemoved")).ShouldBeEmpty();
    }

    [Fact]
    public async Task The_last_of_three_members_takes_over_when_the_others_have_missed_a_heartbeat()
    {
        await using var members = await StartAsync(Three);
        await members.AdvanceAsync(TimeSpan.FromSeconds(4));
        foreach (var node in Three) members[node].Store.IsUnavailable = true;
        members["three"].Probes.Clear();
        await Task.WhenAll(members["one"].KillAsync().AsTask(), members["two"].KillAsync().AsTask());
        await members["three"].Probes.WaitUntil(probes => probes.Where(probe => probe.State == PortState.Closed).DistinctBy(probe => probe.Node).Count() == 2);
        await members["three"].AwaitBrokerCheckAsync();
        members["three"].Store.IsUnavailable = false;
        await members["three"].AwaitBrokerCheckAsync();
        members["three"].Log.Of("MemberEnded").ShouldBeEmpty("a firewall could have closed the ports");

        await members.AdvanceAsync(TimeSpan.FromSeconds(8));
        await members.AwaitShared("three");
        members["three"].Log.Of("MemberEnded").Count.ShouldBe(2);
    }

    [Fact]
    public async Task The_shards_of_a_member_that_gives_up_move_although_its_port_is_silent()
    {
        await using var members = await StartAsync("one", "two");
        members["one"].Firewall["two"] = PortState.Silent;
        await members["two"].Membership.GiveUpAsync();
        await members.AwaitShared("one");
    }

    [Fact]
    public async Task A_member_whose_row_names_no_incarnation_is_removed()
    {
        await using var members = await StartAsync("one", "two");
        members["one"].Firewall["two"] = PortState.Silent;
        members["two"].WithoutBrokers = TimeSpan.FromSeconds(5);
        members["two"].Abort();

        (await members["one"].Log.WaitFor("MemberEnded")).ShouldContain("its row");
        await members.AwaitShared("one");
    }

    [Theory]
    [InlineData(PortState.Silent, PortState.Silent)]
    [InlineData(PortState.Closed, PortState.Silent)]
    [InlineData(PortState.Closed, PortState.Closed)]
    internal async Task A_member_that_can_no_longer_connect_to_any_running_member_removes_none(PortState atTwo, PortState atThree)
    {
        await using var members = await StartAsync(Three);
        var one = members["one"];
        (one.Firewall["two"], one.Firewall["three"]) = (atTwo, atThree);
        one.LoseConnection();
        await one.Probes.WaitUntil(probes => probes.Count(probe => probe.State != PortState.Open) >= 2);

        await members.AdvanceAsync(TimeSpan.FromSeconds(20));
        await one.AwaitBrokerCheckAsync();
        (await members.Database.ReadNodesAsync(default)).ShouldAllBe(row => row.Removed == "");
    }

    [Fact]
    public async Task A_member_whose_port_was_never_open_stays_and_is_reported()
    {
        await using var members = await StartAsync("one");
        var one = members["one"];
        one.Firewall["two"] = PortState.Closed;
        var two = await members.StartAsync("two", settings: WithoutDetectors);
        await members.AwaitShared("one", "two");

        await members.AdvanceUntilAsync(() =>
        {
            one.LoseConnection();
            return one.Membership.PortWarnings.Any();
        });
        one.Membership.PortWarnings.ShouldHaveSingleItem().ShouldContain($"two at 127.0.0.1:{two.Address.Port}");
        one.Log.Of("MemberEnded").ShouldBeEmpty();

        one.Firewall.Clear();
        one.LoseConnection();
        await Waiting.UntilAsync(() => Task.FromResult(!one.Membership.PortWarnings.Any()), () => Task.FromResult(one.Describe()));
    }

    [Fact]
    public async Task Of_two_members_that_reject_each_other_only_one_is_removed()
    {
        await using var members = await StartAsync("one", "two");
        var (one, two) = (members["one"], members["two"]);
        one.Firewall["two"] = two.Firewall["one"] = PortState.Closed;
        one.LoseConnection();
        two.LoseConnection();

        await members.Events.WaitUntil(seen => Members.Owners(seen).Distinct().Count() == 1 && !Members.Owners(seen).Contains(""));
        (await members.Database.ReadNodesAsync(default)).Count(row => row.Removed != "").ShouldBe(1);
    }

    // Returns when each member knows that the ports of all others are open.
    private static async Task<Members> StartAsync(params string[] nodes)
    {
        var members = new Members();
        foreach (var node in nodes) await members.StartAsync(node, settings: WithoutDetectors);
        await members.AwaitShared(nodes);
        foreach (var member in nodes.Select(node => members[node]))
        {
            await member.Registrar.RefreshAsync(default);
            // The results of one round are in effect when the next round has run.
            for (var round = 0; round < 2; round++)
            {
                member.Probes.Clear();
                member.LoseConnection();
                await member.Probes.WaitUntil(probes => probes.Where(probe => probe.State == PortState.Open).DistinctBy(probe => probe.Node).Count() == nodes.Length - 1);
            }

            await member.AwaitBrokerCheckAsync();
        }

        return members;
    }
}
