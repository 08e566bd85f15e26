using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows;

/// <summary>
/// The state that one station keeps for one topic, or that a shard keeps for a global topic. A window is a deterministic state machine
/// whose inputs are bytes and times. Numeric series are stored unboxed in column buffers.
/// </summary>
/// <remarks>This class is the whole interface between a station and its windows. A window returns its triggers from <see cref="Receive"/>
/// and <see cref="Fire"/>, and its due time from <see cref="DueMs"/>.</remarks>
internal abstract class TopicWindow : INamed
{
    private InputFragment? shaped;
    private bool shapedKnown;

    private protected TopicWindow(WindowContext context) => Context = context;

    public TopicConfiguration Topic => Context.Topic;

    string INamed.Name => Topic.Name;

    internal WindowContext Context { get; }

    private protected WindowPlan Plan => Context.Plan;

    /// <summary>True if <see cref="Shape"/> has been computed for the current version.</summary>
    private protected bool HasCachedShape => shapedKnown;

    /// <summary>True if the shape is not cached. A cached shape survives garbage collections, which costs more than rebuilding a small shape.</summary>
    private protected virtual bool IsShapeCheap => false;

    /// <summary>True if the window has changed since it was last checkpointed.</summary>
    internal bool IsDirty { get; set; }

    /// <summary>
    /// When the window last received a record, in Unix milliseconds. 0 if it has received none since it was created or loaded.
    /// </summary>
    internal long LastRecordMs { get; private set; }

    /// <summary>Whether the last record was skipped and changed nothing.</summary>
    internal bool WasLastSkipped { get; private set; }

    /// <summary>
    /// Incremented by every change that affects the result of <see cref="Shape"/>. Input assembly compares versions to detect changes.
    /// </summary>
    public long Version { get; private set; }

    /// <summary>True if the window holds no data.</summary>
    public abstract bool IsEmpty { get; }

    /// <summary>True if the window holds data that a module may receive.</summary>
    public virtual bool HasInput => !IsEmpty;

    /// <summary>
    /// The time of the newest entry in Unix milliseconds, or null if the window is empty. It determines the data's age and expiry.
    /// </summary>
    public abstract long? NewestTimeMs { get; }

    /// <summary>
    /// The time for which <see cref="Shape"/> evaluates the content, in Unix milliseconds. 0 if the shape does not depend on time. After a
    /// load, <see cref="Expire(long)"/> restores this time.
    /// </summary>
    public virtual long AsOfMs => 0;

    /// <summary>
    /// When the passage of time last changed the result of <see cref="Shape"/>, in Unix milliseconds. 0 if that has not happened since the
    /// window was created or loaded.
    /// </summary>
    public long AgedMs { get; private set; }

    /// <summary>The size of the window's data in bytes, for limits and metrics.</summary>
    public abstract long SizeBytes { get; }

    /// <summary>The kind of the window's timer, or null if it has none.</summary>
    public virtual WindowTimer? TimerKind => null;

    /// <summary>When <see cref="Fire"/> is due if no event arrives, in Unix milliseconds, or <see cref="DueTimes.Never"/>.</summary>
    public virtual long DueMs => DueTimes.Never;

    /// <summary>True if the window groups its entries by second, and triggers modules only when such a group closes (<see cref="ClosedSlot"/>).</summary>
    public virtual bool HasSlots => false;

    /// <summary>The end of the newest closed period, or null if the window does not close periods.</summary>
    public virtual long? ClosedPeriodEndMs => null;

    /// <summary>Why the last event changed nothing, although no item was rejected.</summary>
    public virtual string SkipReason => Context.Times.SkipReason;

    /// <summary>Describes a declared series that the newest data lacks, for diagnostics. Null if nothing is missing.</summary>
    public virtual string? MissingSeries => null;

