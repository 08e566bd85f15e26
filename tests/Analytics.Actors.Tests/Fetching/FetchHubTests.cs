using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Relay;

namespace Analytics.Actors.Tests.Fetching;

/// <summary>Tests how hubs share partitions among executors and nodes, and when a node fetches for itself.</summary>
public sealed class FetchHubTests
{
    private const long End = 3_000, Total = End * HubCluster.Partitions;

    [Fact]
    public void The_executors_of_a_node_share_one_fetch()
    {
        var cluster = new HubCluster(1, End);
        for (var shard = 0; shard < 4; shard++) cluster.Nodes[0].StartShard(shard);
        cluster.RunToEnd();
        (cluster.Log.Fetched, cluster.Log.Held).ShouldBe((Total, 0));
        cluster.Nodes[0].Hub.NextDueMs.ShouldBeNull("a node without peers needs no heartbeat");
    }

    [Fact]
    public void Four_nodes_fetch_each_record_once_and_one_partition_each()
    {
        var cluster = Started(4, End);
        cluster.RunToEnd();
        cluster.RunFor(10_000);
        (cluster.Log.Fetched, cluster.Log.Held).ShouldBe((Total, 0));
        cluster.Nodes.ShouldAllBe(node => node.Consumer.AssignedCount == 1 && node.Hub.Streamed.Count == 3 && node.Fallbacks.Count == 0);
    }

