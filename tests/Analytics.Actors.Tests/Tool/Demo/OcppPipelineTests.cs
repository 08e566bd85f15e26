using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Node.Configuration;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Ocpp;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests cluster-config/pipeline.ocpp.json, and keeps it in step with the default pipeline.</summary>
[Trait("Tier", "Component")]
public sealed class OcppPipelineTests
{
    private static readonly Dictionary<string, OcppView> Views = new()
    {
        [ScheduleTopics.RealtimeData] = OcppView.Power,
        [ScheduleTopics.CarOrder] = OcppView.Sessions,
        [ScheduleTopics.Gun] = OcppView.Status,
        [ScheduleTopics.Error] = OcppView.Errors,
    };

    private static readonly string[] ReliabilityViews = ["CHARGER-AVAILABILITY", "CHARGER-ATTEMPTS"];

    private readonly PipelineConfiguration pipeline = InputFiles.Pipeline(OcppDemo.PipelineFile);

    [Fact]
    public void It_differs_from_the_default_pipeline_only_in_the_views_and_in_what_modules_wait_for()
    {
        var (ocpp, usual) = (Comparable(OcppDemo.PipelineFile), Comparable(InputFiles.ShippedPipeline));
        ocpp.ShouldBe(usual);

        static string Comparable(string file)
        {
            var root = JsonNode.Parse(File.ReadAllText(file), documentOptions: new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip })!;
            foreach (var view in Views.Keys) root["topics"]!.AsObject().Remove(view).ShouldBeTrue(view);
            foreach (var view in ReliabilityViews) root["topics"]!.AsObject().Remove(view);
            root["modules"]!.AsObject().Remove("reliability");
            // Its list of triggers only leaves out the view availability.
            root["modules"]!["evaluation_model"]!.AsObject().Remove("trigger");
            // The OCPP pipeline calls these modules daily. See DailyTriggerTests.
            root["modules"]!["SOH_model"]!.AsObject().Remove("dependsOn");
            root["modules"]!["SOH_model"]!.AsObject().Remove("trigger");
            root["modules"]!["customer_mining"]!.AsObject().Remove("trigger");
            foreach (var (_, module) in root["modules"]!.AsObject())
            {
                // The view availability takes the place of the gun topic.
                module!["topics"]!.AsArray().RemoveAll(topic => (string)topic! is ScheduleTopics.Gun or "CHARGER-AVAILABILITY");
                module.AsObject().Remove("requires");
                module.AsObject().Remove("onIncomplete");
                // The power view has a series per gun, and none for the station.
                module["forecast"]?.AsObject().Remove("of");
            }

            return root.ToJsonString();
        }
    }

    [Fact]
    public void The_four_views_read_one_topic_and_the_grid_has_the_default_size()
    {
        foreach (var (name, view) in Views) (pipeline.Topics[name].SourceName, pipeline.Topics[name].Ocpp).ShouldBe(("ocpp-frames", view));
        var power = pipeline.Topics[ScheduleTopics.RealtimeData];
        var usual = InputFiles.Pipeline(InputFiles.ShippedPipeline).Topics[ScheduleTopics.RealtimeData];
        (power.PeriodMs, power.Window).ShouldBe((usual.PeriodMs, usual.Window));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task With_frames_alone_six_modules_are_called_with_complete_input_and_the_others_wait()
    {
        string[] expected = ["reliability", "load_prediction", "SOH_model", "evaluation_model", "station_guidance", "customer_mining"];
        var available = Views.Keys.Concat(ReliabilityViews).Concat(expected.Select(module => pipeline.Modules[module].OutputTopic)).ToList();
        foreach (var module in expected) pipeline.Modules[module].RequiredTopics.ShouldBeSubsetOf(available, module);

        using var folder = new ConfigurationFolder();
        var fleet = new ChargerFleet("ocpp-frames", 1, TestSeed.Value, pipeline.TimeZone, 1_762_214_400_000);
        await File.WriteAllLinesAsync(folder.In("frames.jsonl"), fleet.FramesUntil(fleet.StartMs + 24 * 3_600_000).Select(frame =>
            $$"""{"topic":"{{frame.Topic}}","key":"{{frame.Key}}","timestamp":{{frame.TimestampMs}},"value":{{Encoding.UTF8.GetString(frame.Value)}}}"""));
        var run = await CommandRun.RunAsync("trace", "--pipeline", OcppDemo.PipelineFile, "--records", folder.In("frames.jsonl"));
        run.Code.ShouldBe(0, run.Error);
        var events = run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)
            .ToLookup(line => (string)line["event"]!);
        events["call"].Select(call => (string)call["module"]!).Distinct().ShouldBe(expected, ignoreOrder: true);
        events["dead-letter"].ShouldBeEmpty();
    }
}
