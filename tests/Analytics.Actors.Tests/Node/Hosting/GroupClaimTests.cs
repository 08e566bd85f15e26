using Analytics.Actors.Core;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Hosting;

[Trait("Tier", "Component")]
public sealed class GroupClaimTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("claim-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task A_claim_outlasts_the_polls_that_renew_it_even_with_the_shortest_commit_interval()
    {
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
        await using var node = new LiveNode(options with { Commit = options.Commit with { Interval = TimeSpan.FromSeconds(0.1) } }, LiveNode.Meters);
        await node.StartAsync();
        GroupClaim? claim = null;
        await node.WaitUntilAsync("the group is claimed", async () =>
            (claim = (await node.Host.Connections!.Lookup.OffsetMetadataAsync([new TopicPartition("METERS", 0)]))
                .Select(commit => GroupClaim.Parse(commit.Note)).FirstOrDefault())
            is not null);

        claim!.GoneAfterMs.ShouldBe(6_000, "a claim lasts for three polls of 2 s");
    }
}
