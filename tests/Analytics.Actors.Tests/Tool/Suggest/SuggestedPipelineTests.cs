using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Demo.Ocpp;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests the modules and the time zone that <c>config suggest --write</c> adds, and its declarations for the records of common backends.</summary>
[Trait("Tier", "Component")]
public sealed class SuggestedPipelineTests : IDisposable
{
    private readonly LogFiles files = new();

    private string Target => files.PathOf("pipeline.json");

    private PipelineConfiguration Written => PipelineFiles.Valid(File.ReadAllText(Target));

    public void Dispose() => files.Dispose();

    [Fact]
    public async Task A_log_gives_a_pipeline_that_reads_only_its_topic()
    {
        var output = await SuggestAsync(files.Write("steve.log", LogFiles.Lines(LogFiles.Steve, 1)));
        output.ShouldContain("Set \"timeZone\" to \"+01:00\", the zone of the log.");
        Written.TimeZone.Text.ShouldBe("+01:00");
        Written.KafkaTopics.Where(topic => topic.OutputOf is null).Select(topic => topic.Name).ShouldBe(["ocpp-frames"]);
        Written.Modules.Keys.ShouldBe(
            ["reliability", "load_prediction", "evaluation_model", "SOH_model", "customer_mining", "station_guidance"], ignoreOrder: true);

        var shipped = InputFiles.Pipeline(OcppDemo.PipelineFile);
        foreach (var (name, topic) in Written.Topics.Where(topic => topic.Value.OutputOf is null)) topic.Ocpp.ShouldBe(shipped.Topics[name].Ocpp);
        foreach (var (name, module) in Written.Modules)
        {
            Inputs(module).ShouldBe(Inputs(shipped.Modules[name]), ignoreOrder: true, name);
            module.RequiredTopics.ShouldBe(shipped.Modules[name].RequiredTopics, ignoreOrder: true, name);
            Triggers(module).ShouldBe(Triggers(shipped.Modules[name]), ignoreOrder: true, name);
            module.Span.ShouldBe(shipped.Modules[name].Span, name);
        }

        // In the shipped pipeline, some modules read their own results for an upgrade.
        IEnumerable<string> Inputs(ModuleConfiguration module) => module.Topics.Where(Written.Topics.ContainsKey).Except([module.OutputTopic]);

        IEnumerable<string> Triggers(ModuleConfiguration module) => Inputs(module).Where(module.IsTriggeredBy);
    }

    [Theory]
    [InlineData("Heartbeat", false)]
    [InlineData("DataTransfer", true)]
    public async Task A_sample_without_heartbeats_needs_offlineAfter(string action, bool isNeeded)
    {
        string[] frames = ["""[2,"1","StatusNotification",{"connectorId":1,"errorCode":"NoError","status":"Available"}]""", $$"""[2,"2","{{action}}",{}]"""];
        var file = files.Write("frames.jsonl", ((int[])[0, 1, 1, 1, 1]).Select((frame, minute) => JsonSerializer.Serialize(
            new { topic = "frames", timestamp = 1_762_243_200_000 + minute * 60_000, value = new { chargerId = "CP1", message = frames[frame] } })));
        var printed = await CommandRun.RunAsync("config", "suggest", file, "--pipeline", PipelineFiles.Default);
        printed.Output.ShouldContain("\"ocpp\": \"availability\"");
        printed.Output.ShouldContain("\"reliability\": {");
        printed.Output.ShouldContain("\"state\":\"available\",\"since\"");
        printed.Output.ShouldContain("CHARGER-ATTEMPTS gets no transactions");
        foreach (var text in (string[])[printed.Output, await SuggestAsync(file), await File.ReadAllTextAsync(Target)])
            text.Contains("the view needs \"offlineAfter\"", StringComparison.Ordinal).ShouldBe(isNeeded, text);
    }

    [Fact]
    public async Task A_file_with_some_of_the_views_gets_only_the_others()
    {
        await File.WriteAllTextAsync(Target, $$"""
            { "timeZone": "Z", "topics": { {{ChargingDay.Views}} }, "modules": { "load_prediction": { "topics": ["{{ShippedNames.Power}}"] } } }
            """);
        var output = await SuggestAsync(files.Write("steve.log", LogFiles.Lines(LogFiles.Steve)));
        Written.Topics.Values.Select(topic => topic.Ocpp).OfType<OcppView>().ShouldBe(Enum.GetValues<OcppView>(), ignoreOrder: true);
        Written.Modules.Keys.ShouldBe(["load_prediction"]);
        output.ShouldContain("\"reliability\": {");
        output.ShouldNotContain("\"load_prediction\": {");
    }

