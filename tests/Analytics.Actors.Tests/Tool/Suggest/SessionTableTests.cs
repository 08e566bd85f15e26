using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Suggest;
using static Analytics.Actors.Tests.Tool.Suggest.SessionTableFiles;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests that <c>config suggest --write</c> gives the true load for tables of sessions, or names what it cannot decide.</summary>
[Trait("Tier", "Component")]
public sealed class SessionTableTests : IDisposable
{
    private static readonly Dictionary<string, (string Header, Func<KnownSession, FormattableString> Row)> Tables = new()
    {
        ["German"] = ("Ladevorgang;Standort;Ladepunkt;Startdatum;Startzeit;Enddatum;Endzeit;Kosten;Verbrauch (kWh)", row =>
            $"{row.Number};{row.Station};{row.Gun};{row.Start:dd.MM.yyyy};{row.Start:HH:mm};{row.End:dd.MM.yyyy};{row.End:HH:mm};{Comma(row.Kwh / 2)};{Comma(row.Kwh)}"),
        ["Chinese"] = ("订单号,充电站名称,枪号,开始时间,结束时间,峰电量,谷电量,充电电量(kW·h),电费", row =>
            $"{row.Number},{row.Station},{row.Gun},{row.Start:yyyy/M/d H:mm},{row.End:yyyy/M/d H:mm},1,{row.Kwh - 1:0.00},{row.Kwh},{row.Kwh / 3:0.00}"),
        ["No known word"] = ("ა,ბ,გ,დ,ე,ვ,ზ", row =>
            $"{row.Number},{row.End:s},{row.Gun},{row.Kwh * 1000:0},{row.Station},{row.Start:s},{row.Length.TotalMinutes}"),
        ["Remarks without a header"] = ("Station,Gun,Start,End,kWh,,", row => $"{row.Station},{row.Gun},{row.Start:s},{row.End:s},{row.Kwh},,remark"),
        ["One date"] = ("Station,Date,From,To,kWh", row => $"{row.Station},{row.Start:MM/dd/yyyy},{row.Start:h:mm tt},{row.End:h:mm tt},{row.Kwh}"),
        ["Minutes"] = ("Estación;Inicio;Duración (min);Energía (kWh)", row => $"{row.Station};{row.Start:dd/MM/yyyy HH:mm};{row.Length.TotalMinutes};{row.Kwh}"),
        ["Duration as a clock"] = ("Site,Date,Charging Time,Energy", row => $"{row.Station},{row.Start:s},{row.Length:h\\:mm\\:ss},{row.Kwh}"),
        ["Unnamed duration"] = ("a,b,c,d", row => $"{row.Station},{row.Start:s},{row.Length:hh\\:mm},{row.Kwh}"),
        ["No start"] = ("Station,Stop time,Duration,Energy (Wh)", row => $"{row.Station},{row.End:s},{row.Length.TotalSeconds},{row.Kwh * 1000:0}"),
        ["Names of R"] = ("Station.Name,Port.No.,Start,Start.Zone,End,Energy..kWh.", row => $"{row.Station},{row.Gun},{row.Start:s},x,{row.End:s},{row.Kwh}"),
        ["Unix time and meters"] = ("station,t0,t1,meter_start,meter_stop", row =>
            $"{row.Station},{Unix(row.Start)},{Unix(row.End)},{row.Number * 50_000},{row.Number * 50_000 + row.Kwh * 1000:0}"),
        ["SteVe"] = ("station,start_timestamp,start_value,stop_timestamp,stop_value", row =>
            $"{row.Station},{row.Start:s},{row.Number * 50_000},{row.End:s},{row.Number * 50_000 + row.Kwh * 1000:0}"),
        ["Repeated ids and missing guns"] = ("Transaction id,Station,Connector,Start,End,kWh", row =>
            $"{row.Number % 14},{row.Station},{(row.Number == 1_005 ? "" : row.Gun)},{row.Start:s},{row.End:s},{row.Kwh}"),
    };

    private readonly SessionTableFiles files = new();

    public void Dispose() => files.Dispose();

    [Theory]
    [InlineData("German")]
    [InlineData("No known word")]
    [Trait("Suite", "tools")]
    public Task A_table_gives_the_load_of_its_sessions(string name) => CheckLoadAsync(name);

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task Every_layout_gives_the_same_load()
    {
        foreach (var name in Tables.Keys) await CheckLoadAsync(name);
    }

