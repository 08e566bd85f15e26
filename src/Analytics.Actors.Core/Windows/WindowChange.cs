using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Core.Windows;

/// <summary>What a window reports to its station after an event or a timer: whether it has changed, and which module calls it asks for.</summary>
/// <param name="Changed">True if the window changed and must be checkpointed.</param>
/// <param name="Rejected">The unusable items or rows. Their indexes are relative to the station event.</param>
internal readonly record struct WindowChange(bool Changed, IReadOnlyList<RejectedItem> Rejected)
{
    /// <summary>True if an exception occurred. All items are then rejected, and the window is unchanged.</summary>
    public bool IsFault { get; init; }

    /// <summary>True if the modules must be called with the window's current content.</summary>
    public bool Triggers { get; init; }

    /// <summary>The slots that closed, in closing order. Each slot causes one call of the modules.</summary>
    public SmallList<ClosedSlot> Closed { get; init; }

    /// <summary>The last slot that received items, if a window with slots has changed. The record's batches wait until that slot closes.</summary>
    public long LastSlot { get; init; }

    /// <summary>The number of items that joined a later slot because their own slot had closed.</summary>
    public int LateCount { get; init; }
}

/// <summary>A group of entries that modules receive together and exactly once, such as the charging orders of one second.</summary>
/// <param name="Fragment">The entries, or null if no module reads them.</param>
internal readonly record struct ClosedSlot(long Slot, InputFragment? Fragment);

/// <summary>The items of one station event, as a window receives them.</summary>
/// <param name="items">Well-formed JSON values. The window copies the bytes that it keeps.</param>
/// <param name="timestampMs">The record timestamp, in Unix milliseconds.</param>
internal readonly ref struct WindowEvent(ReadOnlySpan<ReadOnlyMemory<byte>> items, long timestampMs)
{
    public ReadOnlySpan<ReadOnlyMemory<byte>> Items { get; } = items;

    /// <summary>The items in typed form. If there are any, <see cref="Items"/> is empty, and the window is a sampled grid.</summary>
    public ReadOnlySpan<DeviceSample> Samples { get; init; }

    public int Count => Items.Length + Samples.Length;

    public long TimestampMs { get; } = timestampMs;

    /// <summary>True if the record is history. It must cause no module call, neither now nor through a timer.</summary>
    public bool IsWarm { get; init; }

    /// <summary>All windows of the station. Empty for a global topic.</summary>
    public NamedItems<TopicWindow> Siblings { get; init; }

    /// <summary>Returns an item for its dead letter.</summary>
    public ReadOnlyMemory<byte> JsonOf(int index) => Samples.IsEmpty ? Items[index] : Samples[index].ToJson().ToArray();
}

/// <summary>Describes the timer of a window type.</summary>
/// <param name="Name">The name of the timer in events and traces.</param>
/// <param name="WaitsForSources">True if the timer detects an idle station, so that it must wait until the shard has read its sources. False if it fires
/// at its due time, and keeps the station in memory until then.</param>
internal sealed record WindowTimer(string Name, bool WaitsForSources)
{
    /// <summary>How long a station must be idle before its watermark advances, in milliseconds. The delay allows for records in transit.</summary>
    public const long IdleDelayMs = 5_000;
}
