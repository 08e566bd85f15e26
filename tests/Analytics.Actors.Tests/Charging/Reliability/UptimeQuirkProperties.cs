using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Core.Pipeline;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Compares the views with the true timeline of an <see cref="UnreliableCharger"/>, by the <see cref="UptimeRule"/>.</summary>
[Trait("Tier", "Component")]
public sealed class UptimeQuirkProperties(ITestOutputHelper output)
{
    private static readonly PipelineConfiguration Views = PipelineFiles.Valid(
        """
        { "timeZone": "Z",
          "topics": { "A": { "source": "frames", "ocpp": "availability" }, "T": { "source": "frames", "ocpp": "attempts" } },
          "modules": { "availability": { "topics": ["A"] }, "attempts": { "topics": ["T"] } } }
        """);

    [Fact]
    public void Uptime_is_right_or_a_warning_names_what_no_message_shows() => CheckRuns(40);

    [Fact]
    [Trait("Suite", "properties")]
    public void Uptime_of_many_unreliable_chargers_is_right_or_a_warning_names_what_no_message_shows()
    {
        var runs = CheckRuns(int.TryParse(Environment.GetEnvironmentVariable("ANALYTICS_QUIRK_RUNS"), out var count) ? count : 500);
        var shown = runs.FindAll(run => !run.HasHiddenMinutes);
        shown.Count(run => run.Judgement.IsWithinIntervalPerOutage).ShouldBeGreaterThanOrEqualTo(shown.Count * 9 / 10);
    }

    public static TheoryData<UptimeQuirks> EachQuirk =>
    [
        .. Enum.GetValues<UptimeQuirks>()[1..],
        UptimeQuirks.PowerSamples | UptimeQuirks.StatusBeforeQueue,
        UptimeQuirks.SilenceAfterFirstBoot | UptimeQuirks.NoHeartbeats,
    ];

