using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Windows.Shaping;
using Xunit.Abstractions;
using static System.FormattableString;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Compares the views with what a <see cref="QuirkyCharger"/> has charged.</summary>
[Trait("Tier", "Component")]
public sealed class OcppQuirkProperties(ITestOutputHelper output)
{
    private const double ToleranceKwh = 0.05;

    // The warnings that name each quirk. Repeats and offline queues must never change a result.
    private static readonly Dictionary<Quirks, string[]> Causes = new()
    {
        [Quirks.Reset] = ["counter-reset", "counter-glitch", "power-mismatch", "mixed-counters"],
        [Quirks.Jump] = ["counter-jump", "counter-glitch", "start-register"],
        [Quirks.ZeroStart] = ["start-register", "power-mismatch"],
        [Quirks.ZeroReadings] = ["counter-glitch"],
        [Quirks.ZeroStop] = ["counter-glitch"],
        [Quirks.MixedCounters] = ["mixed-counters", "start-register"],
        [Quirks.ForeignIds] = ["foreign-id", "unmatched-stop"],
        [Quirks.LostStart] = ["missing-start"],
        [Quirks.LostStop] = ["missing-stop"],
        [Quirks.Overlap] = ["overlapping-transactions"],
        [Quirks.Sentinels] = ["invalid-reading", "counter-glitch"],
        [Quirks.WrongClock] = ["wrong-clock", "clock-lag"],
    };

    private enum Verdict { Right, RightTotalWithCause, WrongWithCause, SilentInvisibleReset, WrongWithOtherWarning, Silent, ViewsDisagree }

    [Fact, Trait("Tier", "Gate")]
    [Trait("Size", "Scaled")]
    public void Hours_and_sessions_of_many_chargers_are_right_or_a_warning_names_the_cause() =>
        CheckRuns(int.TryParse(Environment.GetEnvironmentVariable("ANALYTICS_QUIRK_RUNS"), out var runs) ? runs : TestSeed.Scaled(100));

    [Theory]
    [InlineData(Quirks.None)]
    [InlineData(Quirks.OfflineQueue | Quirks.Repeats)]
    [Trait("Tier", "Gate")]
    public void A_charger_that_follows_the_specification_is_right_without_a_warning(Quirks quirks)
    {
        for (var run = 0; run < 20; run++)
        {
            var charger = new QuirkyCharger(TestSeed.Random(run), quirks);
            var node = Feed(charger);
            Differences(charger, node).Concat(node.Warnings).ShouldBeEmpty($"run {run}: {charger}");
        }
    }

    [Theory]
    [InlineData(Quirks.Jump)]
    [InlineData(Quirks.ZeroStart)]
    [InlineData(Quirks.ZeroReadings)]
    [InlineData(Quirks.ZeroStop)]
    [InlineData(Quirks.MixedCounters)]
    [InlineData(Quirks.ForeignIds)]
    [InlineData(Quirks.LostStart)]
    [InlineData(Quirks.LostStop)]
    [InlineData(Quirks.Reset)]
    [Trait("Suite", "properties")]
    public void Power_samples_and_statuses_correct_a_single_quirk_in_most_runs(Quirks quirk)
    {
        var wrong = from run in Enumerable.Range(0, 50)
                    let charger = new QuirkyCharger(TestSeed.Random(run), quirk, isTalkative: true)
                    let node = Feed(charger)
                    from difference in Differences(charger, node).Take(1)
                    select $"run {run}: {difference}; {charger}; {string.Join(' ', node.Warnings.Distinct())}";
        var failures = wrong.ToList();
        output.WriteLine($"{quirk}: {failures.Count} of 50 runs are wrong");
        // A reset before the first reading looks like a register that counts from 0, so the energy before it is lost.
        failures.Count.ShouldBeLessThanOrEqualTo(quirk == Quirks.Reset ? 15 : 10, string.Join('\n', failures));
    }

    [Theory, Trait("Tier", "Gate")]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Size", "Scaled")]
    public void A_restart_after_every_message_changes_nothing_for_many_chargers(bool hasReliability) =>
        CheckRestarts(TestSeed.Scaled(5), hasReliability);

    // A node saves only a state that has marked itself as changed, so a write without that mark is lost at the next restart.
    private static void CheckRestarts(int count, bool hasReliability)
    {
        for (var run = 0; run < count; run++)
        {
            var charger = ChargerOf(run);
            Snapshot(charger, restarts: true).ShouldBe(Snapshot(charger, restarts: false), $"run {run}: {charger}");
        }

        string[] Snapshot(QuirkyCharger charger, bool restarts)
        {
            var node = new OcppNode(window: 24, hasReliability: hasReliability) { Restarts = restarts };
            foreach (var frames in charger.Frames)
            {
                foreach (var frame in frames) node.At(frames.Key, frame);
            }

            node.Node.Advance(3 * 3_600_000);
            var states = node.Node.Shard.Stations.Values.SelectMany(station => station.Windows.All.Values)
                .Where(window => window.Topic.View is { IsState: true })
                .Select(window => $"{window.Topic.Name} {Encoding.UTF8.GetString(window.Shape()?.ToJsonObject() ?? [])}").Order().ToList();
            return
            [
                .. node.Sessions.Select(session => session.ToJsonString()), .. HoursOf(node).Select(cell => $"{cell}"), .. states,
                .. node.Warnings.Order(), .. node.Node.DeadLetterReasons,
            ];
        }
    }

