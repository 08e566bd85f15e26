using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Hosting;

[Trait("Tier", "Component")]
public sealed class GroupClaimTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("claim-");

    public void Dispose() => folder.Delete(recursive: true);

    [Theory]
    [InlineData("own", "same", 0, 1_000, false)]
    [InlineData("own", null, 0, 1_000, false)]
    // The node was killed after its last claim, or has been restarted since.
    [InlineData("own", "same", 10_000, 10_000, false)]
    [InlineData("own", "earlier", 14_000, 0, false)]
    // A copy of the store lacks the later heartbeats, or the later process.
    [InlineData("own", "same", 0, 8_000, true)]
    [InlineData("own", "later", 0, 0, true)]
    // The claim names an earlier id of this store, or another store.
    [InlineData("other", "same", 0, 0, true)]
    [InlineData("other", "same", 15_000, 0, false)]
    public void A_fresh_claim_is_foreign_unless_this_store_has_the_heartbeats_of_its_node(
        string store, string? session, long claimAgeMs, long heartbeatAgeMs, bool isForeign)
    {
        const long NowMs = 1_000_000;
        var entry = new NodeEntry("a", "same", "", "", [], NodeState.Running, StartedMs: NowMs - 13_000, 0, default, 1);
        var claim = new GroupClaim(store, "a", NowMs - claimAgeMs, EveryMs: 5_000) { Session = session };

        GroupClaim.Parse(claim.ToString())!.IsForeign("own", new NodeRow(entry, heartbeatAgeMs), NowMs).ShouldBe(isForeign);
    }

    [Fact]
    public async Task A_claim_outlasts_the_polls_that_renew_it_even_with_the_shortest_commit_interval()
    {
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
        await using var node = new LiveNode(options with { CommitIntervalSeconds = 0.1 }, LiveNode.Meters);
        await node.StartAsync();
        GroupClaim? claim = null;
        await node.WaitUntilAsync("the group is claimed", async () =>
            (claim = (await node.Host.Connections!.Lookup.OffsetMetadataAsync([new TopicPartition("METERS", 0)]))
                .Select(commit => GroupClaim.Parse(commit.Note)).FirstOrDefault())
            is not null);

        claim!.GoneAfterMs.ShouldBe(6_000, "a claim lasts for three polls of 2 s");
    }
}
