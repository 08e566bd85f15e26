using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration;

/// <summary>Checks in a real process that a node loads the result history only when its pipeline asks for it.</summary>
public class HistoryLoadingTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task A_node_loads_nothing_of_the_history_until_a_pipeline_with_history_is_applied()
    {
        await using var processes = await NodeProcesses.StartAsync(hasHistory: false);
        var folder = Path.GetDirectoryName(processes.Database)!;
        (await processes.GetAsync("health")).TryGetProperty("history", out _).ShouldBeFalse();
        await SendAsync(processes);
        await Wait.UntilAsync(() => processes.Reader.CountOf(NodeProcesses.Load) > 0, Limit, () => $"an upload arrives; the node {processes.Node.State()}");
        Directory.GetFiles(folder, "*history*").ShouldBeEmpty();
        HasConsumer(processes).ShouldBeFalse();

        await AddHistoryAsync(processes);
        await Wait.UntilAsync(() => HasConsumer(processes), Limit, () => $"the feed runs; the node {processes.Node.State()}");
        Directory.GetFiles(folder, "*history*").ShouldNotBeEmpty();
        (await processes.StopNodeAsync()).ShouldBe(0);
    }

    private static async Task SendAsync(NodeProcesses processes)
    {
        await processes.SendCalendarAsync();
        await processes.Producer.SendAsync("SCHEDULE-STATION-PARAM", null, """[{"stationId":"a","gunNum":1,"gridCapacity":630}]""");
        var gunPower = new JsonObject { ["gunNo"] = new JsonArray("1"), ["outputPowerPerGunAvg"] = new JsonArray(10) };
        var row = new JsonObject
        {
            ["stationId"] = "a", ["sendTime"] = NodeProcesses.LocalHour(DateTimeOffset.UtcNow),
            ["outputPowerPerStationAvg"] = 10, ["gunPower"] = gunPower,
        };
        await processes.Producer.SendAsync("SCHEDULE-STATION-REALTIME-DATA", null, new JsonObject { ["realTimeData"] = new JsonArray(row) }.ToJsonString());
    }

    private static async Task AddHistoryAsync(NodeProcesses processes)
    {
        processes.ChangePipeline(text =>
        {
            var pipeline = JsonNode.Parse(text)!;
            pipeline.Module("load_prediction")["history"] = "90d";
            return pipeline.ToJsonString();
        });
        using var apply = AnalyticsProcess.Start(
            Path.GetDirectoryName(processes.Database)!, "config", "apply", "pipeline.json", "--address", processes.Address);
        (await apply.ExitAsync(Limit)).ShouldBe(0, apply.State());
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