    [Theory, MemberData(nameof(EachQuirk))]
    [Trait("Tier", "Gate")]
    public void Each_quirk_is_handled_in_both_versions_of_OCPP(UptimeQuirks quirks)
    {
        for (var run = 0; run < TestSeed.Scaled(6); run++)
        {
            var judged = Judge(run, new UnreliableCharger(TestSeed.Random(run / 2), quirks, isV2: run % 2 == 1));
            (judged.Judgement.Verdict <= UptimeVerdict.ExcusedByWarning).ShouldBeTrue(judged.Text);
        }
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_charger_without_quirks_is_right_without_a_warning()
    {
        for (var run = 0; run < 10; run++)
        {
            var charger = new UnreliableCharger(TestSeed.Random(run), UptimeQuirks.None, isV2: run % 2 == 1);
            var reported = Feed(charger);
            var judgement = UptimeRule.Judge(charger.Truth, reported);
            judgement.Verdict.ShouldBe(UptimeVerdict.Right, $"run {run}: {judgement.Reason}; {charger}");
            reported.Warnings.ShouldBeEmpty($"run {run}: {charger}");
        }
    }

    [Theory]
    [InlineData("available")]
    [InlineData("offline")]
    [InlineData("unknown")]
    public void No_warning_excuses_a_timeline_with_a_single_state(string state)
    {
        var charger = new UnreliableCharger(TestSeed.Random(0), UptimeQuirks.RefusedBoots, isV2: false);
        var reported = new ReportedUptime(
            new Dictionary<string, List<ReportedInterval>> { ["1"] = [new(0, state)], ["2"] = [new(0, state)] },
            [],
            new HashSet<string> { "heartbeat-interval", "boot-loop", "charging-while-down" });
        UptimeRule.Judge(charger.Truth, reported).Verdict.ShouldBe(UptimeVerdict.WrongWithOtherWarning);
    }

    internal static UnreliableCharger ChargerOf(int run)
    {
        // Each combination of quirks runs in both versions of OCPP.
        var random = TestSeed.Random(run / 2);
        var quirks = random.GetItems(Enum.GetValues<UptimeQuirks>()[1..], random.Next(1, 5));
        return new UnreliableCharger(random, quirks.Aggregate((all, one) => all | one), isV2: run % 2 == 1);
    }

    internal static ReportedUptime Feed(UnreliableCharger charger)
    {
        var observer = new Observer();
        var runner = new OfflineRunner(Views, observer, OcppFrames.OriginMs, skipsIdleWork: true);
        var key = "CP1"u8.ToArray();
        foreach (var (offset, (minute, text)) in charger.Frames.Index())
        {
            runner.AdvanceTo(OcppFrames.Ms(minute));
            runner.Record(new LogRecord(new TopicPartition("frames", 0), offset, runner.NowMs, Encoding.UTF8.GetBytes(text), Key: key));
        }

        runner.Advance(OfflineRunner.SettleMs);
        return new ReportedUptime(
            observer.Items("availability", "guns").ToDictionary(
                gun => (string)gun["gunNo"]!,
                gun => gun["intervals"]!.AsArray()
                    .Select(item => new ReportedInterval(MinuteOf(item!["start"]), (string)item["state"]!)).ToList()),
            [
                .. observer.Items("attempts", "recent").Select(item =>
                    new ReportedAttempt((string)item["gunNo"]!, MinuteOf(item["start"]), MinuteOf(item["end"]), (bool)item["succeeded"]!)),
            ],
            observer.Warnings);
    }

    private static double MinuteOf(JsonNode? time) => (((DateTimeOffset)time!).ToUnixTimeMilliseconds() - OcppFrames.OriginMs) / 60_000.0;

    private static Run Judge(int run, UnreliableCharger charger)
    {
        var reported = Feed(charger);
        var judgement = UptimeRule.Judge(charger.Truth, reported);
        var text = $"{judgement.Verdict}, run {run}: {judgement.Reason}; {charger}; {string.Join(' ', reported.Warnings)}";
        return new Run(judgement, charger.Truth.HasHiddenMinutes, text);
    }

    private List<Run> CheckRuns(int count)
    {
        var runs = Enumerable.Range(0, count).Select(run => Judge(run, ChargerOf(run))).ToList();
        foreach (var verdict in Enum.GetValues<UptimeVerdict>())
            output.WriteLine($"{verdict}: {runs.Count(run => run.Judgement.Verdict == verdict)} of {count}");
        WriteAccuracy("All runs", runs);
        WriteAccuracy("Runs without hidden minutes", runs.FindAll(run => !run.HasHiddenMinutes));
        var failures = runs.Where(run => run.Judgement.Verdict > UptimeVerdict.ExcusedByWarning).Select(run => run.Text);
        string.Join('\n', failures.Take(40)).ShouldBeEmpty();
        return runs;
    }

    private void WriteAccuracy(string name, List<Run> runs) => output.WriteLine(
        $"{name}: {runs.Count}. The down minutes are within one heartbeat interval in {runs.Count(run => run.Judgement.IsWithinInterval)}, "
        + $"and within one interval per outage in {runs.Count(run => run.Judgement.IsWithinIntervalPerOutage)}.");

    private sealed record Run(UptimeJudgement Judgement, bool HasHiddenMinutes, string Text);

    private sealed class Observer : IOfflineObserver
    {
        private readonly Dictionary<string, ModuleCall> lastCalls = [];

        public HashSet<string> Warnings { get; } = [];

        public IEnumerable<JsonNode> Items(string view, string field) =>
            lastCalls.TryGetValue(view, out var call)
                ? JsonNode.Parse(call.Input.ToJson())![view]![field]!.AsArray().OfType<JsonNode>()
                : [];

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            lastCalls[call.Module.Name] = call;
            return new CallOutcome(CallOutcomeKind.Nothing, default, "");
        }

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            if (happened is ChargerWarned warned) Warnings.Add(warned.Warning.Name);
            if (happened is DeadLettered) Warnings.Add("dead-letter");
        }
    }
}
