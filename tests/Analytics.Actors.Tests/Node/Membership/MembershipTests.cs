using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Cluster;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks that nodes discover each other and share the shards.</summary>
[Trait("Tier", "Component")]
public class MembershipTests
{
    [Fact]
    public async Task Nodes_that_start_together_become_one_cluster_and_share_its_shards()
    {
        await using var members = new Members();
        await Task.WhenAll(members.StartAsync("one"), members.StartAsync("two"), members.StartAsync("three"));
        await members.AwaitShared("one", "two", "three");
        // A node records its cluster id shortly after it has joined.
        foreach (var node in new[] { "one", "two", "three" })
            await members[node].Store.Registrations.WaitUntil(entries => entries.Any(entry => entry.Member.Cluster.Length > 0));
        (await members.Database.ReadNodesAsync(default)).Select(row => row.Entry.Member.Cluster).Distinct().Count().ShouldBe(1);
    }

    [Fact]
    public async Task A_node_of_another_release_gets_its_share_of_the_shards()
    {
        await using var members = new Members();
        // Earlier releases reported this version, which they took from their assembly.
        await members.StartAsync("earlier", settings: "akka.cluster.app-version = \"0.1.0\"");
        await members.StartAsync("updated");
        await members.AwaitShared("earlier", "updated");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_shard_moves_only_after_it_was_released_and_back_when_its_owner_leaves()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        await members.AwaitShared("one");
        var released = new TaskCompletionSource();
        one.Releasing = () => released.Task;
        var starting = members.StartAsync("two");
        await members.Events.WaitUntil(seen => seen.Any(notification => notification.What == "revoked"));
        released.SetResult();
        var two = await starting;
        await members.AwaitShared("one", "two");
        await two.Membership.LeaveAsync();
        var seen = await members.AwaitShared("one");

        // A shard never has two owners. It is assigned only after its release.
        var owners = new Dictionary<int, string>();
        foreach (var notification in seen)
        {
            if (notification.What == "assigned")
                owners.TryAdd(notification.Shard, notification.Node)
                    .ShouldBeTrue($"{notification.Node} was given shard {notification.Shard} before {owners[notification.Shard]} had released it");
            else if (notification.What == "released") owners.Remove(notification.Shard);
        }

        seen.ShouldAllBe(notification => notification.What != "lost");
        seen.Count(notification => notification is { Node: "one", What: "released" }).ShouldBe(Members.Shards / 2, "what stays is not taken from anybody");
    }

    [Fact]
    public async Task A_message_to_a_shard_reaches_the_node_that_runs_the_shard()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        await members.StartAsync("two");
        var owners = (await members.AwaitShared("one", "two")).Where(notification => notification.What == "assigned")
            .GroupBy(notification => notification.Shard)
            .ToDictionary(shard => shard.Key, shard => shard.Last().Node);
        // This is the maximum record size.
        const int Most = 16 << 20;
        for (var shard = 0; shard < Members.Shards; shard++)
        {
            var message = new ShardMessage { From = 0, To = shard,
                Entries = { new MessageEntry { Value = ByteString.CopyFrom(new byte[shard == Members.Shards - 1 ? Most : shard]) } } };
            one.Membership.Send(message);
        }

        var seen = await members.Events.WaitUntil(seen =>
            seen.Count(notification => notification.What.StartsWith("heard", StringComparison.Ordinal)) == Members.Shards);
        seen.Where(notification => notification.What.StartsWith("heard", StringComparison.Ordinal)).OrderBy(notification => notification.Shard)
            .Select(notification => (notification.Shard, notification.What, notification.Node))
            .ShouldBe(Enumerable.Range(0, Members.Shards).Select(shard => (shard, $"heard {(shard == Members.Shards - 1 ? Most : shard)}", owners[shard])));
    }

    [Fact]
    public async Task A_node_that_is_its_own_seed_does_not_form_a_second_cluster()
    {
        await using var members = new Members();
        var founder = new NodeEntry("founder", "session", "", "1.2.3", ["shard"], NodeState.Starting, 0, 0, default,
            0) { Member = MemberEntry.None with { Address = "akka.tcp://analytics@127.0.0.1:1#1" } };
        await members.Database.RegisterAsync(founder, default);
        await members.Database.FoundAsync(founder.Session, founder.Member.Address, [], default);
        var starting = members.StartAsync("one", isOwnSeed: true);
        var one = members["one"];
        await one.Log.WaitFor("Joining the cluster of a node that is starting");
        one.Store.Registrations.Clear();
        await one.Store.Registrations.WaitUntil(entries => entries.Count > 20);
        one.Membership.Members.ShouldBeEmpty();
        await members.Database.RegisterAsync(founder with { State = NodeState.Left }, default);
        await starting;
        await members.AwaitShared("one");
    }

    [Fact]
    public async Task A_node_does_not_join_a_cluster_whose_last_member_is_leaving()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        one.Registrar.SetState(NodeState.Leaving);
        await one.Registrar.RefreshAsync(default);
        var starting = members.StartAsync("two");
        var two = members["two"];
        await two.Log.WaitFor("Joining the cluster of one");
        two.Store.Registrations.Clear();
        await two.Store.Registrations.WaitUntil(entries => entries.Count > 10);
        one.Membership.Members.Count.ShouldBe(1);

        await one.Membership.LeaveAsync();
        await one.Registrar.LeaveAsync("");
        await starting;
        await members.AwaitShared("two");
    }

    [Fact]
    public async Task A_node_waits_while_a_node_with_another_protocol_is_running()
    {
        await using var members = new Members();
        var other = new NodeEntry("other", "session", "", "9.0.0", ["shard"], NodeState.Running, 0, 0, default,
            0) { Member = MemberEntry.None with { Cluster = "its own", Protocol = 99 } };
        await members.Database.RegisterAsync(other, default);
        var starting = members.StartAsync("one");
        var one = members["one"];
        await one.Log.WaitFor(
            "NodeWaits: The node is waiting for a conflict to be resolved before it joins. Node other (version 9.0.0) uses cluster protocol 99");
        starting.IsCompleted.ShouldBeFalse();
        await members.Database.RegisterAsync(other with { State = NodeState.Left }, default);
        await starting;
        await members.AwaitShared("one");
    }
}
