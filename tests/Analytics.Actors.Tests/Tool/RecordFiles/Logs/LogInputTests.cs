using System.Globalization;
using System.IO.Compression;
using System.Text;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;
using static Analytics.Actors.Tests.Tool.RecordFiles.Logs.LogFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Tests which records the logs of OCPP backends and tables of frames give.</summary>
public sealed class LogInputTests : IDisposable
{
    private readonly LogFiles files = new();
    private readonly StringWriter messages = new();

    public void Dispose()
    {
        files.Dispose();
        messages.Dispose();
    }

    [Theory]
    [InlineData(LogFiles.Steve, 0)]
    [InlineData("@(yyyy-MM-dd HH:mm:ss) INFO  WebSocketLogger:27 - [chargeBoxId=CP1, sessionId=7] @steve: @frame", 5.75)]
    [InlineData("[INFO\t]\t@(yyyy-MM-dd\tHH:mm:ss,fff)\tWebSocketLogger\t-\t[chargeBoxId=CP1,\tsessionId=7]\t@steve:\t@frame\t\t", -3)]
    [InlineData("app-1  | @(yyyy-MM-ddTHH:mm:ss.fff)+02:00  INFO 1 --- [qtp] d.r.WebSocketLogger : [chargeBoxId=CP1, sessionId=7] @steve: @frame\r", 2)]
    [InlineData("[INFO ] @(yyyy-MM-dd HH:mm:ss,fff) Sender - [chargeBoxId=CP1, sessionId=7] @steve message: @frame", 1)]
    [InlineData(LogFiles.Python, 1)]
    [InlineData("\u001b[32m" + LogFiles.Python + "\u001b[0m", -8)]
    [InlineData("@(yyyy-MM-dd HH:mm:ss,fff) - ocpp - INFO - CP1: @python @frame", 13)]
    [InlineData("@(yyyy-MM-dd HH:mm:ss,fff):INFO:ocpp:CP1: @python b'@frame'", 0)]
    [InlineData("[@(dd/MMM/yyyy HH:mm:ss)] INFO [ocpp.route_message:238] \u001b[1mCP1\u001b[0m: @python @frame (charge_point.py:238)", 9.5)]
    [InlineData("@(yyyy-MM-ddTHH:mm:ss)-0400 host python[7]: INFO|CP1: @python @frame", -4)]
    [InlineData("@(yyyy-MM-ddTHH:mm:ss.fff)000000Z 2001-01-01 00:00:00 INFO CP1: @python @frame", 0)]
    [InlineData("[ocpp  ] TRACE @(yyyy/MM/dd HH:mm:ss) @python CP1: @frame", 2)]
    [InlineData("time=\"@(yyyy-MM-ddTHH:mm:ss)+01:00\" level=debug msg=\"@steve JSON message from CP1: @escaped\" logger=ocppj", 1)]
    [InlineData("@(MMM d HH:mm:ss) raspberrypi csms[712]: CP1 -> @frame", -6)]
    [InlineData("I@(MMdd HH:mm:ss.ffffff)   712 server.go:88] charger=CP1 @frame", 1)]
    [InlineData("@(MM-dd HH:mm:ss.fff) D/OCPP: [CP1] @steve @frame", 8)]
    [InlineData("@(HH:mm:ss.fff) | CP1 | @steve | @frame", 13)]
    [InlineData("@(dd/MM/yy HH:mm:ss)\tCP1\t@frame", 1)]
    [InlineData("@(yy-MM-dd HH:mm:ss),CP1,@frame", 1)]
    [InlineData("@(MM/dd/yyyy h:mm:ss tt) CP1 @repr", -5)]
    [InlineData("[@(yyyy-MM-ddTHH:mm:ss:fff)] [msg-in] [CP1] @frame", 0)]
    [InlineData("10.0.0.7 [@(dd/MMM/yyyy:HH:mm:ss) +0530] @frame station=CP1", 5.5)]
    [InlineData("@(ddd MMM dd HH:mm:ss) CET @(yyyy) CP1 @frame", 1)]
    [InlineData("@(dd/MM/yyyy, hh:mm:ss)\u202F@(tt) CP1: @python @frame", 3)]
    [InlineData("[@unix] cs/in/CP1 @frame", 0)]
    [InlineData("@(yyyyMMddTHHmmss)Z CP1 @frame", 0)]
    [InlineData("@(MMM dd, yyyy h:mm:ss tt) eu.example.Server onMessage\nINFO: CP1 @steve @frame", 1)]
    [InlineData("@(yyyy-MM-ddTHH:mm:ss.fff)Z: CP1>CentralSystem\n@pretty\n", 0)]
    public void A_line_gives_the_frame_with_its_charger_and_its_time_in_utc(string layout, double hours) =>
        ShouldBeTheFrames(Read(files.Write("backend.log", LogFiles.Lines(layout, hours))));