    /// <summary>Applies the items of one station event in order. If this method throws, the window must be unchanged.</summary>
    /// <param name="items">Well-formed JSON values. The window copies the bytes that it keeps.</param>
    /// <param name="recordTimeMs">The record timestamp, in Unix milliseconds.</param>
    /// <param name="nowMs">The current time, in Unix milliseconds. Future entry times are clamped to it.</param>
    public abstract WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs);

    /// <summary>Applies a station event and returns the calls that it triggers. If the window throws, all items are rejected.</summary>
    public WindowChange Receive(in WindowEvent input, long nowMs)
    {
        try
        {
            return ReceiveCore(input, nowMs);
        }
        catch (Exception cause) when (Topic.Scope == TopicScope.Station || RecordFault.IsDeterministic(cause))
        {
            // The warnings concern items that have now been rejected.
            Context.Times.TakeWarnings();
            var reason = RecordFault.Of($"apply the item to the window of {Topic.Name}", cause);
            var items = new ReadOnlyMemory<byte>[input.Count];
            for (var index = 0; index < items.Length; index++) items[index] = input.JsonOf(index);
            return new WindowChange(false, RecordFault.RejectAll(items, reason)) { IsFault = true };
        }
    }

    /// <summary>Handles the timer and returns the calls that it triggers.</summary>
    /// <param name="clockMs">The time up to which the station is known to have been idle. It is not before <see cref="DueMs"/>.</param>
    public virtual WindowChange Fire(long clockMs) => new(false, []);

    /// <summary>By default, every change by a live record triggers the modules.</summary>
    protected virtual WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var change = Apply(input.Items, input.TimestampMs, nowMs);
        return change with { Triggers = change.Changed && !input.IsWarm };
    }

    /// <summary>Drops the data that is older than the topic's TTL. Returns true if anything was dropped.</summary>
    public abstract bool Expire(long nowMs);

    /// <summary>Returns false if <see cref="Expire(long)"/> would leave the result of <see cref="Shape"/> as it is. This method changes nothing.</summary>
    public virtual bool MayBeOutdated(long nowMs) => false;

    /// <inheritdoc cref="Expire(long)"/>
    /// <param name="siblings">The station's windows, which may still need the data.</param>
    public virtual bool Expire(long nowMs, NamedItems<TopicWindow> siblings) => Expire(nowMs);

    /// <summary>
    /// Expires old data and records the time of any change. Many stations can share one window, and calls that were triggered earlier may
    /// still need its earlier content.
    /// </summary>
    public void Age(long nowMs)
    {
        var before = Version;
        Expire(nowMs);
        if (Version != before) AgedMs = Math.Max(AgedMs, nowMs);
    }

    /// <summary>
    /// Returns the window's contribution to a module input, or null if it contributes nothing. An expensive result is cached per version.
    /// </summary>
    /// <exception cref="ShapeException">The data cannot be shaped. The input then reports the topic as failed.</exception>
    public InputFragment? Shape()
    {
        if (shapedKnown) return shaped;
        try
        {
            var fragment = IsEmpty ? null : ShapeCore();
            if (!IsShapeCheap) (shaped, shapedKnown) = (fragment, true);
            return fragment;
        }
        catch (Exception cause) when (cause is not ShapeException)
        {
            var record = Context.Cursor.Current is { } address ? $" after the record at {address}" : "";
            throw new ShapeException(
                $"Cannot build the module input from the window of {Topic.Name}{record}: {RecordFault.Describe(cause)}", cause);
        }
    }

    /// <summary>
    /// Returns the result of <see cref="Shape"/>, or null if shaping fails. The module calls that need the window report the failure.
    /// </summary>
    internal InputFragment? TryShape()
    {
        try
        {
            return Shape();
        }
        catch (ShapeException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns a grid series for labels and scores, or null if the window has no grid. Only the window's owner may use the result.
    /// </summary>
    internal virtual Grids.MeasuredSeries? FindMeasured(string name) => TryShape()?.FindMeasured(name);

    /// <summary>Builds the fragment. The window must never again write to memory that it shares with the fragment.</summary>
    protected abstract InputFragment? ShapeCore();

    /// <summary>Returns the string value of a field in the newest entry, or null if there is none.</summary>
    /// <param name="locator">A locator for only that field.</param>
    internal string? NewestText(FieldLocator locator)
    {
        var item = IsEmpty ? [] : NewestItem();
        return !item.IsEmpty && locator.First(item) is { Kind: JsonTokenType.String } found ? Encoding.UTF8.GetString(JsonText.Unescape(found.Of(item))) : null;
    }

    /// <summary>Returns the JSON of the newest entry of a window that is not empty. The result is empty if the window has no single newest item.</summary>
    private protected virtual ReadOnlySpan<byte> NewestItem() => [];

    /// <summary>Serializes the window for a checkpoint as a protobuf <see cref="Protocol.WindowState"/>. The array is immutable.</summary>
    public virtual byte[] Save()
    {
        Save(Context.Writer);
        return Context.Writer.Take();
    }

    /// <summary>Returns the rows that have changed, by their number. Row 0 is the first row, and a null state deletes a row.</summary>
    public virtual SmallList<(int Number, byte[]? State)> TakeChangedRows()
    {
        SmallList<(int, byte[]?)> rows = default;
        rows.Add((0, IsEmpty ? null : Save()));
        return rows;
    }

    /// <summary>Writes the state back to front.</summary>
    private protected abstract void Save(StateWriter state);

    /// <summary>Records that the window received a record.</summary>
    internal void TrackRecord(long nowMs, bool isSkipped)
    {
        LastRecordMs = nowMs;
        WasLastSkipped = isSkipped;
    }

    /// <summary>
    /// Invalidates the version when another window replaces this one. Inputs that were captured from this window must not be looked up in
    /// its replacement.
    /// </summary>
    internal void Retire() => MarkChanged();

    /// <summary>Takes an item out of a sampled grid or of event-time windows. Returns false if it may still count there.</summary>
    /// <param name="recordMs">The timestamp of the item's record.</param>
    internal virtual bool TryRetract(ReadOnlyMemory<byte> item, long recordMs, long nowMs) => false;

    /// <summary>Clamps future processing times to the current time, after the clock was set back.</summary>
    internal virtual void LimitTimers(long nowMs)
    {
    }

    /// <summary>Postpones the timers that measure how long the window has waited.</summary>
    internal virtual void Skip(BacklogGap gap)
    {
    }

    /// <summary>Stores the result of <see cref="ShapeCore"/> for the current version, if the window has already computed it.</summary>
    protected void CacheShape(InputFragment fragment)
    {
        shaped = fragment;
        shapedKnown = true;
    }

    /// <summary>Increments the version and discards the cached shape. Every change of the shape must call this method.</summary>
    protected void MarkChanged()
    {
        Version++;
        shaped = null;
        shapedKnown = false;
    }
}

/// <summary>Thrown when a window's data cannot be shaped. The message appears as the reason in <c>failed_topics</c>.</summary>
/// <param name="cause">An unexpected exception, if any. The calls that need the window then fail.</param>
internal sealed class ShapeException(string message, Exception? cause = null) : Exception(message, cause);
