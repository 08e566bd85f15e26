using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Reliability;

/// <summary>Stops a node process and then a real Kafka broker for three times <c>offlineAfter</c>, while the chargers keep sending.</summary>
[Trait(Suite.Trait, Suite.Faults)]
public class DowntimeTests
{
    private static readonly TimeSpan Downtime = 3 * Alerts.OfflineAfter;

    [RealKafkaFact]
    public async Task Downtime_of_the_node_or_of_Kafka_gives_alerts_only_for_the_chargers_that_died()
    {
        await using var kafka = await KafkaServer.StartAsync();
        await using var cluster = await Cluster.StartOnAsync(kafka, Alerts.Pipeline, readsFeed: false);
        using var admin = new KafkaAdmin(kafka.Bootstrap);
        await admin.CreateAsync(Alerts.Topic, Cluster.Partitions);
        await using var uploads = await TopicReader.StartAsync(
            new KafkaClientOptions { BootstrapServers = kafka.Bootstrap }, [KeyValuePair.Create(Alerts.Topic, Cluster.Partitions)]);
        await using var feed = new HeartbeatFeed(kafka.Bootstrap, Cluster.Feed, Cluster.Partitions, Enumerable.Range(1, 9).Select(number => $"CP{number}"));
        var node = cluster.StartNode("node-1");

        // This alert shows that the node knows the chargers, and that its timers run.
        feed.Disconnect("CP1");
        await Alerts.WaitAsync(uploads, "CP1 down offline", cluster.State);

        await node.StopAsync();
        var lastSent = feed.Disconnect("CP2");
        await feed.RunAsync(Downtime);
        cluster.StartNode("node-1");
        var alert = await Alerts.WaitAsync(uploads, "CP2 down offline", cluster.State);

        // If this process has stalled, the node may have seen a silence of the whole source, in which no charger counts as offline.
        if (!feed.HasStalled) alert.At.ShouldBe(lastSent, TimeSpan.FromSeconds(1));

        // The backend buffers the first frames of the outage, and loses the others.
        await kafka.KillAsync();
        feed.Disconnect("CP3");
        await feed.RunAsync(Downtime / 2);
        feed.Discard(true);
        await feed.RunAsync(Downtime / 2);
        await kafka.RestartAsync();
        feed.Discard(false);
        await feed.DeliveredAsync().EventuallyAsync();

        // This charger's deadline follows all deadlines within the outage, so any false alert would precede its alert.
        await feed.RunAsync(2 * HeartbeatFeed.Interval);
        feed.Disconnect("CP4");
        await Alerts.WaitAsync(uploads, "CP3 down offline", cluster.State);
        await Alerts.WaitAsync(uploads, "CP4 down offline", cluster.State);
        await node.StopAsync();
        Alerts.Of(uploads).Select(alert => alert.Text)
            .ShouldBe(["CP1 down offline", "CP2 down offline", "CP3 down offline", "CP4 down offline"], ignoreOrder: true);
    }
}
