using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Failed calls of one module whose errors differ only in stations and numbers.</summary>
/// <param name="Detail">The error of the example.</param>
/// <param name="From">The timestamp of the oldest record, in Unix milliseconds.</param>
internal sealed record CallGroupView(string Module, string Reason, string Detail, long Calls, long Stations, long From, long To, string Example)
{
    public static CallGroupView Of(CallGroupRow group, PipelineConfiguration pipeline) => new(
        FailedCallTotals.ModuleOf(group.Example, pipeline), group.Example.Reason.Code, group.Example.Reason.Detail, group.Calls, group.Stations, group.FromMs,
        group.ToMs, $"{group.Example.Id}");
}

/// <summary>Adds the input of a failed call to the view of its dead letter.</summary>
internal static class FailedCallView
{
    public static void AddTo(JsonObject view, KeptCall call)
    {
        view["not_replayable"] = call.FindObstacle(isNamed: true, withHandler: true, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        if (call.State.Call is null) return;
        try
        {
            var input = call.ToInput();
            view["input"] = JsonNode.Parse(input.ToJson(), documentOptions: new() { MaxDepth = ReceivedInput.DepthMax });
            view["private_state"] = input.State.IsEmpty ? null : JsonNode.Parse(input.State.Span);
            // The JSON lacks the time and the topics of the fields, which modules try needs to repeat the call exactly.
            if (call.InputObstacle is null) view["snapshot"] = Convert.ToBase64String(call.State.ToByteArray());
        }
        catch (ShapeException)
        {
            // The dead letter's detail has the error.
        }
    }
}
