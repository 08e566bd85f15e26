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
        var left = new HashSet<string>();
        // The leftovers of the first run must not affect the second run, which uses transactions.
        for (var run = 1; run <= 2; run++)
        {
            string[] arguments = ["--bootstrap", kafka.Bootstrap, "--duration", "12s", "--stations", "50", "--rate", "200"];
            var report = await DemoReports.RunAsync(folder, 0, run == 1 ? arguments : [.. arguments, "--exactly-once"]);
            DemoReports.CheckPassed(report);
            report.GetProperty("checks").ToString().Contains("no upload or dead letter was repeated", StringComparison.Ordinal).ShouldBe(run == 2);
            using var admin = new KafkaAdmin(kafka.Bootstrap);
            HashSet<string> Topics() => [.. admin.Topics().Keys.Where(topic => !topic.StartsWith("__", StringComparison.Ordinal))];
            if (run == 1) left = [.. Topics().Where(topic => !topic.StartsWith("demo-", StringComparison.Ordinal))];
            // Brokers delete topics in the background.
            await Wait.UntilAsync(() => Topics().IsSubsetOf(left), TimeSpan.FromSeconds(180), () => $"the demo's topics are gone: {string.Join(", ", Topics())}");
        }
    }
}
