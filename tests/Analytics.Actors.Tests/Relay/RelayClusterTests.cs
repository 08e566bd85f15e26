using System.Security.Authentication;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Tests.Membership;
using static Analytics.Actors.Tests.Relay.RelaySamples;

namespace Analytics.Actors.Tests.Relay;

/// <summary>Tests the relay on the cluster port of real Akka members: discovery, mutual TLS and rejoining.</summary>
public class RelayClusterTests
{
    private static readonly string[] Relaying = [ClusterSystem.ShardRole, ClusterSystem.RelayRole];

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Only_members_with_both_roles_are_listed_and_they_stream_over_TLS()
    {
        await using var members = new Members();
        await using var one = new RelayEndpoint((await members.StartAsync("one", roles: Relaying)).Membership.Relay);
        var earlier = await members.StartAsync("earlier");
        await members.StartAsync("api", roles: ["api", ClusterSystem.RelayRole]);
        var second = await members.StartAsync("two", roles: Relaying);
        // The first node connects before the second node's relay has started.
        await one.AwaitPeersAsync(one.Name, second.Membership.Relay.Members.Self);
        await using var two = new RelayEndpoint(second.Membership.Relay);
        await two.AwaitPeersAsync(one.Name, two.Name);
        await one.ReachAsync(two);

        var run = Run(1, Padded(3_000_000)).Message;
        var bytes = Encode(run);
        one.Network.Send(two.Name, run);
        await two.Events.WaitFor(seen => seen.Message is { } received && received.AsSpan().SequenceEqual(bytes.AsSpan()));
        await members.AwaitShared("one", "earlier", "two");
        one.Events.All.Concat(two.Events.All).SelectMany(seen => seen.Peers ?? []).Distinct().ShouldBe([one.Name, two.Name], ignoreOrder: true);
        earlier.Membership.Relay.Members.Nodes.ShouldBeEmpty();

        await second.Membership.LeaveAsync();
        await Task.WhenAll(one.AwaitPeersAsync(one.Name), two.AwaitPeersAsync());
    }

    [Fact]
    public async Task Each_side_refuses_a_certificate_that_no_node_has_registered()
    {
        await using Members members = new(), strangers = new();
        var (member, stranger) = (await members.StartAsync("one", roles: Relaying), await strangers.StartAsync("stranger", roles: Relaying));
        await using var one = new RelayEndpoint(member.Membership.Relay);
        await one.AwaitPeersAsync(one.Name);

        using var certificate = NodeCertificate.Create("unregistered");
        var client = new NodeTls(certificate, (_, _) => Task.FromResult(true));
        await using var stream = await client.ConnectAsync(member.Address, NodeTls.RelayProtocol, default);
        (await RelayStreams.EndOfAsync(stream)).ShouldBe(0);
        (await member.Log.WaitFor("StrangerRefused")).ShouldContain(NodeCertificate.Fingerprint(certificate));

        await Should.ThrowAsync<AuthenticationException>(() => member.Membership.Relay.ConnectAsync(stranger.Membership.Relay.Members.Self, default));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task A_node_that_rejoins_with_a_new_actor_system_relays_under_its_new_name()
    {
        await using var members = new Members();
        await using var one = new RelayEndpoint((await members.StartAsync("one", roles: Relaying)).Membership.Relay);
        var second = await members.StartAsync("two", roles: Relaying);
        await using var two = new RelayEndpoint(second.Membership.Relay);
        await one.ReachAsync(two);
        var before = two.Name;

        second.Abort();
        await members.RecoverAsync(two.Events.WaitFor(seen => seen is { Kind: "peers", Peers.Count: 2 } && seen.Peer != before));
        await one.AwaitPeersAsync(one.Name, two.Name);
        await one.ReachAsync(two);
        await two.ReachAsync(one);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task An_unreachable_member_is_not_listed()
    {
        await using var members = new Members();
        // The resolver must not remove the member, or the test would not show the effect of reachability.
        const string Undecided = "akka.cluster.split-brain-resolver.stable-after = 1 h";
        var first = await members.StartAsync("one", settings: Undecided, roles: Relaying);
        var second = await members.StartAsync("two", settings: Undecided, roles: Relaying);
        await using RelayEndpoint one = new(first.Membership.Relay), two = new(second.Membership.Relay);
        await one.AwaitPeersAsync(one.Name, two.Name);
        await first.Cut(second);
        await one.AwaitPeersAsync(one.Name);
        first.Membership.Members.Count.ShouldBe(2);
    }
}
