using System.Text.Json.Nodes;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>Tests the fleet of a running node while its views get and lose a lookup.</summary>
[Trait("Tier", "Component")]
public sealed class FleetLookupTests
{
    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Each_gun_is_listed_once_after_a_lookup_is_added_and_removed()
    {
        await using var cluster = new ChargerCluster();
        foreach (var charger in new[] { "CP1", "CP2" })
        {
            cluster.Status(100, charger, 1, "Available");
            for (var hours = 99; hours >= 0; hours--) cluster.Heartbeat(hours, charger);
        }

        cluster.FailedAttempt(80, "CP2", 1);
        cluster.Status(50, "CP1", 1, "Faulted", "OverVoltage");
        await cluster.SendAsync();
        var options = cluster.Options();
        var node = await cluster.StartAsync(options with { Limits = options.Limits with { PassivateAfterSeconds = 1 } });
        await WaitForAsync(node, "CP1 1 faulted, CP2 1 available; 1 failed");

        await ApplyAsync(node, ChargerCluster.PipelineOf(sites: """{ "CP1": "Depot", "CP2": "Depot" }""").WithTestTimeouts().Text);
        await WaitForAsync(node, "Depot CP1/1 faulted, Depot CP2/1 available; 1 failed");
        ((double)(await node.ReadAsync("/api/v1/fleet"))["fleet"]!["uptime"]!).ShouldBe(0.75, 0.002);

        cluster.Status(0, "CP1", 1, "Available");
        await cluster.SendAsync();
        await WaitForAsync(node, "Depot CP1/1 available, Depot CP2/1 available; 1 failed");

        await ApplyAsync(node, cluster.Pipeline.WithTestTimeouts().Text);
        await WaitForAsync(node, "CP1 1 available, CP2 1 available; 0 failed");
    }

    private static async Task ApplyAsync(LiveNode node, string text) =>
        (await node.Host.Running!.Admin.Configurations.ApplyAsync(text, null, "a test", "", CancellationToken.None))
            .Version.ShouldNotBeNull();

    private static Task WaitForAsync(LiveNode node, string guns) =>
        node.WaitUntilAsync($"the fleet is \"{guns}\"", async () => Describe(await node.ReadAsync("/api/v1/fleet?sort=id")) == guns);

    private static string Describe(JsonNode response)
    {
        var guns = (response["stations"]?.AsArray() ?? [])
            .SelectMany(station => station!["guns"]!.AsArray().Select(gun => $"{station["station"]} {gun!["gun"]} {gun["state"]}"));
        return $"{string.Join(", ", guns)}; {response["fleet"]?["failed_attempts"]} failed";
    }
}
