using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Engine;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>A node whose pipeline has the OCPP views of one topic. Each view has a module of the same name.</summary>
internal sealed class OcppNode(string sessionOptions = "", int window = 48, double startMinute = 0, string powerOptions = "", bool hasReliability = false)
{
    public const string Topic = "frames";

    private const string ReliabilityViews =
        """, "A": { "source": "frames", "ocpp": "availability" }, "T": { "source": "frames", "ocpp": "attempts" }""";

    private const string ReliabilityModules = """ "availability": { "topics": ["A"] }, "attempts": { "topics": ["T"] }, """;

    public CoreNode Node { get; } = new(
        $$"""
        { "timeZone": "Z",
          "topics": {
            "P": { "source": "frames", "ocpp": "power", "window": {{window}} {{powerOptions}} },
            "S": { "source": "frames", "ocpp": "sessions" {{sessionOptions}} },
            "G": { "source": "frames", "ocpp": "status" }, "E": { "source": "frames", "ocpp": "errors" }
            {{(hasReliability ? ReliabilityViews : "")}} },
          "modules": { {{(hasReliability ? ReliabilityModules : "")}}
            "power": { "topics": ["P"] }, "sessions": { "topics": ["S"] }, "status": { "topics": ["G"] }, "errors": { "topics": ["E"] } } }
        """,
        new CoreNodeOptions { StartMs = OcppFrames.Ms(startMinute) });

    /// <summary>Restarts the node after every call of <see cref="At"/>.</summary>
    public bool Restarts { get; init; }

    public IReadOnlyList<JsonNode> Sessions => ModuleInputs.Orders(Inputs("sessions"));

    public IEnumerable<double?> SessionKwh => Sessions.Select(session => (double?)session["chargedEnergy"]);

    public IEnumerable<string> Warnings =>
        Node.Events.OfType<WarningsRaised>().SelectMany(raised => raised.Warnings.Describe(raised.Station)).Select(w => w.Kind)
            .Concat(Node.Events.OfType<ChargerWarned>().Select(warned => warned.Warning.Name));

    public IEnumerable<JsonObject> Inputs(string module) => Node.Calls.Where(call => call.Module == module).Select(call => call.Input);

    /// <summary>Advances to a minute, and delivers frames with that time as their record timestamp.</summary>
    public OcppNode At(double minute, params IEnumerable<string> frames)
    {
        // A pause of months has more periodic timers than one call allows.
        while (OcppFrames.Ms(minute) - Node.NowMs is > 0 and var restMs) Node.Advance(Math.Min(restMs, 24 * 3_600_000));
        foreach (var frame in frames)
            Node.Append(new TopicPartition(Topic, 0), "CP1"u8.ToArray(), Encoding.UTF8.GetBytes(frame.Replace('\'', '"')), null, Node.NowMs);
        Node.Run();
        if (Restarts) Node.Restart();
        return this;
    }

    /// <summary>Waits until all periods have closed, and checks that nothing was rejected.</summary>
    public OcppNode Finish()
    {
        Node.Advance(3 * 3_600_000);
        Node.DeadLetters.Select(deadLetter => deadLetter.ToJsonString()).ShouldBeEmpty();
        return this;
    }

    /// <summary>The values of one gun in the first hours, rounded to a watt.</summary>
    public double?[] Kw(string gun, int hours = 1, string series = "outputPowerPerGunAvg")
    {
        var cells = ModuleInputs.Cells([Inputs("power").Last()], series);
        return [.. Enumerable.Range(0, hours)
            .Select(hour => cells.TryGetValue((OcppFrames.Local(60 * hour), gun), out var kw) ? Math.Round(kw, 3) : (double?)null)];
    }

    public string[] Statuses => [.. Inputs("status").Last()["status"]!.AsArray()[^1]!.AsArray().Select(value => value!.ToString())];

    /// <summary>The newest value of a list field of a view.</summary>
    public string[] List(string module, string field) => [.. Inputs(module).Last()[field]!.AsArray().Select(value => value!.ToString())];
}

/// <summary>Reads grids and orders from module inputs.</summary>
internal static class ModuleInputs
{
    /// <summary>Returns the values of a keyed series by time and gun. A later input replaces the values of an earlier one.</summary>
    public static Dictionary<(string Time, string Gun), double> Cells(
        IEnumerable<JsonObject> inputs, string series = "outputPowerPerGunAvg", Dictionary<(string, string), double>? cells = null)
    {
        cells ??= [];
        foreach (var input in inputs)
        {
            foreach (var (row, time) in input["sendTime"]!.AsArray().Index())
            {
                foreach (var (column, gun) in input["gunNo"]!.AsArray().Index())
                {
                    var cell = (time!.ToString(), gun!.ToString());
                    if ((double?)input[series]![row]![column] is { } value) cells[cell] = value;
                    else cells.Remove(cell);
                }
            }
        }

        return cells;
    }

    public static List<JsonNode> Orders(IEnumerable<JsonObject> inputs) => [.. inputs
        .SelectMany(input => input["car_order"]!.AsArray()).OfType<JsonNode>().OrderBy(order => order["startChargeTime"]!.ToString(), StringComparer.Ordinal)];
}
