using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles;
using static System.FormattableString;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Traces the streams in <c>tests/inputs/chargers</c>, which were rebuilt from public reports about real chargers.</summary>
public sealed class ChargerCaseTests
{
    private const string ZeroStart = "01-begin-register-zero";

    [Theory]
    [InlineData(ZeroStart, "start-register")]
    [InlineData("02-register-in-kwh-as-wh", "power-mismatch")]
    [InlineData("03-transaction-id-not-from-backend", "foreign-id")]
    [InlineData("04-local-time-west-of-utc", "")]
    [InlineData("05-charging-without-start", "missing-start")]
    [InlineData("06-register-with-phase-n", "")]
    [InlineData("08-stop-never-sent", "missing-stop")]
    [InlineData("10-session-and-lifetime-register", "mixed-counters")]
    [InlineData("14-status-with-and-without-time", "")]
    [InlineData("25-missing-and-reused-ids", "")]
    [InlineData("26-repeats-and-readings-after-stop", "")]
    [InlineData("27-session-registers", "")]
    [InlineData("28-units-phases-and-spelling", "")]
    public void A_stream_gives_its_hours_sessions_and_warnings(string name, string warnings)
    {
        var effects = Trace(name);

        WarningsOf(effects).ShouldBe(warnings);
        foreach (var (station, expected) in JsonNode.Parse(File.ReadAllText(ChargingDay.Input(name, "expected.json")))!["stations"]!.AsObject())
        {
            if (expected!["kwh"] is JsonObject guns)
            {
                ModuleInputs.Cells(Inputs(effects, "power", station)).Where(cell => cell.Value > 0.005)
                    .Select(cell => Invariant($"{cell.Key.Gun} {cell.Key.Time[..16]} {cell.Value:F2}")).ShouldBe(
                        from gun in guns from hour in gun.Value!.AsObject() select Invariant($"{gun.Key} {hour.Key} {(double)hour.Value!:F2}"), ignoreOrder: true);
            }

            if (expected["sessions"] is JsonArray sessions)
            {
                ModuleInputs.Orders(Inputs(effects, "sessions", station))
                    .Select(order => Invariant($"{order["gunNo"]} {order["startChargeTime"]} {order["endChargeTime"]} {(double?)order["chargedEnergy"]:F2}"))
                    .ShouldBe(sessions.Select(one => Invariant($"{one!["gun"]} {one["start"]} {one["end"]} {(double?)one["kwh"]:F2}")), ignoreOrder: true);
            }

            if (expected["status"] is { } status) ((string?)Inputs(effects, "status", station).Last()["status"]![0]![0]).ShouldBe((string?)status["1"]);
        }
    }

    [Fact]
    public void A_counter_that_is_updated_once_per_hour_raises_a_warning() => WarningsOf(Trace("09-counter-updated-hourly")).ShouldBe("stale-counter");

    [Fact]
    public void A_traced_warning_names_its_gun_and_its_energy()
    {
        var warning = Trace(ZeroStart).Single(effect => (string?)effect["event"] == "notice");

        ((string?)warning["gun"], (double?)warning["kwh"]).ShouldBe(("1", 310));
        warning["detail"]!.ToString().ShouldContain("from 0 to 310 kWh");
    }

    [SharedDataFact, Trait("Tier", "Gate")]
    public void The_overlapping_transactions_of_the_kwwhat_log_have_their_energy_in_both_views()
    {
        var effects = Trace(ZeroStart, SharedData.Path("data", "kwwhat-ocpp-1.6.csv.gz"));

        ModuleInputs.Orders(Inputs(effects, "sessions", "CH-001")).Select(order => (double?)order["chargedEnergy"]).ShouldBe(Enumerable.Repeat<double?>(1.6, 39));
        ModuleInputs.Cells(Inputs(effects, "power", "CH-001")).Values.Sum().ShouldBe(62.4, 0.001);
        WarningsOf(effects).ShouldContain("overlapping-transactions");
    }

    private static List<JsonNode> Trace(string name, string? file = null)
    {
        var pipeline = PipelineFiles.Valid(File.ReadAllText(ChargingDay.Input(name, "pipeline.json")));
        file ??= ChargingDay.Input(name);
        using var output = new StringWriter();
        using var input = RecordInput.Open(pipeline, [file], new FileSettings { Error = TextWriter.Null });
        TraceFile.RunTimed(pipeline, new Dictionary<string, IModule>(), file, input.Lines, output, settleMs: 2 * 3_600_000);
        return [.. output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)];
    }

    private static string WarningsOf(List<JsonNode> effects) =>
        string.Join(' ', effects.Where(effect => (string?)effect["event"] is "notice" or "dead-letter").Select(effect => (string?)effect["reason"]).Distinct());

    private static IEnumerable<JsonObject> Inputs(List<JsonNode> effects, string module, string station) =>
        effects.Where(effect => $"{effect["event"]} {effect["module"]} {effect["station"]}" == $"call {module} {station}").Select(call => call["input"]!.AsObject());
}
