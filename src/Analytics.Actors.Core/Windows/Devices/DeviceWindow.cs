using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>Identifies the record that an item of a device came from.</summary>
internal readonly record struct ItemOrigin(SourcePartition Source, long Offset, int Index, long TimestampMs, bool IsWarm = false)
{
    public static ItemOrigin Of(HeldItem held) =>
        new(new SourcePartition(held.Source, held.Incarnation, held.Partition), held.Offset, held.Index, held.TimestampMs, held.Warm);

    public HeldItem Hold(string topic, ReadOnlySpan<byte> item, long nowMs) => new()
    {
        Topic = topic, Item = ByteString.CopyFrom(item), Source = Source.Topic, Incarnation = Source.Incarnation,
        Partition = Source.Partition,
        Offset = Offset, Index = Index, TimestampMs = TimestampMs, HeldMs = nowMs, Warm = IsWarm,
    };
}

/// <summary>Receives what the windows of one device produce. The bytes of an item are valid only during the call.</summary>
internal interface IDeviceOutput
{
    /// <summary>The id of the device.</summary>
    string Device { get; }

    ShardId Shard { get; }

    /// <summary>
    /// True if the items go to an offline observer. Items then also have their exact times, because local times can be ambiguous.
    /// </summary>
    bool IsDiverted => false;

    /// <summary>Returns the declaration with this name, or null if the pipeline no longer has it.</summary>
    TopicConfiguration? FindTopic(string name);

    /// <summary>Takes an item of a declaration whose station is not determined yet.</summary>
    void Emit(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin);

    /// <summary>Takes a sample whose station is not determined yet.</summary>
    void Emit(TopicConfiguration view, in DeviceSample sample, in ItemOrigin origin) => Emit(view, sample.ToJson(), origin);

    /// <summary>Takes an item for the device's own station, even if the declaration has a lookup.</summary>
    void Keep(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) => Emit(topic, item, origin);

    /// <summary>Sends an item to a station, or to another device.</summary>
    void Forward(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin);

    /// <summary>Writes a dead letter.</summary>
    void Reject(string topic, Rejection reason, ReadOnlyMemory<byte> item, in ItemOrigin origin);

    void Raise(ShardEvent raised);

    /// <summary>Returns the state that the protocol keeps for the source of a device window.</summary>
    ISourceState SourceOf(TopicConfiguration protocol);

    /// <summary>
    /// Returns the record timestamp up to which the shard has applied all records of that source, or <see cref="long.MinValue"/>.
    /// </summary>
    long SourceClockMs(TopicConfiguration protocol);
}

/// <summary>The state that a protocol keeps for a whole source in one shard. All devices of the source can read it.</summary>
internal interface ISourceState
{
    /// <summary>The configuration of the device window that reads the source.</summary>
    TopicConfiguration Topic { get; }
}

/// <summary>One stored row of a device's state. See <see cref="DeviceWindows"/>.</summary>
internal abstract class DeviceWindow(WindowContext context) : INamed
{
    public WindowContext Context => context;

    public TopicConfiguration Topic => context.Topic;

    string INamed.Name => Topic.Name;

    /// <summary>True if the window has changed since it was last checkpointed.</summary>
    public bool IsDirty { get; set; }

    /// <summary>True if <see cref="Place"/> has run since the window was created or loaded.</summary>
    public bool IsPlaced { get; set; }

    public abstract bool IsEmpty { get; }

    /// <summary>The rows of a window whose topic has <see cref="TopicConfiguration.RowsOf"/>.</summary>
    public virtual TableState Table => throw new InvalidOperationException($"The window {Topic.Name} keeps no rows.");

    /// <summary>When a held item is due, or <see cref="DueTimes.Never"/>.</summary>
    public abstract long DueMs { get; }

    /// <summary>The time before which the timelines that the window has emitted can no longer change.</summary>
    public virtual long FinalUntilMs => 0;

    /// <summary>Takes one item of a record. Returns false if the item was skipped because nothing needs it.</summary>
    public virtual bool Receive(ReadOnlyMemory<byte> item, in ItemOrigin origin, IDeviceOutput output, long nowMs) => false;

    /// <summary>Delivers or rejects the held items that are due.</summary>
    public virtual void TimePassed(IDeviceOutput output, long nowMs) { }

    /// <summary>
    /// Moves the state of the views with timers to the stations that the pipeline and the lookups name now. It runs before the window's
    /// first item or timer, and after each lookup entry.
    /// </summary>
    public virtual void Place(IDeviceHost host, long nowMs)
    {
    }

    /// <summary>Sends on an item of such a view that was written for an earlier station. Returns false for any other item.</summary>
    /// <param name="isReplayed">True for a dead letter, and false for an item that a device has sent to this actor.</param>
    public virtual bool TryRedirect(
        TopicConfiguration view, ReadOnlyMemory<byte> item, in ItemOrigin origin, bool isReplayed, IDeviceOutput output) => false;

    /// <summary>Removes from the device's station what would outlive the device. The window is deleted afterwards.</summary>
    public virtual void Forget(IDeviceHost host, long nowMs)
    {
    }

    /// <summary>Clamps future processing times to the current time, after the clock was set back.</summary>
    public abstract void LimitTimers(long nowMs);

    /// <summary>Postpones the timers that measure how long the window has waited.</summary>
    public abstract void Skip(BacklogGap gap);

    /// <summary>Serializes the window as a protobuf <see cref="WindowState"/>.</summary>
    public abstract byte[] Save();

    /// <summary>Takes the stored state, unless it belongs to another window type.</summary>
    public abstract void Restore(WindowState saved);

    /// <summary>Returns a copy of a JSON object with another field in front.</summary>
    public static byte[] WithField(ReadOnlySpan<byte> field, ReadOnlySpan<byte> item) =>
        [(byte)'{', .. field, (byte)',', .. item[(item.IndexOf((byte)'{') + 1)..]];

    /// <summary>Returns a copy of a JSON object in which one value is replaced.</summary>
    public static byte[] WithValue(ReadOnlySpan<byte> item, JsonSlice old, ReadOnlySpan<byte> value) =>
        [.. item[..old.Start], .. value, .. item[(old.Start + old.Of(item).Length)..]];
}
