namespace Analytics.Actors.Core.Pipeline;

/// <summary>The configuration of one analysis module. Durations are in milliseconds.</summary>
internal sealed record ModuleConfiguration
{
    public required string Name { get; init; }
    public bool Enabled { get; init; } = true;

    /// <summary>Topics in merge order: the declared ones, then the output topics of <see cref="DependsOn"/>.</summary>
    public required IReadOnlyList<string> Topics { get; init; }
    public IReadOnlyList<string> DependsOn { get; init; } = [];

    /// <summary>
    /// The output topics of <see cref="DependsOn"/> that are declared with <c>"wait": false</c>. The module reads their current value. It
    /// does not wait for them, and they do not trigger it.
    /// </summary>
    public IReadOnlyList<string> NotAwaited { get; init; } = [];

    /// <summary>
    /// True if one of <see cref="RequiredTopics"/> with data makes the input complete. If false, all of them must have data.
    /// </summary>
    public bool RequiresAny { get; init; }

    /// <summary>Returns true if the input is complete although this number of <see cref="RequiredTopics"/> has no data.</summary>
    public bool IsCompleteWithout(int missingCount) => missingCount == 0 || (RequiresAny && missingCount < RequiredTopics.Count);

    public required IReadOnlyList<string> RequiredTopics { get; init; }
    public IncompletePolicy OnIncomplete { get; init; } = IncompletePolicy.Call;
    public long IncompleteDelayMs { get; init; } = 2_000;
    public bool TriggerOnEvent { get; init; } = true;

    /// <summary>The subset of <see cref="Topics"/> whose records trigger the module. Null means all of them.</summary>
    public IReadOnlyList<string>? TriggerTopics { get; init; }

    /// <summary>Set if the module is called once per event-time window. Such a module has no other trigger.</summary>
    public SpanConfiguration? Span { get; init; }

    /// <summary>Set if the module is called periodically, with or without an event trigger.</summary>
    public long? IntervalMs { get; init; }
    public CoalescePolicy Coalesce { get; init; }
    public long CallTimeoutMs { get; init; } = 30_000;
    public int Retries { get; init; } = 2;

    /// <summary>The delay before the first retry. It doubles with each further retry.</summary>
    public long RetryDelayMs { get; init; } = 200;

    /// <summary>How long a suspension of the module may pause reading. With 0, the module is never suspended.</summary>
    public long MaxPauseMs { get; init; } = 3_600_000;

    /// <summary>False if no rehearsal may call the module.</summary>
    public bool IsRehearsed { get; init; } = true;
    public string Pool { get; init; } = "default";
    public BatchConfiguration Batch { get; init; } = new();
    public required string OutputTopic { get; init; }
    public UploadFormat UploadFormat { get; init; }

    /// <summary>The declared columns of the module's rows, or null if the rows have all fields and no schema.</summary>
    public IReadOnlyList<RowColumn>? Columns { get; init; }

    /// <summary>The location of the module's code. Null if the module is built in or is registered by the embedding application.</summary>
    public ModuleCode? Code { get; init; }

    /// <summary>For Python code, which of the node's allowed interpreters runs it. Null selects the first.</summary>
    public string? Python { get; init; }

    /// <summary>The module's settings as a JSON object, or null if it has none.</summary>
    public string? Settings { get; init; }

    /// <summary>True for the shipped module <c>reliability</c>, whose settings apply to every uptime.</summary>
    public bool CalculatesUptime => Code is null ? Name == ModuleReader.UptimeModule : Code.Name == ModuleReader.UptimeCode.Name;

    /// <summary>The data files that the module's code reads, such as a trained model. They are part of the module's version.</summary>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>Set if the module's result is a forecast that can be labelled and scored.</summary>
    public ForecastConfiguration? Forecast { get; init; }

    /// <summary>The maximum number of stations in one call of a vectorized module. 0 if the module takes one station per call.</summary>
    public int MaxStations { get; init; }

    /// <summary>True if the Python code receives numeric series as NumPy arrays.</summary>
    public bool UsesNumPy { get; init; }

    /// <summary>The rules that select the input fields that become arrays. Set only if <see cref="UsesNumPy"/> is true.</summary>
    public ArrayFields? Arrays { get; init; }

    /// <summary>The declared fields of the input. Only the loader of the module's code sets them.</summary>
    public InputSchema? Inputs { get; init; }

