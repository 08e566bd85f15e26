using System.Net;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests the diagnosis of a station that has no data or results. The diagnosis names each cause and the next command to run.</summary>
[Trait("Tier", "Component")]
public sealed class StationDiagnosisTests : IAsyncLifetime
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("why-test-");
    private readonly PipelineConfiguration pipeline = LiveNode.Pipeline(
        """
        {
          "peak": { "topics": ["SCHEDULE-STATION-REALTIME-DATA"], "retries": 0 },
          "advice": { "topics": ["SCHEDULE-DEVICE-METER"], "dependsOn": ["peak"], "onIncomplete": "wait" }
        }
        """, ["SCHEDULE-STATION-REALTIME-DATA", "SCHEDULE-DEVICE-METER"]);

    private EmbeddedBroker broker = null!;
    private LiveNode node = null!;
    private Platform platform = null!;

    public async Task InitializeAsync()
    {
        broker = LiveNode.StartBroker(pipeline);
        node = new LiveNode(broker, folder.FullName, pipeline,
            new TestModule("peak", (input, _) => input.Station == "ill" ? throw new InvalidOperationException("no model of it")
                : input.Station == "young" ? ModuleResult.NoResult("too little history")
                : ModuleResult.Write(writer => writer.WriteNumber("kw", 1))),
            new TestModule("advice", (_, _) => ModuleResult.Nothing));
        await node.StartAsync();
        await node.WaitReadyAsync();
        platform = new Platform(broker, pipeline);
    }

    public async Task DisposeAsync()
    {
        await platform.DisposeAsync();
        await node.DisposeAsync();
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_station_with_only_dead_letters_gets_a_one_sentence_summary()
    {
        await platform.SendAsync("SCHEDULE-DEVICE-METER", """{"stationId": "dead one", "meterPower": "much"}""");
        var why = await UntilAsync("dead one", response => (int)response["dead_letters"]! == 1 && (int?)response["lag"] == 0);
        ((bool)why["known"]!).ShouldBeFalse();
        why["summary"]!.ToString().ShouldStartWith("All records from SCHEDULE-DEVICE-METER became dead letters: wrong-type: ");
        why["summary"]!.ToString().ShouldContain("meterPower");
        ((bool)why["ok"]!).ShouldBeFalse();
        var deadLetterId = (await node.ReadAsync("/api/v1/dead-letters?station=dead%20one"))[0]!["id"]!.ToString();
        Next(why, 0).ShouldBe($"analytics dead-letters show {deadLetterId}");
        Next(why, 1).ShouldBe("analytics records SCHEDULE-STATION-REALTIME-DATA --station 'dead one'");
        State(why, "topics", "SCHEDULE-DEVICE-METER").ShouldBe("dead-letter");
        State(why, "modules", "advice").ShouldBe("misses");

        // The cluster status, which operators check first, also reports the dead letter.
        (await CommandRun.AtAsync(node, "cluster", "status")).Lines.ShouldContain(line =>
            line.StartsWith("- node-1: Topic SCHEDULE-DEVICE-METER has dead letters for station dead one. Latest: wrong-type: ")
            && line.EndsWith("analytics station 'dead one' why"));

        // A request for the station itself also reports its dead letters.
        var (status, body) = await node.GetAsync("/api/v1/stations/dead%20one");
        status.ShouldBe(HttpStatusCode.NotFound);
        body["error"]!.ToString().ShouldStartWith(
            $"Station \"dead one\" was not found. It has only 1 open dead letter. The latest is {deadLetterId}, from topic SCHEDULE-DEVICE-METER: wrong-type: ");
    }

    [Fact]
    public async Task Records_older_than_the_window_are_reported_with_the_start_of_the_window()
    {
        var lastYear = DateTimeOffset.UtcNow.AddYears(-1).ToString("yyyy-MM-ddTHH:00:00Z", null);
        await platform.SendAsync("SCHEDULE-STATION-REALTIME-DATA",
            $$$"""{"realTimeData": [{"stationId": "S1", "sendTime": "{{{lastYear}}}", "gunPower": {"gunNo": ["1"], "outputPowerPerGunAvg": [5]}}]}""");
        var why = await UntilAsync("S1", response => State(response, "topics", "SCHEDULE-STATION-REALTIME-DATA") == "passed-over");
        why["summary"]!.ToString().ShouldMatch(
            $"^All records from SCHEDULE-STATION-REALTIME-DATA were skipped: the latest record has the timestamp {lastYear[..10]} .*; "
            + "the window starts at .*35d ago");
        (await node.ReadAsync("/health"))["notes"]!.AsArray().ShouldContain(note => note!.ToString()
            == "Topic SCHEDULE-STATION-REALTIME-DATA has records that are too old for its window for station S1. "
            + "Latest: 1 record older than the ttl of 35d was skipped. Run: analytics station S1 why");
        // A current record resolves the issue.
        await platform.SendRealtimeAsync("S1");
        await UntilAsync("S1", response =>
            State(response, "topics", "SCHEDULE-STATION-REALTIME-DATA") == "held" && State(response, "modules", "peak") == "answers");
    }

    [Fact]
    public async Task A_missing_series_is_reported_once_for_the_topic_and_for_each_station()
    {
        foreach (var station in new[] { "S1", "S2" })
            await platform.SendAsync("SCHEDULE-STATION-REALTIME-DATA", $$$"""
                {"realTimeData": [{"stationId": "{{{station}}}", "sendTime": "{{{DateTimeOffset.UtcNow:O}}}",
                "gunPower": {"gunNo": ["1"], "outputPowerPerGunAvg": [5], "outputPowerPerGunMaxx": [9]}}]}
                """);
        await platform.SendAsync("SCHEDULE-STATION-REALTIME-DATA",
            $$$"""{"realTimeData": [{"stationId": "bare", "sendTime": "{{{DateTimeOffset.UtcNow:O}}}"}]}""");
        (await UntilAsync("bare", response => State(response, "modules", "peak") == "answers"))["summary"]!.ToString()
            .ShouldEndWith("the latest row has no gunPower.gunNo and no values");
        const string Lacking = "gunPower.outputPowerPerGunMax (filled with 0)";
        foreach (var station in new[] { "S1", "S2" })
            await UntilAsync(station, response => response["summary"]!.ToString()
                .EndsWith($"Topic SCHEDULE-STATION-REALTIME-DATA has a warning: the latest row has no {Lacking}", StringComparison.Ordinal));
        (await node.ReadAsync("/health"))["notes"]!.AsArray().Select(note => note!.ToString()).Where(note => note.Contains(Lacking, StringComparison.Ordinal))
            .ShouldHaveSingleItem().ShouldStartWith($"Topic SCHEDULE-STATION-REALTIME-DATA: 1 record had no {Lacking} (S");
    }

    [Fact]
    public async Task A_module_that_fails_for_one_station_is_named_by_cluster_status_and_explained()
    {
        await platform.SendRealtimeAsync("well", "ill");
        var why = await UntilAsync("ill", response => State(response, "modules", "peak") == "fails");
        why["summary"]!.ToString().ShouldMatch("^No module has a result. Module peak failed: .*no model of it");
        Next(why, 0).ShouldBe("analytics modules try peak --station ill");
        var well = await UntilAsync("well", response => State(response, "modules", "peak") == "answers");
        State(well, "modules", "advice").ShouldBe("misses");
        well["summary"]!.ToString().ShouldBe("OK. 1 of 2 modules has results.");
        (await CommandRun.AtAsync(node, "station", "well", "why")).Output.ShouldContain("- The station has no data from SCHEDULE-DEVICE-METER.");
        var status = await CommandRun.AtAsync(node, "cluster", "status");
        status.Lines.ShouldContain(line => line.StartsWith("- node-1: Module peak failed in its last call for station ill. Latest: ")
            && line.Contains("no model of it (") && line.EndsWith("). Run: analytics station ill why"));
        var issue = (await node.ReadAsync("/api/v1/troubles")).AsArray().ShouldHaveSingleItem()!;
        (issue["station"]!.ToString(), issue["of"]!.ToString(), issue["kind"]!.ToString()).ShouldBe(("ill", "peak", "call-error"));
        await platform.ReadAsync(pipeline.Modules["peak"].OutputTopic, 1);
        var results = await CommandRun.AtAsync(node, "results", "peak");
        results.Lines[0].ShouldMatch("Z  ill  failed: .*no model of it \\(StationDiagnosisTests.cs:[0-9]+\\)$");
        results.Lines.ShouldContain("  well  kw 1");
        (await CommandRun.AtAsync(node, "station", "ill", "why")).Lines[0].ShouldBe(why["summary"]!.ToString());
    }

    [Fact]
    public async Task The_reason_that_a_module_gives_for_no_result_is_shown()
    {
        await platform.SendRealtimeAsync("young");
        await UntilAsync("young", response => State(response, "modules", "peak") == "nothing");
        (await CommandRun.AtAsync(node, "station", "young", "why")).Output.ShouldContain("Module peak has no output: too little history");
        (await CommandRun.AtAsync(node, "station", "young")).Output.ShouldContain("too little history");
    }

    [Fact]
    public async Task A_new_station_with_a_lookalike_id_is_reported_once_with_the_other_id()
    {
        await platform.SendRealtimeAsync("CP-1001", "CP-1002");
        await UntilAsync("CP-1002", response => (bool)response["known"]!);
        (await NotesAsync()).ShouldNotContain(note => note.Contains("CP-", StringComparison.Ordinal));
        await platform.SendRealtimeAsync("cp-l0O1");
        await UntilAsync("cp-l0O1", response => (bool)response["known"]!);
        (await NotesAsync()).Where(note => note.Contains("almost the same", StringComparison.Ordinal)).ShouldHaveSingleItem()
            .ShouldBe("Station cp-l0O1 is new, and its id is almost the same as CP-1001. One of the ids may be misspelled. Run: analytics station cp-l0O1 why");
        (await node.ReadAsync("/api/v1/stations/cp-l0O1/why"))["findings"]![0]!["what"]!.ToString()
            .ShouldBe("The station is new, and its id is almost identical to \"CP-1001\". One of the ids may be misspelled.");
        (await node.ReadAsync("/api/v1/stations/CP-1001/why"))["findings"]![0]!["what"]!.ToString()
            .ShouldBe("The new station \"cp-l0O1\" has an almost identical id. Its records may be intended for this station.");

        async Task<IReadOnlyList<string>> NotesAsync() => [.. (await node.ReadAsync("/health"))["notes"]!.AsArray().Select(note => note!.ToString())];
    }

    [Fact]
    public async Task An_unknown_id_gets_the_most_similar_known_id_as_a_suggestion()
    {
        await platform.SendRealtimeAsync("4403001");
        await UntilAsync("4403001", response => (bool)response["known"]!);
        var why = await node.ReadAsync("/api/v1/stations/440301/why");
        why["summary"]!.ToString().ShouldBe("Station \"440301\" was not found. Did you mean \"4403001\"?");
        Next(why, 0).ShouldBe("analytics station 4403001 why");
        (await node.GetAsync("/api/v1/stations/440301")).Body["error"]!.ToString().ShouldBe("Station \"440301\" was not found. Did you mean \"4403001\"?");
        (await node.ReadAsync("/api/v1/station/why?id=quite%20another"))["summary"]!.ToString().ShouldBe("Station \"quite another\" was not found.");
    }

    [Fact]
    public async Task A_new_id_among_known_ids_is_reported_with_the_similar_id()
    {
        static bool IsOfNew(JsonNode? note) => note!.ToString().Contains("new station", StringComparison.Ordinal);
        await platform.SendRealtimeAsync("BER-01", "HAM-02", "MUC-03");
        await UntilAsync("BER-01", response => State(response, "modules", "peak") == "answers");
        (await node.ReadAsync("/health"))["notes"]!.AsArray().Where(IsOfNew).ShouldBeEmpty("all are new in a cluster's first hour");
        // After a restart, the stations in the database are not new.
        await node.DisposeAsync();
        node = new LiveNode(broker, folder.FullName, pipeline, new TestModule("peak", (_, _) => ModuleResult.Nothing),
            new TestModule("advice", (_, _) => ModuleResult.Nothing));
        await node.StartAsync();
        await node.WaitReadyAsync();
        await platform.SendRealtimeAsync("BER-01", "BER-O1");
        var why = await UntilAsync("BER-O1", response => (bool)response["known"]!);
        why["findings"]![0]!["what"]!.ToString()
            .ShouldBe("The station is new, and its id is almost identical to \"BER-01\". One of the ids may be misspelled.");
        Next(why, 0).ShouldBe("analytics station BER-01 why");
        (await node.ReadAsync("/health"))["notes"]!.AsArray().Where(IsOfNew).ShouldHaveSingleItem()!.ToString()
            .ShouldBe("1 new station in the last hour: BER-O1. The id BER-O1 is similar to BER-01.");
        (await node.ReadAsync("/api/v1/stations/BER-01/why"))["findings"]!.AsArray()
            .ShouldNotContain(finding => finding!["what"]!.ToString().StartsWith("The station is new"));
    }

    [Fact]
    public async Task The_diagnosis_of_a_paused_station_shows_how_to_resume_it()
    {
        await platform.SendRealtimeAsync("S2");
        await UntilAsync("S2", response => State(response, "modules", "peak") == "answers");
        (await CommandRun.AtAsync(node, "station", "S2", "pause")).Code.ShouldBe(0);
        var why = await node.ReadAsync("/api/v1/stations/S2/why");
        why["summary"]!.ToString().ShouldBe("The station is paused.");
        Next(why, 0).ShouldBe("analytics station S2 resume");
    }

    [Fact]
    public async Task A_result_keeps_its_time_when_a_later_call_has_none()
    {
        var calls = 0;
        await node.DisposeAsync();
        node = new LiveNode(broker, folder.FullName, pipeline, new TestModule("advice", (_, _) => ModuleResult.Nothing), new TestModule(
            "peak", (_, _) => calls++ == 0 ? ModuleResult.Write(writer => writer.WriteNumber("kw", 1)) : ModuleResult.NoResult("no input")));
        await node.StartAsync();
        await node.WaitReadyAsync();
        await platform.SendRealtimeAsync("S3");
        var first = Peak(await UntilAsync("S3", response => State(response, "modules", "peak") == "answers"));
        await platform.SendRealtimeAsync("S3");
        var later = Peak(await UntilAsync("S3", response => (string?)Peak(response)["why"] == "a later call had no result: no input"));
        ((long)later["time"]!).ShouldBe((long)first["time"]!);

        static JsonNode Peak(JsonNode why) => why["modules"]!.AsArray().Single(module => (string?)module!["module"] == "peak")!;
    }

    private static string Next(JsonNode why, int finding) => why["findings"]![finding]!["next"]!.ToString();

    private static string? State(JsonNode why, string list, string name) =>
        why[list]!.AsArray().FirstOrDefault(line => line![list[..^1]]!.ToString() == name)?["state"]!.ToString();

    private async Task<JsonNode> UntilAsync(string station, Func<JsonNode, bool> condition)
    {
        JsonNode response = new JsonObject();
        await node.WaitUntilAsync($"why of {station}, last {response}",
            async () => condition(response = await node.ReadAsync($"/api/v1/stations/{Uri.EscapeDataString(station)}/why")));
        return response;
    }
}