    [Theory]
    [InlineData("timestamp,id,action,msg", "@(yyyy-MM-ddTHH:mm:ss.fff)Z,CP1,,\"@cell\"", 0)]
    [InlineData("id;Message;Charge Point ID;created_at", "@row;@frame;CP1;@(dd.MM.yyyy HH:mm:ss)", 1)]
    [InlineData("ts\traw\tstationId\tconnectorId", "@unix\t@frame\tCP1\t1", 0)]
    [InlineData("day,ocpp_identity,charger_name,data,logged", "@(yyyy-MM-dd),x,CP1,\"@cell\",@(yyyy-MM-dd HH:mm:ss)+01", 1)]
    [InlineData("ts,evse_id,identity,frame", "@unix,1,CP1,\"@cell\"", 0)]
    [InlineData("ts,evse_id,ocpp_id,frame", "@unix,1,CP1,\"@cell\"", 0)]
    [InlineData("ts,from_charger,station_id,frame", "@unix,true,CP1,\"@cell\"", 0)]
    [InlineData("Time,Line", "@(yyyy-MM-dd HH:mm:ss),\"INFO:ocpp:CP1: @python @cell\"", -5)]
    [InlineData("Date,Clock,Charger,Frame", "@(dd.MM.yyyy),@(HH:mm:ss),CP1,\"@cell\"", 1)]
    [InlineData("ts,charger,frame,copy", "@unix,CP1,\"@cell\",\"@cell\"", 0)]
    public void A_row_gives_the_frame_with_its_charger_and_its_time_in_utc(string header, string layout, double hours) =>
        ShouldBeTheFrames(Read(files.Write("export", LogFiles.Lines(layout, hours).Prepend(header))));

    [Fact]
    public void Rows_are_sorted_by_time_and_rows_without_a_frame_are_counted()
    {
        var rows = LogFiles.Lines("@unix,CP1,\"@cell\"").Reverse().Append("1762243200000,CP1,connected").Prepend("time,charger,frame");
        Read(files.Write("newest-first.csv", rows)).Select(record => Text(record.Value)).ShouldBe(LogFiles.Frames.Select(entry => entry.Frame));
        messages.ToString().ShouldContain("with the charger id in \"charger\" and the time in \"time\". Rows without a frame were skipped: 1.");
    }

    [Theory]
    [InlineData("id", "@row")]
    [InlineData("name", "@steve")]
    [InlineData("evse_id", "1")]
    public void Another_column_is_not_taken_for_the_charger(string name, string cell) =>
        Read(files.Write("t.csv", LogFiles.Lines($"{cell},\"@cell\"").Prepend($"{name},frame"))).ShouldAllBe(record => Text(record.Key) == "t");

