using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Tests how <c>trace</c> reports a time in which all chargers were silent.</summary>
public sealed class SilentSourceTraceTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("silent-source-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task A_silence_of_all_chargers_is_a_warning_about_the_topic()
    {
        var (pipeline, records) = (Path.Combine(folder.FullName, "pipeline.json"), Path.Combine(folder.FullName, "records.jsonl"));
        await File.WriteAllTextAsync(pipeline, """{ "timeZone": "+08:00", "topics": { "UP": { "source": "frames", "ocpp": "availability" } }, "modules": {} }""");
        var start = new DateTimeOffset(2025, 11, 4, 8, 0, 0, TimeSpan.Zero);
        await File.WriteAllLinesAsync(records,
            from minute in Enumerable.Range(0, 11).Concat(Enumerable.Range(40, 5))
            from charger in "ABCD"
            let timestamp = start.AddMinutes(minute).ToUnixTimeMilliseconds()
            select $$"""{"topic": "frames", "key": "{{charger}}", "timestamp": {{timestamp}}, "value": [2, "m{{minute}}", "Heartbeat", {}]}""");

        var run = await CommandRun.RunAsync("trace", "--pipeline", pipeline, "--records", records);
        run.Lines.Select(line => JsonNode.Parse(line)!).Where(line => (string?)line["reason"] == "source-silent").Select(line => (string?)line["detail"])
            .ShouldContain("All chargers of topic frames were silent from 2025-11-04 08:10:00Z to 2025-11-04 08:40:00Z. "
                + "This time counts as unknown and not as offline.");
    }
}
