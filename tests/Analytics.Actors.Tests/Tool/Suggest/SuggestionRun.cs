using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Puts suggested declarations into a pipeline unchanged, runs the records through it, and collects the module inputs.</summary>
internal sealed class SuggestionRun
{
    private readonly List<JsonNode> events;

    public SuggestionRun(IReadOnlyList<RecordedLine> records)
    {
        Suggested = SuggestedTopic.Of(records[0].Topic!, records, LocalClock.Utc);
        var modules = Suggested.Names.Select((name, index) => $$""" "m{{index}}": { "topics": ["{{name}}"] } """);
        var pipeline = PipelineFiles.Valid($$"""{ "timeZone": "Z", "topics": { {{Text}} }, "modules": { {{string.Join(',', modules)}} } }""");
        using var output = new StringWriter();
        TraceFile.Run(pipeline, new Dictionary<string, IModule>(), "records", records, output, settleMs: 65 * 60_000);
        events = [.. output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)];
        events.Where(traced => (string?)traced["event"] == "dead-letter").Select(deadLetter => deadLetter.ToJsonString()).ShouldBeEmpty(Text);
    }

    public SuggestedTopic Suggested { get; }

    public string Text => Suggested.Text;

    /// <summary>The finished sessions in the order of their start.</summary>
    public List<JsonNode> Orders =>
    [
        .. Inputs(ShippedNames.Orders).SelectMany(input => Objects(input["car_order"])).Where(order => order["chargedEnergy"] is not null)
            .DistinctBy(order => order["transactionSerialNo"]!.ToString()).OrderBy(order => (string?)order["startChargeTime"], StringComparer.Ordinal),
    ];

    /// <summary>The stations that have lost data to a delete.</summary>
    public IEnumerable<string> Removed => events.Where(traced => (string?)traced["event"] == "removed").Select(traced => (string)traced["station"]!);

    public JsonNode Last(string declaration) => Inputs(declaration).LastOrDefault().ShouldNotBeNull(Text);

    /// <summary>The values of a series from 08:00 on 4 November 2025, hour by hour and gun by gun. A missing value is 0.</summary>
    public double[] Hours(string series, int count = 3, string declaration = ShippedNames.Power, string times = "sendTime")
    {
        var input = Last(declaration);
        var first = input[times]!.AsArray().Select(time => $"{time}".Replace('T', ' ')).ToList().IndexOf("2025-11-04 08:00:00");
        first.ShouldBeGreaterThanOrEqualTo(0, Text);
        return
        [
            .. input[series].ShouldNotBeNull(Text).AsArray().Skip(first).Take(count).SelectMany(row => row is JsonArray guns ? guns.ToArray() : [row])
                .Select(value => Math.Round((double?)value ?? 0, 3)),
        ];
    }

    private IEnumerable<JsonNode> Inputs(string declaration) => events
        .Where(traced => (string?)traced["event"] == "call" && (string?)traced["module"] == $"m{Suggested.Names.ToList().IndexOf(declaration)}")
        .Select(call => call["input"]!);

    private static IEnumerable<JsonNode> Objects(JsonNode? node) => node switch
    {
        JsonArray list => list.SelectMany(Objects),
        JsonObject fields => fields.SelectMany(pair => Objects(pair.Value)).Prepend(fields),
        _ => [],
    };
}
