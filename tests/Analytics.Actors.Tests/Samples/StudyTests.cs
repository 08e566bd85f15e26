using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Workshop.Replay;

namespace Analytics.Actors.Tests.Samples;

/// <summary>Checks the documented results of the shipped Python modules on the published data.</summary>
[Trait("Tier", "Gate")]
public class StudyTests
{
    private static readonly StudyRequest Request = new(SharedData.Path("data"), PipelineFiles.Default, _ => { });

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public async Task The_solar_forecast_keeps_its_accuracy()
    {
        var report = await SolarEvaluation.RunAsync(Request, CancellationToken.None);
        report.Columns.ShouldBe(["florida", "colorado"]);
        report.Rows[0].Values[0].ShouldBeLessThanOrEqualTo(0.22);
        report.Rows[0].Values[1].ShouldBeLessThanOrEqualTo(0.225);
        // These values match the published results, which confirms the evaluation protocol.
        report.Rows[^1].Values[0].ShouldBe(0.395, 0.005);
        report.Rows[^1].Values[1].ShouldBe(0.515, 0.005);
    }

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public async Task The_fees_earn_more_than_a_flat_fee_and_lower_the_peaks_for_every_driver_response()
    {
        var report = await PriceEvaluation.RunAsync(Request, CancellationToken.None);
        for (var column = 0; column < report.Columns.Count; column += 2)
        {
            report.Rows[0].Values[column].ShouldBeGreaterThan(1.04, report.Columns[column]);
            report.Rows[0].Values[column + 1].ShouldBeLessThan(0.98, report.Columns[column + 1]);
        }
    }

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public async Task The_fans_use_a_third_less_energy_than_with_a_thermostat_and_no_host_exceeds_its_limit()
    {
        var report = await ThermalEvaluation.RunAsync(Request with { Melbourne = ["7", "13"] }, CancellationToken.None);
        report.Stations.Count.ShouldBe(2);
        report.Rows[0].Values[0].ShouldBeLessThan(0.67);
        report.Rows[0].Values[1].ShouldBeLessThan(55);
    }

    [SharedDataFact]
    public async Task The_module_results_for_one_record_are_shown_on_one_page()
    {
        var page = await MeasuredDay.PageAsync(Request.Data, Request.Pipeline);
        page.ShouldContain("SCHEDULE-STATION-REALTIME-DATA:0:6");
        foreach (var chart in new[] { "Solar power, kW", "Load, kW", "Battery, kW", "Price per kWh" }) page.ShouldContain($"<h2>{chart}");
        // The table has one row per hour and a header.
        page.Split("<tr>").Length.ShouldBe(27);
    }
}
