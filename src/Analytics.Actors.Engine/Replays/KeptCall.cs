using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Snapshots;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Replays;

/// <summary>The call in a dead letter. It needs no station, so a replay can run on any node and cannot change windows, private states or scores.</summary>
internal sealed class KeptCall
{
    private readonly PipelineConfiguration pipeline;

    /// <param name="causes">The stored dead letters of <see cref="CallDetails.Causes"/>, with their payloads. Their results complete the input.</param>
    public KeptCall(DeadLetter deadLetter, IReadOnlyDictionary<DeadLetterId, StoredDeadLetter> causes, PipelineConfiguration pipeline)
    {
        this.pipeline = pipeline;
        DeadLetter = deadLetter;
        State = KeptCallState.Parser.ParseFrom(deadLetter.Bytes.Span);
        foreach (var dependency in State.Call?.FailedDependencies ?? [])
        {
            InputObstacle = FillIn(dependency, causes);
            if (InputObstacle is not null) break;
        }

        if (State.Call is null) InputObstacle = "The inputs of these calls have exceeded deadLetters.bytesPerModule. Use analytics recompute --deployed.";
    }

    public DeadLetter DeadLetter { get; }

    public KeptCallState State { get; }

    /// <summary>Why the input is incomplete, or null.</summary>
    public string? InputObstacle { get; }

    /// <summary>False if a live station would have skipped the call also with the replayed outcomes of its dependencies.</summary>
    public bool IsNeeded
    {
        get
        {
            if (State.Call.FailedDependencies.Count == 0) return true;
            if (State.Call.Unrequested) return false;
            if (State.Call.Timer.Length > 0) return true;
            var missing = State.Call.Topics.Where(topic => topic.Status == (int)TopicStatus.Missing && Module!.RequiredTopics.Contains(topic.Topic)).ToList();
            if (Module!.IsCompleteWithout(missing.Count)) return true;
            var lacksResult = !Module.IsCompleteWithout(missing.Count(topic => topic.Stale));
            return !lacksResult && Module.OnIncomplete == IncompletePolicy.Call;
        }
    }

    private ModuleConfiguration? Module => pipeline.Modules.GetValueOrDefault(DeadLetter.Call!.Module);

    /// <exception cref="ShapeException">The node could not build the input of the original call.</exception>
    public static ModuleInput InputOf(KeptCallState state, string station, PipelineConfiguration pipeline, long nowMs = 0) =>
        CapturedOf(state, pipeline).ToModuleInput(station, SavedFragments.SpanOf(state.Call), state.State.Memory, CauseOf(state.Call, nowMs));

    /// <summary>Returns null if the call can be replayed. Otherwise returns the reason and what to do.</summary>
    /// <param name="isNamed">True if the operator has selected the call by its id.</param>
    public string? FindObstacle(bool isNamed, bool withHandler, long nowMs)
    {
        var name = DeadLetter.Call!.Module;
        if (Module is not { Enabled: true } module) return $"Module {name} is disabled or is not declared in the pipeline. Enable the module first.";
        if (InputObstacle is not null) return InputObstacle;
        if (State.Call.Topics.FirstOrDefault(topic => topic.Status == (int)TopicStatus.Faulted) is { } faulted) return faulted.Reason;
        if (State.HasCrashed && !isNamed) return "The call has terminated a node's process. Fix the module, and replay the dead letter by its id.";
        if (module.Handler is not null && !withHandler) return $"Module {name} has a batch handler. Add --with-handler to call it with the past results.";
        // The high revision of a replay would hide the later live results of the window.
        var closesAfterMs = module.Batch.LengthMs + module.Batch.LatenessMs;
        var isOpen = State.Call.Batches.Any(batch => batch.HasWindowStartMs && nowMs < batch.WindowStartMs + closesAfterMs);
        return isOpen ? $"The call belongs to a window of module {name} that is still open. Replay it after the window has ended." : null;
    }

    /// <inheritdoc cref="InputOf"/>
    public ModuleInput ToInput(long nowMs = 0) => InputOf(State, DeadLetter.Station, pipeline, nowMs);

    public ModuleCall ToCall(long nowMs = 0) => new(default, Module!, ToInput(nowMs)) { Order = CallOrder.Replay };