    private static QuirkyCharger ChargerOf(int run)
    {
        var random = TestSeed.Random(run);
        return new QuirkyCharger(random, random.GetItems(Enum.GetValues<Quirks>(), random.Next(1, 5)).Aggregate((all, one) => all | one));
    }

    private void CheckRuns(int count)
    {
        var runs = Enumerable.Range(0, count).Select(Judge).ToList();
        foreach (var (verdict, number) in runs.CountBy(run => run.Verdict).OrderBy(counted => counted.Key)) output.WriteLine($"{verdict}: {number} of {count}");
        string.Join('\n', runs.Where(run => run.Verdict > Verdict.SilentInvisibleReset).Select(run => $"{run.Verdict}, {run.Text}").Take(10)).ShouldBeEmpty();
    }

    private static (Verdict Verdict, string Text) Judge(int run)
    {
        var charger = ChargerOf(run);
        var node = Feed(charger);
        var warnings = node.Warnings.Concat(node.Node.DeadLetterReasons).Distinct().ToList();
        var difference = Differences(charger, node).FirstOrDefault();
        var disagreement = warnings.Contains("late-correction") ? null : Disagreements(node).FirstOrDefault();
        var isTotalRight = Math.Abs(HoursOf(node).Values.Sum() - charger.Sessions.Sum(session => session.WhUntil(session.End)) / 1000.0) <= ToleranceKwh;
        var verdict = disagreement is not null ? Verdict.ViewsDisagree : difference is null ? Verdict.Right
            : warnings.Count == 0 ? (charger.HasInvisibleReset ? Verdict.SilentInvisibleReset : Verdict.Silent)
            : !Causes.Any(cause => charger.Shown.HasFlag(cause.Key) && cause.Value.Intersect(warnings).Any()) ? Verdict.WrongWithOtherWarning
            : isTotalRight ? Verdict.RightTotalWithCause : Verdict.WrongWithCause;
        return (verdict, $"run {run}: {disagreement ?? difference}; {charger}; {string.Join(' ', warnings)}");
    }

    private static OcppNode Feed(QuirkyCharger charger)
    {
        var node = new OcppNode(window: 24);
        foreach (var frames in charger.Frames) node.At(frames.Key, frames);
        node.Node.Advance(3 * 3_600_000);
        return node;
    }

    private static Dictionary<(string Time, string Gun), double> HoursOf(OcppNode node) => ModuleInputs.Cells(node.Inputs("power").TakeLast(1));

    private static double KwhOf(JsonNode session) => (double?)session["chargedEnergy"] ?? 0;

    private static IEnumerable<string> Differences(QuirkyCharger charger, OcppNode node)
    {
        var (reported, hours) = (node.Sessions.ToList(), HoursOf(node));
        foreach (var session in charger.Sessions)
        {
            var (name, kwh) = (Invariant($"{session.Gun} {Local(session.Start)} {Local(session.End)}"), session.WhUntil(session.End) / 1000.0);
            var found = reported.Find(order => $"{order["gunNo"]} {order["startChargeTime"]} {order["endChargeTime"]}" == name);
            if (found is null || Math.Abs(KwhOf(found) - kwh) > ToleranceKwh) yield return $"session {name} has {found?["chargedEnergy"]} for {kwh} kWh";
            for (var hour = session.Start / 60 * 60; hour < session.End; hour += 60)
            {
                var cell = (Local(hour), Invariant($"{session.Gun}"));
                hours[cell] = hours.GetValueOrDefault(cell) - (session.WhUntil(hour + 60) - session.WhUntil(hour)) / 1000.0;
            }
        }

        if (reported.Count != charger.Sessions.Count) yield return $"{reported.Count} sessions for {charger.Sessions.Count}";
        foreach (var (cell, kwh) in hours.Where(cell => Math.Abs(cell.Value) > ToleranceKwh)) yield return $"{cell} is off by {kwh:F3} kWh";
    }

    // At each full hour outside its sessions, a gun has the same energy so far in both views. A last session that is still open has a warning.
    private static IEnumerable<string> Disagreements(OcppNode node)
    {
        var (hours, all) = (HoursOf(node), node.Sessions);
        foreach (var (time, gun) in hours.Keys.Concat(hours.Keys.Select(cell => ("9999", cell.Gun)).Distinct()))
        {
            var begun = all.Where(session => (string?)session["gunNo"] == gun && string.CompareOrdinal((string?)session["startChargeTime"], time) < 0).ToList();
            if (begun.Exists(session => string.CompareOrdinal((string?)session["endChargeTime"], time) > 0)) continue;
            var isOpen = node.Node.Events.OfType<ChargerWarned>().Any(raised => raised.Warning.Gun == gun && raised.Warning.Text.Contains("still open", StringComparison.Ordinal));
            if (isOpen && begun.Count == all.Count(session => (string?)session["gunNo"] == gun)) continue;
            var kwh = hours.Where(cell => cell.Key.Gun == gun && string.CompareOrdinal(cell.Key.Time, time) < 0).Sum(cell => cell.Value);
            if (Math.Abs(kwh - begun.Sum(KwhOf)) > ToleranceKwh) yield return $"gun {gun} has {kwh:F3} kWh until {time}, and its sessions {begun.Sum(KwhOf):F3}";
        }
    }
}
