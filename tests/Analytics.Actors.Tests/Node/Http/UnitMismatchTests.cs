using System.Globalization;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>
/// Checks that values that appear to have the wrong unit are reported in the health notes, which <c>cluster status</c> shows as warnings.
/// </summary>
[Trait("Tier", "Component")]
public sealed class UnitMismatchTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("other-unit-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task Power_far_above_the_grid_capacity_of_a_station_is_reported()
    {
        var pipeline = LiveNode.Pipeline("""{ "m": { "topics": ["SCHEDULE-STATION-PARAM", "SCHEDULE-STATION-REALTIME-DATA"] } }""",
            ["SCHEDULE-STATION-PARAM", "SCHEDULE-STATION-REALTIME-DATA"]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(broker, folder.FullName, pipeline);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, pipeline);
        // The grid capacity is 630 kW, and the value of one hour is in watts.
        await platform.SendParamAsync("S1");
        await node.WaitAppliedAsync("SCHEDULE-STATION-PARAM", 1);
        var time = DateTimeOffset.UtcNow.ToString("O", CultureInfo.InvariantCulture);
        await platform.SendAsync("SCHEDULE-STATION-REALTIME-DATA",
            $$$"""{"realTimeData": [{"stationId": "S1", "sendTime": "{{{time}}}", "gunPower": {"gunNo": ["1"], "outputPowerPerGunAvg": [50000]}}]}""");
        await node.WaitUntilAsync("the node says so", async () => (await node.ReadAsync("/health"))["notes"]!.AsArray()
            .Any(note => note!.GetValue<string>().Contains("looks like W instead of kW") && note.GetValue<string>().Contains("50000, but gridCapacity is 630")));
    }
}
