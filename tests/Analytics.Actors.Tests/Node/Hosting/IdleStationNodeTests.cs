using Analytics.Actors.Core.Modules;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>
/// Tests that a complete node closes the periods and event-time windows of a station that has stopped sending. The timers wait for the log end offsets,
/// which only the host can supply.
/// </summary>
[Trait("Tier", "Component")]
public sealed class IdleStationNodeTests : IDisposable
{
    private const string Grid = """
        "time": "at", "period": "1s", "window": 2, "shape": { "kind": "grid", "times": "at", "rowSeries": [{ "from": "kw", "kind": "gauge" }] }
        """;
    private const string Entries = """ "time": "at", "window": 2 """, WindowTrigger = """, "trigger": { "window": "1s" }""";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("idle-");

    public void Dispose() => folder.Delete(recursive: true);

    [Theory]
    [InlineData("METER", Grid, "")]
    [InlineData("raw", Grid, "")]
    [InlineData("METER", Entries, WindowTrigger)]
    [InlineData("raw", Entries, WindowTrigger)]
    [Trait("Tier", "Gate")]
    public async Task The_only_record_of_a_station_gets_a_result(string source, string topic, string trigger)
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            $$""" "METER": { {{(source == "METER" ? "" : $"\"source\": \"{source}\",")}} "start": "earliest", {{topic}} } """,
            $$""" "summary": { "topics": ["METER"]{{trigger}} } """));
        using var broker = LiveNode.StartBroker(pipeline);
        var module = new TestModule("summary", (_, _) => ModuleResult.FromJson("{}"u8.ToArray()));
        await using var node = new LiveNode(broker, folder.FullName, pipeline, module);
        await node.StartAsync();
        await using var platform = new Platform(broker, pipeline);

        await platform.SendAsync(source, $$"""{"stationId": "S1", "at": {{DateTimeOffset.UtcNow.ToUnixTimeSeconds() * 1_000 + 100}}, "kw": 7}""");

        (await platform.ReadAsync("MODULE-OUTPUT-SUMMARY", 1))[0].ToJsonString().ShouldContain("\"station_id\":\"S1\"");
    }
}
