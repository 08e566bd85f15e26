using System.Text.Json;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Configuration;
using Analytics.Actors.Tool.Demo.Ocpp;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Samples;

/// <summary>Runs the shipped modules on the frames of a charger whose guns fail.</summary>
[Trait("Tier", "Component")]
public sealed class ReliabilityPipelineTests : IDisposable
{
    private readonly ConfigurationFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("""{ "topics": ["V", "A"], "history": "400d" }""", "nevi")]
    [InlineData("""{ "topics": ["V"], "settings": { "rule": "uk", "ports": [{ "guns": ["3", "4"] }] } }""", "uk")]
    public async Task The_module_needs_no_code_and_uploads_alerts_and_days(string declaration, string rule)
    {
        var run = await PipelineRun.OfAsync(WritePipeline(declaration), Records());
        var results = run.ResultsOf("reliability");
        results.Select(result => string.Join(' ', result.GetProperty("changes").EnumerateArray().Select(change => change.GetProperty("change"))))
            .ShouldBe(["down", "down", "up", "up", "down down", ""]);
        run.UploadsOf("reliability").Count.ShouldBe(results.Count);
        results[0].GetProperty("changes")[0].GetRawText()
            .ShouldBe("""{"gunNo":"1","change":"down","at":"2025-11-04T10:02:00Z","state":"faulted","errorCodes":["GroundFailure"]}""");
        results[^1].GetProperty("rule").GetString().ShouldBe(rule);
        results[^1].GetProperty("day").GetProperty("downMinutes").GetDouble().ShouldBe(rule == "uk" ? 120 : 120 + (2 * 720));
    }

    [Fact]
    public async Task The_other_modules_of_the_OCPP_pipeline_follow_the_state_of_the_guns()
    {
        var run = await PipelineRun.OfAsync(OcppDemo.PipelineFile, Records());
        var scores = run.ResultsOf("station_guidance").Select(result => result.GetProperty("score").GetDouble() > 0);
        WithoutRepeats(scores).ShouldBe([true, false, true, false]);
        var reasons = run.ResultsOf("SOH_model").Select(result => result.GetProperty("guns")[0].GetProperty("reason").GetString()!);
        WithoutRepeats(reasons.Select(reason => reason.StartsWith("a rating requires", StringComparison.Ordinal) ? "unrated" : reason.Split(' ')[0]))
            .ShouldBe(["faulted", "unrated", "offline"]);
        // In the first hour, one of two guns is occupied for 12 minutes.
        run.ResultsOf("evaluation_model")[0].GetProperty("timeUtilisation").GetDouble().ShouldBe(0.1);
    }

    [Theory]
    [InlineData("""{ "rule": "eu" }""", "settings.rule: must be \"nevi\" or \"uk\", but is \"eu\"")]
    [InlineData("""{ "rules": "uk" }""", "settings.rules: unknown setting")]
    [InlineData("""{ "excluded": [{ "from": "2025-11-04 08:00" }] }""", "settings.excluded[0].from: must be a time with a UTC offset")]
    [InlineData("""{ "excluded": [{ "from": "2025-11-04T08:00Z", "to": "2025-11-04T09:00:00+01:00" }] }""", "settings.excluded[0].to: must be after")]
    [InlineData("""{ "excluded": [{ "from": "2025-11-04T08:00Z", "gun": "1" }] }""", "would match a connector of every charger")]
    [InlineData("""{ "excluded": [{ "from": "2025-11-04T08:00Z", "until": "x" }] }""", "settings.excluded[0].until")]
    [InlineData("""{ "excluded": [null] }""", "settings.excluded[0]: must be an object")]
    [InlineData("""{ "ports": [{ "guns": ["1", "1"] }] }""", "settings.ports[0].guns: must list at least two connectors")]
    [InlineData("""{ "ports": [{ "guns": ["CP1/1", "CP1/2"] }] }""", "\"CP1/1\" is not a connector number")]
    [InlineData("""{ "ports": [{ "guns": ["1", "2"] }, { "charger": "A", "guns": ["2", "3"] }] }""", "connector \"2\" is also in ports[0]")]
    [InlineData("""{ "openingHours": [{ "from": "07:00", "to": "19:00" }] }""", "settings.openingHours: the rule \"nevi\" counts all hours")]
    [InlineData("""{ "rule": "uk", "openingHours": [null] }""", "settings.openingHours[0]: must be an object")]
    [InlineData("""{ "rule": "uk", "openingHours": [{ "from": "07:00" }] }""", "settings.openingHours[0]")]
    [InlineData("""{ "rule": "uk", "openingHours": [{ "from": "7am", "to": "19:00" }] }""", "openingHours[0].from: must be a local time")]
    [InlineData("""{ "rule": "uk", "openingHours": [{ "from": "07:00", "to": "07:00" }] }""", "openingHours[0].to: must differ")]
    [InlineData("""{ "rule": "uk", "openingHours": [{ "from": "07:00", "to": "19:00", "days": [] }] }""", "must list at least one day")]
    [InlineData("""{ "rule": "uk", "openingHours": [{ "from": "07:00", "to": "19:00", "days": ["mo"] }] }""", "\"mo\" must be one of mon,")]
    public void Config_check_rejects_invalid_settings(string settings, string message)
    {
        var run = PipelineFiles.CheckFile(WritePipeline($$"""{ "topics": ["V"], "settings": {{settings}} }"""));
        run.ExitCode.ShouldBe(2);
        run.Error.ShouldContain(message);
        run.Error.ShouldNotContain(".dll");
    }

    private static IEnumerable<T> WithoutRepeats<T>(IEnumerable<T> values)
    {
        var all = values.ToList();
        return all.Where((value, index) => index == 0 || !Equals(all[index - 1], value));
    }

    // Both guns are faulted for an hour. After four hours, the charger falls silent until the next day.
    private static string Records()
    {
        (int Minute, int Gun, string Status)[] statuses =
        [
            (0, 1, "Available"), (0, 2, "Available"), (11, 1, "Preparing"), (23, 1, "Available"),
            (122, 1, "Faulted"), (123, 2, "Faulted"), (182, 1, "Available"), (183, 2, "Available"),
        ];
        var frames = statuses.Select(at => (at.Minute, Frame: Status(at.Minute, at.Gun, at.Status, at.Status == "Faulted" ? "GroundFailure" : "NoError")))
            .Concat(Enumerable.Range(1, 48).Select(beat => (Minute: 5 * beat, Frame: Call("Heartbeat", "", $"h{beat}"))));
        var lines = frames.OrderBy(at => at.Minute).Select(at => JsonSerializer.Serialize(
            new { topic = "ocpp-frames", key = "CP1", timestamp = Ms(at.Minute), value = JsonElement.Parse(at.Frame.Replace('\'', '"')) }));
        return string.Join('\n', lines.Append("""{"advance":46800000}"""));
    }

    private string WritePipeline(string declaration)
    {
        File.WriteAllText(folder.In("pipeline.json"), $$"""
            { "timeZone": "Z", "modules": { "reliability": {{declaration}} },
              "topics": { "V": { "source": "ocpp-frames", "ocpp": "availability" }, "A": { "source": "ocpp-frames", "ocpp": "attempts" } } }
            """);
        return folder.In("pipeline.json");
    }
}
