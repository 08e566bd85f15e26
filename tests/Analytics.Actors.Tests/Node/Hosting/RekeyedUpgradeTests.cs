using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Modules.Workers;
using Analytics.Actors.Tests.Node.Http;
using Microsoft.Data.Sqlite;

namespace Analytics.Actors.Tests.Node.Hosting;

[Trait("Tier", "Component")]
public sealed class RekeyedUpgradeTests
{
    [Fact]
    public async Task The_end_of_an_upgrade_keeps_a_rekeyed_output_in_Kafka()
    {
        var pipeline = PipelineFiles.Valid("""
            { "topics": { "METERS": {}, "MODULE-OUTPUT-M": { "station": "site" } },
              "modules": { "m": { "topics": ["METERS"] }, "site": { "topics": ["MODULE-OUTPUT-M"] } } }
            """);
        await using var folder = new ModuleFolder();
        using var broker = LiveNode.StartBroker(pipeline);
        await using (var first = new LiveNode(broker, folder.Root, pipeline)) await first.StartAsync();
        await using (var store = new SqliteConnection($"Data Source={Directory.GetFiles(folder.Root, "*.db").Single()};Pooling=false"))
        {
            await store.OpenAsync();
            await using var command = new SqliteCommand("UPDATE configuration SET common_schema = 20", store);
            (await command.ExecuteNonQueryAsync()).ShouldBe(1);
        }

        await using var node = new LiveNode(broker, folder.Root, pipeline);
        await node.StartAsync();
        await node.WaitUntilAsync("the upgrade has ended", () => Task.FromResult(!node.Host.Context.Pipeline.PrecedesUpgrade));
        node.Host.Context.Pipeline.SourceTopics.Select(topic => topic.Name).ShouldBe(["METERS", "MODULE-OUTPUT-M"]);
    }
}