    [Fact]
    public void Nodes_that_start_a_backlog_at_different_times_and_positions_share_it()
    {
        var cluster = new HubCluster(3, End);
        foreach (var (shard, from) in new[] { (0, 200), (1, 0), (2, 400) })
        {
            cluster.Nodes[shard].StartShard(shard, from);
            cluster.RunFor(100);
        }

        cluster.RunToEnd();
        cluster.Log.Fetched.ShouldBeLessThan((long)(Total * 1.1));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void A_node_that_is_behind_fetches_for_itself_and_subscribes_when_it_has_caught_up()
    {
        var cluster = new HubCluster(2, End);
        var (live, late) = (cluster.Nodes[0], cluster.Nodes[1]);
        live.StartShard(0, End);
        cluster.RunFor(100);
        late.StartShard(1);
        cluster.RunFor(20_000, () =>
        {
            live.Positions.Values.ShouldAllBe(position => position >= cluster.Log.End - 10);
            cluster.Log.End++;
        });
        late.Fallbacks.ShouldNotBeEmpty();
        late.Fallbacks.ShouldAllBe(reason => reason == FallbackReason.Ended);
        cluster.RunToEnd();
        cluster.Nodes.ShouldAllBe(node => node.Consumer.AssignedCount == 2 && node.Hub.Streamed.Count == 2);
    }

    [Theory]
    [InlineData("Silent")]
    [InlineData("Gap")]
    [InlineData("Stalled")]
    [InlineData("Disconnected")]
    public void A_subscriber_fetches_for_itself_when_its_stream_fails(string reason)
    {
        var cluster = Started(2, 100);
        var (relay, subscriber) = (cluster.Nodes[0], cluster.Nodes[1]);
        cluster.RunToEnd();
        cluster.Loses = (from, send) => from == relay && (reason is "Silent" or "Disconnected" || (reason == "Gap" && send.Message is StreamedRun));
        relay.Consumer.IsCutOff = reason == "Stalled";
        if (reason == "Disconnected") subscriber.Handle(new PeerDisconnected(relay.Name));
        var failedMs = cluster.NowMs;
        cluster.Log.End++;
        cluster.RunToEnd(subscriber);
        subscriber.Fallbacks.Distinct().ShouldBe([Enum.Parse<FallbackReason>(reason)]);
        (cluster.NowMs - failedMs).ShouldBeLessThan(reason switch { "Disconnected" => 50, "Stalled" => 8_000, _ => 3_000 });

        (cluster.Loses, relay.Consumer.IsCutOff) = ((_, _) => false, false);
        cluster.RunFor(20_000);
        cluster.Nodes.ShouldAllBe(node => node.Consumer.AssignedCount == 2 && node.Hub.Streamed.Count == 2);
    }

    [Fact]
    public void A_relay_sends_a_congested_subscriber_no_more_than_the_limit_and_continues_without_it()
    {
        var cluster = Started(2, End);
        var sent = 0L;
        cluster.Loses = (from, send) =>
        {
            if (from == cluster.Nodes[0] && send.Message is StreamedRun run) sent += run.Run.Weight;
            return false;
        };
        cluster.Nodes[1].Handle(new CongestionChanged(true));
        cluster.RunToEnd(cluster.Nodes[0]);
        sent.ShouldBeInRange(1, CountingLog.Limits.InFlightBytes + 2_000);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void A_subscriber_fetches_for_itself_when_its_relay_cannot_keep_up()
    {
        var cluster = Started(2, 100);
        var (relay, subscriber) = (cluster.Nodes[0], cluster.Nodes[1]);
        cluster.RunFor(25_000, () =>
        {
            cluster.Log.End += 3;
            relay.Consumer.IsCutOff = cluster.NowMs % 100 != 0;
        });
        subscriber.Fallbacks.Distinct().ShouldBe([FallbackReason.Stalled]);
        subscriber.Positions.Values.ShouldAllBe(position => position > cluster.Log.End - 50);
    }

    [Fact]
    public void A_paused_node_does_not_hold_up_the_other_nodes()
    {
        var cluster = Started(3, End);
        cluster.Nodes[2].Pause(2, true);
        cluster.RunToEnd(cluster.Nodes[0], cluster.Nodes[1]);
        cluster.Nodes[2].Positions.Values.ShouldAllBe(position => position == 0);
        cluster.Nodes[2].Pause(2, false);
        cluster.RunToEnd();
        cluster.RunFor(100);
        cluster.Log.Held.ShouldBe(0);
    }

    [Fact]
    public void A_new_shard_gets_no_run_that_was_streamed_without_its_events()
    {
        var cluster = Started(2, End);
        cluster.RunFor(200);
        var node = cluster.Nodes[1];
        node.Pause(1, true);
        cluster.RunFor(10);
        node.StartShard(3, node.Positions.Values.Min());
        node.Pause(1, false);
        cluster.RunToEnd();
        node.Hub.Streamed.Count.ShouldBe(2);
    }

    [Fact]
    public void Nodes_with_different_openings_do_not_share_runs()
    {
        var cluster = new HubCluster(2, 200);
        cluster.Nodes[1].Reopen(incarnation: 1);
        cluster.Nodes[0].StartShard(0);
        cluster.Nodes[1].StartShard(1);
        cluster.RunToEnd();
        cluster.Log.Fetched.ShouldBe(2 * 200 * HubCluster.Partitions);
        cluster.Nodes.ShouldAllBe(node => node.Hub.Streamed.Count == 0);
    }

    [Fact]
    public void Partitions_are_reassigned_when_a_node_leaves()
    {
        var cluster = Started(3, End);
        cluster.RunFor(500);
        HubCluster.Member[] remaining = [cluster.Nodes[0], cluster.Nodes[1]];
        cluster.Loses = (from, _) => from == cluster.Nodes[2];
        foreach (var node in remaining) node.Handle(new PeersChanged(node.Name, [.. remaining.Select(other => other.Name)]));
        cluster.RunToEnd(remaining);
        cluster.RunFor(5_000);
        remaining.ShouldAllBe(node => node.Consumer.AssignedCount == 2 && node.Hub.Streamed.Count == 2);
    }

    private static HubCluster Started(int nodes, long end)
    {
        var cluster = new HubCluster(nodes, end);
        for (var index = 0; index < nodes; index++) cluster.Nodes[index].StartShard(index);
        return cluster;
    }
}
