using System.Globalization;
using System.IO.Compression;
using System.Security;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles;
using Apache.Arrow;
using Apache.Arrow.Types;
using ParquetSharp.Arrow;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Writes one day of two chargers as backends export it, and checks the times that <c>report</c> uses.</summary>
[Trait("Suite", "tools")]
public sealed partial class ExportedMessageTests : IDisposable
{
    private static readonly List<Message> Timed =
    [
        .. File.ReadLines(Repository.Input("exports", "25-steve-current", "input.log")).Select(line => Entry().Match(line).Groups)
            .Where(parts => parts[0].Success).Select(parts => new Message(
                DateTime.Parse(parts[1].Value.Replace(',', '.'), CultureInfo.InvariantCulture), parts[2].Value, parts[3].Value)),
    ];

    // Only the export has the times of these statuses.
    private static readonly List<Message> Day = Timed.ConvertAll(message =>
        message.Action == "StatusNotification" ? message with { Frame = OwnTime().Replace(message.Frame, "") } : message);

    private static readonly List<Message> Calls = Day.FindAll(message => message.Action.Length > 0);

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Theory]
    [InlineData("a.csv", "charger,received_at,action,payload", "@charger,@(yyyy-MM-ddTHH:mm:ss.fffZ),@action,@cell", 0)]
    [InlineData("a.csv", "Datum;Uhrzeit;ChargeBoxId;Aktion;Daten", "@(dd.MM.yyyy;HH:mm:ss);@charger;@action;@cell", 2)]
    [InlineData("a.tsv", "cp\ttime\taction\tbody", "@charger\t@(MM/dd/yyyy hh:mm:ss tt)\t@action\t@cell", -4)]
    [InlineData("a.csv", "exported,station_id,created,action,payload", "2025-07-01 09:30:00,@charger,@unix,@action,@cell", 0)]
    [InlineData("a.jsonl", null, """{"chargerId":"@charger","at":{"$date":"@(yyyy-MM-ddTHH:mm:ssZ)"},"action":"@action","data":@payload}""", 0)]
    [InlineData("a.jsonl", null, """{"chargerId":"@charger","ts":@unix,"frame":@frame}""", 0)]
    public async Task A_call_counts_at_the_time_of_its_row(string name, string? header, string layout, int hours)
    {
        var rows = Calls.ConvertAll(call => call.Write(layout, hours));
        string[] first = header is null ? [] : [header];
        await ShouldGiveTheDayAsync(files.Write(name, [.. first, .. rows]));
        await ShouldGiveTheDayAsync(files.Write($"newest-first-{name}", [.. first, .. Enumerable.Reverse(rows)]));
    }

    [Fact]
    public async Task A_workbook_may_have_the_date_and_the_time_in_two_columns()
    {
        const string Main = "xmlns=\"http://schemas.openxmlformats.org/spreadsheetml/2006/main\"";
        const string Relations = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
        var rows = Calls.Select(call => Number(1, call.Time.Date.ToOADate()) + Number(2, call.Time.TimeOfDay.TotalDays)
            + Texts(call.Charger, call.Action, call.Payload)).Prepend(Texts("Date", "Time", "Charger", "Action", "Payload"));
        using (var archive = new ZipArchive(File.Create(files.PathOf("a.xlsx")), ZipArchiveMode.Create))
        {
            Add("xl/workbook.xml", $"""<workbook {Main} xmlns:r="{Relations}"><sheets><sheet name="A" sheetId="1" r:id="a"/></sheets></workbook>""");
            Add("xl/_rels/workbook.xml.rels", $"""
                <Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">
                <Relationship Id="a" Type="{Relations}/worksheet" Target="a.xml"/>
                <Relationship Id="b" Type="{Relations}/styles" Target="styles.xml"/></Relationships>
                """);
            Add("xl/styles.xml", $"""<styleSheet {Main}><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="21"/></cellXfs></styleSheet>""");
            Add("xl/a.xml", $"<worksheet {Main}><sheetData>{string.Concat(rows.Select(row => $"<row>{row}</row>"))}</sheetData></worksheet>");

            void Add(string name, string xml)
            {
                using var writer = new StreamWriter(archive.CreateEntry(name).Open());
                writer.Write(xml);
            }
        }

        await ShouldGiveTheDayAsync(files.PathOf("a.xlsx"));

        static string Number(int style, double value) => FormattableString.Invariant($"<c s=\"{style}\"><v>{value}</v></c>");

        static string Texts(params string[] cells) =>
            string.Concat(cells.Select(cell => $"<c t=\"inlineStr\"><is><t>{SecurityElement.Escape(cell)}</t></is></c>"));
    }

    [Fact]
    public async Task A_Parquet_table_gives_its_timestamps()
    {
        var times = new TimestampArray.Builder(new TimestampType(TimeUnit.Millisecond, "UTC"));
        foreach (var call in Calls) times.Append(new DateTimeOffset(call.Time, TimeSpan.Zero));
        using var batch = new RecordBatch.Builder().Append("ingested", false, times.Build())
            .Append("charger_id", false, Texts(call => call.Charger)).Append("action", false, Texts(call => call.Action))
            .Append("payload", false, Texts(call => call.Payload)).Build();
        using (var writer = new FileWriter(files.PathOf("a.parquet"), batch.Schema))
        {
            writer.WriteRecordBatch(batch);
            writer.Close();
        }

        await ShouldGiveTheDayAsync(files.PathOf("a.parquet"));

        static StringArray Texts(Func<Message, string> text) => new StringArray.Builder().AppendRange(Calls.Select(text)).Build();
    }

    [Theory]
    [InlineData("@charger_@(yyyyMMddTHHmmss.fff)_ocpp16.json")]
    [InlineData("@charger/@unix.txt")]
    public async Task A_frame_in_a_file_of_its_own_counts_at_the_time_in_the_name(string layout)
    {
        foreach (var message in Day) files.Write($"dump/{message.Write(layout)}", [message.Frame]);
        await ShouldGiveTheDayAsync(files.PathOf("dump"));
    }

    [Fact]
    public void Other_commands_get_the_time_of_a_row_as_the_record_timestamp()
    {
        var pipeline = PipelineFiles.Valid("""
            { "topics": { "T": { "source": "s", "ocpp": "status",
              "transform": "{charger: value.cp, action: value.action, payload: value.payload}" } }, "modules": {} }
            """);
        var rows = Calls.Select(call => call.Write("@charger,@(yyyy-MM-ddTHH:mm:ss.fffZ),@action,@cell")).Prepend("cp,logged,action,payload");
        using var input = RecordInput.Open(pipeline, [files.Write("a.csv", rows)], new FileSettings());
        input.Lines.Select(line => line.TimestampMs).ShouldBe(Calls.Select(call => (long?)LogFiles.Ms(call.Time)));
    }

    [Theory]
    [InlineData("a.csv", "charger,action,payload", "@charger,@action,@cell")]
    [InlineData("a.jsonl", "", """{"chargerId":"@charger","frame":@frame}""")]
    [InlineData("a.log", "", "@charger: recv @frame")]
    public async Task Statuses_without_any_time_give_no_uptime(string name, string header, string layout)
    {
        var report = await ReportAsync(files.Write(name, Calls.Select(call => call.Write(layout)).Prepend(header)));
        report["guns"]!.AsArray().Select(gun => ((double?)gun!["uptime"], (double)gun["energyKwh"]!)).ShouldBe([(null, 10), (null, 6)]);
        report["outages"]!.AsArray().ShouldBeEmpty();
        report["warnings"]!.ToJsonString().ShouldContain("no-timestamps: The report has no uptime");
    }

    [Fact]
    public async Task Frames_with_their_own_times_give_the_states_of_a_log_without_times()
    {
        var report = await ReportAsync(files.Write("a.log", Timed.Select(message => message.Write("@charger: recv @frame"))));
        report["outages"]!.AsArray().Select(outage => (string)outage!["start"]!).ShouldBe(["2025-06-17T10:30:00Z", "2025-06-17T12:00:00Z"]);
        report["warnings"]!.ToJsonString().ShouldContain("no-timestamps");
    }

    [Fact]
    public async Task A_row_without_a_time_is_reported()
    {
        var rows = Calls.Select((call, index) => call.Write($"@charger,{(index == 5 ? "" : "@(yyyy-MM-dd HH:mm:ss)")},@action,@cell"));
        var report = await ReportAsync(files.Write("a.csv", rows.Prepend("charger,timestamp,action,payload")));
        report["warnings"]!.ToJsonString().ShouldMatch("missing-times: .* 1, first in line 7");
    }

    [Fact]
    public async Task The_offset_in_the_lines_of_a_log_is_the_zone_of_the_report()
    {
        var path = files.Write("a.log", Day.Select(message => message.Write("@(yyyy-MM-dd HH:mm:ss) -0400 @charger: recv @frame", -4)));
        ((string?)(await ReportAsync(path))["timeZone"]).ShouldBe("-04:00");
    }

    [Fact]
    public async Task Warnings_about_several_files_do_not_mention_Kafka()
    {
        var damaged = files.Write("b.log", ["""2025-06-17 09:00:00 CP1: recv [2,"x","StatusNotification",{"connectorId":}]"""]);
        var report = await ReportAsync(Repository.Input("exports", "10-clock-one-hour-behind", "input.log"), damaged);
        var warnings = report["warnings"]!.ToJsonString();
        warnings.ShouldMatch("wrong-clock.*Rejected messages: 1, first in line 1 of one of the files");
        warnings.ShouldNotMatch("Kafka|topic|partition|offset");
    }

    [Theory]
    [InlineData("a.log", "CP1: recv [2,\"1\",\"Heartbeat\",{}]\nCP1: recv [2,\"2\",\"Heartbeat\",{}]", "has no time")]
    [InlineData("a.txt", "08:00 BootNotificationRequest(chargePointVendor=A, chargePointModel=B)\n08:01 HeartbeatRequest()", "printed objects")]
    [InlineData("a.log", "08:00 CP1 Heartbeat {}\n08:01 CP1 StatusNotification {\"connectorId\":1,\"errorCode\":\"NoError\"}", "without their frames")]
    [InlineData("a.log", "08:00 CP1 sent Heartbeat\n08:01 CP1 sent StatusNotification", "without their payloads")]
    [InlineData("a.csv", "at;box;type\n2025-06-17 08:00;CP1;Heartbeat\n2025-06-17 08:01;CP1;MeterValues", "without their payloads")]
    [InlineData("a.csv", "Charger,From,To,Downtime\nCP1,2025-06-17 08:00,2025-06-17 09:00,60", "a table of outages")]
    [InlineData("a.csv", "CP1;1;17.06.2025 08:00;Available\nCP1;1;17.06.2025 09:00;Faulted", "dump of statuses that has no header")]
    public async Task A_refusal_names_the_kind_of_the_file_and_the_export_that_works(string name, string content, string kind)
    {
        var run = await CommandRun.RunAsync("report", "--records", files.Write(name, [content]));
        run.Code.ShouldBe(2, run.Error);
        run.Error.ShouldMatch($"{kind}.* Export ");
    }

    private static async Task ShouldGiveTheDayAsync(string path)
    {
        var report = await ReportAsync(path);
        report["outages"]!.AsArray().Select(outage => $"{outage!["station"]} {outage["start"]!.ToString()[..16]} {(double)outage["minutes"]!:0}")
            .ShouldBe(["CP1 2025-06-17T10:30 30", "CP1 2025-06-17T12:00 60"], path);
        report["guns"]!.AsArray().Select(gun => Math.Round((double)gun!["uptime"]!, 3)).ShouldBe([0.75, 1]);
        report["warnings"]!.AsArray().ShouldBeEmpty();
    }

    private static async Task<JsonNode> ReportAsync(params string[] paths)
    {
        var run = await CommandRun.RunAsync(["report", "--json", "--records", .. paths]);
        run.Code.ShouldBe(0, run.Error);
        return JsonNode.Parse(run.Output)!;
    }

    [GeneratedRegex(@"^\[INFO \] (\S+ \S+).*chargeBoxId=(\w+).*?: (\[.*)")]
    private static partial Regex Entry();

    [GeneratedRegex(",\"timestamp\":\"[^\"]+\"")]
    private static partial Regex OwnTime();

    [GeneratedRegex(@"@\(([^)]+)\)")]
    private static partial Regex TimeFormat();

    private sealed record Message(DateTime Time, string Charger, string Frame)
    {
        public string Action => Frame[1] == '2' ? (string)JsonNode.Parse(Frame)![2]! : "";

        public string Payload => Frame[Frame.IndexOf('{', StringComparison.Ordinal)..^1];

        /// <summary><c>@(FORMAT)</c> is the time of receipt, which is this many hours ahead of UTC.</summary>
        public string Write(string layout, int hours = 0) => TimeFormat()
            .Replace(layout, format => Time.AddHours(hours).ToString(format.Groups[1].Value, CultureInfo.InvariantCulture))
            .Replace("@charger", Charger, StringComparison.Ordinal).Replace("@action", Action, StringComparison.Ordinal)
            .Replace("@unix", $"{LogFiles.Ms(Time)}", StringComparison.Ordinal).Replace("@frame", Frame, StringComparison.Ordinal)
            .Replace("@cell", $"\"{Payload.Replace("\"", "\"\"", StringComparison.Ordinal)}\"", StringComparison.Ordinal)
            .Replace("@payload", Payload, StringComparison.Ordinal);
    }
}
