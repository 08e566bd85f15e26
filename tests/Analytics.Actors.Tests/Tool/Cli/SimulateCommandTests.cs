using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tests.Tool.Cli;

[Trait("Tier", "Component")]
public sealed class SimulateCommandTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Simulated_stations_send_records_to_existing_topics()
    {
        foreach (var topic in ScheduleTopics.All) fixture.Broker.CreateTopic(topic, 2);
        var run = await CommandRun.RunAsync("simulate", "--bootstrap", fixture.Broker.BootstrapServers, "--stations", "5", "--duration", "1s");
        run.Code.ShouldBe(0, run.Error);
        using var admin = new TopicAdmin(fixture.Options, timeout: Waiting.Timeout);
        var held = 0L;
        foreach (var topic in ScheduleTopics.All)
            for (var partition = 0; partition < 2; partition++) held += (await admin.QueryOffsetsAsync(new TopicPartition(topic, partition))).High;
        held.ShouldBeGreaterThan(0);
        run.Lines[^1].ShouldStartWith($"{held} records sent");
    }

    [Theory]
    [InlineData("--bootstrap nowhere: The value must be one or more HOST:PORT", "--bootstrap", "nowhere")]
    [InlineData("--stations 0: The value must be", "--bootstrap", "127.0.0.1:1", "--stations", "0")]
    [InlineData("--duration 5: The value must be", "--bootstrap", "127.0.0.1:1", "--duration", "5")]
    public async Task Wrong_arguments_are_refused(string message, params string[] arguments)
    {
        var run = await CommandRun.RunAsync(["simulate", .. arguments]);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(message);
    }
}
