using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Runs a file through declarations, and collects the energy and the sessions. The sample chargers all describe the same morning.</summary>
internal sealed class ChargingDay
{
    public const string Views = $$"""
        "{{ShippedNames.Power}}": { "source": "ocpp-frames", "ocpp": "power" }, "{{ShippedNames.Orders}}": { "source": "ocpp-frames", "ocpp": "sessions" }
        """;

    private readonly List<JsonNode> effects;

    /// <param name="topics">The entries of <c>topics</c>, under the names that the shipped modules read.</param>
    /// <param name="sources">The section <c>sources</c> with its name, or null.</param>
    public ChargingDay(string topics, string file, string? sources = null)
    {
        var names = ((string[])[ShippedNames.Power, ShippedNames.Orders]).Where(name => topics.Contains(name, StringComparison.Ordinal));
        var modules = names.Select(name => $$""" "{{(name == ShippedNames.Power ? "power" : "sessions")}}": { "topics": ["{{name}}"] } """);
        var pipeline = PipelineFiles.Valid(
            $$"""{ "timeZone": "Z", {{sources ?? "\"sources\": {}"}}, "topics": { {{topics}} }, "modules": { {{string.Join(',', modules)}} } }""");
        using var output = new StringWriter();
        using var error = new StringWriter();
        using var input = RecordInput.Open(pipeline, [file], new FileSettings { Error = error });
        TraceFile.RunTimed(pipeline, new Dictionary<string, IModule>(), file, input.Lines, output, settleMs: 2 * 3_600_000);
        effects = [.. output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)];
        Messages = error.ToString();
    }

    /// <summary>What the reader of the file has reported.</summary>
    public string Messages { get; }

    /// <summary>The dead letters and the warnings.</summary>
    public IEnumerable<string> Problems => effects.Where(effect => (string?)effect["event"] is "dead-letter" or "notice")
        .Select(effect => $"{effect["reason"]}: {effect["detail"]}");

    /// <summary>The hours with energy, as <c>STATION HH:mm KWH</c>.</summary>
    public IEnumerable<string> Hours => Inputs("power").GroupBy(input => (string?)input["stationId"]).Select(inputs => inputs.Last()).SelectMany(input =>
        input["sendTime"]!.AsArray().Zip(input["outputPowerPerGunAvg"]!.AsArray(), (time, guns) => (Time: $"{time}"[11..16], Kwh: Sum(guns!)))
            .Where(hour => hour.Kwh > 0).Select(hour => FormattableString.Invariant($"{input["stationId"]} {hour.Time} {hour.Kwh:0.##}")));

    public static string Input(string charger, string file = "records.jsonl") => Repository.Input("chargers", charger, file);

    public void ShouldBeTheSampleMorning()
    {
        // The samples have too few heartbeats to show an interval, so the view availability warns of the silence after their end.
        Problems.Where(problem => !problem.StartsWith("heartbeat-interval:", StringComparison.Ordinal)).ShouldBeEmpty(Messages);
        Hours.ShouldBe(["CP1 08:00 4", "CP1 09:00 9", "CP1 10:00 2", "CP1 11:00 4"], Messages);
        Inputs("sessions").SelectMany(input => input["car_order"]!.AsArray())
            .Select(order => $"{order!["startChargeTime"]} {order["endChargeTime"]} {order["chargedEnergy"]}").Distinct()
            .ShouldBe(["2025-11-04 08:20:00 2025-11-04 10:40:00 15", "2025-11-04 11:10:00 2025-11-04 11:50:00 4"], Messages);
    }

    private static double Sum(JsonNode guns) => guns.AsArray().Sum(kw => (double?)kw ?? 0);

    private IEnumerable<JsonNode> Inputs(string module) =>
        effects.Where(effect => (string?)effect["event"] == "call" && (string?)effect["module"] == module).Select(call => call["input"]!);
}
