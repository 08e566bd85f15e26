using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Timers;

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
    private readonly HashSet<string> called = new(StringComparer.Ordinal);
    private readonly List<ModuleTimer> timers;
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
        timers = [.. stored.Rows.Where(row => row.Kind == EntityKind.Station).SelectMany(StationRows.TimersOf)];
        ownClock = FindOwnClock();
        foreach (var topic in topics) windows[topic] = Load(pipeline.Topics[topic]);
        // Between two hourly records, data can expire that every live call has. So the input has the time of the station's last data.
        timeMs = Math.Min(nowMs, windows.Values.Where(window => window.Topic.Scope == TopicScope.Station).Max(window => window.NewestTimeMs) ?? nowMs);
    }

    /// <summary>Returns null if a live station with this data would not call the module. A second call is that of its next timer, if it has one.</summary>
    /// <exception cref="ShapeException">The input cannot be built.</exception>
    public ModuleInput? InputOf(ModuleConfiguration module)
    {
        if (FailedInputOf(module) is { } failed) return ForRehearsal(module, failed);
        if (!called.Add(module.Name) && PendingTimerOf(module) is { } timer) return InputOfTimer(module, timer);

        var (span, entries) = OldestSpanOf(module);
        CapturedTopic[] topics = [.. module.Topics.Select(topic => Capture(topic, entries.GetValueOrDefault(topic, windows[topic])))];
        var hasInterval = module.IntervalMs is not null && Array.Exists(topics, topic => topic.Status != TopicStatus.Missing);
        var trigger = topics.Where(topic => IsFresh(topic) && pipeline.Triggers(topic.Topic, module)).Select(topic => topic.Topic)
            .MaxBy(topic => windows[topic].NewestTimeMs);
        if (span is null && !hasInterval && trigger is null) return null;
        var cause = new CallCause(span is null && trigger is not null ? new CauseName(trigger, null) : null, timeMs);
        var missing = topics.Count(topic => topic.Status == TopicStatus.Missing && module.RequiredTopics.Contains(topic.Topic));
        var isReady = module.IsCompleteWithout(missing) || module.OnIncomplete == IncompletePolicy.Call;
        if (!isReady) return null;
        return ForRehearsal(module, new CapturedInput(timeMs, topics).ToModuleInput(stored.Id, span, default, cause));
    }

    /// <param name="outcome">Null if the module was skipped.</param>
    public void Apply(ModuleConfiguration module, CallOutcome? outcome)
    {
        if (outcome is { IsSuccess: true, State: { IsEmpty: false } state }) states[module.Name] = ModuleStates.HasFields(state.Span) ? state : default;
        if (outcome?.Effects is { Forgets: true }) states.Remove(module.Name);
        if (outcome?.Effects is { } effects)
            timers.RemoveAll(timer => timer.Module == module.Name && (effects.Forgets || effects.Timers.Contains(new TimerChange(timer.Name, null))));
        if (!windows.TryGetValue(module.OutputTopic, out var window)) return;
        outputs[module.OutputTopic] = outcome?.Kind == CallOutcomeKind.Result;
        if (outcome is { Kind: CallOutcomeKind.Result, Json: var json }) window.Receive(new WindowEvent([ResultItem.Of(stored.Id, json)], timeMs), timeMs);
    }

    private ModuleTimer? PendingTimerOf(ModuleConfiguration module) => timers.Where(timer => timer.Module == module.Name).Cast<ModuleTimer?>().FirstOrDefault();

    private ModuleInput InputOfTimer(ModuleConfiguration module, ModuleTimer timer)
    {
        var input = new CapturedInput(timeMs, [.. module.Topics.Select(topic => Capture(topic, windows[topic]))]);
        return ForRehearsal(module, input.ToModuleInput(stored.Id, null, default, new CallCause(new CauseName(null, timer.Name), timer.DueMs)));
    }

    private static bool IsFresh(CapturedTopic topic) => topic is { Status: not TopicStatus.Missing, IsStale: false };

    private LocalClock? FindOwnClock()
    {
        if (pipeline.StationTimeZone is not { } zone) return null;
        var name = Load(pipeline.Topics[zone.Topic]).NewestText(new FieldLocator([zone.Member]));
        if (string.IsNullOrEmpty(name)) return null;
        return LocalClock.TryParse(name, out var clock) ? clock : null;
    }

    // Returns null if the input of the failed call does not fit this version, or lacks the results of the rehearsed dependencies.
    private ModuleInput? FailedInputOf(ModuleConfiguration module)
    {
        if (stored.FailedCall is not { } failed || failed.Module.Name != module.Name) return null;
        var hasSameTopics = failed.Module.Topics.SequenceEqual(module.Topics);
        var hasNewResults = module.Topics.Any(outputs.ContainsKey);
        return hasSameTopics && !hasNewResults ? failed.Input : null;
    }

    // The window of a rehearsed module keeps its previous result if the latest call had none.
    private CapturedTopic Capture(string topic, TopicWindow? window) =>
        outputs.GetValueOrDefault(topic, true) ? Inputs.Capture(topic, window, timeMs) : CapturedTopic.WithoutResult(topic);

    private ModuleInput ForRehearsal(ModuleConfiguration module, ModuleInput input) => new(input.Station, input.TimeMs, input.Fragments, input.Quality)
    {
        Span = input.Span, Cause = input.Cause, State = states.GetValueOrDefault(module.Name), IsRehearsal = true,
    };

    // Closed event-time windows are not kept, so the module gets the entries that an open one has so far.
    private (EventSpan? Span, Dictionary<string, TopicWindow?> Entries) OldestSpanOf(ModuleConfiguration module)
    {
        var spanModule = SpanModule.Of(pipeline, module);
        var topics = spanModule.Topics;
        NamedItems<TopicWindow> loaded = default;
        foreach (var (_, window) in topics) loaded.Set(Load(pipeline.Spans[window]));
        var spans = new SpanSet(loaded, spanModule);
        if (spans.OldestOpen() is not { } open) return (null, []);
        if (spans.Close(open, timeMs) is not var (entries, revision)) return (null, []);
        return (new EventSpan(open.StartMs, open.EndMs, revision), topics.Select(one => one.Topic).Zip(entries).ToDictionary());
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
