using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Describes the dead letters of module calls.</summary>
internal static class FailedCallViews
{
    public static CallGroupView Of(CallGroupRow group, PipelineConfiguration pipeline) => new(
        FailedCallTotals.ModuleOf(group.Example, pipeline), group.Example.Reason.Code, group.Example.Reason.Detail, group.Calls, group.Stations, group.FromMs,
        group.ToMs, $"{group.Example.Id}");

    public static DeadLetterDetailsView WithInput(DeadLetterDetailsView view, KeptCall call)
    {
        view = view with { NotReplayable = call.FindObstacle(isNamed: true, withHandler: true, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()) };
        if (call.State.Call is null) return view;
        try
        {
            var input = call.ToInput();
            return view with
            {
                Input = StationViews.Parse(input.ToJson())?.AsObject(),
                PrivateState = input.State.IsEmpty ? null : StationViews.Parse(input.State),
                // The JSON lacks the time and the topics of the fields, which modules try needs to repeat the call exactly.
                Snapshot = call.InputObstacle is null ? call.State.ToByteArray() : null,
            };
        }
        catch (ShapeException)
        {
            // The dead letter's detail has the error.
            return view;
        }
    }
}
