using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Core.Modules;

/// <summary>Tests the reason that a module gives for returning no result.</summary>
public sealed class NoResultTests : IDisposable
{
    private const string Record = """{"topic": "T", "timestamp": 1762225200000, "value": {"stationId": "S1", "a": 1}}""";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("no-result-");

    [Fact]
    public void A_reason_is_one_bounded_line_of_valid_text()
    {
        ModuleResult.NoResult(" no\nload\0here ").Reason.ShouldBe("no load here");
        ModuleResult.NoResult(new string('a', 296) + "\U0001F50B" + new string('b', 100)).Reason.ShouldBe(new string('a', 296) + "\uFFFD...");
        ModuleResult.NoResult(" ").Reason.ShouldBeNull();
        CallOutcome.Of(ModuleResult.NoResult("no load")).ShouldBe(new CallOutcome(CallOutcomeKind.Nothing, default, "no load"));
    }

    [Fact]
    public void Every_shipped_module_gives_a_reason_for_an_empty_input()
    {
        foreach (var module in new SynchronousModule[] { new LoadPrediction(), new EvaluationModel(new EvaluationSettings()), new StationGuidance() })
            module.Call(JsonInput.Of("{}"), CancellationToken.None).Reason.ShouldNotBeNullOrEmpty(module.Name);
    }

    [Fact]
    public async Task The_test_kit_and_modules_try_show_the_reason()
    {
        var (pipeline, records) = (Path.Combine(folder.FullName, "pipeline.json"), Path.Combine(folder.FullName, "records.jsonl"));
        await File.WriteAllTextAsync(pipeline, """{ "topics": { "T": {} }, "modules": { "load_prediction": { "topics": ["T"] } } }""");
        await File.WriteAllTextAsync(records, Record);

        var (station, reason) = (await PipelineRun.OfAsync(pipeline, Record)).NoResultsOf("load_prediction").ShouldHaveSingleItem();
        station.ShouldBe("S1");
        reason.ShouldContain("no power values");
        (await CommandRun.RunAsync("modules", "try", "load_prediction", "--pipeline", pipeline, "--records", records)).Output
            .ShouldContain($"no result: {reason}");
    }

    public void Dispose() => folder.Delete(recursive: true);
}
