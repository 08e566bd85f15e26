using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Steps the wall clock of single nodes, while the store, the broker and the producer keep the real time.</summary>
[Trait("Tier", "Gate")]
public sealed class NodeClockTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("node-clock-");
    private readonly EmbeddedBroker broker = LiveNode.StartBroker(LiveNode.Meters);
    private int uploads;

    public void Dispose()
    {
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-30)]
    public Task Uploads_continue_through_a_step_a_handover_and_a_restart_and_the_status_names_the_clock(int minutes) => StepAsync(minutes);

    // The node takes this step for an outage of the brokers, and waits 30 s for late producers.
    [Fact]
    [Trait("Suite", "scenarios")]
    public Task Uploads_continue_after_a_long_step_forward() => StepAsync(30);

    private async Task StepAsync(int minutes)
    {
        await using var platform = new Platform(broker, LiveNode.Meters);
        var clock = new ShiftedClock(TimeProvider.System);
        await using (var right = await StartAsync("right", TimeProvider.System))
        {
            await using (var wrong = await StartAsync("wrong", clock))
            {
                await LiveNode.WaitBalancedAsync(right, wrong);
                await UploadAsync(platform);
                clock.Shift = TimeSpan.FromMinutes(minutes);
                await UploadAsync(platform);

                await wrong.Log.WaitFor("ClocksDiffer");
                wrong.Log.Of("ClockStepped").ShouldNotBeEmpty();
                var status = await CommandRun.AtAsync(right, "cluster", "status");
                status.Output.ShouldMatch($"wrong: The clock of this node is [0-9]+ s {(minutes > 0 ? "ahead of" : "behind")} the database's clock");
                wrong.Log.Of("MemberRemoved").ShouldBeEmpty();
            }

            await UploadAsync(platform);
        }

        // The whole cluster restarts twice, and its clock steps each time.
        foreach (var time in (TimeProvider[])[clock, TimeProvider.System])
        {
            await using var restarted = await StartAsync("wrong", time);
            await UploadAsync(platform);
        }
    }

    private async Task<LiveNode> StartAsync(string id, TimeProvider time)
    {
        var node = new LiveNode(
            LiveNode.Options(broker.BootstrapServers, folder.FullName) with { NodeId = id }, LiveNode.Meters, parts => parts with { Time = time },
            new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteNumber("kw", 1))));
        await node.StartAsync();
        await node.WaitReadyAsync();
        return node;
    }

    // The stations are in all shards.
    private async Task UploadAsync(Platform platform)
    {
        const int Stations = 24;
        await platform.SendAsync("METERS", $"[{string.Join(',', Enumerable.Range(0, Stations).Select(number => $$"""{"stationId": "S{{number}}", "value": 1}"""))}]");
        uploads++;
        var all = await platform.ReadAsync(LiveNode.Meters.Modules["m"].OutputTopic, uploads);
        all.ShouldAllBe(upload => upload["stations"]!.AsArray().Count == Stations);
    }
}
