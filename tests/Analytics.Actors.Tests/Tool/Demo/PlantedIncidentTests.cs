using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Demo.Ocpp;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests the incidents that <c>demo --ocpp</c> plants, and their comparison with the results of the module <c>reliability</c>.</summary>
public sealed class PlantedIncidentTests
{
    private const long StartMs = 1_762_214_400_000;
    private static readonly GunKey Gun = new("CP1", "1");

    private const string Pipeline = """
        {
          "timeZone": "Z",
          "topics": { "STATES": { "source": "frames", "ocpp": "availability" }, "ATTEMPTS": { "source": "frames", "ocpp": "attempts", "window": 1000 } },
          "modules": { "reliability": { "topics": ["STATES", "ATTEMPTS"], "trigger": { "event": ["STATES"] } } }
        }
        """;

    [Theory]
    [InlineData("down 31, up 240", 149, 1, "")]
    [InlineData("down 60, up 120, down 180, up 240", 120, 1, "")]
    [InlineData("", 120, 1, "but has no alert")]
    [InlineData("down 91, up 240", 120, 1, "its first alert is down (offline) at 2025-11-04T01:31:00Z")]
    [InlineData("down 60, up 209", 120, 1, "its last alert is up (offline) at 2025-11-04T03:29:00Z")]
    [InlineData("down 60", 120, 1, "its last alert is down")]
    [InlineData("down 60, up 240, down 271", 120, 1, "has the alert down (offline) at 2025-11-04T04:31:00Z")]
    [InlineData("down 60, up 240", 180, 1, "was down for 120 minutes, but its result has 180")]
    [InlineData("down 60, up 240", 118, 1, "was down for 120 minutes, but its result has 118")]
    [InlineData("down 60, up 240", 120, 0, "had 1 failed attempts of 2, but its result has 0 of 2")]
    public void The_comparison_reports_each_mismatch(string alerts, double downMinutes, int failed, string expected)
    {
        // The gun is offline from 01:00 to 04:00, and delivers energy from 02:00 to 03:00.
        var ledger = new IncidentLedger();
        ledger.AddGun("CP1", 1);
        ledger.BeginOutage("CP1", [1], IncidentLedger.Offline, StartMs + HourMs);
        ledger.AddDelivery("CP1", 1, StartMs + 2 * HourMs, StartMs + 3 * HourMs);
        ledger.EndOutages("CP1", StartMs + 4 * HourMs);
        ledger.AddAttempt("CP1", 1, null);
        ledger.AddAttempt("CP1", 1, "no-energy");

        var reported = alerts.Split(", ", StringSplitOptions.RemoveEmptyEntries).Select(alert => alert.Split(' '))
            .Select(words => new GunAlert(Gun, words[0], StartMs + JsonSerializer.Deserialize<int>(words[1]) * MinuteMs, IncidentLedger.Offline));
        var figures = new Dictionary<GunKey, GunFigures> { [Gun] = new(StartMs + DayMs, downMinutes, 2, failed) };
        var problems = ProblemsOf(new ReliabilityComparison(ledger, reported, figures, StartMs + DayMs));
        if (expected.Length == 0) problems.ShouldBeEmpty();
        else problems.ShouldHaveSingleItem().ShouldContain(expected);
    }

    public static TheoryData<int> Runs => [.. Enumerable.Range(0, TestSeed.Scaled(1))];

    [Theory, Trait("Suite", "tools"), Trait("Size", "Scaled")]
    [MemberData(nameof(Runs))]
    public void The_module_finds_the_planted_incidents_and_each_failed_attempt_has_its_reason(int run)
    {
        var nowMs = StartMs + run * 14 * HourMs;
        var fleet = new ChargerFleet("frames", ChargerModel.All.Count, TestSeed.Value + run, LocalClock.Utc, nowMs);
        var frames = fleet.FramesUntil(nowMs).ToList();
        fleet.Incidents.Outages.Where(outage => outage.UntilMs is null).Select(outage => $"{outage.Gun.Charger} {outage.Cause}").ToHashSet()
            .IsSupersetOf(["CP0001 faulted", "CP0002 offline"]).ShouldBeTrue("two chargers are down in the live phase");
        frames.AddRange(fleet.Finish());
        var shutdown = fleet.ShutDown(nowMs + MinuteMs);

        var module = new RecordingReliability();
        var runner = new OfflineRunner(PipelineFiles.Valid(Pipeline), module, fleet.StartMs);
        foreach (var (offset, frame) in frames.Concat(shutdown).Index())
        {
            runner.AdvanceTo(frame.TimestampMs);
            runner.Record(new LogRecord(new TopicPartition(frame.Topic, 0), offset, frame.TimestampMs, frame.Value, Key: Encoding.UTF8.GetBytes(frame.Key!)));
        }

        var results = module.Results;
        var alerts = results.Alerts.Where(alert => alert.AtMs < nowMs + MinuteMs / 2);
        ProblemsOf(new ReliabilityComparison(fleet.Incidents, alerts, results.Figures, fleet.Timeline.NowMs)).ShouldBeEmpty();
        var attempts = from input in module.Latest.Values
                       from attempt in input.GetElement("attempts").GetProperty("recent").EnumerateArray()
                       let gun = new GunKey(input.Station, $"{attempt.GetProperty("gunNo")}")
                       select new PlantedAttempt(gun, attempt.TryGetProperty("reason", out var reason) ? reason.GetString() : null);
        attempts.CountBy(attempt => attempt).ShouldBe(fleet.Incidents.Attempts.CountBy(attempt => attempt), ignoreOrder: true);
    }

    private static List<string> ProblemsOf(ReliabilityComparison comparison) =>
        [.. comparison.WrongOutages, .. comparison.FalseOutages, .. comparison.WrongAttempts];

    private sealed class RecordingReliability : IOfflineObserver
    {
        private readonly Dictionary<string, IModule> modules =
            new() { [ReliabilityResults.Module] = new Analytics.Actors.Samples.Reliability(new ReliabilitySettings()) };

        public Dictionary<string, ModuleInput> Latest { get; } = [];
        public ReliabilityResults Results { get; } = new();

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            Latest[call.Input.Station] = call.Input;
            return OfflineModules.Run(modules, call);
        }

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            if (happened is not Uploaded uploaded) return;
            foreach (var result in JsonElement.Parse(uploaded.Value.Span).GetProperty("stations").EnumerateArray()) Results.Add(result);
        }
    }
}
