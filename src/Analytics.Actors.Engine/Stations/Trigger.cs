using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Items;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The state of a station's pending call. docs/architecture.md shows the causes of the transitions.</summary>
internal enum CallPhase : byte
{
    /// <summary>The trigger is in no queue, because it was just created, or a later cause reuses it.</summary>
    New,

    /// <summary>The call needs the outcomes of other modules. A call that is skipped stays here until the earlier calls of its module have ended.</summary>
    Awaiting,

    /// <summary>A required topic has no data.</summary>
    Waiting,

    /// <summary>The input is captured.</summary>
    Ready,

    Running,

    /// <summary>The outcome is final.</summary>
    Ended,
}

/// <summary>
/// A pending module call and the batches that wait for its outcome. Checkpoints persist it with its attempt count until the outcome is
/// persisted, so it is retried after a crash but not forever.
/// </summary>
internal sealed class Trigger(long id, string module)
{
    private TraceParents traces;
    private SmallList<PendingBatch> batches;
    private SmallList<Trigger> dependents;
    private SmallList<long> awaits;
    private StrongBox<EventSpan>? span;

    /// <summary>The trigger's id, which is unique in its shard and never reused.</summary>
    public long Id { get; } = id;

    public string Module { get; } = module;

    /// <summary>The state of a station's call. The call of a batch handler has its state in its queue, and stays new.</summary>
    public CallPhase Phase { get; private set; }

    /// <summary>
    /// The batches that wait for the outcome. There are several if triggers were coalesced or a second had several charging orders.
    /// </summary>
    public ref readonly SmallList<PendingBatch> Batches => ref batches;

    /// <summary>
    /// The ids of the triggers in the same station whose outcomes this trigger waits for. They belong to the modules that it depends on.
    /// The data of its other topics is pinned while it waits. A negated id is a call of an earlier cause, which only supplies its output.
    /// </summary>
    public ref SmallList<long> Awaits => ref awaits;

    /// <summary>The outputs that the trigger lacks because of failed calls, or null. Its own call is then skipped, and becomes a dead letter too.</summary>
    public List<Core.Protocol.FailedDependency>? FailedDependencies { get; set; }

    /// <summary>True for the call of a batch handler with replayed results. Its failure is no evidence of an outage.</summary>
    public bool IsReplay { get; init; }

    /// <summary>True if the trigger waits for the outcome of a dependency.</summary>
    public bool IsAwaiting => awaits.Count > 0;

    /// <summary>The triggers that wait or have waited for this outcome. A queue can be too long to search for each outcome.</summary>
    public ref SmallList<Trigger> Dependents => ref dependents;

    /// <summary>
    /// True if a record, timer or output has requested the call. A trigger that still waits for outputs may end without a request.
    /// </summary>
    public bool IsRequested { get; set; }

    /// <summary>True if the module is not called, unless an awaited outcome changes that.</summary>
    public bool IsSkipped => !IsRequested || FailedDependencies is [_, ..];

    /// <summary>
    /// True if dependent modules already wait for this outcome. False if an earlier release created the trigger; its outcome then starts a
    /// new execution plan.
    /// </summary>
    public bool IsPlanned { get; init; }

    /// <summary>
    /// The timestamp of the last record that triggered the call, or the time of the timer, in ms; 0 or less if unknown. It is persisted
    /// only if it differs from the timestamp of the last batch.
    /// </summary>
    public long RecordMs { get; set; }

    /// <summary><see cref="RecordMs"/>, also for a trigger that was loaded from the store; null if it is unknown.</summary>
    public long? KnownRecordMs => RecordMs > 0 ? RecordMs : batches is [.., { RecordMs: > 0 } last] ? last.RecordMs : null;

    /// <summary>The time of the record or timer, or else of the input.</summary>
    public long CauseMs => KnownRecordMs ?? Captured?.TimeMs ?? 0;

    /// <summary>Null for an interval, for an event-time window, and for a call that release 0.10 has stored.</summary>
    public CauseName? Cause { get; set; }

    /// <summary>True for the call of a module's own timer. It is never coalesced, and needs no complete input.</summary>
    public bool IsOfTimer => Cause?.Timer is not null;

    /// <summary>Set if the module or one of its dependents sends items.</summary>
    public CallPlace? Place { get; set; }

    /// <summary>The counter that includes the current attempt, or null if no attempt is running.</summary>
    public RunningCalls? RunningIn { get; set; }

