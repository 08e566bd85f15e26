using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Stations;

/// <summary>
/// A pending module call and the batches that wait for its outcome. Checkpoints persist it with its attempt count until the outcome is persisted, so
/// it is retried after a crash but not forever.
/// </summary>
internal sealed class Trigger(long id, string module)
{
    private TraceParents traces;
    private SmallList<PendingBatch> batches;
    private SmallList<Trigger> dependents;
    private List<long>? awaits;

    /// <summary>The shard's number of this trigger; never used twice.</summary>
    public long Id { get; } = id;

    public string Module { get; } = module;

    /// <summary>The batches that wait for the outcome. There are several if triggers were coalesced or a second had several charging orders.</summary>
    public ref readonly SmallList<PendingBatch> Batches => ref batches;

    /// <summary>
    /// The triggers of modules that it depends on, in the same station, whose answers it waits for. What it has of other topics is pinned meanwhile.
    /// </summary>
    public List<long> Awaits => awaits ??= [];

    /// <summary>There are such.</summary>
    public bool IsAwaiting => awaits?.Count > 0;

    /// <summary>The triggers that wait or have waited for this outcome. A queue can be too long to search for each outcome.</summary>
    public ref SmallList<Trigger> Dependents => ref dependents;

    /// <summary>True if a record, timer or output has requested the call. A trigger that still waits for outputs may end without a request.</summary>
    public bool IsRequested { get; set; }

    /// <summary>
    /// True if dependent modules already wait for this outcome. False if an earlier release created the trigger; its outcome then starts a new
    /// execution plan.
    /// </summary>
    public bool IsPlanned { get; init; }

    /// <summary>
    /// The timestamp of the last record that triggered the call, or the time of the timer, in ms; 0 or less if unknown. It is persisted only if no batch
    /// waits, because each batch has the timestamp of its own record.
    /// </summary>
    public long RecordMs { get; set; }

    /// <summary>Calls begun so far.</summary>
    public int Attempts { get; set; }

    /// <summary>When the last of them began, ms; 0 where another owner began it.</summary>
    public long BeganMs { get; set; }

    /// <summary>Those of them that came back with an error.</summary>
    public int Failures { get; set; }

    /// <summary>After recovery, the number of attempts during which the process crashed.</summary>
    public int Crashes => Attempts - Failures;

    /// <summary>Its last attempt waits until no other call runs on the node.</summary>
    public bool AwaitsIsolation { get; set; }

    /// <summary>When the trigger still waits for missing topics: the time at which it is called without them, ms.</summary>
    public long? IncompleteDueMs { get; set; }

    /// <summary>After a failed attempt: not before this time, ms.</summary>
    public long RetryDueMs { get; set; }

    /// <summary>The input as it was when the trigger was complete; null while it waits.</summary>
    public CapturedInput? Captured { get; set; }

    /// <summary>
    /// Topics whose data the trigger itself brings (a closed second of orders, the entries of a span); kept while other topics are still missing.
    /// </summary>
    public CapturedTopic[] Pinned { get; set; } = [];

    /// <summary>
    /// The event-time window of this call, or null if the module's trigger is not a <c>window</c>. In the JSON form, this is the field
    /// <c>_window</c>.
    /// </summary>
    public EventSpan? Span { get; init; }

    /// <summary>Of the records that have asked for it. Those for which no batch waits are not stored.</summary>
    public TraceParents Traces => traces;

    /// <summary>Adds a batch that waits for the outcome.</summary>
    public void AddBatch(in PendingBatch debt)
    {
        batches.Add(debt);
        traces.Add(debt.TraceParent);
    }

    /// <summary>Adds the trace context of a record that triggered the call.</summary>
    public void AddTrace(string? traceParent) => traces.Add(traceParent);
}

/// <summary>The status of a topic in a captured input. The numbers are persisted and must not change.</summary>
internal enum TopicStatus
{
    Missing = 0,
    Available = 1,

    /// <summary>The window's data does not fit the shape. The module is called, and its input lists the topic as failed.</summary>
    Failed = 2,

    /// <summary>Shaping threw an unexpected exception. The call fails.</summary>
    Faulted = 3,
}

