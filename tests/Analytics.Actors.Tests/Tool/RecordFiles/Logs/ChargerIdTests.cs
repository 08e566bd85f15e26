using System.Text.Json.Nodes;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Ocpp;
using static Analytics.Actors.Tests.Tool.RecordFiles.Logs.LogFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Tests how the reader of logs finds the chargers, and that it never merges them in silence.</summary>
[Trait("Suite", "tools")]
public sealed class ChargerIdTests : IDisposable
{
    private const string Time = "@(yyyy-MM-dd HH:mm:ss)";

    private readonly LogFiles files = new();
    private readonly StringWriter messages = new();

    public static TheoryData<string, string> Layouts => new()
    {
        { $"{Time} [qtp1-@row] [chargeBoxId=@id, sessionId=@session] @steve: @frame", "Garage 1,a:b,7" },
        { $"{Time} TRACE @python @id: @frame", "charger,CP2" },
        { $"{Time} [pool-1-thread-@thread] @id @steve @frame", "garage,carport" },
        { $"{Time} [@thread] @id @steve @frame", "1001,1002,1003" },
        { $"{Time} | @id | @steve | @frame", "North 1,South 1,North 2" },
        { $"{Time} [@id] ocppj: @python @frame", "CP1,CP2" },
        { $"{Time} INFO station=depot @id: @python @frame", "CP1,CP2" },
        { $"{Time} [@id] @steve from 10.0.0.5: @frame", "CP1,CP2" },
        { $"{Time} @session @id <- @frame", "CP1,CP2" },
        { $"{Time} @steve @frame (@id)", "0a:1B:2c:3D:4e:5F,0a:1B:2c:3D:4e:60" },
        { $"ts=@unix level=info device=@id conn=@session msg=\"@escaped\"", "CP1,CP2" },
    };

    public void Dispose()
    {
        files.Dispose();
        messages.Dispose();
    }

    [Theory, MemberData(nameof(Layouts))]
    public void Each_charger_gets_its_frames(string layout, string ids)
    {
        var chargers = Read(files.Write("l", Fleet(layout, ids.Split(',')))).ToLookup(record => Text(record.Key));
        chargers.Select(charger => charger.Key).ShouldBe(ids.Split(','), messages.ToString());
        foreach (var charger in chargers) ShouldBeTheFrames(charger, charger.Key);
    }

    [Theory, MemberData(nameof(Layouts))]
    public async Task The_suggested_pattern_finds_the_same_chargers(string layout, string ids)
    {
        var lines = Fleet(layout, ids.Split(','));
        var run = await CommandRun.RunAsync("config", "suggest", files.Write("l", lines), "--write", files.PathOf("p.json"));
        run.Code.ShouldBe(0, run.Error);
        var format = ConfigurationFile.ReadPipeline(files.PathOf("p.json")).Configuration!.Sources["ocpp-frames"].Readers.Single().Entries;
        var pattern = format.ShouldBeOfType<OcppLogFormat>().Pattern.ShouldNotBeNull();
        lines.Select(line => pattern.Read(LogEntry.Find(line, out _).Single())).ShouldBe(Frames.SelectMany(_ => ids.Split(',')), pattern.Text);
    }

    [Theory]
    [InlineData("[MO] @python: @frame")]
    [InlineData($"{Time} @python String @frame [@row bytes]")]
    [InlineData($"{Time} [pool-1-thread-@thread] @steve @frame")]
    [InlineData($"{Time} session @session @steve @frame")]
    [InlineData($"{Time} INFO (MainThread) [ocpp] : @python @frame")]
    public void A_log_without_ids_is_named_after_its_file(string layout) =>
        Read(files.Write("garage-2025-11-04.log.1", Fleet(layout, ""))).ShouldAllBe(record => Text(record.Key) == "garage");

    [Fact]
    public void A_rare_charger_is_found_in_a_long_log()
    {
        var lines = Enumerable.Range(0, 9_000).Select(index => $"{(index is 7_003 or 7_011 ? "carport" : "garage")} > [2,\"{index}\",\"Heartbeat\",{{}}]");
        Read(files.Write("l", lines)).Count(record => Text(record.Key) == "carport").ShouldBe(2);
    }

    [Fact]
    public void A_result_without_an_id_belongs_to_the_charger_of_its_call()
    {
        var lines = Lines($"{Time} @python @frame").Select(line => line.Replace("receive message", "received from CP1:", StringComparison.Ordinal));
        ShouldBeTheFrames(Read(files.Write("l", lines)));
    }

    [Fact]
    public void Results_with_one_message_id_go_to_their_calls_in_order_with_a_warning()
    {
        var lines = Fleet($"{Time} @python @id: @frame", "CP1", "CP2")
            .Select(line => line.Contains(" send ", StringComparison.Ordinal) ? $"{line[..24]} {line[line.IndexOf('[', 0)..]}" : line)
            .Select(line => line.Replace("receive message", "recv", StringComparison.Ordinal));
        foreach (var charger in Read(files.Write("l", lines)).GroupBy(record => Text(record.Key))) ShouldBeTheFrames(charger, charger.Key);
        messages.ToString().ShouldContain("several chargers used one message id at once");
    }

