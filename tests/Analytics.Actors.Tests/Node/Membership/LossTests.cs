using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks that the cluster continues when nodes disappear, or lose their connection to other nodes, the store or the brokers.</summary>
[Trait("Tier", "Gate")]
public class LossTests
{
    // The limit of 10 s, plus a heartbeat that was already on its way when the store was lost, plus one interval to exceed the limit.
    private static readonly TimeSpan StoreOutage = TimeSpan.FromSeconds(14);

    [Fact]
    public async Task A_node_that_disappears_without_leaving_is_replaced_and_rejoins_automatically()
    {
        await using var members = new Members();
        await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        var before = members.Events.All.Count;
        two.Abort();
        // The node first loses its shards. It then receives the same number again, from the cluster or from the node that replaced it.
        await members.AwaitShared(before + Members.Shards / 2, "one", "two");
    }

    [Fact]
    public async Task A_node_joins_even_if_all_members_that_could_admit_it_are_gone()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        // Without the lease, the first node cannot remove the second one, and no node can join until that removal.
        one.Store.LeaseStall = new TaskCompletionSource().Task;
        await two.CrashAsync();
        // A node asks to join only when it has reached all members with recent heartbeats.
        await members.AdvanceAsync(TimeSpan.FromSeconds(8));
        var isAsked = one.WaitForJoinAsync();
        var starting = members.StartAsync("three");
        await isAsked;
        await one.CrashAsync();
        await members.AdvanceAsync(StoreOutage);
        await members.RecoverAsync(starting);
        await members.StartAsync("four");
        await members.AwaitShared("three", "four");
    }

    [Fact]
    public async Task A_node_joins_even_if_the_member_that_admitted_it_crashes_before_it_informs_the_others()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        await one.DropMessagesAsync(two);
        var starting = members.StartAsync("three", prepare: three => three.BeforeFirstJoin = () => three.DropMessagesAsync(two));
        await Waiting.UntilAsync(() => Task.FromResult(members["three"].IsJoining), () => Task.FromResult(members["three"].Describe()));
        await one.CrashAsync();
        await members.RecoverAsync(starting);
        await members.AwaitShared("two", "three");
    }

    [Fact]
    public async Task A_node_whose_join_requests_get_no_result_logs_a_warning_and_joins_as_a_new_incarnation()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var starting = members.StartAsync("two", prepare: two => two.BeforeFirstJoin = () => two.DropMessagesAsync(one));
        var log = members["two"].Log;
        await log.WaitFor("Joining the cluster of one");
        await members.AdvanceUntilAsync(() => log.Of("MemberRemoved").Count > 0);
        await starting;
        await members.AwaitShared("one", "two");
        log.Of("MemberRemoved").ShouldHaveSingleItem().ShouldContain("within 60 s");
    }

    [Fact]
    public async Task After_a_network_partition_one_side_continues_and_the_other_rejoins()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        var three = await members.StartAsync("three");
        var before = (await members.AwaitShared("one", "two", "three")).Count;
        await Task.WhenAll(one.Cut(two), one.Cut(three), two.Cut(one), three.Cut(one));
        // Usually node one is removed. If it loses the others one at a time, they may be removed instead.
        await members.Events.WaitUntil(seen => seen.Skip(before).Any(notification => notification.What == "lost"));
        // The next incarnation has a different address, which is not blocked.
        await members.RecoverAsync(members.AwaitShared(before + 1, "one", "two", "three"));
    }

    [Theory]
    [InlineData("one", "two")]
    [InlineData("two", "three")]
    public async Task Of_two_members_that_cannot_reach_each_other_only_one_is_removed(string left, string right)
    {
        string[] nodes = ["one", "two", "three"];
        await using var members = new Members();
        foreach (var node in nodes) await members.StartAsync(node, settings: "akka.cluster.split-brain-resolver.stable-after = 1 h");
        await members.AwaitShared(nodes);
        (members[left].Firewall[right], members[right].Firewall[left]) = (PortState.Silent, PortState.Silent);

        await Task.WhenAll(members[left].Cut(members[right]), members[right].Cut(members[left]));

        await members.AdvanceUntilAsync(() => nodes.Any(node => members[node].Log.Of("NodeWaits").Count > 0));
        var removed = nodes.Single(node => members[node].Log.Of("MemberRemoved").Count > 0);
        removed.ShouldBeOneOf(left, right);
        await members.AwaitShared([.. nodes.Where(node => node != removed)]);
        nodes.Sum(node => members[node].Log.Of("MemberRemoved").Count).ShouldBe(1);
    }

    [Fact]
    public async Task The_last_surviving_node_continues()
    {
        await using var members = new Members();
        await members.StartAsync("one");
        var others = await Task.WhenAll(members.StartAsync("two"), members.StartAsync("three"));
        await members.AwaitShared("one", "two", "three");
        foreach (var other in others) await other.DisposeAsync();
        await members.AwaitShared("one");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_that_loses_the_store_but_not_the_others_gives_its_shards_up(bool failsFast)
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        var silence = new TaskCompletionSource();
        if (failsFast) two.Store.IsUnavailable = true;
        else two.Store.Stall = silence.Task;
        await members.AdvanceAsync(StoreOutage);
        await members.AwaitShared("one");
        (two.Store.IsUnavailable, two.Store.Stall) = (false, Task.CompletedTask);
        silence.SetResult();
        await members.AwaitShared("one", "two");
        one.Log.Of("MemberRemoved").ShouldBeEmpty();
    }

    [Fact]
    public async Task A_node_that_loses_the_store_as_soon_as_it_is_a_member_gives_its_shards_up()
    {
        await using var members = new Members();
        await members.StartAsync("one");
        var silence = new TaskCompletionSource();
        await members.StartAsync("two", prepare: two => two.Store.MemberStall = silence.Task);
        await members.AwaitShared("one", "two");
        await members.AdvanceAsync(StoreOutage);
        await members.AwaitShared("one");
        silence.SetResult();
        await members.AwaitShared("one", "two");
    }

    [Theory]
    [InlineData("/system/sharding/shards")]
    [InlineData("/system/sharding/shardsCoordinator/singleton/coordinator")]
    public async Task Shards_move_although_an_actor_of_cluster_sharding_misses_the_removal(string path)
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        for (var shard = 0; shard < Members.Shards; shard++) one.Membership.Send(new ShardMessage { To = shard });
        await members.Events.WaitUntil(seen => seen.Count(notification => notification.What == "heard 0") == Members.Shards);
        await one.MissNextRemovalAsync(path);
        await one.DropMessagesAsync(two);

        two.Store.IsUnavailable = true;
        await members.AdvanceAsync(StoreOutage);

        await members.AwaitShared("one");
        one.Log.Of("MemberRemoved").ShouldBeEmpty();
    }

    [Fact]
    public async Task An_unresponsive_store_delays_the_replacement_of_a_lost_node_but_does_not_prevent_it()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one", settings: "analytics.lease.lease-operation-timeout = 1 s");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        var before = members.Events.All.Count;
        var silence = new TaskCompletionSource();
        one.Store.LeaseStall = silence.Task;
        await two.CrashAsync();
        await one.Store.LeasesAbandoned.WaitUntil(given => given.Count > 0);
        one.Store.LeaseStall = Task.CompletedTask;
        silence.SetResult();
        await members.AdvanceAsync(TimeSpan.FromSeconds(8));
        await members.AwaitShared(before + Members.Shards / 2, "one");
    }

    [Fact]
    public async Task A_shard_whose_entity_has_stopped_restarts_without_a_rebalance()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one", settings: "akka.cluster.sharding.rebalance-interval = 1 h");
        await members.AwaitShared("one");
        var before = members.Events.All.Count;
        one.End(3);
        await members.AwaitShared(before + 1, "one");
    }

    [Fact]
    public async Task Shards_are_allocated_again_after_the_coordinator_has_stopped()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        one.StopPlacing();
        two.Abort();
        await members.Events.WaitUntil(seen => Members.Owners(seen).Contains(""));
        await members.AdvanceUntilAsync(() => one.Log.All.Any(line => line.Contains("shards have no owner", StringComparison.Ordinal)));
        await members.RecoverAsync(members.Events.WaitUntil(seen => !Members.Owners(seen).Contains("")));
    }

    [Fact]
    public async Task A_node_that_loses_its_brokers_gives_its_shards_up_unless_all_have_lost_them()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var two = await members.StartAsync("two");
        await members.AwaitShared("one", "two");
        two.WithoutBrokers = TimeSpan.FromMinutes(1);
        await members.ExchangeBrokerStatusAsync();
        await members.AdvanceAsync(TimeSpan.FromSeconds(5));
        await members.AwaitShared("one");
        (await two.Log.WaitFor("MemberRemoved")).ShouldContain("this node cannot reach any Kafka broker, or its fetches get no response, while other nodes can");
        two.WithoutBrokers = TimeSpan.Zero;
        await members.AwaitShared("one", "two");

        // When all nodes lose the brokers, each node reports the loss before its own limit expires, and no node leaves.
        one.WithoutBrokers = two.WithoutBrokers = TimeSpan.FromSeconds(5);
        await members.ExchangeBrokerStatusAsync();
        one.WithoutBrokers = two.WithoutBrokers = TimeSpan.FromMinutes(1);
        await members.AdvanceAsync(TimeSpan.FromMinutes(1));
        await Task.WhenAll(one.AwaitBrokerCheckAsync(), two.AwaitBrokerCheckAsync());

        // No node leaves either when one reconnects less than five seconds after the other.
        one.WithoutBrokers = TimeSpan.Zero;
        await members.ExchangeBrokerStatusAsync();
        await members.AdvanceAsync(TimeSpan.FromSeconds(4));
        await two.AwaitBrokerCheckAsync();
        two.WithoutBrokers = TimeSpan.Zero;
        await two.AwaitBrokerCheckAsync();

        two.Log.Of("MemberRemoved").Count.ShouldBe(1, two.Describe());
        one.Log.Of("MemberRemoved").ShouldBeEmpty(one.Describe());
    }
}