    [Theory]
    [InlineData("code", "[2,\"9\",\"Heartbeat\",{}]", 1)]
    [InlineData("code", "S1: receive message [2,\"9\",\"Heartbeat\",{}]", 1)]
    [InlineData("energy_kwh", "[2,\"9\",\"StopTransaction\",{}]", 4)]
    public void A_table_that_quotes_calls_is_not_a_log(string column, string note, int noteCount)
    {
        var rows = Enumerable.Range(0, 4).Select(index => $"S1\t2025-11-04 0{index}:00:00\t5\t{(index < noteCount ? note : "ok")}");
        using var file = InputFile.Open(files.Write("t.tsv", rows.Prepend($"station_id\ttime\t{column}\tnote")), null);
        file.Format().ShouldBe(FileFormat.Csv);
        FileRecords.FramesOf(file, FileFormat.Csv, new FileSettings()).ShouldBeNull();
    }

    [Theory]
    [InlineData("INFO:ocpp:CP_1", "CP_1")]
    [InlineData("INFO:ocpp:Garage 1", "Garage 1")]
    [InlineData("INFO:ocpp:238 CP1", "CP1")]
    [InlineData("- ocpp - INFO - Garage 1", "Garage 1")]
    [InlineData("- ocpp - INFO - route_message - CP1", "CP1")]
    [InlineData("CP-1.a", "CP-1.a")]
    [InlineData("INFO:ocpp:0a:1B:2c:3D:4e:5F", "0a:1B:2c:3D:4e:5F")]
    [InlineData("INFO (MainThread) [ocpp] Garage left", "Garage left")]
    [InlineData("INFO [ocpp]充电桩1 ", "充电桩1")]
    public void The_charger_id_is_separated_from_the_prefix(string prefix, string charger) =>
        Text(Read(files.Write("l", [$"{prefix}: receive message [2,\"1\",\"Heartbeat\",{{}}]"])).ShouldHaveSingleItem().Key).ShouldBe(charger);

