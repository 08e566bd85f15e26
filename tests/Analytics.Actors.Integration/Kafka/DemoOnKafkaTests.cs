using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Runs the demo with all its checks on the newest Kafka version and on the oldest version that users run.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public class DemoOnKafkaTests(SharedKafka shared)
{
    [RealKafkaFact]
    public async Task A_demo_creates_its_topics_loses_nothing_and_cleans_up()
    {
        using (var admin = new KafkaAdmin(shared.Server.Bootstrap)) await admin.DeleteAllAsync();
        await RunAsync(shared.Server, isExactlyOnce: true, "SCHEDULE-CAR-ORDER", "MODULE-OUTPUT-LOAD_PREDICTION");
    }

    [OldKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_demo_runs_twice_on_the_oldest_supported_Kafka()
    {
        await using var kafka = await KafkaServer.StartAsync(RealKafka.Old);
        await RunAsync(kafka, isExactlyOnce: false);
        await RunAsync(kafka, isExactlyOnce: true, "SCHEDULE-CAR-ORDER", "MODULE-OUTPUT-LOAD_PREDICTION");
    }

    /// <param name="foreign">Topics of a production cluster, which the demo must not touch.</param>
    private static async Task RunAsync(KafkaServer kafka, bool isExactlyOnce, params string[] foreign)
    {
        using var folder = new TestFolder();
        using var admin = new KafkaAdmin(kafka.Bootstrap);
        foreach (var topic in foreign) await admin.CreateAsync(topic, 1);
        string[] arguments = ["--bootstrap", kafka.Bootstrap, "--duration", "12s", "--stations", "50", "--rate", "200"];
        var demo = DemoReports.RunAsync(folder, 0, isExactlyOnce ? [.. arguments, "--exactly-once"] : arguments);
        HashSet<string> seen = [];
        await Wait.UntilAsync(
            () =>
            {
                seen.UnionWith(Topics());
                return demo.IsCompleted;
            },
            TimeSpan.FromMinutes(10), () => "the demo has ended");
        var report = await demo;
        seen.Except(foreign).ShouldNotBeEmpty();
        seen.Except(foreign).ShouldAllBe(topic => topic.StartsWith("demo-", StringComparison.Ordinal));
        DemoReports.CheckPassed(report);
        report.GetProperty("checks").ToString().Contains("no upload or dead letter was repeated", StringComparison.Ordinal).ShouldBe(isExactlyOnce);
        foreach (var topic in foreign) (await admin.RangeAsync(topic, 0)).End.ShouldBe(0);

        // Brokers delete topics in the background.
        await Wait.UntilAsync(
            () => Topics().IsSubsetOf(foreign), TimeSpan.FromSeconds(180), () => $"the demo's topics are gone: {string.Join(", ", Topics())}");

        HashSet<string> Topics() => [.. admin.Topics().Keys.Where(topic => !topic.StartsWith("__", StringComparison.Ordinal))];
    }
}
