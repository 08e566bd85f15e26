using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests which rows of a table count as sessions and to which station they belong, in a report and in a suggested pipeline.</summary>
[Trait("Suite", "tools")]
public sealed class SessionRowTests : IDisposable
{
    private const string Morning = "2024-01-13 08:00,2024-01-13 09:10";

    private readonly SessionTableFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public async Task Rows_that_differ_only_in_an_unused_column_are_different_sessions()
    {
        var file = Repository.Input("tables", "16-dates-only-sessions-dropped", "sessions.csv");
        var report = await ReportAsync(file);
        report.ShouldContain("120.0 kWh in 8 sessions");
        report.ShouldMatch("similar-session: .*: 3, with 33 kWh, first at .*sessions.csv:3. They count");
        report.ShouldNotContain("repeated-session");
        (await files.SuggestAsync(file)).ShouldContain("3, with 33 kWh, first in line 3. They count");
        (await files.TotalAsync(file)).ShouldBe(120, 0.05);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(400)]
    public async Task Only_rows_that_are_equal_in_all_columns_count_once(int moreColumns)
    {
        var names = string.Concat(Enumerable.Range(0, moreColumns).Select(index => $",Remark of the operator {index}"));
        var empty = new string(',', moreColumns);
        var file = files.Write("t.csv", $"Station,Start,End,kWh{names},Paid",
            $"A,{Morning},7.5{empty},true", $"A,{Morning},7.5{empty},false", $"A,{Morning},7.50{empty},true");
        var report = await ReportAsync(file);
        report.ShouldContain("15.0 kWh in 2 sessions");
        report.ShouldMatch("repeated-session: Rows that repeat a session: 1, with 7.5 kWh, first at .*t.csv:4.");
        (await files.SuggestAsync(file)).ShouldContain("Rows that repeat a session: 1, with 7.5 kWh, first in line 4.");
        (await files.TotalAsync(file)).ShouldBe(15, 0.01);
    }

    [Fact]
    public async Task A_row_in_two_files_counts_once_whatever_the_order_and_the_types_of_their_columns()
    {
        var first = files.Write("a.csv", "Station,Start,End,kWh,User", $"A,{Morning},7,12");
        var second = files.Write("b.csv", "User,kWh,Station,Start,End,Remark", $"12,7,A,{Morning},x", $"guest,7,A,{Morning},x");
        (await ReportAsync(first, "--records", second)).ShouldContain("14.0 kWh in 2 sessions");
        await files.SuggestAsync(first);
        (await files.TotalAsync(first, "--records", second)).ShouldBe(14, 0.01);
    }

    [Fact]
    public async Task The_id_of_a_row_does_not_show_its_other_columns_to_modules()
    {
        var file = files.Write("t.csv", "Station,Start,End,kWh,Remark", $"A,{Morning},7,jane@example.com", $"A,{Morning},5,john@example.com");
        (await files.SuggestAsync(file)).ShouldContain("id: sha256(to_string(map(&to_string(@), [Station, Start, End, kWh, Remark])))[:32]");
        (await files.TotalAsync(file)).ShouldBe(12, 0.01);
    }

    [Fact]
    public async Task Overlapping_files_with_row_numbers_get_advice()
    {
        var first = files.Write("a.csv", "Row,Station,Start,End,kWh", $"1,A,{Morning},7", $"2,B,{Morning},5");
        var second = files.Write("b.csv", "Row,Station,Start,End,kWh", $"1,B,{Morning},5");
        (await ReportAsync(first, "--records", second)).ShouldMatch("similar-session: .*: 1, with 5 kWh, first at .*b.csv:2. .* remove that column");
    }

    [Fact]
    public async Task The_energy_of_a_replaced_version_is_reported()
    {
        var file = files.Write("t.csv", "Session id,Station,Start,End,kWh",
            "1,A,2024-01-13 08:00,2024-01-13 08:30,3", $"1,A,{Morning},7", $"2,B,{Morning},5", $"3,C,{Morning},5");
        (await ReportAsync(file)).ShouldMatch("Rows that repeat a session: 1, with 3 kWh, first at .*t.csv:3.");
        (await files.SuggestAsync(file)).ShouldContain("Rows that repeat a session: 1, with 3 kWh, first in line 3.");
    }

    [Fact]
    public async Task Intervals_that_replace_each_other_are_reported()
    {
        var file = files.Write("t.csv", "Station,Start,End,kWh",
            "A,2024-01-13 08:00,2024-01-13 09:00,3", "A,2024-01-13 09:00,2024-01-13 10:00,4", "A,2024-01-13 09:00,2024-01-13 10:00,5");
        (await files.SuggestAsync(file)).ShouldContain("start of another row: 1, with 5 kWh, first in line 4. They replace that row.");
    }

    [Theory]
    [InlineData("Charger", "Quick", "Normal", true)]
    [InlineData("Station", "DC 50 kW", "AC 22 kW", true)]
    [InlineData("Charger", "Gyors", "Lassú", true)]
    [InlineData("Charger", "CP1", "CP2", false)]
    [InlineData("Station", "North", "South", false)]
    public async Task A_station_that_may_be_a_type_of_charger_is_uncertain(string name, string first, string second, bool isUncertain)
    {
        var file = files.Write("t.csv", $"{name},Start,End,kWh", $"{first},{Morning},7", $"{second},{Morning},5");
        (await ReportAsync(file)).Contains($"\"{first}\" and \"{second}\" may be types of chargers", StringComparison.Ordinal).ShouldBe(isUncertain);
        (await ReportAsync(file, "--station", name)).ShouldNotContain("uncertain");
    }

