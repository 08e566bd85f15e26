using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Node.Http.Fleet;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Node.Notifications;

/// <summary>Tests the path from OCPP frames to a webhook on running nodes.</summary>
[Trait("Tier", "Gate")]
public sealed class FleetNotifierTests
{
    [Fact]
    public async Task A_node_without_a_server_notifies_one_target_while_another_hangs()
    {
        await using var cluster = new ChargerCluster();
        await using var hanging = await WebhookServer.StartAsync();
        await using var working = await WebhookServer.StartAsync();
        hanging.Hang();
        cluster.Status(1, "CP1", 2, "Faulted", "GroundFailure");
        await cluster.SendAsync();
        var options = cluster.Options() with { Notifications = [Fast(hanging.Target(name: "slow")), Fast(working.Target())] };
        await using var node = new ServedNode(
            new NodePlan(options, cluster.Pipeline), NullLoggerFactory.Instance, [], isServed: false, akka: akka => akka.WithTestTimeouts());
        await node.StartAsync(default);

        await hanging.Received.WaitFor(_ => true);
        var down = (await working.Accepted.WaitFor(_ => true)).Json["data"]!["down"]!.AsArray().ShouldHaveSingleItem()!;
        $"{down["station"]} {down["gun"]} {down["state"]} {down["error_codes"]![0]}".ShouldBe("CP1 2 faulted GroundFailure");
        cluster.Status(0, "CP1", 2, "Available");
        await cluster.SendAsync();
        await working.Accepted.WaitFor(request => request.Title == "1 connector has recovered");
    }

    [Fact]
    public async Task Excluded_retired_and_unselected_chargers_cause_no_message()
    {
        await using var cluster = new ChargerCluster(fleet: """
            { "chargersRows": [[1,"charger","site","until"], [2,"A","north",""], [3,"EXCLUDED","north",""], [4,"RETIRED","north","2020-01-01"],
                               [5,"MUTED","north",""], [6,"OTHER","south",""]],
              "excludedRows": [[1,"from","charger"], [2,"2020-01-01","EXCLUDED"]] }
            """);
        await using var server = await WebhookServer.StartAsync();
        foreach (var charger in new[] { "EXCLUDED", "RETIRED", "MUTED", "OTHER", "WITHOUT-SITE" }) cluster.Status(1, charger, 1, "Faulted");
        await cluster.SendAsync();
        var target = Fast(server.Target()) with { Sites = ["NORTH"], Chargers = ["!mut*"] };
        var node = await cluster.StartAsync(cluster.Options() with { Notifications = [target] });
        await node.WaitUntilAsync("the faults are stored", async () => (int)(await node.ReadAsync("/api/v1/fleet"))["fleet"]!["open_outages"]! == 4);
        await using var notifier = new FleetNotifier(new NodeFacade(node.Host), node.Host.Context.Dependencies.Store, NullLoggerFactory.Instance);

        cluster.Status(1, "A", 1, "Faulted");
        await cluster.SendAsync();
        (await server.Accepted.WaitFor(_ => true)).Json["data"]!["down"]!.AsArray().Select(gun => (string?)gun!["station"]).ShouldBe(["A"]);
    }

    [Fact]
    public async Task The_next_owner_delivers_the_message_that_a_stopped_node_could_not()
    {
        await using var cluster = new ChargerCluster();
        await using var server = await WebhookServer.StartAsync();
        server.Fail(503);
        for (var number = 0; number < 500; number++) cluster.Status(1, $"CP{number}", 1, "Faulted");
        await cluster.SendAsync();
        NotificationOptions[] targets = [Fast(server.Target())];
        var one = await cluster.StartAsync(cluster.Options() with { Notifications = targets });
        var two = await cluster.StartAsync(cluster.Options("node-2") with { Notifications = targets });
        await two.WaitUntilAsync(
            "the nodes share the shards", async () => (await two.ReadAsync("/api/v1/shards?scope=node")).AsArray().Count == 2
            && (await two.ReadAsync("/api/v1/fleet"))["fleet"] is { } fleet && (int)fleet["open_outages"]! == 500
            && fleet["warnings"]!.AsArray().Count == 0);
        await using var first = NotifierOf(one);
        await using var second = NotifierOf(two);

        await one.WaitUntilAsync("the failure is a health problem", async () =>
            (await one.ReadAsync("/health"))["problems"]!.ToJsonString().Contains("HTTP 503", StringComparison.Ordinal));
        (await one.ReadAsync("/health")).ToJsonString().ShouldNotContain(WebhookServer.Token);
        var (sender, other) = one.Log.Of("NotificationFailed").Any(line => line.Contains("HTTP 503", StringComparison.Ordinal))
            ? (one, two) : (two, one);
        other.Log.Of("NotificationFailed").ShouldAllBe(line => !line.Contains("Cannot send", StringComparison.Ordinal));
        await sender.Host.StopAsync();
        await other.Log.WaitFor("NotificationFailed: Cannot send");
        server.Respond = null;
        await other.Log.WaitFor("NotificationSent");

        server.Accepted.All.ShouldHaveSingleItem().Title.ShouldBe("500 connectors are down");
        one.Log.All.Concat(two.Log.All).ShouldAllBe(line => !line.Contains(WebhookServer.Token, StringComparison.Ordinal));

        static FleetNotifier NotifierOf(LiveNode node) =>
            new(new NodeFacade(node.Host), node.Host.Context.Dependencies.Store, node.Host.Context.Dependencies.Logging);
    }

    private static NotificationOptions Fast(NotificationOptions target) => target with { Interval = TimeSpan.FromSeconds(1) };
}