    /// <summary>How long each station's results are kept in the result history. Null if they are not kept.</summary>
    public long? HistoryMs { get; init; }

    /// <summary>The configuration under which the module's batch handler is loaded and called. Null if the module has no handler.</summary>
    public ModuleConfiguration? Handler { get; init; }

    /// <summary>Set if this configuration describes the batch handler of the named module.</summary>
    public string? HandlerOf { get; init; }

    /// <summary>
    /// True if both a module's code and its handler's code read <see cref="Settings"/>. Each ignores the keys that it does not declare.
    /// </summary>
    public bool SharesSettings { get; init; }

    /// <summary>True if this configuration describes a batch handler whose code is in the same file as its module's code.</summary>
    public bool SharesFile { get; init; }

    /// <summary>
    /// The topics whose entries are collected into the module's event-time windows. Empty if the module has no window trigger.
    /// </summary>
    public IReadOnlyList<string> SpanTopics => Span is null ? [] : TriggerTopics ?? Topics;

    /// <summary>True if records of the topic trigger this module, provided that the topic triggers modules at all.</summary>
    public bool IsTriggeredBy(string topic) => TriggerOnEvent && (TriggerTopics ?? Topics).Contains(topic) && !IsNotAwaited(topic);

    /// <summary>True if the module receives its own previous result, which serves as its per-station state.</summary>
    public bool ReadsOwnOutput => IsNotAwaited(OutputTopic);

    /// <summary>True if the topic is in <see cref="NotAwaited"/>.</summary>
    public bool IsNotAwaited(string topic) => NotAwaited.Count > 0 && NotAwaited.Contains(topic);
}

/// <summary>What a trigger does while required topics have no data: end without a result, or call the module after a delay.</summary>
internal enum IncompletePolicy { Wait, Call }
/// <summary>Whether each trigger gets its own call, or pending triggers share one call.</summary>
internal enum CoalescePolicy { Every, Latest }
/// <summary>What defines a batch: one record, an event-time window, or nothing, in which case each result is sent separately.</summary>
internal enum BatchKind { Record, Window, None }
/// <summary>The form of an upload: with the current field names, with those of the legacy Python library, or one flat record per result.</summary>
internal enum UploadFormat { Current, Legacy, Rows }

/// <summary>How the results of a module are collected into batches. Durations are in milliseconds.</summary>
internal sealed record BatchConfiguration
{
    public BatchKind Kind { get; init; }

    /// <summary>The length of the event-time window of a window batch.</summary>
    public long LengthMs { get; init; }
    public long LatenessMs { get; init; }

    /// <summary>The time after a batch's last record from which it may end without all outcomes. A window batch then closes.</summary>
    public long DeadlineMs { get; init; } = 5_000;

    /// <summary>True if the batch ends at that time. Otherwise it waits for all calls except stragglers.</summary>
    public bool HasDeadline { get; init; }

    /// <summary>
    /// The fraction of the expected stations, from 0.0 to 1.0, whose outcomes complete the batch. If null, all stations are required.
    /// </summary>
    public double? CompleteAt { get; init; }

    /// <summary>
    /// The maximum duration of a call whose result is still sent after its batch has ended. Also how long a window batch accepts late
    /// records after it has ended.
    /// </summary>
    public long RetentionMs { get; init; } = 600_000;

    /// <summary>True if a handler turns the results of each batch into the upload's value.</summary>
    public bool HasHandler { get; init; }

    /// <summary>The location of the handler's code. Null if there is no handler, or if the embedding application registers it.</summary>
    public ModuleCode? HandlerCode { get; init; }
}

/// <summary>The tumbling event-time windows (spans) of a module that is called once per window. Durations are in milliseconds.</summary>
internal sealed record SpanConfiguration
{
    public required long LengthMs { get; init; }

    /// <summary>The allowed lateness: how long a window waits for entries after its end.</summary>
    public long LatenessMs { get; init; }

    /// <summary>How long after a window closes a late entry triggers a correcting call with all entries of the window.</summary>
    public long CorrectionMs { get; init; } = 24 * 3_600_000;

    /// <summary>See <see cref="PipelineConfiguration.PrecedesUpgrade"/>.</summary>
    public bool HasOneRow { get; init; }
}