    [Fact]
    public async Task Rows_with_only_error_values_are_skipped_and_counted()
    {
        var file = Repository.Input("tables", "17-leftover-formula-rows", "sessions.csv");
        var report = await ReportAsync(file);
        report.ShouldContain("2 stations, 78.0 kWh in 6 sessions");
        report.ShouldMatch(@"leftover-rows: Rows with only error values: \d+, first at .*sessions.csv:8 .#N/A in column .Borough... They were skipped.");
        (await files.TrySuggestAsync(file)).Error.Split("Rows with only error values").Length.ShouldBe(2);
        var trace = await CommandRun.RunAsync("trace", "--records", file, "--pipeline", files.Pipeline);
        trace.Error.ShouldContain("Rows with only error values");
        trace.Output.ShouldNotContain("dead-letter");
    }

    [Theory]
    [InlineData("#REF!,#VALUE!,#DIV/0!,#NAME?,#NUM!", "leftover-rows")]
    [InlineData("#NULL!,#SPILL!,#CALC!,#GETTING_DATA,-", "leftover-rows")]
    [InlineData("#NV,#WERT!,#¡VALOR!,#Н/Д,Err:502", "leftover-rows")]
    [InlineData("#N/A", "leftover-rows")]
    [InlineData(",,,,0", "no-station")]
    [InlineData(",Unknown,,,#N/A", "no-start")]
    public async Task Formulas_below_the_data_do_not_decide_the_columns(string leftover, string warning)
    {
        var file = files.Write("t.csv",
            ["Session id,Station,Start,End,kWh", $"1,A,{Morning},7", $"2,B,{Morning},5", .. Enumerable.Repeat(leftover, 60)]);
        var report = await ReportAsync(file);
        report.ShouldContain("2 stations, 12.0 kWh in 2 sessions");
        report.ShouldMatch($"{warning}: [^:]*: 60, first at .*t.csv:4");
        report.ShouldNotContain("uncertain");
    }

    [Fact]
    public async Task An_error_value_is_neither_a_station_nor_an_energy()
    {
        var report = await ReportAsync(files.Write("t.csv", "Station,Start,End,kWh",
            $"#1,{Morning},7", $"#REF!,{Morning},5", $"B,{Morning},#DIV/0!", $"C,{Morning},2"));
        report.ShouldContain("3 stations, 9.0 kWh in 3 sessions");
        report.ShouldMatch("error-values: Rows with an error value: 2, first at .*t.csv:3 .#REF! in column .Station.");
    }

    [Theory]
    [InlineData(6, "only 4 of 24 rows have a value")]
    [InlineData(9_999, "it has no values")]
    [InlineData(1, "each row has another value")]
    public async Task An_ignored_candidate_for_the_station_is_reported(int step, string reason)
    {
        var file = files.Write("t.csv", "Chargepoint ID,Start,End,kWh",
            row => $"{(row.Number % step == 0 ? $"CP{row.Number}" : "")},{row.Start:s},{row.End:s},{row.Kwh}");
        (await ReportAsync(file)).ShouldContain($"uncertain: \"Chargepoint ID\" is not used as the station, because {reason}.");
        (await ReportAsync(file, "--station", "none")).ShouldNotContain("uncertain");
    }

    [Theory]
    [InlineData("North Gate", "NORTH GATE", "letter case")]
    [InlineData("S\u00FCd", "Su\u0308d", "spaces, accents")]
    [InlineData("\uAC15\uB0A8", "\u1100\u1161\u11BC\u1102\u1161\u11B7", "spaces, accents")]
    [InlineData("North Gate", "North\u00A0 Gate", "spaces, accents")]
    [InlineData("North 1", "Ｎｏｒｔｈ １.", "spaces, accents")]
    public async Task Two_spellings_of_a_station_are_reported(string first, string second, string difference)
    {
        var file = files.Write("t.csv", "Station,Start,End,kWh", $"{first},{Morning},7", $"South,{Morning},6", $"{second},{Morning},5");
        (await ReportAsync(file)).ShouldMatch($"station-spelling: .*: 1. .* at .*t.csv:4 differs from \"{first}\" only in {difference}");
        (await files.SuggestAsync(file)).ShouldContain($"in line 4 differs from \"{first}\"");

        var readings = files.Write("load.csv", "stationId,time,kw", $"{first},2024-01-13 08:00,7", $"{second},2024-01-13 09:00,5");
        var trace = await CommandRun.RunAsync("trace", "--records", readings, "--pipeline", Repository.Input("tables", "12-repeated-autumn-hour", "pipeline.json"));
        trace.Error.ShouldContain($"load.csv:3 differs from \"{first}\"");
    }

    private static async Task<string> ReportAsync(string file, params string[] options)
    {
        var run = await CommandRun.RunAsync(["report", "--records", file, .. options]);
        run.Code.ShouldBe(0, run.Error);
        return run.Output;
    }
}
