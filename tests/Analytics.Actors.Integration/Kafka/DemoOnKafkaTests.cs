using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Runs the demo with all its checks on the newest Kafka version and on the oldest version that users run.</summary>
[Trait(Tier.Trait, Tier.Full)]
public class DemoOnKafkaTests
{
    [RealKafkaFact]
    public Task A_demo_creates_its_topics_loses_nothing_and_cleans_up() => RunTwiceAsync(RealKafka.Current);

    [OldKafkaFact]
    public Task A_demo_runs_on_the_oldest_supported_Kafka() => RunTwiceAsync(RealKafka.Old);

    private static async Task RunTwiceAsync(RealKafka distribution)
    {
        await using var kafka = await KafkaServer.StartAsync(distribution);
        using var folder = new TestFolder();
        // The leftovers of the first run must not affect the second run, which uses transactions.
        for (var run = 1; run <= 2; run++)
        {
            using var admin = new KafkaAdmin(kafka.Bootstrap);
            // In the second run, the brokers have topics of a production cluster.
            string[] foreign = run == 1 ? [] : ["SCHEDULE-CAR-ORDER", "MODULE-OUTPUT-LOAD_PREDICTION"];
            foreach (var topic in foreign) await admin.CreateAsync(topic, 1);
            string[] arguments = ["--bootstrap", kafka.Bootstrap, "--duration", "12s", "--stations", "50", "--rate", "200"];
            var demo = DemoReports.RunAsync(folder, 0, run == 1 ? arguments : [.. arguments, "--exactly-once"]);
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
            report.GetProperty("checks").ToString().Contains("no upload or dead letter was repeated", StringComparison.Ordinal).ShouldBe(run == 2);
            foreach (var topic in foreign) (await admin.RangeAsync(topic, 0)).End.ShouldBe(0);
            HashSet<string> Topics() => [.. admin.Topics().Keys.Where(topic => !topic.StartsWith("__", StringComparison.Ordinal))];
            // Brokers delete topics in the background.
            await Wait.UntilAsync(() => Topics().IsSubsetOf(foreign), TimeSpan.FromSeconds(180),
                () => $"the demo's topics are gone: {string.Join(", ", Topics())}");
        }
    }
}
