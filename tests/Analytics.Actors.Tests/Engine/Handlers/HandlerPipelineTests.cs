using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Handlers;

/// <summary>Tests the validation of pipelines with batch handlers, and the plan for changes of handlers and related module options.</summary>
public class HandlerPipelineTests
{
    private const string Code = "\"code\": \"python:model:run\"", Handled = "\"batch\": { \"handler\": true }";

    [Theory]
    [InlineData("\"retries\": 2", Handled, "batches that end from now on call the handler, which returns the upload's value")]
    [InlineData(Handled, "\"retries\": 2", "pending handler calls and new batches are uploaded in the standard format")]
    [InlineData(Handled, "\"batch\": { \"handler\": \"python:upload:run\" }", "pending and subsequent handler calls use the new handler")]
    [InlineData(Handled, "\"batch\": { \"handler\": true, \"deadline\": \"7s\" }", "open batches close according to the new lengths and deadlines")]
    [InlineData(Handled, Handled + ", \"enabled\": false", "Each pending handler call becomes a dead letter (handler-failed) that holds its results")]
    [InlineData(Handled, Handled + ", \"retries\": 7", "applies to subsequent calls")]
    [InlineData(Code, Code + ", \"vectorized\": true", "up to 1000 stations at once")]
    [InlineData(Code, Code + ", \"arrays\": \"numpy\"", "numeric series as NumPy arrays")]
    [InlineData(Code, Code + ", \"history\": \"90d\"", "keeps each station's results for 90")]
    [InlineData(Code + ", \"history\": \"90d\"", Code, "no longer added to the result history")]
    public void The_plan_describes_each_change_once(string before, string after, string effect) =>
        Plan(before, after).Changes.Where(change => change.What == "module m").ShouldHaveSingleItem().Effect.ShouldContain(effect);

    [Fact]
    public void An_unchanged_handler_is_no_change() => Plan(Handled + ", \"files\": [\"a.bin\"], " + Code, Handled + ", \"files\": [\"a.bin\"], " + Code)
        .Changes.ShouldBeEmpty();

    [Theory]
    [InlineData("\"window\": 2", null, null)]
    [InlineData("\"external\": true", null, null)]
    [InlineData("\"scope\": \"global\", \"triggers\": false", "expects standard uploads, but the handler replaces them", null)]
    [InlineData("\"envelope\": \"object\"", null, "receives what the handler returns")]
    public void A_module_that_reads_the_handler_s_records_must_declare_their_format(string output, string? error, string? warning)
    {
        var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(SmallPipelines.Build(
            $$""" "METERS": { "envelope": "list", "fields": ["value"] }, "MODULE-OUTPUT-M": { {{output}} } """,
            $$""" "m": { "topics": ["METERS"], {{Handled}} }, "after": { "topics": ["METERS"], "dependsOn": ["m"] } """)), "pipeline.json");
        string.Join('\n', read.Problems).ShouldMatch(error is null ? "^$" : $"modules.m.batch.handler.*{error}");
        string.Join('\n', read.Configuration?.Warnings ?? []).ShouldMatch(warning ?? "^$");
    }

    private static ConfigurationPlan Plan(string before, string after) =>
        ConfigurationPlan.Of(PipelineFiles.Valid(SmallPipelines.OneModule(before)), PipelineFiles.Valid(SmallPipelines.OneModule(after)));
}
