using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Ocpp;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>
/// Runs the demo's fleet with the shipped triggers of SOH_model and customer_mining, and with triggers that call them for every change.
/// For each charger, every daily result must be one of the frequent results, and the last results and the final states must be equal.
/// All comparisons are of the exact JSON text.
/// </summary>
[Trait("Tier", "Gate")]
public sealed class DailyTriggerTests
{
    private const string Health = "SOH_model";
    private const string Mining = "customer_mining";
    private const long LiveFromMs = 1_762_214_400_000;

    // In a backlog, the view can report two sessions in another order than in live traffic, so each case has its own baseline.
    [Theory]
    [InlineData(5, false)]
    [InlineData(2, true)]
    [Trait("Suite", "properties")]
    public async Task Daily_calls_reach_the_same_conclusions_as_a_call_for_every_change(int chargers, bool isBacklog)
    {
        var shipped = InputFiles.Pipeline(OcppDemo.PipelineFile);
        var fleet = new ChargerFleet("ocpp-frames", chargers, TestSeed.Value, shipped.TimeZone, LiveFromMs);
        List<DemoRecord> frames = [.. fleet.FramesUntil(LiveFromMs), .. fleet.Finish()];

        var startMs = isBacklog ? frames[^1].TimestampMs : fleet.StartMs;
        var frequent = await RunAsync(WithFrequentTriggers(), frames, startMs);
        var daily = await RunAsync(shipped, frames, startMs);

        foreach (var charger in fleet.Chargers.Select(charger => charger.Site.Id))
        {
            foreach (var module in (string[])[Health, Mining])
            {
                var expected = frequent[(module, charger)];
                var actual = daily[(module, charger)];
                var subject = $"{module} of {charger}";
                actual.Results.Except(expected.Results).ShouldBeEmpty(subject);
                actual.Results[^1].ShouldBe(expected.Results[^1], subject);
                actual.History().ShouldBe(expected.History(), subject);
            }

            daily[(Health, charger)].History().ShouldContain("the usual peak is", customMessage: "the run must be long enough for a rating");
        }

        CallCount(daily, Health).ShouldBeLessThan(CallCount(frequent, Health) / 12);
        CallCount(daily, Mining).ShouldBeLessThan(CallCount(frequent, Mining) / 8);
    }

    private static int CallCount(Dictionary<(string Module, string Station), Calls> run, string module) =>
        run.Where(entry => entry.Key.Module == module).Sum(entry => entry.Value.Count);

    private static PipelineConfiguration WithFrequentTriggers()
    {
        var options = new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip };
        var root = JsonNode.Parse(File.ReadAllText(OcppDemo.PipelineFile), documentOptions: options)!;
        var modules = root["modules"]!;
        modules[Health]!["dependsOn"] = JsonNode.Parse("""[{ "module": "SOH_model", "wait": false }]""");
        modules[Health]!["trigger"] =
            JsonNode.Parse("""{ "event": ["SCHEDULE-STATION-REALTIME-DATA", "SCHEDULE-DEVICE-ERROR", "CHARGER-AVAILABILITY"] }""");
        modules[Mining]!["trigger"] = JsonNode.Parse("""{ "event": ["SCHEDULE-CAR-ORDER"] }""");
        return PipelineFiles.Valid(root.ToJsonString());
    }

    /// <param name="startMs">The virtual time at which the node starts. Earlier frames are its backlog.</param>
    private static async Task<Dictionary<(string Module, string Station), Calls>> RunAsync(
        PipelineConfiguration whole, List<DemoRecord> frames, long startMs)
    {
        var pipeline = OfflineModules.Only(whole, [Health, Mining]);
        await using var modules = LocalModules.Load(pipeline, CodeOptions.Beside(OcppDemo.PipelineFile), TextWriter.Null);
        var recorder = new Recorder(modules.ByName);
        var runner = new OfflineRunner(pipeline, recorder, startMs, skipsIdleWork: true);
        foreach (var (offset, frame) in frames.Index())
        {
            runner.AdvanceTo(frame.TimestampMs);
            var key = Encoding.UTF8.GetBytes(frame.Key!);
            runner.Record(new LogRecord(new TopicPartition(frame.Topic, 0), offset, frame.TimestampMs, frame.Value, Key: key));
        }

        // The last day must end, and the lateness of its window must pass.
        runner.Advance(DayMs + (2 * HourMs));
        return recorder.ByModuleAndStation;
    }

    private sealed class Calls
    {
        public int Count { get; set; }
        public List<string> Results { get; } = [];
        public string State { get; set; } = "{}";

        /// <summary>Returns the private state without the checksums, which only a window trigger needs.</summary>
        public string History()
        {
            var state = JsonNode.Parse(State)!;
            state["miningMemory"]?.AsObject().Remove("windows");
            return state.ToJsonString();
        }
    }

    private sealed class Recorder(IReadOnlyDictionary<string, IModule> modules) : IOfflineObserver
    {
        public Dictionary<(string Module, string Station), Calls> ByModuleAndStation { get; } = [];

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            var outcome = OfflineModules.Run(modules, call);
            outcome.Kind.ShouldBeOneOf([CallOutcomeKind.Result, CallOutcomeKind.Nothing], outcome.Reason);
            var key = (call.Module.Name, call.Input.Station);
            ByModuleAndStation.TryAdd(key, new Calls());
            var calls = ByModuleAndStation[key];
            calls.Count++;
            if (outcome.Kind == CallOutcomeKind.Result) calls.Results.Add(Encoding.UTF8.GetString(outcome.Json.Span));
            if (!outcome.State.IsEmpty) calls.State = Encoding.UTF8.GetString(outcome.State.Span);
            return outcome;
        }
    }
}