    [Fact]
    public void A_word_that_may_name_the_program_gives_a_warning_if_files_or_other_words_differ()
    {
        foreach (var name in (string[])["CP1", "CP2"]) files.Write($"logs/{name}.log", Lines($"{Time} agent: @python @frame"));
        Read(files.PathOf("logs"));
        messages.ToString().ShouldContain("\"agent\" is read as one charger in files with different names");
        var lines = Lines($"{Time} [CP1] @steve blob: @frame")
            .Select((line, index) => index < 16 ? line : line.Replace("CP1", "CP2", StringComparison.Ordinal));
        Read(files.Write("l", lines));
        messages.ToString().ShouldContain("\"CP1\" and \"CP2\" may identify different chargers");
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    public async Task The_entries_of_a_json_list_keep_their_own_fields(string space)
    {
        var entries = Fleet($$"""{{{space}}"time":"{{Time}}",{{space}}"message":"recv @escaped",{{space}}"chargePointId":"@id"{{space}}}""", "A", "B");
        var file = files.Write("l.json", [$"[{space}{string.Join($",{space}", entries.Where((_, index) => index % 2 == 0 || index < 4))}{space}]"]);
        var run = await CommandRun.RunAsync("report", "--json", "--records", file);
        run.Code.ShouldBe(0, run.Error);
        JsonNode.Parse(run.Output)!["guns"]!.AsArray().Where(gun => (double)gun!["energyKwh"]! > 0)
            .Select(gun => $"{gun!["station"]} {gun["energyKwh"]}").ShouldBe(["A 19"]);
    }

    [Theory]
    [InlineData("chargeBoxId=CP1 Heartbeat @frame", "chargeBoxId=CP2 Authorize @frame")]
    [InlineData("CP1: @python @frame", """{"host":"h","message":"CP2: @python @escaped"}""")]
    public void A_suggested_pattern_does_not_depend_on_other_words_of_its_sample(string sample, string later)
    {
        var text = PatternSuggestion.Of(Lines(sample).Select(line => new LoggedFrame(0, "", LogEntry.Find(line, out _)[0], "CP1")));
        ChargerPattern.TryParse(text!, out var pattern, out _).ShouldBeTrue();
        Lines(later).ShouldAllBe(line => Read(pattern, line) == "CP2", text);
    }

    [Theory]
    [InlineData("22-aws-gateway", "\"format\": \"aws\"")]
    [InlineData("23-log-lines-from-a-shipper", "\"transform\": \"let $frame = split(value.message, '] Received: ', `1`)[1] "
        + "|| split(value.message, '] Sending: ', `1`)[1] in $frame && {charger: 'CP1', frame: $frame}\"")]
    public async Task Suggest_completes_views_that_read_the_sample_in_another_way(string sample, string reading)
    {
        var file = files.Write("p.json", [$$"""{ "sources": { "ocpp-frames": { {{reading}} } }, "topics": { {{ChargingDay.Views}} }, "modules": {} }"""]);
        var run = await CommandRun.RunAsync("config", "suggest", ChargingDay.Input(sample), "--write", file);
        run.Code.ShouldBe(0, run.Error);
        ConfigurationFile.ReadPipeline(file).Configuration!.Sources["ocpp-frames"].Readers.ShouldHaveSingleItem().Views.Count.ShouldBe(6);
    }

    [Fact]
    public void A_topic_with_frames_and_a_few_log_lines_gets_the_format_log()
    {
        var frames = Enumerable.Repeat(Read(files.Write("l", Lines(Steve))), 5).SelectMany(records => records);
        var line = new RecordedLine(1, "ocpp-frames", System.Text.Encoding.UTF8.GetBytes(Lines(Steve).First()));
        var text = SuggestedTopic.Of("ocpp-frames", [line, .. frames], LocalClock.Utc).Sections;
        text.ShouldContain("\"chargerPattern\": \"chargeBoxId=([^,]+),\"");
        text.ShouldContain("rejects 0 of");
    }

    [Fact]
    public async Task The_advice_for_a_log_considers_more_than_its_latest_frames()
    {
        var run = await CommandRun.RunAsync("config", "suggest", files.Write("l", Lines(Steve)), "--limit", "1");
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldNotContain("gets no");
    }

    [Fact]
    public void Debug_lines_without_an_id_are_skipped_with_a_warning()
    {
        var lines = Lines($"{Time} DEBUG [websockets.server] < TEXT '@frame' [40 bytes]\n{Python}");
        ShouldBeTheFrames(Read(files.Write("l", lines)));
        messages.ToString().ShouldContain($"name no charger were skipped: {Frames.Count}, first in line 1.");
    }

    [Theory]
    [InlineData("{0}")]
    [InlineData("app-1 | {0}")]
    public void Several_serial_numbers_without_ids_are_refused_unless_the_user_names_the_charger(string layout)
    {
        var file = files.Write("l.log", ["Started", .. ((string[])["S1", "S2"]).Select(serial => layout.Replace(
            "{0}", $$"""[2,"1","BootNotification",{"chargePointModel":"M","chargePointSerialNumber":"{{serial}}"}]""", StringComparison.Ordinal))]);
        Should.Throw<BadArgumentsException>(() => Read(file)).Message.ShouldContain("several devices, \"S1\" and \"S2\"");
        LogFiles.Read(new FileSettings { Error = messages, Charger = "A" }, file).Select(record => Text(record.Key)).ShouldBe(["A", "A"]);
        messages.ToString().ShouldContain("They count as one charger.");
    }

    [Fact]
    public async Task Concurrent_connections_without_ids_give_a_warning_in_the_report()
    {
        var file = files.Write("l", Fleet($"{Time} @id @steve @frame", "10.0.0.1", "10.0.0.2"));
        var run = await CommandRun.RunAsync("report", "--json", "--records", file);
        JsonNode.Parse(run.Output)!["warnings"]!.ToJsonString().ShouldContain("uncertain-chargers");
        run = await CommandRun.RunAsync("report", "--json", "--records", file, "--charger-pattern", @" (?P<id>10\.[0-9.]+) ");
        JsonNode.Parse(run.Output)!["guns"]!.AsArray().Select(gun => $"{gun!["station"]} {gun["energyKwh"]}").ShouldBe(["10.0.0.1 19", "10.0.0.2 19"]);
    }

    [Fact]
    public void A_column_with_an_unknown_name_identifies_the_chargers_of_a_table()
    {
        var rows = Fleet("@unix,@steve,@id,\"@cell\"", "Nord", "Süd").Prepend("time,Richtung,Ladepunkt,Nachricht");
        Read(files.Write("t.csv", rows)).CountBy(record => Text(record.Key)).Select(charger => charger.Value).ShouldBe([Frames.Count, Frames.Count]);
        messages.ToString().ShouldContain("are read as different chargers");
    }

    [Theory]
    [InlineData("--charger A would merge the chargers \"CP1\" and \"CP2\"", "--charger", "A")]
    [InlineData("finds no charger id in", "--charger-pattern", "id=(.+)")]
    [InlineData("must be a regular expression", "--charger-pattern", "(")]
    [InlineData("must not have lookarounds", "--charger-pattern", "(?<=x)y")]
    [InlineData("cannot be combined", "--charger-pattern", "x", "--charger", "A")]
    [InlineData("it is empty", "--charger", " ")]
    public async Task A_wrong_option_is_refused(string message, params string[] options)
    {
        var run = await CommandRun.RunAsync(["report", "--records", files.Write("l", Fleet($"{Time} @id: @python @frame", "CP1", "CP2")), .. options]);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(message);
    }

    [Theory]
    [InlineData("l.log", "@frame")]
    [InlineData("l.json", """{"level":"debug","msg":"@python CP1: @escaped","time":"@(yyyy-MM-ddTHH:mm:ss)Z"}""")]
    [InlineData("l.log", """{"ts":"@(yyyy-MM-ddTHH:mm:ss)Z","note":"delivered: b'@escaped'"}""")]
    [InlineData("l.log", "{main} @python @frame")]
    [InlineData("l.csv", $"{Time},CP1,@frame")]
    public async Task A_file_of_frames_gets_no_error_about_json_or_csv(string name, string layout)
    {
        var run = await CommandRun.RunAsync("report", "--json", "--records", files.Write(name, Lines(layout)));
        run.Code.ShouldBe(0, run.Error);
        ((double)JsonNode.Parse(run.Output)!["guns"]!.AsArray().Single()!["energyKwh"]!).ShouldBe(19);
    }

    // All chargers send the same frames at the same times. A call and its result share their thread, and sessions change twice.
    private static List<string> Fleet(string layout, params string[] ids) =>
    [
        .. from line in Lines(layout).Index()
           from id in ids.Index()
           select line.Item.Replace("@id", id.Item, StringComparison.Ordinal)
               .Replace("@thread", $"{((line.Index / 2) + id.Index) % 5}", StringComparison.Ordinal)
               .Replace("@session", $"0a1b2c3d-{id.Index}{line.Index / 10}", StringComparison.Ordinal),
    ];

    private static string? Read(ChargerPattern pattern, string line) => pattern.Read(LogEntry.Find(line, out _)[0]);

    private List<RecordedLine> Read(string file) => LogFiles.Read(new FileSettings { Error = messages }, file);
}
