using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Tests.Engine.Batches;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Node;

/// <summary>
/// Regression tests for defects of the library that this system replaces, on a complete node whose pipeline has a single topic.
/// </summary>
[Trait("Tier", "Component")]
public sealed class WholeNodeDefects(WholeNodeDefects.OneTopicNode started) : IClassFixture<WholeNodeDefects.OneTopicNode>
{
    [Fact]
    public async Task A_topic_subscribed_alone_is_read()
    {
        await started.Node.ProduceAsync(Meters, Values(7, "alone"));
        var upload = await started.UploadWithAsync("alone");
        upload["stations"]!.ToJsonString().ShouldBe("""[{"saw":7,"station_id":"alone"}]""");
    }

    [Fact]
    public async Task More_than_32_stations_are_served_by_a_synchronous_module()
    {
        var stations = Enumerable.Range(0, 200).Select(number => $"S{number}").ToArray();
        await started.Node.ProduceAsync(Meters, Values(8, stations));
        var upload = await started.UploadWithAsync("S199");
        BatchTests.StationIds(upload).ShouldBe(stations);
        upload["stations"]!.AsArray().ShouldAllBe(item => (int)item!["saw"]! == 8);
        (await started.Node.Host.Running!.Shards.SumAsync(shard => shard.Residents.Count(station => station.Id.StartsWith('S')))).ShouldBe(200);
    }

    /// <summary>The node that both tests share. It is started once.</summary>
    public sealed class OneTopicNode : IAsyncLifetime
    {
        internal DefectTestNode Node { get; } = new(
            OneModule("\"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }", "\"start\": \"earliest\""), new Dictionary<string, int> { [Meters] = 1 },
            new Dictionary<string, IModule> { ["m"] =
                new FunctionModule("m", input => ModuleResult.Write(writer => writer.WriteNumber("saw", input.GetElement("value").GetInt32()))) });

        public Task InitializeAsync() => Node.Host.StartAsync(default);

        public async Task DisposeAsync() => await Node.DisposeAsync();

        internal async Task<System.Text.Json.Nodes.JsonObject> UploadWithAsync(string station) =>
            await Node.ReadUntilAsync("MODULE-OUTPUT-M", 4, upload => BatchTests.StationIds(upload).Contains(station));
    }
}
