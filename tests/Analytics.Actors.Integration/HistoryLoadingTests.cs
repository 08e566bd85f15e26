using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration;

/// <summary>Checks in a real process that a node loads the result history only when its pipeline asks for it.</summary>
public class HistoryLoadingTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);
    private static readonly string[] Assemblies = ["/Akka.Persistence.Sql.dll", "/linq2db.dll", "/LanguageExt.Core.dll"];

    [Fact]
    public async Task A_node_loads_nothing_of_the_history_until_a_pipeline_with_history_is_applied()
    {
        await using var processes = await NodeProcesses.StartAsync(hasHistory: false);
        var folder = Path.GetDirectoryName(processes.Database)!;
        (await processes.GetAsync("health")).TryGetProperty("history", out _).ShouldBeFalse();
        await ApplyAsync(processes, "retries", 1);
        await Wait.UntilAsync(
            async () => (await processes.GetAsync("health")).GetProperty("configuration_version").GetInt64() == 2, Limit, () => "version 2 runs");
        Loaded(processes).ShouldBeEmpty();
        Directory.GetFiles(folder, "*history*").ShouldBeEmpty();
        HasConsumer(processes).ShouldBeFalse();

        await ApplyAsync(processes, "history", "90d");
        await Wait.UntilAsync(() => HasConsumer(processes), Limit, () => $"the history's consumer starts; the node {processes.Node.State()}");
        Loaded(processes).ShouldBe(Assemblies);
        Directory.GetFiles(folder, "*history*").ShouldNotBeEmpty();
        (await processes.StopNodeAsync()).ShouldBe(0);
    }

    private static async Task ApplyAsync(NodeProcesses processes, string key, JsonNode value)
    {
        processes.ChangePipeline(text =>
        {
            var pipeline = JsonNode.Parse(text)!;
            pipeline.Module("load_prediction")[key] = value;
            return pipeline.ToJsonString();
        });
        using var apply = AnalyticsProcess.Start(
            Path.GetDirectoryName(processes.Database)!, "config", "apply", "pipeline.json", "--address", processes.Address);
        (await apply.ExitAsync(Limit)).ShouldBe(0, apply.State());
    }

    private static List<string> Loaded(NodeProcesses processes)
    {
        var mapped = File.ReadAllText($"/proc/{processes.Node.Id}/maps");
        return [.. Assemblies.Where(assembly => mapped.Contains(assembly, StringComparison.Ordinal))];
    }

    private static bool HasConsumer(NodeProcesses processes) => Directory.GetDirectories($"/proc/{processes.Node.Id}/task").Any(thread =>
    {
        try
        {
            return File.ReadAllText(Path.Combine(thread, "comm")).StartsWith("kafka-history", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            // The thread has ended.
            return false;
        }
    });
}