    /// <summary>Returns what the upload needs. It does not refer to the input, so a large batch holds only its results in memory.</summary>
    public ReplayedCall Complete(in CallOutcome outcome)
    {
        var call = State.Call;
        var batches = call.Batches.Select(BatchStateMessage.FromMessage).ToList();
        // A live call would have opened a batch for the single result of its dependency.
        if (call is { Batches: [], FailedDependencies: [var dependency, ..] } && Module!.Batch.Kind == BatchKind.Record)
            batches.Add(new PendingBatch($"{dependency.Topic}:replay.{dependency.DeadLetters[^1]}", default, -1));
        var startMs = ForecastStartMsOf(Module!);
        var output = outcome.Kind == CallOutcomeKind.Result ? OutputOf(outcome.Json) : null;
        return new ReplayedCall(DeadLetter with { Bytes = default }, outcome, batches, SavedFragments.SpanOf(call), call.CapturedMs, startMs, output)
        {
            FailedWindowMs = State.FailedWindowMs,
        };
    }

    private static CallCause CauseOf(TriggerState call, long nowMs)
    {
        var timeMs = call.RecordMs > 0 ? call.RecordMs : call.CapturedMs;
        return new CallCause(SavedFragments.CauseOf(call), timeMs, Math.Max(0, nowMs - timeMs));
    }

    private static CapturedInput CapturedOf(KeptCallState state, PipelineConfiguration pipeline) =>
        new(state.Call.CapturedMs, [.. state.Call.Topics.Select(topic => SavedFragments.LoadTopic(topic, pipeline))]);

    private long? ForecastStartMsOf(ModuleConfiguration module)
    {
        if (module.Forecast is null) return null;
        var trigger = new Trigger(0, module.Name) { Captured = CapturedOf(State, pipeline) };
        return StationForecast.StartOf(module, trigger);
    }

    // Adds the replayed result of a dependency to the input. Returns the reason if the dependency has no outcome.
    private string? FillIn(FailedDependency dependency, IReadOnlyDictionary<DeadLetterId, StoredDeadLetter> causes)
    {
        if (CallDetails.ParseIds(dependency.DeadLetters) is not [var id, ..])
            return "The call was skipped while an earlier call of its dependency hung. Use analytics recompute --deployed.";
        var cause = causes.GetValueOrDefault(id);
        if (cause is null or { State: DeadLetterState.Discarded } or { DeadLetter.Reason.Code: DeadLetter.CallsDropped })
            return "The call depends on a failed call that was discarded, dropped or has expired. Use analytics recompute --deployed.";
        var details = cause.DeadLetter.Call!;
        if (cause.State == DeadLetterState.Open) return $"The call depends on a call of module {details.Module} that has not been replayed successfully.";
        if (!details.Output.IsEmpty) ReplaceTopic(dependency.Topic, details.Output.Span);
        return null;
    }

    private void ReplaceTopic(string topic, ReadOnlySpan<byte> output)
    {
        for (var index = 0; index < State.Call.Topics.Count; index++)
        {
            if (State.Call.Topics[index].Topic != topic) continue;
            State.Call.Topics[index] = Core.Protocol.CapturedTopic.Parser.ParseFrom(output);
            if (MayTrigger(topic)) State.Call.Unrequested = false;
        }
    }

    // If the pipeline no longer has the topic, a superfluous result is better than a silent gap.
    private bool MayTrigger(string topic)
    {
        if (Module is not { } module || !module.Topics.Contains(topic)) return true;
        return pipeline.Triggers(topic, module);
    }

    // Applies the result to a copy of the output's window, as it was when the call failed.
    private byte[]? OutputOf(ReadOnlyMemory<byte> result)
    {
        if (!pipeline.Topics.TryGetValue(Module!.OutputTopic, out var topic)) return null;
        var hasReaders = pipeline.Modules.Values.Any(reader => reader.Topics.Contains(topic.Name));
        if (!hasReaders) return null;
        var timeMs = State.Call.CapturedMs;
        var window = TopicWindows.Load(topic, pipeline.TimeZone, State.OutputWindow.Span);
        ReadOnlyMemory<byte>[] items = [ResultItem.Of(DeadLetter.Station, result)];
        var update = window.Receive(new WindowEvent(items, timeMs), timeMs);
        if (!update.Changed) return null;
        return SavedFragments.SaveTopic(Inputs.Capture(topic.Name, window, timeMs), null).ToByteArray();
    }
}

/// <summary>The outcome of a replayed call.</summary>
/// <param name="TimeMs">The time of the original call.</param>
/// <param name="Output">See <see cref="CallDetails.Output"/>.</param>
internal sealed record ReplayedCall(
    DeadLetter DeadLetter, CallOutcome Outcome, IReadOnlyList<PendingBatch> Batches, EventSpan? Span, long TimeMs, long? ForecastStartMs, byte[]? Output)
{
    /// <inheritdoc cref="KeptCallState.FailedWindowMs"/>
    public long FailedWindowMs { get; init; }
}