    [Theory]
    [InlineData("04-date-and-time-columns", "North Car Park, Town", 0)]
    [InlineData("05-semicolons-in-comma-file", "North Car Park, Town", 0)]
    [InlineData("06-station-name-not-recognized", "TOWN / SITE ST#", 0)]
    [InlineData("09-javascript-dates", "# RUE A", 0)]
    [InlineData("11-json-document-is-one-call", "0019", -7)]
    [InlineData("15-sessions-without-station", "station", 0)]
    [Trait("Suite", "properties")]
    public async Task A_published_layout_gives_the_true_load_and_a_backtest(string name, string station, int shiftHours)
    {
        // All cases have the sessions of case 15.
        var sessions = File.ReadLines(Case("15-sessions-without-station")).Skip(1).Select(line => line.Split(',')).Select(cells => new KnownSession(
            0, station.Replace('#', cells[1][^1]), 0, Time(cells[2]), Time(cells[3]), int.Parse(cells[5], CultureInfo.InvariantCulture) / 1000.0));
        await files.SuggestAsync(Case(name));
        ShouldMatch(await files.LoadAsync(Case(name)), LoadOf(sessions));
        var run = await CommandRun.RunAsync("evaluate", "--module", "load_prediction", "--records", Case(name), "--pipeline", files.Pipeline);
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldContain("Dead letters: 0");

        DateTime Time(string cell) => DateTime.Parse(cell, CultureInfo.InvariantCulture).AddHours(shiftHours);
    }

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public async Task The_published_tables_are_recognized()
    {
        (await files.SuggestAsync(SharedData.Path("data", "epfl_l3_sessions.csv"))).ShouldContain("""
              --station  none (1 station)
              --gun      "CCS"
              --start    "Arrival"
              --end      "Departure"
              --energy   "Energy (Wh)" in Wh
            """);
        var boulder = await files.SuggestAsync(SharedData.Path("data", "boulder_sessions.csv.gz"));
        boulder.ShouldContain("\"Station_Name\" (27 stations)");
        boulder.ShouldContain("is marked as UTC, but \"Start_Time_Zone\" has local zones");
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task An_implausible_year_names_its_column()
    {
        var run = await files.TrySuggestAsync(Case("10-year-0018"));
        (run.Code, File.Exists(files.Pipeline)).ShouldBe((2, false));
        run.Error.ShouldMatch("column \"created\".*year 0018 is implausible");
    }

    [Theory]
    [InlineData("a,b,c,d,e", "#station,#start,#end,#kwh,#cost", "which column has the energy. The candidates are \"d\", \"e\". Pass --energy", "--energy d")]
    [InlineData("a,b,start,end,kwh", "#station,#colour,#start,#end,#kwh", "The candidates are \"a\" (2 values), \"b\" (3 values). Pass --station", "--station A")]
    [InlineData("station,a,b,c,kwh", "#station,#start,#end,#later,#kwh", "The candidates are \"b\", \"c\". Pass --end", "--start a --end b")]
    [InlineData("station,start,end,kwh", "#station,#short,#short,#kwh", "Its year has two digits. Pass --date-order", null)]
    [InlineData("station,start,end,energy", "#station,#start,#end,#kwh kWh", "\"3 kWh\" is not a number", null)]
    [InlineData("a,b,c,d", "#station,#start,#cost,#kwh", "For sessions, name the columns with --start, --end or --duration", null)]
    [InlineData("North,2024-01-14T08:00:00,2024-01-14T09:00:00,5", "#station,#start,#end,#kwh", "the table has no header", null)]
    [Trait("Suite", "tools")]
    public async Task An_open_choice_names_the_candidates_and_an_option_settles_it(string header, string format, string message, string? options)
    {
        var file = files.Write("t.csv", header, row => Fill(format, row));
        var run = await files.TrySuggestAsync(file);
        (run.Code, File.Exists(files.Pipeline)).ShouldBe((2, false), run.Output);
        run.Error.ShouldContain(message);
        if (options is null) return;
        var chosen = await files.SuggestAsync(file, options.Split(' '));
        chosen.ShouldContain("(2 stations)");
        chosen.ShouldContain($"--{options.Split(' ')[^2][2..],-8} \"{options.Split(' ')[^1]}\"");
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task An_option_names_two_meter_readings()
    {
        var file = files.Write("t.csv", "Station,Start,End,a,b", row => $"{row.Station},{row.Start:s},{row.End:s},500,{500 + row.Kwh:0.00}");
        (await files.SuggestAsync(file, "--energy", "b-a")).ShouldContain("--energy   \"b\" - \"a\" in kWh");
    }

    [Theory]
    [InlineData("--station Depot", "has no column with this name and with values. Its columns are \"Station\"")]
    [InlineData("--energy Station", "\"North\" is not a number")]
    [InlineData("--start End --end Start", "\"Start\" is not a time after \"End\"")]
    [InlineData("--start Station", "\"North\" cannot be used as a time")]
    [InlineData("--separator ab", "must be comma, semicolon, tab")]
    [Trait("Suite", "tools")]
    public async Task A_wrong_option_is_an_error(string options, string message)
    {
        var file = files.Write("t.csv", "Station,Start,End,kWh", row => $"{row.Station},{row.Start:s},{row.End:s},{row.Kwh}");
        var run = await files.TrySuggestAsync(file, options.Split(' '));
        run.Code.ShouldBe(2, run.Output);
        run.Error.ShouldContain(message);
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task Faulty_rows_are_counted_and_the_lateness_covers_the_longest_plausible_session()
    {
        var output = await files.SuggestAsync(files.Write("t.csv", "station,start,end,kwh", "0,2024-01-01 08:00,2024-01-11 09:00,5",
            "0,2024-01-01 08:00,2024-01-11 09:00,5", "A\u001b,2024-01-02 08:00,2024-01-02 09:00,-1", "B,2024-01-03 08:00,2024-01-03 07:00,2.5",
            "B,2024-01-04 08:00,2025-01-04 09:00,7", "B,2024-01-05 08:00,,3", ",2024-01-06 08:00,2024-01-06 09:00,4"), "--time-zone", "Europe/Oslo");
        foreach (var warning in (string[])
        [
            "that end before they start: 1, with 2.5 kWh, first in line 5", "with a negative energy: 1", "that last more than 45 days: 1", "without a valid end: 1",
            "without a station: 1", "that repeat a session: 1, with 5 kWh, first in line 3.",
        ]) output.ShouldContain(warning);
        var written = PipelineFiles.Valid(await File.ReadAllTextAsync(files.Pipeline));
        (written.TimeZone.Text, written.Topics[ShippedNames.Power].LatenessMs / 86_400_000, written.Topics[ShippedNames.Power].AllowsZeroId)
            .ShouldBe(("Europe/Oslo", 12, true));
    }

    [Theory]
    [InlineData("station,measured,received,energy_kwh", "#station,#start,#start,#kwh")]
    [InlineData("station,valid_from,valid_to,price", "#station,#start,#end,#cost")]
    [Trait("Suite", "tools")]
    public async Task Other_tables_are_not_sessions(string header, string format) =>
        (await files.SuggestAsync(files.Write("t.csv", header, row => Fill(format, row)), "--topic", "T")).ShouldNotContain("\"until\": ");

    [Fact]
    [Trait("Suite", "tools")]
    public async Task The_offset_of_the_times_gives_the_zone()
    {
        var run = await CommandRun.RunAsync(
            "config", "suggest", Repository.Input("tables", "13-offset-ignored-by-suggest", "load.csv"), "--topic", "LOAD", "--pipeline", PipelineFiles.Default);
        run.Output.ShouldContain("\"timeZone\": \"+01:00\"", customMessage: run.Error);
        run.Output.ShouldContain("2025-01-10 23:00:00");
        run.Output.ShouldNotContain("2025-01-11");
        PipelineZone.OfOffsets(["2024-01-13 08:00:00-07", "Sat Jul 13 2024 08:00:00 GMT-0600 (MDT)"])!.Zone.Text.ShouldBe("America/Denver");
        PipelineZone.OfOffsets(["2024-01-13 08:00-09:00:00", "2024-01-13T08:00:00+00:00"]).ShouldBeNull();
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task The_report_has_the_energy_and_no_statuses()
    {
        var file = files.Write("t.csv", "Station,Start,End,kWh", row => $"<{row.Station}>,{row.Start:s},{row.End:s},{row.Kwh}");
        var run = await CommandRun.RunAsync("report", "--records", file, "--records", file, "--json", "--out", files.PathOf("report.html"));
        run.Code.ShouldBe(0, run.Error);
        var report = JsonNode.Parse(run.Output)!;
        report["guns"]![0]!.ToJsonString(ReadableJson.Compact).ShouldBe(FormattableString.Invariant(
            $$"""{"station":"<North>","gun":null,"energyKwh":{{Sessions.Where(row => row.Station == "North").Sum(row => row.Kwh):0.###}},"sessions":12,""")
            + """ "attempts":null,"failedAttempts":null,"uptime":null,"adjustedUptime":null,"excludedMinutes":null,"mostlyUnknown":false,""".TrimStart()
            + $$""" "sessionMinutes":{{Sessions.Where(row => row.Station == "North").Sum(row => (int)row.Length.TotalMinutes)}},""".TrimStart()
            + """ "revenue":null,"minutes":null}""".TrimStart());
        report["warnings"]!.AsArray().ShouldHaveSingleItem()!.ToString().ShouldStartWith("repeated-session: Rows that repeat a session: 24, with ");
        var page = await File.ReadAllTextAsync(files.PathOf("report.html"));
        page.ShouldContain("&lt;North&gt;");
        page.ShouldNotContain("Uptime", Shouldly.Case.Sensitive);

        var (since, until) = (new DateTime(2024, 1, 15, 8, 0, 0), new DateTime(2024, 1, 16, 0, 0, 0));
        run = await CommandRun.RunAsync("report", "--records", file, "--since", $"{since:s}", "--until", $"{until:s}", "--station", "none");
        var kwh = Sessions.Sum(row => row.Kwh * Math.Max(0, Math.Min(row.End.Ticks, until.Ticks) - Math.Max(row.Start.Ticks, since.Ticks)) / row.Length.Ticks);
        run.Output.ShouldContain(FormattableString.Invariant($"1 station, {kwh:0.0} kWh in {Sessions.Count(row => row.End >= since && row.End < until)} sessions."));
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task The_sample_gives_the_output_in_the_manual()
    {
        var (file, page) = (Path.Combine(Repository.Root, "docs", "samples", "sessions.csv"), Path.Combine(Repository.Root, "docs", "report.md"));
        var chosen = (await files.SuggestAsync(file)).Split('\n').Where(line => line.StartsWith("  --", StringComparison.Ordinal)).ToList();
        chosen.Count.ShouldBe(5);
        (await File.ReadAllTextAsync(page)).ShouldContain(string.Join('\n', chosen));
        (await File.ReadAllTextAsync(page)).ShouldContain($"\n{(await CommandRun.RunAsync("report", "--records", file)).Output}...\n```");
    }

    [Fact]
    [Trait("Size", "Scaled")]
    [Trait("Suite", "tools")]
    public async Task A_damaged_table_gives_a_valid_pipeline_or_a_message()
    {
        var random = TestSeed.Random(53);
        const string Pieces = ",;\"\n.:-/[{ 09é'`\\";
        var written = 0;
        var rounds = TestSeed.Scaled(55);
        for (var round = 0; round < rounds; round++)
        {
            var (header, row) = Tables.Values.ElementAt(round % Tables.Count);
            var text = new StringBuilder(string.Join('\n', Sessions.Take(random.Next(1, 9)).Select(row).Select(FormattableString.Invariant).Prepend(header)));
            for (var edits = random.Next(1, 4); edits > 0; edits--)
                text.Remove(random.Next(text.Length), 1).Insert(random.Next(text.Length), Pieces[random.Next(Pieces.Length)]);
            var file = files.Write("t.csv", text.ToString());
            var run = await files.TrySuggestAsync(file, "--topic", "T");
            run.Code.ShouldBeOneOf([0, 2], $"{text}\n{run.Error}");
            run.Error.ShouldNotContain("Cannot generate a valid declaration", customMessage: text.ToString());
            if (run.Code == 0) written += PipelineFiles.Valid(await File.ReadAllTextAsync(files.Pipeline)).Modules.Count;
            (await CommandRun.RunAsync("report", "--records", file)).Code.ShouldBeOneOf([0, 2], text.ToString());
        }

        written.ShouldBeGreaterThan(rounds / 11);
    }

    private async Task CheckLoadAsync(string name)
    {
        var file = files.Write("t.csv", Tables[name].Header, Tables[name].Row);
        (await files.SuggestAsync(file)).ShouldNotContain("Warning:", customMessage: name);
        ShouldMatch(await files.LoadAsync(file), LoadOf(Sessions));
    }

    private static string Case(string name) => Directory.GetFiles(Repository.Input("tables", name), "sessions.*").Single();

    private static string Comma(double number) => number.ToString("0.00", CultureInfo.InvariantCulture).Replace('.', ',');

    private static long Unix(DateTime time) => (long)(time - DateTime.UnixEpoch).TotalSeconds;

    private static FormattableString Fill(string format, KnownSession row)
    {
        var text = new StringBuilder(format).Replace("#station", row.Station).Replace("#colour", ((string[])["red", "blue", "green"])[row.Number / 8 % 3])
            .Replace("#start", $"{row.Start:s}").Replace("#end", $"{row.End:s}").Replace("#later", $"{row.End.AddMinutes(row.Number % 7 * 9):s}")
            .Replace("#short", row.Start.ToString("dd/MM/yy HH:mm", CultureInfo.InvariantCulture))
            .Replace("#kwh", row.Kwh.ToString(CultureInfo.InvariantCulture)).Replace("#cost", (row.Kwh * 0.4).ToString("0.00", CultureInfo.InvariantCulture));
        return $"{text}";
    }
}
