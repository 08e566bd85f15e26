using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Suggest;
using static Analytics.Actors.Tests.Tool.Suggest.SessionTableFiles;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests tables of sessions with ambiguous notations, placeholders and faulty rows.</summary>
[Trait("Suite", "tools")]
public sealed class SessionFaultTests : IDisposable
{
    private const string Header = "Station,Start,End,kWh";

    private readonly SessionTableFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public async Task Rows_of_equal_length_are_intervals_only_if_they_are_contiguous()
    {
        var file = files.Write("t.csv", Header, row => $"{row.Station},{row.Start:s},{row.Start.AddHours(1):s},{row.Kwh}");
        (await files.SuggestAsync(file)).ShouldContain("\"fill\": \"zero\"");
        (await CommandRun.RunAsync("report", "--records", file)).Code.ShouldBe(0);
        var day = new DateTime(2024, 1, 15);
        file = files.Write("t.csv", Header, row => $"{row.Station},{day.AddHours(row.Number / 2):s},{day.AddHours(row.Number / 2 + 1):s},{row.Kwh}");
        (await files.SuggestAsync(file)).ShouldContain("Read 24 intervals");
    }

    [Theory]
    [InlineData("Duration", "45:12", "30:00", "08:30:00", true)]
    [InlineData("Duration", "1:05:00", "12:30", "08:12:30", true)]
    [InlineData("Duration", "2:10", "1:30", "09:30:00", true)]
    [InlineData("Duration (mm:ss)", "2:10", "1:30", "08:01:30", false)]
    public async Task A_duration_with_two_parts_gets_the_plausible_unit(string name, string first, string last, string end, bool isGuess)
    {
        var file = files.Write("t.csv", $"Station,Start,{name},kWh", $"A,2024-01-01 08:00,{first},5", $"A,2024-01-02 08:00,{last},5");
        var run = await CommandRun.RunAsync("report", "--records", file, "--json");
        run.Output.ShouldContain($"2024-01-02T{end}", customMessage: run.Error + run.Output);
        run.Output.Contains("Because of its values", StringComparison.Ordinal).ShouldBe(isGuess);
    }

    [Fact]
    public async Task A_placeholder_for_the_end_of_charging_means_the_end()
    {
        string[] placeholders = ["NA", "", "0000-00-00 00:00:00", "1970-01-01 00:00:00"];
        var file = files.Write("t.csv", "Station,Start,End,Done Charging,kWh", row => row.Number % 7 == 0
            ? (FormattableString)$"{row.Station},{row.Start:s},{row.End:s},{placeholders[row.Number % 4]},{row.Kwh}"
            : $"{row.Station},{row.Start:s},{row.End.AddMinutes(40):s},{row.End:s},{row.Kwh}");
        (await files.SuggestAsync(file)).ShouldNotContain("Warning:");
        ShouldMatch(await files.LoadAsync(file), LoadOf(Sessions));
    }

    [Fact]
    public async Task A_further_file_must_have_the_columns_of_the_first()
    {
        var run = await CommandRun.RunAsync("report", "--records", files.Write("a.csv", Header, "A,2024-01-01 08:00,2024-01-01 09:10,5"),
            "--records", files.Write("b.csv", "Charger,Start,End,Wh", "A,2024-01-02 08:00,2024-01-02 09:10,5000"));
        run.Code.ShouldBe(2);
        run.Error.ShouldMatch("b.csv lacks columns of .*a.csv: \"Station\", \"kWh\"");
    }

    [Theory]
    [InlineData("Energy [kW.h]", "kWh")]
    [InlineData("Energy..W.h.", "Wh")]
    [InlineData("Energy (MW·h)", "MWh")]
    [InlineData("Energy (k Wh)", "kWh")]
    [InlineData("ENERGY_K_W_H", "kWh")]
    [InlineData("Total kWH", "kWh")]
    [InlineData("Energy (kilo watt-hours)", "kWh")]
    [InlineData("EnergyKiloWattHours", "kWh")]
    [InlineData("Energy (M Wh)", "MWh")]
    [InlineData("Energy peak Wh", "Wh")]
    public async Task A_unit_may_have_a_sign_between_its_parts(string name, string unit)
    {
        var file = files.Write("t.csv", $"Station,Start,End,{name}", $"A,2024-01-01 08:00,2024-01-01 09:10,{(unit == "Wh" ? 1000 : 1)}");
        var run = await CommandRun.RunAsync("report", "--records", file);
        run.Error.ShouldContain($"\" in {unit}");
        run.Output.ShouldNotContain("uncertain");
    }