/// <summary>One topic's data in a captured input. <paramref name="Version"/> is the version of the window that it was shaped from.</summary>
internal readonly record struct CapturedTopic(
    string Topic, TopicStatus Status, string Reason, double AgeSeconds, InputFragment? Fragment, TopicWindow? Window, long Version)
{
    /// <summary>The window has moved on since: a checkpoint must hold what it gave then.</summary>
    public bool IsSuperseded => Window is null ? Fragment is not null : Window.Version != Version;

    /// <summary>It is the output of a module that gave no result for what the input is of: that of before.</summary>
    public bool IsStale { get; init; }

    /// <summary>
    /// True if the output is stale and there is no previous output either. One that arrives before the call starts is used, but remains stale.
    /// </summary>
    public bool MayStillArrive => IsStale && Status == TopicStatus.Missing;
}

/// <summary>A snapshot of a module's input at trigger time. Its immutable fragments are shared with the windows that created them.</summary>
internal sealed record CapturedInput(long TimeMs, CapturedTopic[] Topics)
{
    /// <summary>Of the module's earlier inputs; null: none.</summary>
    internal FieldOwnersCache? Owners { get; init; }

    public EventSpan? Span { get; init; }

    /// <summary>Topics of which it has nothing, or the output of before.</summary>
    public IReadOnlyList<string> Without
    {
        get
        {
            List<string>? without = null;
            for (var index = 0; index < Topics.Length; index++)
                if (Topics[index] is { Status: not TopicStatus.Available } or { IsStale: true }) (without ??= []).Add(Topics[index].Topic);
            return without ?? (IReadOnlyList<string>)[];
        }
    }

    /// <summary>The input that the module gets.</summary>
    /// <exception cref="ShapeException">A topic is <see cref="TopicStatus.Faulted"/>.</exception>
    public ModuleInput ToModuleInput(string station, ReadOnlyMemory<byte> state = default)
    {
        var (availableCount, fragmentCount) = (0, 0);
        foreach (ref readonly var topic in Topics.AsSpan())
        {
            if (topic.Status == TopicStatus.Faulted) throw new ShapeException(topic.Reason);
            if (topic.Status != TopicStatus.Available) continue;
            availableCount++;
            if (topic.Fragment is not null) fragmentCount++;
        }

        var (fragments, available, ages) = (new TopicFragment[fragmentCount], new string[availableCount], new KeyValuePair<string, double>[availableCount]);
        (availableCount, fragmentCount) = (0, 0);
        List<string>? missing = null;
        List<string>? stale = null;
        List<KeyValuePair<string, string>>? failed = null;
        List<KeyValuePair<string, int>>? filled = null;
        foreach (ref readonly var topic in Topics.AsSpan())
        {
            switch (topic.Status)
            {
                case TopicStatus.Available:
                    available[availableCount] = topic.Topic;
                    ages[availableCount++] = KeyValuePair.Create(topic.Topic, topic.AgeSeconds);
                    if (topic.Fragment is not null) fragments[fragmentCount++] = new TopicFragment(topic.Topic, topic.Fragment);
                    if (topic.Fragment?.FilledPeriods is { } periods) (filled ??= new(1)).Add(KeyValuePair.Create(topic.Topic, periods));
                    if (topic.IsStale) (stale ??= []).Add(topic.Topic);
                    break;
                case TopicStatus.Failed:
                    (failed ??= []).Add(KeyValuePair.Create(topic.Topic, topic.Reason));
                    break;
                default:
                    (missing ??= []).Add(topic.Topic);
                    break;
            }
        }

        var owners = Owners?.Of(fragments) ?? new FieldOwners(fragments);
        return new ModuleInput(
            station, TimeMs, fragments,
            new DataQuality
            {
                AvailableTopics = available,
                MissingTopics = missing ?? (IReadOnlyList<string>)[],
                StaleTopics = stale ?? (IReadOnlyList<string>)[],
                FailedTopics = failed ?? (IReadOnlyList<KeyValuePair<string, string>>)[],
                TotalTopics = Topics.Length,
                AgeSeconds = ages,
                FilledPeriods = filled ?? (IReadOnlyList<KeyValuePair<string, int>>)[],
                Overwritten = owners.FindOverwritten(fragments),
            },
            owners) { Span = Span, State = state };
    }
}
