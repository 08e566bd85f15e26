using System.Net;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests headers, transforms, shared sources, lookups and sampled grids on a running node, through the commands that operators use.</summary>
[Trait("Tier", "Component")]
public sealed class DerivedTopicNodeTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("derived-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Failed_and_unknown_records_are_replayed_and_devices_survive_a_restart()
    {
        var (strict, lenient) = (Shared("abs(value.kw)"), Shared("to_number(value.kw)"));
        using var broker = LiveNode.StartBroker(strict);
        await using var platform = new Platform(broker, strict);
        await using (var node = await StartAsync(broker, strict))
        {
            await platform.SendAsync("SITES", """{"id": "CP1", "station": "S1"}""");
            await node.WaitUntilAsync("the entry of CP1", async () => (await node.ReadAsync("/api/v1/station/why?id=CP1"))["device"] is not null);
            await SendAsync("CP1", """{"kw": 1, "alarm": "hot"}""");
            await WaitForAsync(node, "S1", "POWER", "kw", "[1]");
            await WaitForAsync(node, "S1", "ALARMS", "alarm", "\"hot\"");
            await SendAsync("CP1", """{"kw": "2"}""");
            await SendAsync("CP2", """{"kw": 3}""");
            await SendAsync("CP2", """{"kw": 4}""");
            await node.WaitUntilAsync("two dead letters", async () => (await node.ReadAsync("/api/v1/dead-letters")).AsArray().Count == 2);
            (await node.ReadAsync("/api/v1/dead-letters")).AsArray().Select(deadLetter => $"{deadLetter!["topic"]} {deadLetter["reason"]}")
                .ShouldBe(["POWER transform-failed", "POWER unknown-device"], ignoreOrder: true);
            (await node.ScrapeAsync()).Families["data_analysis_skipped_records_total"].Samples.Select(sample => sample.Labels["topic"]).ShouldBe(["ALARMS"]);
            await CheckDevicesAsync(node);
            await ApplyAsync(node, lenient.Text);
            (await CommandRun.AtAsync(node, "dead-letters", "replay", "--reason", "transform-failed", "--by", "anna")).Code.ShouldBe(0);
            await WaitForAsync(node, "S1", "POWER", "kw", "[1,2]");
            await node.Host.StopAsync();
        }

        await using var restarted = await StartAsync(broker, lenient);
        await CheckDevicesAsync(restarted);
        await platform.SendAsync("SITES", """{"id": "CP2", "station": "S2"}""");
        await WaitForAsync(restarted, "S2", "POWER", "kw", "[4]");
        (await CommandRun.AtAsync(restarted, "dead-letters", "replay", "--all", "--by", "anna")).Code.ShouldBe(0);
        await WaitForAsync(restarted, "S2", "POWER", "kw", "[3,4]");
        await WaitForAsync(restarted, "S1", "POWER", "kw", "[1,2]");

        (await CommandRun.AtAsync(restarted, "station", "CP1", "forget", "--yes", "--by", "anna")).Code.ShouldBe(0);
        (await restarted.ReadAsync("/api/v1/station/why?id=CP1"))["device"].ShouldBeNull();
        ((int)(await restarted.ReadAsync("/api/v1/stations"))["station_count"]!).ShouldBe(2);

        Task SendAsync(string charger, string value) =>
            platform.SendAsync("RAW", value, headers: new RecordHeader("charger", System.Text.Encoding.UTF8.GetBytes(charger)));
    }

    [Theory]
    [InlineData("false")]
    [InlineData("true")]
    [Trait("Tier", "Gate")]
    public async Task Headers_are_read_from_the_first_record_after_an_applied_change(string keyed)
    {
        var plain = Single($"\"keyed\": {keyed}");
        using var broker = LiveNode.StartBroker(plain);
        await using var platform = new Platform(broker, plain);
        await using var node = await StartAsync(broker, plain);
        await platform.SendAsync("RAW", """{"stationId": "S1", "unit": "none"}""");
        await WaitForAsync(node, "S1", "RAW", "unit", "\"none\"");
        await ApplyAsync(node, Single($$"""
            "keyed": {{keyed}}, "transform": "{stationId: value.stationId, unit: headers.unit}"
            """).Text);
        await platform.SendAsync("RAW", """{"stationId": "S1"}""", headers: new RecordHeader("unit", "kW"u8.ToArray()));
        await WaitForAsync(node, "S1", "RAW", "unit", "\"kW\"");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_changed_lookup_file_is_applied_and_a_first_period_is_explained_also_from_the_store()
    {
        const string Text = """
            {
              "timeZone": "Z",
              "lookups": { "sites": { "file": "sites.csv" } },
              "topics": { "ENERGY": { "source": "RAW", "station": { "lookup": "sites", "by": "meter" }, "time": "t", "period": "1h", "window": 1,
                "shape": { "kind": "grid", "times": "t", "rowSeries": [{ "from": "kwh", "kind": "counter" }] } } },
              "modules": { "m": { "topics": ["ENERGY"], "onIncomplete": "wait" } }
            }
            """;
        var (file, table) = (Path.Combine(folder.FullName, "pipeline.json"), Path.Combine(folder.FullName, "sites.csv"));
        await File.WriteAllTextAsync(file, Text);
        await File.WriteAllTextAsync(table, "id,station\n001,S0\n");
        var pipeline = InputFiles.Pipeline(file);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var platform = new Platform(broker, pipeline);
        var hourMs = (DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() / 3_600_000 - 3) * 3_600_000;
        await using (var node = await StartAsync(broker, pipeline))
        {
            await File.WriteAllTextAsync(table, "id,station\n001,S1\n002,S2\n");
            await ApplyAsync(node, Text);
            foreach (var (meter, minute, kwh) in new[] { ("002", 0, 10), ("002", 30, 14), ("002", 60, 17), ("001", 1, 5) })
                await platform.SendAsync("RAW", $$"""{"meter": "{{meter}}", "t": {{hourMs + minute * 60_000}}, "kwh": {{kwh}}}""");
            await node.WaitAppliedAsync("ENERGY", 4);
            await CheckAsync(node);
            var records = await CommandRun.AtAsync(node, "records", "RAW", "--station", "S2", "--bootstrap", broker.BootstrapServers, "--pipeline", file);
            records.Lines.Select(line => (int)JsonNode.Parse(line)!["value"]!["kwh"]!).ShouldBe([10, 14, 17]);
            await node.Host.StopAsync();
        }

        await using var restarted = await StartAsync(broker, pipeline);
        await CheckAsync(restarted);

        async Task CheckAsync(LiveNode node)
        {
            (await node.ReadAsync("/api/v1/stations/S2"))["windows"]!["ENERGY"]!["input"]!["kwh"]![0]!.GetValue<double>().ShouldBe(7);
            var waiting = await node.ReadAsync("/api/v1/stations/S1");
            ((long)waiting["windows"]!["ENERGY"]!["first_period_end"]!).ShouldBe(hourMs + 3_600_000);
            ((bool)waiting["modules"]![0]!["ready"]!).ShouldBeFalse();
            (await CommandRun.AtAsync(node, "station", "S1", "why")).Lines[0].ShouldBe("OK. The station's first period has not closed yet.");
            (await CommandRun.AtAsync(node, "station", "001", "why")).Lines[0].ShouldBe("Device \"001\" belongs to station \"S1\" in lookup \"sites\".");
        }
    }

    private static PipelineConfiguration Single(string keys) => PipelineFiles.Valid($$"""{ "topics": { "RAW": { {{keys}} } }, "modules": {} }""");

    private static PipelineConfiguration Shared(string power) => PipelineFiles.Valid($$"""
        {
          "lookups": { "sites": { "source": "SITES", "holdItems": 1 } },
          "topics": {
            "POWER": { "source": "RAW", "transform": "{charger: headers.charger, kw: {{power}}}", "station": { "lookup": "sites", "by": "charger" },
              "window": 9, "fields": ["kw"] },
            "ALARMS": { "source": "RAW", "transform": "value.alarm && {charger: headers.charger, alarm: value.alarm}",
              "station": { "lookup": "sites", "by": "charger" } }
          },
          "modules": { "m": { "topics": ["POWER"] } }
        }
        """);

    private static async Task CheckDevicesAsync(LiveNode node)
    {
        (await node.ReadAsync("/api/v1/station/why?id=CP2"))["device"]!.ToJsonString().ShouldBe("""[{"lookup":"sites","station":null,"held_items":1}]""");
        var (status, body) = await node.GetAsync("/api/v1/stations/CP1");
        status.ShouldBe(HttpStatusCode.NotFound);
        ((string)body["error"]!).ShouldEndWith("Device \"CP1\" belongs to station \"S1\" in lookup \"sites\".");
        (await node.ReadAsync("/api/v1/stations"))["stations"]!.AsArray().Where(line => line!["dead_letters"] is null)
            .Select(line => $"{line!["station"]} {line["topics"]}").ShouldBe(["S1 2"]);
        (await node.ReadAsync("/api/v1/station/why?id=S1"))["topics"]!.AsArray().Select(topic => $"{topic!["topic"]} {topic["state"]}")
            .ShouldBe(["POWER held", "ALARMS held"]);
    }

    private static Task WaitForAsync(LiveNode node, string station, string topic, string field, string json) => node.WaitUntilAsync(
        $"{field} of {station} is {json}",
        async () => Sorted((await node.GetAsync($"/api/v1/stations/{station}")).Body["windows"]?[topic]?["input"]?[field]) == json);

    // Records that are sent within one millisecond have the same time, so a replay can change their order in the window.
    private static string? Sorted(JsonNode? value) =>
        value is JsonArray list ? $"[{string.Join(',', list.Select(item => item!.ToJsonString()).Order(StringComparer.Ordinal))}]" : value?.ToJsonString();

    private async Task ApplyAsync(LiveNode node, string text)
    {
        var file = Path.Combine(folder.FullName, "pipeline.json");
        await File.WriteAllTextAsync(file, text);
        (await CommandRun.AtAsync(node, "config", "apply", file, "--by", "anna")).Lines[^1].ShouldBe("Every node runs it.");
        // The shards restart with the new version, and reject commands until they run again.
        await node.WaitReadyAsync();
    }

    private async Task<LiveNode> StartAsync(EmbeddedBroker broker, PipelineConfiguration pipeline)
    {
        var node = new LiveNode(broker, folder.FullName, pipeline, new TestModule("m", (_, _) => default));
        await node.StartAsync();
        await node.WaitReadyAsync();
        return node;
    }
}
