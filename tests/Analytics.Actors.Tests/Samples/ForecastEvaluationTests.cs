using System.Text.Json.Nodes;
using Analytics.Actors.Workshop.Replay;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Samples;

/// <summary>Checks the documented accuracy of load_prediction on the published data.</summary>
[Trait("Tier", "Component")]
public class ForecastEvaluationTests(ITestOutputHelper output)
{
    private static StudyRequest Request => new(SharedData.Path("data"), "", _ => { });

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public void The_forecast_keeps_its_accuracy_on_Melbourne()
    {
        var report = ForecastEvaluation.Run(Request);
        output.WriteLine(report.ToText(perStation: false));
        report.Stations.Select(row => row.Station).Distinct().Count().ShouldBe(37);
        report.Description.ShouldContain("879 hours");
        double[] mae = [.. report.Rows.Select(row => row.Values[0])], wape = [.. report.Rows.Select(row => row.Values[1])];
        mae[0].ShouldBeLessThanOrEqualTo(28.9);
        wape[0].ShouldBeLessThanOrEqualTo(0.67);

        report.Rows[0].Values[2].ShouldBe(0, 0.05);
        report.Rows[2].Values[2].ShouldBe(0, 0.03);

        // The naive forecasts match the published results for the same data, which confirms the evaluation protocol.
        mae[2].ShouldBe(33.78, 0.005);
        wape[2].ShouldBe(0.772, 0.001);
        mae[3].ShouldBe(36.71, 0.005);
        wape[3].ShouldBe(0.834, 0.001);
        mae.Skip(1).ShouldAllBe(naive => naive > mae[0]);
    }

    [SharedDataFact]
    public void The_text_report_and_the_JSON_report_agree()
    {
        var report = ForecastEvaluation.Run(Request with { Melbourne = ["0", "34"] });
        var json = new JsonObject();
        report.AddTo(json);
        var stations = json["stations"]!.AsArray();
        stations.Select(station => (string?)station!["stationId"]).ShouldBe(["0", "34"]);
        double Mae(JsonNode of) => (double)of["methods"]!["load_prediction"]!["mae"]!;
        Mae(json).ShouldBe((Mae(stations[0]!) + Mae(stations[1]!)) / 2, 1e-5);
        ((int)json["hours"]!, (string?)json["unit"]).ShouldBe((879, "kWh"));
        report.ToText(perStation: true).Split('\n').Count(line => line.StartsWith("34 ", StringComparison.Ordinal)).ShouldBe(report.Rows.Count);
    }
}
