using Analytics.Actors.Integration.Support;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Faults;

/// <summary>Asks stations while a node of release 0.9, which answers no questions, is in the cluster. It needs 0.9 as the last release.</summary>
[Trait(Suite.Trait, Suite.Faults)]
public sealed class ClientUpgradeTests
{
    [ReleaseFact]
    public async Task The_stations_of_an_old_node_fail_with_its_name_and_all_others_answer()
    {
        var release = Releases.Programs[^1];
        await using var cluster = await Cluster.StartAsync((folder, _) => $"store.path={folder.File("cluster.db")}");
        await using var feed = new NumberedFeed(cluster, 1);
        var old = cluster.StartNode("old", program: release);
        await cluster.StartedAsync(old);
        var current = cluster.StartNode("current");
        await cluster.StartedAsync(current);
        await cluster.SettledAsync(Waiting.Timeout, old, current);
        await using var application = await EmbeddedApplication.StartAsync(
            $"group={Cluster.Group}", $"shards={Cluster.Shards}", $"pipeline={cluster.Pipeline}", $"store.path={cluster.Database}",
            $"kafka.bootstrapServers={cluster.Bootstrap}");

        var refusals = await AskAllAsync();
        refusals.ShouldContain((string?)null);
        refusals.OfType<string>().ShouldNotBeEmpty();
        refusals.OfType<string>().ShouldAllBe(message => message.Contains("It runs on node old, whose version 0.", StringComparison.Ordinal));
        await cluster.FlowsAsync(20);
        old.Logged("Deserialization").ShouldBe(0);

        await old.StopAsync();
        await cluster.SettledAsync(Waiting.Timeout, current);
        (await AskAllAsync()).ShouldAllBe(refusal => refusal == null);
        await feed.EndAsync();
        await Verdict.OfUploadsAsync(cluster, feed.Count, isUpgraded: true);

        Task<string?[]> AskAllAsync() => Task.WhenAll(Enumerable.Range(0, 100).Select(number => RefusalOfAsync($"station-{number}"))).EventuallyAsync();

        async Task<string?> RefusalOfAsync(string station)
        {
            try
            {
                await application.Client.GetStationAsync(station);
                return null;
            }
            catch (StationUnavailableException refused)
            {
                return refused.Message;
            }
        }
    }
}