    [Fact]
    public async Task New_views_follow_the_edited_views_of_the_file()
    {
        var log = files.Write("steve.log", LogFiles.Lines(LogFiles.Steve));
        await SuggestAsync(log);
        var file = JsonNode.Parse(await File.ReadAllTextAsync(Target), documentOptions: new() { CommentHandling = JsonCommentHandling.Skip })!;
        var topics = file["topics"]!.AsObject();
        topics.Remove(ShippedNames.Availability);
        foreach (var (_, view) in topics) view!["station"] = JsonNode.Parse("""{ "lookup": "sites", "by": "charger" }""");
        foreach (var (_, view) in topics) view!["timeZone"] = "+01:00";
        topics.Insert(0, "OTHER-POWER", topics[ShippedNames.Power]!.DeepClone());
        topics["OTHER-POWER"]!.AsObject().Remove("station");
        file["lookups"] = JsonNode.Parse("""{ "sites": { "entries": { "CP1": "depot" } } }""");
        file["modules"] = JsonNode.Parse($$"""{ "evaluation_model": { "topics": ["{{ShippedNames.Power}}"] } }""");
        await File.WriteAllTextAsync(Target, file.ToJsonString());

        var output = await SuggestAsync(log);
        output.ShouldContain($"Added {ShippedNames.Availability} to");
        output.ShouldContain($"Add \"{ShippedNames.Availability}\" to the \"topics\" of evaluation_model");
        Written.Topics[ShippedNames.Availability].Lookup.ShouldNotBeNull();
        (await File.ReadAllTextAsync(Target)).ShouldContain("\"timeZone\": \"+01:00\"");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Every_written_module_runs_on_the_log()
    {
        var log = files.Write("steve.log", LogFiles.Lines(LogFiles.Steve));
        await SuggestAsync(log);
        var run = await CommandRun.RunAsync("trace", "--records", log, "--pipeline", Target, "--advance", "26h");
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldNotContain("has no code");
        var effects = run.Lines.Select(line => JsonNode.Parse(line)!).ToLookup(effect => (string?)effect["event"]);
        effects["call"].Select(call => (string?)call["module"]).Distinct().ShouldBe(Written.Modules.Keys, ignoreOrder: true);
        effects["dead-letter"].ShouldBeEmpty();
        effects["upload"].ShouldNotBeEmpty();
        effects["upload"].SelectMany(upload => upload["value"]!["failed"]?.AsArray() ?? []).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_file_with_modules_gets_no_others()
    {
        await File.WriteAllTextAsync(Target, """{ "topics": { "A": {} }, "modules": { "mine": { "topics": ["A"] } } }""");
        await SuggestAsync(ChargingDay.Input("22-aws-gateway"));
        Written.Modules.Keys.ShouldBe(["mine"]);
    }

    [Theory]
    [InlineData(null, "Z", 0, null, "+00:00", "because the sample shows no local time zone")]
    [InlineData(null, "-05:00", -5, null, "-05:00", "the most frequent local offset")]
    [InlineData(null, "", 8, null, "+08:00", "match the record timestamps")]
    [InlineData(null, "Z", 0, "america/denver", "America/Denver", "as --time-zone specifies")]
    [InlineData("""{ "topics": {}, "modules": {} }""", "+01:00", 1, null, "+01:00", "Set \"timeZone\"")]
    [InlineData("""{ "topics": { "A": {} }, "modules": {} }""", "+01:00", 1, null, "+01:00", "Set \"timeZone\" to \"+01:00\"")]
    [InlineData("""{ "timeZone": "+08:00", "topics": {}, "modules": {} }""", "Z", 0, null, "+08:00", "Kept the \"timeZone\" of the file, \"+08:00\"")]
    [InlineData("""/* { */ { "topics": { "A": { "timeZone": "Z" } }, "timeZone": "+08:00", "modules": {} }""", "Z", 0, "-03:30", "-03:30", "It was \"+08:00\"")]
    public async Task The_time_zone_is_always_reported(string? before, string suffix, int hours, string? option, string zone, string report)
    {
        if (before is not null) await File.WriteAllTextAsync(Target, before);
        var records = Enumerable.Range(0, 12).Select(index => DateTimeOffset.FromUnixTimeSeconds(1_762_243_207 + 11 * index)).Select(time => JsonSerializer.Serialize(
            new { topic = "METERS", timestamp = time.ToUnixTimeMilliseconds(), value = new { stationId = "S1", time = $"{time.AddHours(hours):s}{suffix}", n = 1 } }));
        var output = await SuggestAsync(files.Write("meters.jsonl", records), option is null ? [] : ["--time-zone", option]);
        output.ShouldContain(report);
        Written.TimeZone.Text.ShouldBe(zone);
    }

    [Fact]
    public void Power_samples_replace_a_counter_that_changes_only_hourly()
    {
        var run = new SuggestionRun(Records(ChargingDay.Input("09-counter-updated-hourly")));
        run.Hours("outputPowerPerStationAvg", 4).ShouldBe([4, 9, 2, 4], run.Text);
        run.Text.ShouldContain("The counter lifetimeKwh changes only about every");
    }

    [Theory]
    [InlineData("15-emqx-rule-envelope")]
    [InlineData("16-log-files")]
    [InlineData("20-maeve-envelope")]
    [InlineData("23-log-lines-from-a-shipper")]
    public void The_records_of_a_backend_give_working_views(string sample) => ShouldGiveTheSampleMorning(ChargingDay.Input(sample));

    [Theory]
    [InlineData(LogFiles.Python)]
    [InlineData("INFO:ocpp:CP1: @python @frame")]
    public void Shipped_lines_of_the_Python_library_give_working_views(string layout) => ShouldGiveTheSampleMorning(files.Write("lines.jsonl",
        LogFiles.Lines(layout).Prepend("connection open").Select(line => JsonSerializer.Serialize(new { topic = "logs", value = new { log = $"{line}\n" } }))));

    [Theory]
    [InlineData(LogFiles.Python, "Garage 1")]
    [InlineData("INFO:ocpp:CP1: @python @frame", "0a:1B:2c:3D:4e:5F")]
    public void Shipped_lines_keep_the_whole_charger_id(string layout, string charger)
    {
        var lines = LogFiles.Lines(layout.Replace("CP1", charger, StringComparison.Ordinal));
        var file = files.Write("lines.jsonl", lines.Select(line => JsonSerializer.Serialize(new { topic = "logs", value = new { log = line } })));
        new ChargingDay(SuggestedTopic.Of("logs", Records(file), LocalClock.Utc).Text, file).Hours.First().ShouldBe($"{charger} 08:00 4");
    }

    [Theory]
    [InlineData("note", "energy_kwh", 20, "")]
    [InlineData("note", "code", 20, "")]
    [InlineData("message", "energy_kwh", 20, "")]
    [InlineData("message", "code", 20, "Received")]
    [InlineData("origin", "energy_kwh", 1, "Received")]
    public void A_table_that_quotes_log_lines_gets_no_views(string column, string measure, int step, string direction)
    {
        var lines = LogFiles.Lines(LogFiles.Steve).Where(line => line.Contains(direction, StringComparison.Ordinal)).ToList();
        var records = Enumerable.Range(0, 100).Select(index => new RecordedLine(index + 1, "rows", JsonSerializer.SerializeToUtf8Bytes(
            new JsonObject { ["stationId"] = $"S{index % 3}", [measure] = index, [column] = index % step == 0 ? lines[index / step % lines.Count] : "ok" })));
        SuggestedTopic.Of("rows", [.. records], LocalClock.Utc).Text.ShouldNotContain("\"ocpp\"");
    }

    [Theory]
    [InlineData("message", "connection open")]
    [InlineData("entry", "[DEBUG] 2025-11-04 08:00:00,000 HikariPool - Pool stats")]
    public void Most_shipped_lines_may_have_no_frame(string field, string other) => ShouldGiveTheSampleMorning(files.Write("lines.jsonl",
        LogFiles.Lines(LogFiles.Steve).SelectMany(Enumerable.Repeat(other, 30).Append)
            .Select(line => JsonSerializer.Serialize(new { topic = "logs", value = new JsonObject { ["host"] = "a", [field] = line } }))));

    [Theory]
    [InlineData(10)]
    [InlineData(int.MaxValue)]
    public void Shipped_lines_of_an_older_SteVe_give_working_views(int linesBeforeUpgrade) => ShouldGiveTheSampleMorning(files.Write("lines.jsonl",
        LogFiles.Lines(LogFiles.Steve.Replace("@steve", "@steve message", StringComparison.Ordinal)).Take(linesBeforeUpgrade)
            .Concat(LogFiles.Lines(LogFiles.Steve).Skip(linesBeforeUpgrade))
            .Select(line => JsonSerializer.Serialize(new { topic = "logs", value = new { message = line } }))));

    [Fact]
    public void The_MQTT_topic_names_the_charger_of_a_result_that_the_backend_publishes() => ShouldGiveTheSampleMorning(files.Write("rule.jsonl",
        Records(ChargingDay.Input("21-emqx-gateway-message")).Select(record =>
        {
            var message = JsonNode.Parse(record.Value)!;
            var isCall = (int)message["MessageTypeId"]! == 2;
            var value = new { clientid = isCall ? "CP1" : "backend", topic = isCall ? "ocpp/cp/CP1" : "ocpp/cs/CP1", payload = message.ToJsonString() };
            return JsonSerializer.Serialize(new { topic = "rule", timestamp = record.TimestampMs, value });
        })));

    private static void ShouldGiveTheSampleMorning(string file)
    {
        var records = Records(file);
        new ChargingDay(SuggestedTopic.Of(records[0].Topic!, records, LocalClock.Utc).Text, file).ShouldBeTheSampleMorning();
    }

    private static List<RecordedLine> Records(string file)
    {
        using var input = File.OpenRead(file);
        return [.. new RecordedLines(file).Read(input)];
    }

    private async Task<string> SuggestAsync(string file, params string[] options)
    {
        var run = await CommandRun.RunAsync(["config", "suggest", file, "--write", Target, "--pipeline", PipelineFiles.Default, .. options]);
        run.Code.ShouldBe(0, run.Error);
        return run.Output;
    }
}