    [Fact]
    public void Other_lines_are_skipped_and_counted_in_a_gzip_file_with_invalid_bytes()
    {
        string[] others =
        [
            "[WARN ] 2025-11-04 08:00:00,000 WebSocketLogger - [chargeBoxId=CP1, sessionId=7] Attempted to send to closed session: [3,\"1\",{}]",
            "java.io.IOException: closed", "\tat org.eclipse.jetty.Server.run(Server.java:1)", "{\"not\": \"a frame\"}",
        ];
        var lines = Enumerable.Repeat(others, 300).SelectMany(block => block).Concat(LogFiles.Lines(LogFiles.Steve).SelectMany(others.Prepend));
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
            gzip.Write([0, 0, 0, 0xFF, (byte)'x', (byte)'\n', .. Encoding.UTF8.GetBytes(string.Join('\n', lines))]);
        ShouldBeTheFrames(Read(files.Write("steve-2025-11-04.log.gz", packed.ToArray())));
        var skipped = 1 + others.Length * (300 + LogFiles.Frames.Count);
        messages.ToString().ShouldContain(FormattableString.Invariant($"OCPP frames. Lines without a frame were skipped: {skipped:N0}."));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    public void A_warning_about_a_row_is_printed_once_within_and_after_the_sample(int copies)
    {
        var rows = Enumerable.Repeat(LogFiles.Lines("@unix,CP1,\"@cell\""), copies).SelectMany(copy => copy);
        Read(files.Write("t.csv", ["time,charger,frame", .. rows, "1762243200000,CP1,\"open", "1762243200000,CP1,closed\""]));
        messages.ToString().Split("has a quoted value").Length.ShouldBe(2, messages.ToString());
    }

    [Theory]
    [InlineData("\r")]
    [InlineData("\r\n")]
    public void A_carriage_return_ends_a_line(string lineEnd)
    {
        var records = Read(files.Write("out.txt", Encoding.UTF8.GetBytes(string.Join(lineEnd, LogFiles.Lines(LogFiles.Python)))));
        ShouldBeTheFrames(records);
        records.Max(record => record.Line).ShouldBe(LogFiles.Frames.Count);
    }

    [Fact]
    public void A_log_in_utf16_is_read() =>
        ShouldBeTheFrames(Read(files.Write("out.txt", Encoding.Unicode.GetBytes($"\uFEFF{string.Join("\r\n", LogFiles.Lines(LogFiles.Python))}"))));

    [Fact]
    public void A_frame_may_span_lines_and_a_truncated_frame_does_not_take_the_next_entry()
    {
        var records = Read(files.Write("l", [
            "}]", "A: receive message [", "2,", "\"1\", \"DataTransfer\",", "{\"data\": [", "[\"]\\\"\"]", "]}", "] trailing",
            "A: receive message [2,\"2\",\"MeterValues\",{\"conn", "[INFO ] other", "2025-11-04 other", "A: send [3,\"2\",{", "B: send [3,\"3\",{\"t\":\"C: send [3,\"}]",
        ]));
        records.Select(record => $"{record.Line} {Text(record.Key)} {Text(record.Value).Replace("\n", "", StringComparison.Ordinal)}").ShouldBe(
        [
            """2 A [2,"1", "DataTransfer",{"data": [["]\""]]}]""", """9 A [2,"2","MeterValues",{"conn""", """12 A [3,"2",{""", """13 B [3,"3",{"t":"C: send [3,"}]""",
        ]);
        messages.ToString().ShouldContain("skipped: 3.");
    }

    [Theory]
    [InlineData(true, null, "+02:00, as the currentTime in the backend's results shows.")]
    [InlineData(true, "Europe/Helsinki", "Europe/Helsinki, as the currentTime")]
    [InlineData(true, "-05:00", "+02:00, as the currentTime in the backend's results shows. --time-zone differs")]
    [InlineData(false, "+02:00", "+02:00, as --time-zone specifies.")]
    public void Neither_a_wrong_charger_clock_nor_the_pipeline_decides_the_zone(bool hasResults, string? option, string reason)
    {
        var lines = LogFiles.Lines(LogFiles.Python, 2).Select(line => line.Replace("\"timestamp\":\"2025-11-04T0", "\"timestamp\":\"2025-11-04T1", StringComparison.Ordinal))
            .Select(line => hasResults ? line : line.Replace("currentTime", "other", StringComparison.Ordinal));
        LocalClock.TryParse(option ?? "Z", out var zone).ShouldBeTrue();
        Read(files.Write("l", lines), option is null ? null : zone).Select(record => record.TimestampMs).ShouldBe(LogFiles.Frames.Select(entry => (long?)Ms(entry.Time)));
        messages.ToString().ShouldContain($"are read in {reason}");
    }

    [Fact]
    public void Without_results_the_chargers_show_the_zone_and_without_any_time_the_pipeline_does()
    {
        var calls = LogFiles.Lines(LogFiles.Python, -7).Where(line => !line.Contains("currentTime", StringComparison.Ordinal)).ToList();
        Read(files.Write("calls", calls))[0].TimestampMs.ShouldBe(Ms(LogFiles.Frames[0].Time));
        messages.ToString().ShouldContain("are read in -07:00, which fits the times in the frames best. If that is wrong, pass --time-zone.");
        Read(files.Write("heartbeat", calls.Take(1)))[0].TimestampMs.ShouldBe(Ms(LogFiles.Frames[0].Time.AddHours(-7 - 8)));
        messages.ToString().ShouldContain("are read in +08:00, the time zone of the pipeline");
    }

    // Only the first line has the time of the backend, and half of the later lines have no time in their frame.
    [Theory]
    [InlineData("Europe/Berlin", "2025-10-25T20:00:00")]
    [InlineData("America/Denver", "2025-03-09T03:00:00")]
    [InlineData("Australia/Sydney", "2025-04-05T10:00:00")]
    public void A_log_may_span_a_change_of_daylight_saving_time(string name, string start)
    {
        LocalClock.TryParse(name, out var zone).ShouldBeTrue();
        var times = Enumerable.Range(0, 100).Select(index => DateTime.Parse(start, CultureInfo.InvariantCulture).AddMinutes(7 * index)).ToList();
        var lines = times.Select((time, index) => FormattableString.Invariant($"{time.AddMilliseconds(zone.OffsetAt(Ms(time))):s} CP1: send ") + (
            index == 0 ? $$"""[3,"1",{"currentTime":"{{time:s}}Z"}]"""
            : index % 2 == 0 ? """[3,"1",{}]"""
            : $$"""[2,"1","StatusNotification",{"timestamp":"{{time:s}}Z"}]"""));
        Read(files.Write("l", lines)).Select(record => record.TimestampMs).ShouldBe(times.Select(time => (long?)Ms(time)));
    }

    [Fact]
    public void An_ambiguous_date_needs_its_order_if_no_frame_has_a_time()
    {
        var file = files.Write("l", ["11/04/2025 08:00:00 CP1: send [3,\"1\",{}]"]);
        Should.Throw<BadArgumentsException>(() => Read(file)).Message.ShouldContain("--date-order");
        Read(file, LocalClock.Utc, isDayFirst: false)[0].TimestampMs.ShouldBe(Ms(new DateTime(2025, 11, 4, 8, 0, 0, DateTimeKind.Utc)));
    }

    [Theory]
    [InlineData("MMM dd HH:mm:ss", "2027-12-31T20:00:00")]
    [InlineData("MMM dd HH:mm:ss", "2024-02-28T20:00:00")]
    [InlineData("HH:mm:ss", "2025-12-31T20:00:00")]
    public void A_time_without_a_year_or_a_date_continues_after_midnight(string notation, string start)
    {
        var times = Enumerable.Range(0, 40).Select(index => DateTime.Parse(start, CultureInfo.InvariantCulture).AddMinutes(50 * index)).ToList();
        var lines = times.Select((time, index) => $"{time.AddHours(1).ToString(notation, CultureInfo.InvariantCulture)} CP1: send "
            + (index == 8 ? $$"""[3,"1",{"currentTime":"{{time:s}}Z"}]""" : """[3,"1",{}]"""));
        Read(files.Write("l", lines)).Select(record => record.TimestampMs).ShouldBe(times.Select(time => (long?)Ms(time)));
    }

    [Theory]
    [InlineData("started", "2025-11-04T08:0N:00Z chargePointId=CPN\n  Request: [2,\"1\",\"Heartbeat\",{}]\n  Response: [3,\"1\",{}]")]
    [InlineData("started", "2025-11-04T08:0N:00Z CPN: recv [2,\"1\",\"Heartbeat\",{}] answered with [3,\"1\",{}]")]
    [InlineData("time,charger,Request,Response", "2025-11-04T08:0N:00Z,CPN,\"[2,\"\"1\"\",\"\"Heartbeat\"\",{}]\",{}")]
    public void A_result_beside_its_call_has_the_same_time_and_charger(string header, string layout)
    {
        var records = Read(files.Write("t", [header, layout.Replace('N', '1'), layout.Replace('N', '2')]));
        records.Select(record => $"{record.TimestampMs / 60_000 % 60} {Text(record.Key)} {Text(record.Value)}").ShouldBe(
            ["""1 CP1 [2,"1","Heartbeat",{}]""", """1 CP1 [3,"1",{}]""", """2 CP2 [2,"1","Heartbeat",{}]""", """2 CP2 [3,"1",{}]"""]);
    }

    [Theory]
    [InlineData("Date,Time,charger,frame", "{0:yyyy-MM-dd},{0:HH:mm:ss},CP1,\"[3,\"\"1\"\",{{}}]\"")]
    [InlineData("started", "{0:HH:mm:ss} CP1: send [2,\"1\",\"StatusNotification\",{{\"timestamp\":\"{0:s}Z\"}}]")]
    public void A_silence_of_several_days_keeps_its_length(string header, string layout)
    {
        DateTime[] times = [.. ((int[])[0, 1, 75, 76]).Select(hours => LogFiles.Frames[0].Time.AddHours(hours))];
        var file = files.Write("t", times.Select(time => string.Format(CultureInfo.InvariantCulture, layout, time)).Prepend(header));
        Read(file, LocalClock.Utc).Select(record => record.TimestampMs).ShouldBe(times.Select(time => (long?)Ms(time)));
    }

    [Theory]
    [InlineData("> ", """[4,"1","Handler not implemented","Not supported",null]""")]
    [InlineData("> ", """[3,1,null]""")]
    [InlineData("> ", """[2,"1","heartbeat",{}]""")]
    [InlineData("CP1: send ", """[3,"1"]""")]
    [InlineData("CP1: send ", """[2,"1""")]
    public void An_unusual_or_damaged_frame_reaches_the_views(string prefix, string frame) =>
        Text(Read(files.Write("l", ["Started", $"INFO {prefix}{frame}"])).ShouldHaveSingleItem().Value).ShouldBe(frame);

    [Fact]
    public void A_frame_may_span_lines_that_repeat_their_prefix() => ShouldBeTheFrames(Read(files.Write("l",
        LogFiles.Lines("@(MMM dd HH:mm:ss) host app[7]: ").Zip(LogFiles.Lines("CP1: @python @pretty"))
            .SelectMany(entry => entry.Second.Split('\n').Select(line => entry.First + line)))));

    [Theory]
    [InlineData("INFO:ocpp:CP1: @python @frame")]
    [InlineData("[00:07:13.200] CP1: @python @frame")]
    public void A_log_without_full_times_gives_the_energy_of_its_frames(string layout)
    {
        var day = new ChargingDay(ChargingDay.Views, files.Write("l", LogFiles.Lines(layout, 3)));
        day.ShouldBeTheSampleMorning();
        day.Messages.ShouldContain("clocks cannot be checked");
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(""" "transform": "key != 'test' && {charger: key, frame: value}", """, false)]
    [InlineData(""" "transform": "{charger: 'CP1', frame: split(value, 'Received: ')[1] || split(value, 'Sending: ')[1]}", """, false)]
    [InlineData(""" "unwrap": "text", "transform": "{charger: 'CP1', frame: split(value, 'Received: ')[1] || split(value, 'Sending: ')[1]}", """, false)]
    [InlineData(""" "transform": "{charger: key, frame: value.type == `2` && value.call || [`3`, value.id, value.response]}", """, true)]
    public void A_log_feeds_views_with_any_transform(string keys, bool bypasses)
    {
        var day = new ChargingDay(ViewsWith(keys), files.Write("l", LogFiles.Lines(LogFiles.Steve, 1)));
        day.ShouldBeTheSampleMorning();
        day.Messages.Contains("bypass", StringComparison.Ordinal).ShouldBe(bypasses);
    }

    [Fact]
    public void A_transform_that_names_the_column_of_frames_gets_the_rows()
    {
        var file = files.Write("t.csv", LogFiles.Lines("other,1,\"@cell\"").Prepend("charger,number,msg"));
        new ChargingDay(ViewsWith(""" "transform": "{charger: join('', ['CP', to_string(value.number)]), frame: value.msg}", """), file).ShouldBeTheSampleMorning();
    }

    [Fact]
    public void The_documented_transform_reads_payloads()
    {
        var sources = File.ReadAllText(Path.Combine(Repository.Root, "docs", "reference", "ocpp-logs.md")).Split("```jsonc")[1].Split("```")[0];
        var calls = LogFiles.Frames.Select(entry => System.Text.Json.Nodes.JsonNode.Parse(entry.Frame)!.AsArray()).Where(frame => frame.Count == 4);
        var file = files.Write("other.log", calls.Select(call => $"CP1 {call[2]} {call[3]!.ToJsonString()}").Prepend("started"));
        new ChargingDay(ChargingDay.Views, file, sources).Hours.ShouldBe(["CP1 08:00 4", "CP1 09:00 9", "CP1 10:00 2", "CP1 11:00 4"]);
    }

    [Theory]
    [InlineData("recv CP1 @frame", "let $parts = split(value, ' ', `2`) in {charger: $parts[1], frame: from_json($parts[2])}")]
    [InlineData("@frame from=CP1", "let $parts = split(value, ' from=') in {charger: $parts[1], frame: from_json($parts[0])}")]
    public void A_transform_for_lines_of_text_still_gets_them(string layout, string transform)
    {
        var file = files.Write("other.log", LogFiles.Lines(layout).Prepend("started, waiting"));
        var day = new ChargingDay(ViewsWith($"\"unwrap\": \"text\", \"transform\": \"{transform}\","), file);
        day.ShouldBeTheSampleMorning();
        day.Messages.ShouldNotContain("bypass");
    }

    [Fact]
    public void Text_values_without_unwrap_become_dead_letters_that_name_the_key() =>
        new ChargingDay(ViewsWith(""" "transform": "{charger: key, frame: value}", """), ChargingDay.Input("16-log-files")).Problems.First()
            .ShouldContain("""add "unwrap": "text" to""");

    [Fact]
    public void Json_values_that_contain_log_lines_stay_json()
    {
        var line = System.Text.Json.JsonSerializer.Serialize(new { message = LogFiles.Lines(LogFiles.Steve).First() });
        Read(files.Write("shipped.log", [line, line])).Select(record => Text(record.Value)).ShouldBe([line, line]);
    }

    [Theory]
    [InlineData("[2,\"x\",\"MeterValues\",{\"conn")]
    [InlineData("""[2,"x","MeterValues",{"connectorId":1,"meterValue":[{"timestamp":"x","sampledValue":[{"value":"1"}]}]}]""")]
    public async Task The_summary_names_the_line_of_a_dead_letter(string frame)
    {
        var log = files.Write("l", ["Started", .. LogFiles.Lines(LogFiles.Python).Take(4), $"CP1: receive message {frame}"]);
        var pipeline = files.Write("p.json", [$$"""{ "timeZone": "+08:00", "topics": { {{ChargingDay.Views}} }, "modules": { "m": { "topics": ["{{ShippedNames.Power}}"] } } }"""]);
        (await CommandRun.RunAsync("trace", "--records", log, "--pipeline", pipeline)).Error.ShouldContain($"first at {log}:6: ");
    }

    [Fact]
    public void A_log_needs_a_topic_with_views()
    {
        var pipeline = PipelineFiles.Valid("""{ "timeZone": "+08:00", "topics": { "METERS": {} }, "modules": {} }""");
        Should.Throw<BadArgumentsException>(() => RecordInput.Open(pipeline, [files.Write("l", LogFiles.Lines(LogFiles.Steve))], new FileSettings()))
            .Message.ShouldContain("the pipeline has no OCPP view");
    }

    [SharedDataFact]
    [Trait("Suite", "tools")]
    public void The_published_table_of_frames_needs_no_declaration_but_the_views()
    {
        var records = Read(SharedData.Path("data", "kwwhat-ocpp-1.6.csv.gz"));
        records.Count.ShouldBe(17_670);
        (Text(records[0].Key), records[0].TimestampMs).ShouldBe(("CH-001", Ms(new DateTime(2025, 10, 1, 8, 0, 0, DateTimeKind.Utc))));
    }

    private static string ViewsWith(string keys) => ChargingDay.Views.Replace("\"ocpp\":", $"{keys} \"ocpp\":", StringComparison.Ordinal);

    private List<RecordedLine> Read(string file, LocalClock? zone = null, bool? isDayFirst = null) =>
        LogFiles.Read(new FileSettings { Error = messages, TimeZone = zone, IsDayFirst = isDayFirst }, file);
}
