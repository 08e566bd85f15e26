using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Node.Membership.Questions;
using Google.Protobuf;

namespace Analytics.Actors.Node.Embedding.Questions;

/// <summary>Converts the answers of stations to the types of the public API.</summary>
internal static class AnswerReader
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = ReceivedInput.DepthMax };

    public static StationSnapshot SnapshotOf(SnapshotData data, SnapshotChecks checks) => new()
    {
        Checks = checks,
        Id = data.Station,
        Node = data.Node,
        IsPaused = data.Paused,
        PendingCalls = data.PendingCalls,
        Windows = data.Windows.ToDictionary(window => window.Key, window => WindowOf(window.Value)),
        States = data.States.ToDictionary(state => state.Key, state => Parse(state.Value)),
        Outcomes = data.Outcomes.ToDictionary(outcome => outcome.Key, outcome => OutcomeOf(outcome.Value)),
    };

    public static ModuleInput InputOf(InputData data, PipelineConfiguration pipeline)
    {
        var fields = JsonNode.Parse(data.Input.Span, documentOptions: Deep)!.AsObject();
        return ReceivedInput.Of(fields, pipeline, state: data.State.IsEmpty ? null : StationViews.Parse(data.State.Memory));
    }

    private static WindowSnapshot WindowOf(WindowData data) => new()
    {
        Fields = Parse(data.Fields),
        Newest = data.HasNewestMs ? DateTimeOffset.FromUnixTimeMilliseconds(data.NewestMs) : null,
        Failure = data.HasFailure ? data.Failure : null,
    };

    private static ModuleOutcome OutcomeOf(OutcomeData data) => new()
    {
        Kind = data.Kind switch
        {
            OutcomeData.Types.Kind.Result => OutcomeKind.Result,
            OutcomeData.Types.Kind.NoResult => OutcomeKind.NoResult,
            _ => OutcomeKind.Error,
        },
        Time = DateTimeOffset.FromUnixTimeMilliseconds(data.TimeMs),
        Reason = data.Reason.Length > 0 ? data.Reason : null,
        Result = data.Result.IsEmpty ? null : Parse(data.Result),
    };

    private static JsonElement Parse(ByteString json) => JsonElement.Parse(json.Span, Deep);
}
