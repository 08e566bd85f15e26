using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks that shards start where they are allocated, and that a stopping region hands them off.</summary>
[Trait("Tier", "Component")]
public class ShardRegionTests() : TestKit(Configuration)
{
    private const int Shards = 5;

    private static readonly Config Configuration = ConfigurationFactory.ParseString("""
        akka {
          actor.provider = cluster
          remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        }
        """).WithFallback(AkkaSettings.Hocon).WithFallback(ClusterSharding.DefaultConfig())
        .WithFallback(Akka.Cluster.Tools.Singleton.ClusterSingleton.DefaultConfig())
        .WithFallback(Akka.DistributedData.DistributedData.DefaultConfig());

    [Fact]
    public async Task A_region_starts_every_requested_shard_and_releases_each_at_shutdown()
    {
        var region = await StartRegionAsync();
        for (var shard = 0; shard < Shards; shard++) region.Tell(new ShardRegion.StartEntity(shard.ToString(CultureInfo.InvariantCulture)), ActorRefs.NoSender);
        (await ReceivedAsync()).ShouldBe(Enumerable.Range(0, Shards).Select(shard => $"assigned {shard}"));

        await WatchAsync(region);
        region.Tell(GracefulShutdown.Instance);
        (await ReceivedAsync()).ShouldBe(Enumerable.Range(0, Shards).Select(shard => $"released {shard}"));
        await ExpectTerminatedAsync(region, Waiting.Timeout);
    }

    [Fact]
    public async Task A_message_to_a_station_id_creates_no_shard()
    {
        var region = await StartRegionAsync();
        foreach (var id in new[] { "S1", "4403001", "5", "-1", "01", "3" }) region.Tell(new ShardingEnvelope(id, "hello"), ActorRefs.NoSender);
        await ExpectMsgAsync("assigned 3", Waiting.Timeout);
        var state = await region.Ask<CurrentShardRegionState>(GetShardRegionState.Instance, Waiting.Timeout);
        state.Shards.Select(shard => shard.ShardId).ShouldBe(["3"]);
    }

    private async Task<IActorRef> StartRegionAsync()
    {
        var cluster = Cluster.Get(Sys);
        await cluster.JoinAsync(cluster.SelfAddress);
        var owner = new Owner(TestActor);
        QuestionHandler ignore = (_, _) => { };
        return await ClusterSharding.Get(Sys).StartAsync(
            "shards", entity => Props.Create(() => new ShardEntity(new ShardId(int.Parse(entity, CultureInfo.InvariantCulture)), owner, ignore)),
            ClusterShardingSettings.Create(Sys), new ShardIdExtractor(Shards), new ShardAllocation(Shards), ShardEntity.HandOff.Instance);
    }

    private async Task<IReadOnlyList<string>> ReceivedAsync()
    {
        var received = ImmutableSortedSet<string>.Empty;
        while (received.Count < Shards) received = received.Add(await ExpectMsgAsync<string>(Waiting.Timeout));
        return received;
    }

    private sealed class Owner(IActorRef test) : IShardOwner
    {
        public void Assigned(ShardId shard) => test.Tell($"assigned {shard}");

        public Task ReleaseAsync(ShardId shard)
        {
            test.Tell($"released {shard}");
            return Task.CompletedTask;
        }

        public void Deliver(ShardMessage message) => test.Tell(message);

        public void Lost(ShardId shard) => test.Tell($"lost {shard}");
    }
}
