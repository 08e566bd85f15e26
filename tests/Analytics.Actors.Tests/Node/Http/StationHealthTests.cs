using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Terminal;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests where the station diagnosis draws the line between normal activity and a problem, and how the CLI prints short durations.</summary>
[Trait("Tier", "Component")]
public sealed class StationHealthTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_000);
    private static readonly TopicPartition Meters = new("METERS", 0);

    [Theory]
    [InlineData(1, 0, true, "OK. All modules have results.")]
    [InlineData(1_000, 29, true, "OK. All modules have results.")]
    [InlineData(1, 30, false, "All modules have results. The station's shard has a lag of 1 record. The oldest has been waiting for at least 30 s.")]
    [InlineData(1_001, 0, false, "All modules have results. The station's shard has a backlog of 1001 records.")]
    public void Lag_is_a_problem_only_if_it_is_old_or_large(long lag, int seconds, bool isOk, string summary) =>
        ShouldHaveOneFinding(Facts(hasResult: true) with { Lag = lag, LagAge = TimeSpan.FromSeconds(seconds) }, isOk, summary);

    [Theory]
    [InlineData(false, 29, true, "OK. Module calls are in progress.")]
    [InlineData(true, 20, true, "OK. All modules have results. A call of module m has been pending for 20 s.")]
    [InlineData(true, 300, false, "All modules have results. A call of module m has been pending for 5 min.")]
    public void A_pending_call_is_a_problem_only_if_it_is_old(bool hasResult, int seconds, bool isOk, string summary)
    {
        var call = new OpenCall("m", "running", 1, Now.AddSeconds(-seconds).ToUnixTimeMilliseconds(), null, []);
        ShouldHaveOneFinding(Facts(hasResult, call), isOk, summary);
    }

    [Fact]
    public void A_stopped_partition_is_a_problem_without_lag() => ShouldHaveOneFinding(
        Facts(hasResult: true) with { Stopped = [new(Meters, "access denied")] }, false,
        "All modules have results. Partition 0 of METERS is not being read: access denied");

    [Fact]
    public void Lag_ages_only_while_the_same_records_remain_unread()
    {
        var (time, shard) = (new FakeTimeProvider(), new ShardId(0));
        var waiting = new WaitingRecords(time);
        double AgeAfterOneMinute(long next, long end)
        {
            time.Advance(TimeSpan.FromMinutes(1));
            waiting.Observe([(shard, Meters, next, end)]);
            return waiting.AgeOf(shard).TotalMinutes;
        }

        AgeAfterOneMinute(10, 12).ShouldBe(0);
        AgeAfterOneMinute(50, 53).ShouldBe(0, "these are other records");
        AgeAfterOneMinute(50, 53).ShouldBe(1);
        AgeAfterOneMinute(52, 90).ShouldBe(2, "offset 52 is still unread");
        waiting.AgeOf(new ShardId(1)).ShouldBe(TimeSpan.Zero);
        AgeAfterOneMinute(0, 90).ShouldBe(0, "the position was reset");
        AgeAfterOneMinute(90, 90).ShouldBe(0);
    }

    [Theory]
    [InlineData(0, "<1ms")]
    [InlineData(0.000_042, "42µs")]
    [InlineData(0.000_999_6, "1ms")]
    [InlineData(0.012_3, "12ms")]
    public void Short_durations_are_never_printed_as_zero(double seconds, string text) => Tables.Span(seconds).ShouldBe(text);

    [Fact]
    public void Each_kind_of_charger_warning_is_shown_with_its_number_and_energy()
    {
        var issues = new StationIssues(TimeProvider.System);
        issues.Add("S1", "METERS", "missing-stop", "First.", kwh: 15);
        issues.Add("S1", "METERS", "missing-stop", "Second.", kwh: 4);
        issues.Add("S1", "METERS", "wrong-clock", "Ahead.", kwh: 0);

        var why = StationDiagnosis.Diagnose(LiveNode.Meters, Facts(hasResult: true) with { Issues = issues.Of("S1") }, "node-1", Now);
        why.Findings.Select(finding => $"{finding.What} {finding.Detail}".Trim()).ShouldBe(
            ["Warning missing-stop: Second. This is the latest of 2 such warnings, which concern 19 kWh.", "Warning wrong-clock: Ahead."], ignoreOrder: true);
    }

    private static void ShouldHaveOneFinding(StationFacts facts, bool isOk, string summary)
    {
        var why = StationDiagnosis.Diagnose(LiveNode.Meters, facts, "node-1", Now);
        why.Ok.ShouldBe(isOk);
        why.Findings.ShouldHaveSingleItem().Severity.ShouldBe(isOk ? "info" : "problem");
        StationCommands.Explain(why, Now).ShouldStartWith($"{summary}\n\n{(isOk ? "Notes" : "Problems")}:\n- ");
    }

    private static StationFacts Facts(bool hasResult, params OpenCall[] calls)
    {
        var earlierMs = Now.AddMinutes(-10).ToUnixTimeMilliseconds();
        var station = CapturedStation.Unknown("S1", new ShardId(0), default) with
        {
            Windows = [new CapturedWindow("METERS", false, 10, earlierMs, null, null)],
            Recent = hasResult ? [new RecentOutcome(earlierMs, "S1", "m", "", Outcome.Result, "", 1)] : [],
            Calls = calls,
        };
        return new StationFacts(station, 0, [], [], new Dictionary<string, string>(), null, "");
    }
}
