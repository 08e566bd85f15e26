using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Modules.Code.Isolation;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Tests.Engine;

namespace Analytics.Actors.Tests.Core.Modules;

/// <summary>Tests that every accessor of an input gives the same value, wherever the input comes from.</summary>
public sealed class RestoredInputTests
{
    private const string Grid = """ "time": "t", "window": 6, "shape": { "kind": "grid", "times": "at", "rowSeries": ["total"] """;
    private const string Keyed = Grid + """, "keys": "gun", "series": ["kw"] """;

    [Theory]
    [InlineData(Keyed + """}, "period": "1h" """)]
    [InlineData(Keyed + """}, "period": "15min", "fill": "linear" """)]
    [InlineData(Keyed + """, "member": "power" }, "period": "1h" """)]
    [InlineData(Grid + """}, "period": "1d" """)]
    [InlineData(Grid + """}, "period": "250ms" """)]
    [InlineData(""" "window": 3, "pad": true, "fill": "forward", "fields": ["local", "total", "kw"] """)]
    [InlineData(""" "window": 3, "fields": ["total", "kw"] """)]
    [InlineData(""" "shape": "flat" """)]
    [InlineData(""" "time": "t", "window": 2, "shape": { "kind": "aligned", "keys": "gun", "times": "at", "series": ["kw"] } """)]
    [InlineData(""" "mode": "device", "device": "total", "shape": { "kind": "devices", "member": "all" } """)]
    [InlineData(""" "ocpp": "availability" """)]
    [InlineData(""" "ocpp": "status" """)]
    [InlineData(""" "ocpp": "errors" """)]
    public void A_restored_replayed_rehearsed_or_received_input_equals_the_live_one(string topic)
    {
        var node = new CoreNode($$"""
            { "timeZone": "Europe/Berlin", "topics": { "T": { {{topic}} } }, "modules": { "m": { "topics": ["T"], "retries": 0, "callTimeout": "1h" } } }
            """).Hold("m");
        // The second record changes the window, so the checkpoint must store the input of the first call.
        Send(node, topic, 1);
        Send(node, topic, 2);
        var live = node.Calls.ShouldHaveSingleItem().Call.Input;
        var pipeline = node.Settings.Pipeline;
        var schema = InputSchema.Of(pipeline, pipeline.Modules["m"]);
        if (!schema.IsOpen) live.Names.ShouldBeSubsetOf(schema.Fields.Select(field => field.Name));

        node.Restart();
        Describe(node.Calls[1].Call.Input).ShouldBe(Describe(live), "restored");

        node.Complete("m", "S1", CoreNode.Error("down"));
        var kept = new KeptCall(node.FailedCalls.ShouldHaveSingleItem().DeadLetter, node.FailedCalls.ToDictionary(call => call.Id), pipeline);
        Describe(kept.ToInput()).ShouldBe(Describe(live), "replayed");

        foreach (var original in new[] { live, kept.ToInput() })
        {
            var sent = JsonSerializer.Serialize(CSharpRequests.Input.Of(original));
            Describe(JsonSerializer.Deserialize<CSharpRequests.Input>(sent)!.Restore()).ShouldBe(Describe(live), "rehearsed");
        }

        Values(ReceivedInput.Of(JsonNode.Parse(live.ToJson())!.AsObject(), pipeline)).ShouldBe(Values(live), "received");
    }

    [Fact]
    public void A_received_input_has_its_event_time_window()
    {
        var live = new ModuleInput("S1", 0, [], JsonInput.Of("{}").Quality) { Span = new EventSpan(1_000, 2_500, 2) };
        ReceivedInput.Of(JsonNode.Parse(live.ToJson())!.AsObject(), Pipeline.PipelineFiles.DefaultConfiguration()).Span.ShouldBe(live.Span);
    }

    private static void Send(CoreNode node, string topic, int number)
    {
        var status = number == 1 ? """ "status":"Faulted","errorCode":"GroundFailure" """ : """ "status":"Available","errorCode":"NoError" """;
        var value = topic.Contains("ocpp", StringComparison.Ordinal)
            ? $$"""[2,"{{number}}","StatusNotification",{"connectorId":1,{{status}}}]"""
            : $$"""{"stationId":"S1","t":{{node.NowMs}},"local":"2025-11-13 03:00:00","gun":[1,2],"kw":[0.1,{{number}}],"total":{{number}}}""";
        node.Append(new TopicPartition("T", 0), "S1"u8.ToArray(), Encoding.UTF8.GetBytes(value), null, node.NowMs);
        node.Run();
        node.Advance(3_000);
    }

    private static List<string> Describe(ModuleInput input) =>
    [
        $"{input.Station} {input.TimeMs} {input.Span} {input.State.Length} {Encoding.UTF8.GetString(input.ToJson())}",
        .. input.Fragments.Select(topic => $"{topic.Topic}: {string.Join(' ', topic.Fragment!.Names)}"),
        .. Values(input),
    ];

    private static List<string> Values(ModuleInput input) =>
    [
        JsonSerializer.Serialize(input.Quality),
        .. input.Fragments.Select(topic => topic.Fragment).OfType<AvailabilityFragment>().Select(view => JsonSerializer.Serialize(view)),
        .. input.Names.Append("absent").Select(name =>
            $"{name} {input.Contains(name)} {input.GetElement(name)} "
            + $"{input.TryGetSeries(name, out var series)} {series.Rows} {series.Columns} {string.Join(' ', series.Values.ToArray())} "
            + $"{input.TryGetTimes(name, out var times)} {JsonSerializer.Serialize(times)}"),
    ];
}