    [Theory]
    [InlineData("Power (k W)", 1)]
    [InlineData("power_kilo_watts", 1)]
    [InlineData("Block K West (W)", 0.001)]
    public void A_power_keeps_the_prefix_of_its_unit(string name, double scale) => ChargingHints.ScaleOf(name).ShouldBe(scale);

    [Theory]
    [InlineData("10:00,14", "0.014 kWh and a mean power of 7 W")]
    [InlineData("08:20,60", "0.06 kWh and a mean power of 180 W")]
    public async Task An_implausibly_low_energy_is_reported(string cells, string figures)
    {
        var file = files.Write("t.csv", "Station,Start,End,Energy (Wh)", $"A,2024-01-01 08:00,2024-01-01 {cells}", $"A,2024-01-02 08:00,2024-01-02 {cells}");
        (await CommandRun.RunAsync("report", "--records", file)).Output.ShouldContain($"uncertain: A typical row has {figures}, which is implausibly low.");
        (await files.SuggestAsync(file)).ShouldContain($"Uncertain: A typical row has {figures}");
    }

    [Fact]
    public async Task The_rows_before_the_sample_are_checked()
    {
        var output = await files.SuggestAsync(files.Write("t.csv", $"Session id,{Header}", "1,A,2024-01-01 08:00,2024-01-11 09:00,5",
            "7,0,2024-01-02 08:00,2024-01-02 09:00,-1", "1,A,2024-01-12 08:00,2024-01-12 09:10,5", "2,A,2024-01-13 08:00,2024-01-13 09:20,6"), "--limit", "2");
        output.ShouldContain("\"Session id\" is not used as the id of a session, because it is missing or reused in line 4");
        output.ShouldContain("Rows that are equal in all columns count once.");
        output.ShouldContain("with a negative energy: 1, with -1 kWh, first in line 3");
        var written = PipelineFiles.Valid(await File.ReadAllTextAsync(files.Pipeline)).Topics[ShippedNames.Power];
        (written.LatenessMs / 86_400_000, written.AllowsZeroId).ShouldBe((12, true));
    }

    [Fact]
    public async Task A_placeholder_is_not_a_station()
    {
        var file = files.Write("t.csv", Header, row => $"{(row.Number == 1_003 ? "N/A" : row.Station)},{row.Start:s},{row.End:s},{row.Kwh}");
        var output = await files.SuggestAsync(file);
        foreach (var part in (string[])["(2 stations)", "Rows without a station: 1,", "rejects 1 of 24"]) output.ShouldContain(part);
        (await CommandRun.RunAsync("report", "--records", file)).Output.ShouldMatch("2 stations, .* in 23 sessions");
    }

    [Fact]
    public async Task The_preview_does_not_run_until_an_end_in_the_year_9999()
    {
        var file = files.Write("t.csv", Header, "A,2024-01-03 08:00,9999-12-31 23:59:59,3", "A,2024-01-04 08:00,2024-01-04 09:20,4");
        (await files.SuggestAsync(file)).ShouldContain("that last more than 45 days: 1");
    }

    [Fact]
    public async Task Absurd_values_change_neither_the_energy_nor_the_period_of_a_report()
    {
        var run = await CommandRun.RunAsync("report", "--json", "--records", files.Write("t.csv", Header, "A,2024-01-01 08:00,2024-01-01 09:10,1e308",
            "A,2024-01-02 08:00,2024-01-02 09:10,1e308", "A,2024-01-03 08:00,9999-12-31 23:59:59,3", "A,2024-01-04 08:00,2024-01-04 09:20,4"));
        run.Code.ShouldBe(0, run.Error);
        ((double)JsonNode.Parse(run.Output)!["guns"]![0]!["energyKwh"]!).ShouldBe(7);
        run.Output.ShouldNotContain("9999-");
        run.Output.ShouldMatch("invalid-energy: .* They count as sessions without energy");
    }
}
