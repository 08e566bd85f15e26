using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Loop;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Reliability;

/// <summary>Measures on a running node how long the alert for a silent charger takes. No record of that charger can cause the alert.</summary>
[Trait(Tier.Trait, Tier.Gate)]
public class OfflineAlertTests(ITestOutputHelper output)
{
    private const string Silent = "CP1";
    private static readonly string[] Chargers = [Silent, "CP2", "CP3", "CP4", "CP5"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_silent_charger_is_reported_within_a_minute_of_its_deadline_and_once_when_it_is_back(bool isPassivated)
    {
        using var folder = new TestFolder();
        var pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Alerts.Pipeline), "pipeline.json").Configuration.ShouldNotBeNull();
        string[] topics = [Cluster.Feed, Alerts.Topic, $"{TestNode.Group}.dead-letters", $"{TestNode.Group}.replays"];
        using var broker = EmbeddedBroker.Start(1, topics.ToDictionary(topic => topic, _ => TestNode.Partitions));
        await using var uploads = await TopicReader.StartAsync(broker.BootstrapServers, [KeyValuePair.Create(Alerts.Topic, TestNode.Partitions)]);

        // With room for one station in the only shard, the heartbeats of the other chargers evict the silent one.
        var options = TestNode.Options(broker.BootstrapServers, folder.File("node.db"), shards: 1);
        if (isPassivated) options = options with { Limits = new LimitOptions { Entities = 1 } };
        await using var node = await TestNode.StartAsync(options, pipeline);
        await using var feed = new HeartbeatFeed(broker.BootstrapServers, Cluster.Feed, TestNode.Partitions, Chargers);
        await Wait.UntilAsync(async () => (await node.AppliedAsync()).GetValueOrDefault(Cluster.Feed) >= 3 * Chargers.Length, Alerts.Limit, Log);

        Alerts.Of(uploads).ShouldBeEmpty();
        var lastSent = feed.Disconnect(Silent);
        await Wait.UntilAsync(async () => await IsInMemoryAsync() != isPassivated, Alerts.Limit, Log);
        var down = await Alerts.WaitAsync(uploads, $"{Silent} down offline", Log);
        var delay = down.Read - (lastSent + Alerts.OfflineAfter);
        output.WriteLine($"The upload followed the offline deadline by {delay.TotalSeconds:0.0} s.");

        // If this process has stalled, the node may have seen a silence of the whole source, in which no charger counts as offline.
        if (!feed.HasStalled) down.At.ShouldBe(lastSent, TimeSpan.FromSeconds(1));

        feed.Reconnect(Silent);
        var up = await Alerts.WaitAsync(uploads, $"{Silent} up available", Log);
        output.WriteLine($"The upload followed the charger's next message by {(up.Read - up.At).TotalSeconds:0.0} s.");

        // Further heartbeats must cause no further alert.
        var applied = (await node.AppliedAsync())[Cluster.Feed];
        await Wait.UntilAsync(async () => (await node.AppliedAsync())[Cluster.Feed] >= applied + 2 * Chargers.Length, Alerts.Limit, Log);
        Alerts.Of(uploads).Select(alert => alert.Text).ShouldBe([down.Text, up.Text]);
        delay.ShouldBeInRange(TimeSpan.Zero, TimeSpan.FromMinutes(1));

        string Log() => string.Join('\n', node.Log.Lines);

        async Task<bool> IsInMemoryAsync() => (await node.Host.Running!.Shards.SelectAsync(shard => shard.FindResident(Silent) is not null)).Single();
    }
}