    /// <summary>The number of attempts started.</summary>
    public int Attempts { get; set; }

    /// <summary>The start time of the latest attempt, in ms; 0 if a previous owner started it.</summary>
    public long BeganMs { get; set; }

    /// <summary>In a backlog, the time of the module's clock at which the call became the next one to run; otherwise 0.</summary>
    public long ReadyMs { get; set; }

    /// <summary>The time at which the call starts and ends in a backlog, as it does in an offline run.</summary>
    public long BacklogTimeMs => Math.Max(ReadyMs, Captured?.TimeMs ?? 0);

    public CallTimes? Times { get; set; }

    /// <summary>The number of attempts that returned an error.</summary>
    public int Failures { get; set; }

    /// <summary>The number of attempts during which the process of an earlier owner crashed.</summary>
    public int Crashes { get; set; }

    /// <summary>True if an attempt after a crash waits for other repeated calls, or until no other call runs on the node.</summary>
    public bool IsQueuedAfterCrash { get; set; }

    /// <inheritdoc cref="ModuleCall.IsRepeat"/>
    public bool IsRepeat { get; set; }

    /// <summary>True if the call was offered as a probe.</summary>
    public bool WasOffered { get; set; }

    /// <summary>True if an operator has reset the private state that the running attempt has received.</summary>
    public bool HasDeletedState { get; set; }

    /// <summary>The time at which the call starts without its missing topics, in ms; null if it does not wait for topics.</summary>
    public long? IncompleteDueMs { get; set; }

    /// <summary>The earliest time for a retry after a failed attempt, in ms.</summary>
    public long RetryDueMs { get; set; }

    /// <summary>The input snapshot, taken when the trigger became ready; null while the trigger waits for topics or outputs.</summary>
    public CapturedInput? Captured { get; set; }

    /// <summary>
    /// The topics whose data is fixed before the input is captured: a closed second of charging orders, the entries of an event-time
    /// window, or all topics with data while the trigger waits. Triggers of one cause may share the array. A trigger that waits for
    /// outputs owns its array, which has capacity for those outputs and is changed in place.
    /// </summary>
    public ArraySegment<CapturedTopic> Pinned { get; set; } = ArraySegment<CapturedTopic>.Empty;

    /// <summary>
    /// The event-time window of this call, or null if the module's trigger is not a <c>window</c>. In the JSON form, this is the field
    /// <c>_window</c>.
    /// </summary>
    public EventSpan? Span { get => span?.Value; init => span = value is { } window ? new(window) : null; }

    /// <summary>The number of the call's own row, or 0 if the station's row holds the whole call.</summary>
    public long Row { get; set; }

    /// <summary>True if a checkpoint holds the call's present input and batches.</summary>
    public bool IsInputSaved { get; set; }

    /// <summary>The load that the call counts towards, and the size of its input in that load.</summary>
    public TopicLoad? Load { get; set; }
    public long InputBytes { get; set; }

    /// <summary>
    /// The trace contexts of the records that triggered the call. A context is persisted only if a batch waits for its record.
    /// </summary>
    public TraceParents Traces => traces;

    /// <summary>True if a timer with this due time may still be called before this call.</summary>
    public bool FollowsTimer(long dueMs) => Attempts == 0 && !IsOfTimer && KnownRecordMs >= dueMs;

    public void MoveTo(CallPhase next)
    {
        var isAllowed = Phase switch
        {
            CallPhase.New => next is CallPhase.Awaiting or CallPhase.Waiting or CallPhase.Ready,
            CallPhase.Awaiting => next is CallPhase.New or CallPhase.Waiting or CallPhase.Ready or CallPhase.Ended,
            CallPhase.Waiting => next is CallPhase.New or CallPhase.Awaiting or CallPhase.Ready or CallPhase.Ended,
            CallPhase.Ready => next is CallPhase.New or CallPhase.Running or CallPhase.Ended,
            CallPhase.Running => next is CallPhase.Ready or CallPhase.Ended,
            _ => false,
        };
        Invariant.Require(isAllowed);
        Phase = next;
    }

    /// <summary>Adds a batch that waits for the outcome.</summary>
    public void AddBatch(in PendingBatch batch)
    {
        batches.Add(batch);
        traces.Add(batch.TraceParent);
    }

    /// <summary>Adds the trace context of a record that triggered the call.</summary>
    public void AddTrace(string? traceParent) => traces.Add(traceParent);
}
