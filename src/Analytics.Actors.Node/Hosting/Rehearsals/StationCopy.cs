using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>The rows of a station and the global windows of its shard, as of the last checkpoint.</summary>
internal sealed record StoredStation(string Id, IReadOnlyList<EntityState> Rows, IReadOnlyList<EntityState> Globals)
{
    /// <summary>A live call that has failed. The windows may no longer hold its input.</summary>
    public ModuleCall? FailedCall { get; init; }

    /// <summary>The modules that start with an empty private state.</summary>
    public IReadOnlyList<string> WithoutState { get; init; } = [];

    public IEnumerable<ModuleState> States => Rows.Select(ModuleStateRows.Read).OfType<ModuleState>();
}

/// <summary>The windows and private states of a station, loaded for one pipeline. Outcomes change only this copy.</summary>
internal sealed class StationCopy
{
    private readonly StoredStation stored;
    private readonly PipelineConfiguration pipeline;
    private readonly WindowContexts contexts;
    private readonly Dictionary<string, TopicWindow> windows = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ReadOnlyMemory<byte>> states;

    // The output topics of the rehearsed modules, and whether their latest calls had a result.
    private readonly Dictionary<string, bool> outputs = new(StringComparer.Ordinal);
    private readonly LocalClock? ownClock;
    private readonly long timeMs;

    /// <param name="topics">The topics that the rehearsed modules read.</param>
    public StationCopy(StoredStation stored, PipelineConfiguration pipeline, IEnumerable<string> topics, long nowMs)
    {
        this.stored = stored;
        this.pipeline = pipeline;
        contexts = new WindowContexts(pipeline.TimeZone, long.MaxValue);
        states = stored.States.ToDictionary(state => state.Name, state => (ReadOnlyMemory<byte>)state.Json);
        if (stored.FailedCall is { } failed) states[failed.Module.Name] = failed.Input.State;
        foreach (var module in stored.WithoutState) states.Remove(module);
        if (pipeline.StationTimeZone is { } zone && Load(pipeline.Topics[zone.Topic]).NewestText(new FieldLocator([zone.Member])) is { Length: > 0 } name
            && LocalClock.TryParse(name, out var clock))
            ownClock = clock;
        foreach (var topic in topics) windows[topic] = Load(pipeline.Topics[topic]);
        // Between two hourly records, data can expire that every live call has. So the input has the time of the station's last data.
        timeMs = Math.Min(nowMs, windows.Values.Where(window => window.Topic.Scope == TopicScope.Station).Max(window => window.NewestTimeMs) ?? nowMs);
    }

    /// <summary>Returns null if a live station with this data would not call the module.</summary>
    /// <exception cref="ShapeException">The input cannot be built.</exception>
    public ModuleInput? InputOf(ModuleConfiguration module)
    {
        if (stored.FailedCall is { } failed && failed.Module.Name == module.Name && failed.Module.Topics.SequenceEqual(module.Topics)
            && !module.Topics.Any(outputs.ContainsKey))
            return ForRehearsal(module, failed.Input);

        var (span, entries) = OldestSpanOf(module);
        CapturedTopic[] topics = [.. module.Topics.Select(topic =>
            Inputs.Capture(topic, entries.GetValueOrDefault(topic, windows[topic]), timeMs) with { IsStale = !outputs.GetValueOrDefault(topic, true) })];
        var isTriggered = span is not null || module.IntervalMs is not null
            || Array.Exists(topics, topic => topic is { Status: not TopicStatus.Missing, IsStale: false } && pipeline.Triggers(topic.Topic, module));
        var missing = topics.Count(topic => topic.Status == TopicStatus.Missing && module.RequiredTopics.Contains(topic.Topic));
        var isReady = module.IsCompleteWithout(missing) || module.OnIncomplete == IncompletePolicy.Call;
        return isTriggered && isReady ? ForRehearsal(module, new CapturedInput(timeMs, topics).ToModuleInput(stored.Id, span, default)) : null;
    }

    /// <param name="outcome">Null if the module was skipped.</param>
    public void Apply(ModuleConfiguration module, CallOutcome? outcome)
    {
        if (outcome is { IsSuccess: true, State: { IsEmpty: false } state }) states[module.Name] = ModuleStates.HasFields(state.Span) ? state : default;
        if (!windows.TryGetValue(module.OutputTopic, out var window)) return;
        outputs[module.OutputTopic] = outcome?.Kind == CallOutcomeKind.Result;
        if (outcome is { Kind: CallOutcomeKind.Result, Json: var json }) window.Receive(new WindowEvent([UploadWriter.Item(stored.Id, json)], timeMs), timeMs);
    }

    private ModuleInput ForRehearsal(ModuleConfiguration module, ModuleInput input) => new(input.Station, input.TimeMs, input.Fragments, input.Quality)
    {
        Span = input.Span, State = states.GetValueOrDefault(module.Name), IsRehearsal = true,
    };

    // Closed event-time windows are not kept, so the module gets the entries that an open one has so far.
    private (EventSpan? Span, Dictionary<string, TopicWindow?> Entries) OldestSpanOf(ModuleConfiguration module)
    {
        var spanModule = SpanModule.Of(pipeline, module);
        var topics = spanModule.Topics;
        NamedItems<TopicWindow> loaded = default;
        foreach (var (_, window) in topics) loaded.Set(Load(pipeline.Spans[window]));
        var spans = new SpanSet(loaded, spanModule);
        return spans.OldestOpen() is { } open && spans.Close(open, timeMs) is var (entries, revision)
            ? (new EventSpan(open.StartMs, open.EndMs, revision), topics.Select(one => one.Topic).Zip(entries).ToDictionary()) : (null, []);
    }

    private TopicWindow Load(TopicConfiguration topic)
    {
        var context = contexts.Of(topic);
        var isGlobal = topic.Scope == TopicScope.Global;
        if (!isGlobal && ownClock is { } clock) context.Times.Clock = clock;
        var (rows, key) = isGlobal ? (stored.Globals, topic.Name) : (stored.Rows, StationRows.WindowKey(stored.Id, topic.Name));
        return rows.FirstOrDefault(row => row.Key == key) is { } first
            ? TopicWindows.Load(context, first.State, StationRows.ExtraRowsOf(topic, first, rows)) : TopicWindows.Create(context);
    }
}
