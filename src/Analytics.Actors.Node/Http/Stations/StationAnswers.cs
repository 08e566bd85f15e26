using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Membership.Questions;
using Google.Protobuf;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>Converts a captured station to the answer to a question.</summary>
internal static class StationAnswers
{
    /// <param name="station">Null if the station does not exist.</param>
    public static Answer Of(INodeInfo node, Question question, CapturedStation? station)
    {
        if (station is not { IsDeviceOnly: false }) return new Answer { NotFound = true };
        var answer = question.Module.Length == 0 ? new Answer { Snapshot = SnapshotOf(node, station) } : InputOf(node, question.Module, station);
        var bytes = answer.CalculateSize();
        return bytes <= node.Options.MaxRecordBytes
            ? answer
            : Refusal($"The answer has {bytes} bytes, but maxRecordBytes is {node.Options.MaxRecordBytes}. Raise that limit, or ask for one module's input.");
    }

    public static Answer Refusal(string reason, bool isOverloaded = false) => new() { Refusal = new Refusal { Reason = reason, Overloaded = isOverloaded } };

    private static Answer InputOf(INodeInfo node, string name, CapturedStation station)
    {
        if (!node.Pipeline.Modules.TryGetValue(name, out var module))
            return Refusal($"Node {node.Options.NodeId} runs a pipeline version without module {name}. Ask again when all nodes run the same version.");
        var input = StationViews.Input(module, station);
        return new Answer { Input = new InputData { Input = Wrap(input.ToJson()), State = Wrap(input.State) } };
    }

    private static SnapshotData SnapshotOf(INodeInfo node, CapturedStation station)
    {
        var snapshot = new SnapshotData
        {
            Station = station.Id, Node = node.Options.NodeId, Paused = station.IsPaused, PendingCalls = station.Calls.Count + station.StoredCalls,
        };
        // The station also has internal windows, such as the event-time windows of modules.
        var ofTopics = station.Windows.Where(window => node.Pipeline.Topics.ContainsKey(window.Topic));
        foreach (var window in ofTopics.Where(window => !window.IsEmpty)) snapshot.Windows[window.Topic] = WindowOf(window);
        foreach (var state in station.States.Where(state => state.Json.Length > 0)) snapshot.States[state.Name] = Wrap(state.Json);
        foreach (var (module, call) in station.LastOutcomes()) snapshot.Outcomes[module] = OutcomeOf(call);
        return snapshot;
    }

    private static WindowData WindowOf(CapturedWindow window)
    {
        var data = new WindowData { Fields = Wrap(window.Fragment?.ToJsonObject() ?? "{}"u8.ToArray()) };
        if (window.NewestMs is { } newestMs) data.NewestMs = newestMs;
        if (window.Failure is { } failure) data.Failure = failure;
        return data;
    }

    private static OutcomeData OutcomeOf(EndedCall call) => new()
    {
        Kind = call.Outcome switch
        {
            Outcome.Result => OutcomeData.Types.Kind.Result,
            Outcome.Nothing => OutcomeData.Types.Kind.NoResult,
            _ => OutcomeData.Types.Kind.Error,
        },
        TimeMs = call.AtMs,
        Reason = call.Reason,
        Result = Wrap(call.Result),
    };

    private static ByteString Wrap(ReadOnlyMemory<byte> json) => UnsafeByteOperations.UnsafeWrap(json);
}
